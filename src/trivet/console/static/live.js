/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Refreshes the live parts of a page. Without JavaScript, users reload the page instead. */
const parts = document.querySelectorAll("[hx-swap-oob]");
const shown = new Map([...parts].map((part) => [part.id, part.innerHTML]));

// Skip parts that are unchanged or that contain the user's selection.
document.addEventListener("htmx:oobBeforeSwap", ({ detail }) => {
  const fresh = detail.fragment.firstElementChild.innerHTML;
  const selected = !getSelection().isCollapsed && getSelection().containsNode(detail.target, true);
  detail.shouldSwap = fresh !== shown.get(detail.target.id) && !selected;
  if (detail.shouldSwap) shown.set(detail.target.id, fresh);
});

document.addEventListener("htmx:beforeRequest", (event) => document.hidden && event.preventDefault());

document.addEventListener("htmx:afterRequest", ({ detail }) => {
  if (detail.xhr.status === 401) location.reload();
  document.getElementById("stale").hidden = Boolean(detail.successful);
});

// Show a spinner, because planning queries the nodes and takes a while.
document.addEventListener("submit", (event) => event.defaultPrevented || event.submitter?.classList.add("waits"));
addEventListener("pageshow", () => document.querySelector(".waits")?.classList.remove("waits"));
