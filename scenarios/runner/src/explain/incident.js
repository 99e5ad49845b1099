// Draws only the rows in view, so the number of events hardly matters.
const $ = (id) => document.getElementById(id);
const { nodes, events, first, violation, summary, command } = JSON.parse($("data").textContent);
const [ROW, LEFT, LANE] = [22, 120, nodes.length > 6 ? 40 : 64];
const [view, diagram] = [$("view"), $("diagram")];
const x = (node) => LEFT + node * LANE;
const y = (index) => (index + 1.7) * ROW - view.scrollTop;
const time = (event) => `${(event.at / 1e9).toFixed(6)}s`;
const ends = new Map(events.map((event, index) => [event.origin, index]));
let chosen = events.length - 1;

function html(tag, ...children) {
  const made = document.createElement(tag);
  made.append(...children);
  return made;
}

function shape(tag, attributes, text = "") {
  const made = document.createElementNS(diagram.namespaceURI, tag);
  for (const [name, value] of Object.entries(attributes)) made.setAttribute(name, value);
  made.textContent = text;
  diagram.append(made);
}

function arrow(event, index, look) {
  const [x1, y1, x2, y2] = [x(event.from), y(event.origin ?? index - 0.5), x(event.node), y(index)];
  if (y1 > view.clientHeight || y2 < 0) return;
  shape("line", { x1, y1, x2, y2, class: `arrow ${look}`, "stroke-width": index === chosen ? 3 : 1 });
  const transform = `translate(${x2} ${y2}) rotate(${(Math.atan2(y2 - y1, x2 - x1) * 180) / Math.PI})`;
  shape("path", { d: "M-3 0l-9 -4v8z", transform, class: look });
}

function draw() {
  const [width, height] = [Math.max(view.clientWidth, x(nodes.length) + 300), view.clientHeight];
  diagram.replaceChildren();
  diagram.setAttribute("width", width);
  diagram.setAttribute("height", height);
  shape("rect", { y: y(chosen - 0.5), width, height: ROW, class: "shade" });
  for (const node of nodes.keys()) shape("line", { x1: x(node), x2: x(node), y2: height, class: "lane" });
  events.forEach((event, index) => {
    const look = event.sort === "fault" ? "fault" : event.is_cause ? "cause" : "faded";
    if (look === "fault" && event.role === "lasting") {
      const rows = (ends.get(index) ?? events.length) - index;
      shape("rect", { x: x(event.node) - 12, y: y(index), width: 24, height: rows * ROW, class: "fault shade" });
    }
    if (event.from !== null) arrow(event, index, look);
    if (y(index) < 0 || y(index) > height) return;
    shape("circle", { cx: x(event.node), cy: y(index), r: 4, class: look });
    shape("text", { x: 12, y: y(index) + 4 }, time(event));
    const sort = ["timer", "command"].includes(event.sort) ? `${event.sort} ` : "";
    shape("text", { x: x(nodes.length - 0.5), y: y(index) + 4, class: look }, sort + event.text);
  });
  shape("rect", { width, height: ROW, fill: "Canvas" });
  nodes.forEach((name, node) => shape("text", { x: x(node), y: 16, "text-anchor": "middle" }, name));
}

function describe(event) {
  const earlier = events.slice(0, chosen).filter((it) => it.node === event.node);
  const before = new Map(earlier.flatMap((it) => Object.entries(it.changes)));
  const changes = Object.entries(event.changes);
  const row = (cells) => html("tr", ...cells.map((cell) => html("td", cell ?? "-")));
  const role = event.sort !== "fault" && event.role ? ` (${event.role})` : "";
  $("event").textContent = `Event ${first + chosen + 1} at ${time(event)}: ${nodes[event.node]}${role}`;
  $("input").textContent = `${event.sort}${event.from === null ? "" : ` from ${nodes[event.from]}`}: ${event.text}`;
  $("effects").replaceChildren(...event.effects.map((effect) => html("li", effect)));
  $("changes").replaceChildren(...changes.map(([path, value]) => row([path, before.get(path), value])));
  $("state").replaceChildren(...[...new Map([...before, ...changes])].filter(([, value]) => value !== null).map(row));
}

function choose(index) {
  if (!events[index]) return;
  chosen = index;
  if (y(index) < 1.5 * ROW || y(index) > view.clientHeight - ROW) view.scrollTop = index * ROW - view.clientHeight / 2;
  describe(events[index]);
  draw();
}

const next = (wanted) => events.findIndex((event, index) => index > chosen && wanted(event));
const isOwn = (event) => event.node === events[chosen].node;
const isFault = (event) => event.sort === "fault";
const keys = {
  ArrowUp: () => chosen - 1,
  ArrowDown: () => chosen + 1,
  ArrowLeft: () => events.slice(0, chosen).findLastIndex(isOwn),
  ArrowRight: () => next(isOwn),
  Home: () => 0,
  End: () => events.length - 1,
  Enter: () => events[chosen].origin,
};
addEventListener("keydown", (press) => {
  if (!keys[press.key] || press.altKey || (press.key === "Enter" && press.target.matches("button, summary"))) return;
  press.preventDefault();
  choose(keys[press.key]());
});
addEventListener("resize", draw);
view.addEventListener("scroll", draw);
diagram.addEventListener("click", (click) => choose(Math.round((click.clientY - diagram.getBoundingClientRect().top - y(0)) / ROW)));
$("back").addEventListener("click", () => choose(chosen - 1));
$("forth").addEventListener("click", () => choose(chosen + 1));
$("fault").addEventListener("click", () => choose(Math.max(next(isFault), events.findIndex(isFault))));

document.title = $("violation").textContent = violation ? `Violates ${violation}` : "No violation";
$("summary").textContent = summary;
$("command").textContent = command;
$("space").style.height = `${(events.length + 2) * ROW}px`;
choose(chosen);
