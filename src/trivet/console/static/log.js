/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Follows a log. Appending lines preserves the selection, and dropping the oldest keeps the page fast. */
const log = document.getElementById("log");
const maxLines = Number(log.dataset.most);
let offset = log.dataset.offset;
let count = Number(log.firstElementChild.dataset.lines);

function append(lines) {
  const follows = log.scrollHeight - log.scrollTop - log.clientHeight < 40;
  for (let begin = 0; begin < lines.length; begin += 100) {
    const batch = lines.slice(begin, begin + 100);
    const block = document.createElement("span");
    block.textContent = batch.join("\n") + "\n";
    block.dataset.lines = batch.length;
    log.append(block);
  }
  count += lines.length;
  while (count - log.firstElementChild.dataset.lines >= maxLines) {
    count -= log.firstElementChild.dataset.lines;
    log.firstElementChild.remove();
    document.getElementById("cut").hidden = false;
  }
  if (follows) log.scrollTop = log.scrollHeight;
}

function follow() {
  const events = new EventSource(`${location.pathname}/events?offset=${offset}`);
  events.addEventListener("lines", (event) => {
    offset = event.lastEventId;
    append(JSON.parse(event.data));
  });
  events.addEventListener("end", () => {
    events.close();
    delete log.dataset.more;
    htmx.trigger("#refresh", "now");
  });
  // Reconnect manually: browsers stop retrying if the router returns an error while the console restarts.
  events.addEventListener("error", () => {
    events.close();
    setTimeout(follow, 1000);
  });
}

log.scrollTop = log.scrollHeight;
if ("more" in log.dataset) follow();
