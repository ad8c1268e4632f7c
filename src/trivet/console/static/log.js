/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Follows a log. Lines are only appended, so a selection stays; the oldest go, so the page stays quick. */
const log = document.getElementById("log");
const most = Number(log.dataset.most);
let offset = log.dataset.offset;
let count = Number(log.firstElementChild.dataset.lines);

function append(lines) {
  const follows = log.scrollHeight - log.scrollTop - log.clientHeight < 40;
  for (let begin = 0; begin < lines.length; begin += 100) {
    const some = lines.slice(begin, begin + 100);
    const block = document.createElement("span");
    block.textContent = some.join("\n") + "\n";
    block.dataset.lines = some.length;
    log.append(block);
  }
  count += lines.length;
  while (count - log.firstElementChild.dataset.lines >= most) {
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
  // A browser gives up for good when the router answers in the place of a console that restarts.
  events.addEventListener("error", () => {
    events.close();
    setTimeout(follow, 1000);
  });
}

log.scrollTop = log.scrollHeight;
if ("more" in log.dataset) follow();
