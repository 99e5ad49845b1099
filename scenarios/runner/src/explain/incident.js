// Draws only the rows in view, so the number of events hardly matters.
const $ = (id) => document.getElementById(id);
const { nodes, events, first, violation, headline, summary, command, focus, story, healing, has_programs } = JSON.parse($("data").textContent);
const [ROW, LEFT, LETTER] = [20, 100, 7.3];
// The lanes leave the texts this share of the view, unless they would merge.
const [TEXT_SHARE, LANE_MIN, LANE_MAX] = [0.55, 2, 64];
// Names that do not fit side by side stand upright, with at most so many letters.
const UPRIGHT_MAX = 12;
const longestName = Math.max(...nodes.map((name) => name.length));
let [lane, head] = [LANE_MAX, ROW];
// An event has at most so many further rows. The panel shows all its effects.
const DEEDS_MAX = 5;
const [view, diagram] = [$("view"), $("diagram")];
const x = (node) => LEFT + node * lane;
const y = (row) => head + (row + 0.7) * ROW - view.scrollTop;
const time = (event) => `${(event.at / 1e9).toFixed(6)}s`;
const ends = new Map(events.map((event, index) => [event.origin, index]));
const deedsOf = (event) => event.deeds ?? [];
// The routine events that the reader has opened.
const opened = new Set();
const isFolded = (index) => events[index].is_routine && !$("routine").checked && !opened.has(index);
// A row shows an event, one of its deeds, the healing before it, or `folded` routine events from that one on.
let rows = [];
let rowOf = [];
let healingRow;
let chosen = events[focus - first] && focus !== null ? focus - first : events.length - 1;

const areNamesUpright = () => (longestName + 1) * LETTER > lane;
const cut = (text, letters) => (text.length <= letters ? text : `${text.slice(0, letters - 1)}\u2026`);

function layOut() {
  rows = [];
  const healBefore = (index) => {
    if (healing?.before === first + index) healingRow = rows.push({ index, heals: true }) - 1;
  };
  rowOf = events.map((event, index) => {
    healBefore(index);
    if (isFolded(index)) {
      if (!rows.at(-1)?.folded) rows.push({ index, folded: 0, lost: 0 });
      rows.at(-1).folded += 1;
      rows.at(-1).lost += deedsOf(event).length;
      return rows.length - 1;
    }
    const deeds = deedsOf(event);
    const more = { kind: "faded", text: `and ${deeds.length - DEEDS_MAX + 1} more` };
    const shown = deeds.length > DEEDS_MAX ? [...deeds.slice(0, DEEDS_MAX - 1), more] : deeds;
    return rows.push({ index }, ...shown.map((deed) => ({ index, deed }))) - shown.length - 1;
  });
  healBefore(events.length);
  lane = Math.min(Math.max((view.clientWidth * (1 - TEXT_SHARE) - LEFT) / nodes.length, LANE_MIN), LANE_MAX);
  head = areNamesUpright() ? Math.min(longestName, UPRIGHT_MAX) * LETTER + 8 : ROW;
  $("space").style.height = `${head + (rows.length + 1) * ROW}px`;
}

function html(tag, ...children) {
  const made = document.createElement(tag);
  made.append(...children);
  return made;
}

function shape(tag, attributes, text = "") {
  const made = document.createElementNS(diagram.namespaceURI, tag);
  for (const [name, value] of Object.entries(attributes)) made.setAttribute(name, value);
  made.textContent = text;
  return diagram.appendChild(made);
}

function arrow(event, index, look) {
  const [x1, y1, x2, y2] = [x(event.from), y(rowOf[event.origin] ?? rowOf[index] - 0.5), x(event.node), y(rowOf[index])];
  if (y1 > view.clientHeight || y2 < 0) return;
  shape("line", { x1, y1, x2, y2, class: `arrow ${look}`, "stroke-width": index === chosen ? 3 : 1 });
  const transform = `translate(${x2} ${y2}) rotate(${(Math.atan2(y2 - y1, x2 - x1) * 180) / Math.PI})`;
  shape("path", { d: "M-3 0l-9 -4v8z", transform, class: look });
}

// A lost message ends in a cross before the lane of its receiver.
function lostArrow(event, index, to) {
  const [x1, y1] = [x(event.node), y(rowOf[index])];
  const [x2, y2] = [x(to) - Math.sign(to - event.node) * lane * 0.25, y1 + ROW * 0.8];
  if (y1 > view.clientHeight || y2 < 0) return;
  shape("line", { x1, y1, x2, y2, class: "arrow lost" });
  shape("path", { d: "M-4 -4l8 8m0 -8l-8 8", transform: `translate(${x2} ${y2})`, class: "arrow lost", "stroke-width": 2 });
}

const lookOf = (event) => (event.sort === "fault" ? "fault" : event.is_cause ? "cause" : violation ? "faded" : "");

function textOf({ index, deed, folded, lost, heals }) {
  if (heals) return "the run heals";
  if (deed) return deed.text;
  if (folded) return `\u22ef ${folded} routine event${folded > 1 ? "s" : ""}${lost ? `, messages lost: ${lost}` : ""}`;
  const { node, sort, text } = events[index];
  return `${nodes[node]} ${["timer", "command"].includes(sort) ? `${sort} ` : ""}${text}`;
}

const textLeft = () => x(nodes.length - 1) + Math.max(lane / 2, 14);

function drawRow(shown, row, letters) {
  const { index, deed, folded, heals } = shown;
  const [event, line] = [events[index], y(row) + 4];
  const write = (indent, look) => shape("text", { x: textLeft() + indent * LETTER, y: line, class: look }, cut(textOf(shown), letters - indent));
  if (heals) {
    shape("text", { x: 4, y: line }, time(healing));
    shape("line", { x1: x(0) - 12, x2: x(nodes.length - 1) + 12, y1: y(row), y2: y(row), class: "arrow healing", "stroke-width": 2 });
    return write(0, "healing");
  }
  if (deed) return write(3, deed.kind);
  if (folded) return write(0, "faded");
  shape("circle", { cx: x(event.node), cy: y(row), r: event.is_cause ? 5 : 3, class: lookOf(event) });
  shape("text", { x: 4, y: line }, time(event));
  write(0, lookOf(event));
}

// Where the lanes are too close for all names, the chosen event's node has one, and every few lanes from there.
function drawNames() {
  const every = Math.ceil(15 / lane);
  nodes.forEach((name, node) => {
    if ((node - (events[chosen]?.node ?? 0)) % every !== 0) return;
    const place = areNamesUpright() ? { transform: `translate(${x(node) + 4} ${head - 4}) rotate(-90)` } : { x: x(node), y: 16, "text-anchor": "middle" };
    const group = shape("g", {});
    group.append(shape("title", {}, name), shape("text", place, cut(name, UPRIGHT_MAX)));
  });
}

// Paper cannot scroll, so it gets all rows as a table.
function listRows() {
  const timeOf = ({ index, deed, folded, heals }) => (heals ? time(healing) : deed || folded ? "" : time(events[index]));
  $("all-rows").replaceChildren(...rows.map((shown) => html("tr", html("td", timeOf(shown)), html("td", textOf(shown)))));
}

// The row at which a fault ends. That may be between two events.
function endRow({ ends_at }, index) {
  if (ends.has(index)) return rowOf[ends.get(index)];
  if (ends_at === undefined) return rows.length;
  if (ends_at === healing?.at) return healingRow ?? rows.length;
  const after = events.findIndex((event, later) => later > index && event.at >= ends_at);
  const row = after < 0 ? rows.length : rowOf[after];
  return (ends_at < healing?.at ? Math.min(row, healingRow ?? row) : row) - 0.5;
}

function draw() {
  const [width, height] = [Math.max(view.clientWidth, textLeft() + 20 * LETTER), view.clientHeight];
  diagram.replaceChildren();
  diagram.setAttribute("width", width);
  diagram.setAttribute("height", height);
  shape("rect", { y: y(rowOf[chosen] - 0.5), width, height: ROW, class: "shade" });
  for (const node of nodes.keys()) shape("line", { x1: x(node), x2: x(node), y2: height, class: "lane" });
  events.forEach((event, index) => {
    if (isFolded(index)) return;
    if (event.sort === "fault" && (event.role === "lasting" || event.ends_at !== undefined)) {
      const band = { y: y(rowOf[index]), width: Math.min(lane, 24), height: (endRow(event, index) - rowOf[index]) * ROW, class: "fault shade" };
      for (const node of event.band ?? [event.node]) shape("rect", { x: x(node) - band.width / 2, ...band });
    }
    if (event.from !== null) arrow(event, index, lookOf(event));
    for (const deed of deedsOf(event)) if (deed.kind === "lost") lostArrow(event, index, deed.to);
  });
  const letters = Math.floor((width - textLeft()) / LETTER) - 1;
  rows.forEach((shown, row) => y(row) >= 0 && y(row) <= height && drawRow(shown, row, letters));
  shape("rect", { width, height: head, fill: "Canvas" });
  drawNames();
}

// The text that a string literal of Rust stands for, without the colour codes of a terminal.
function unquoted(literal) {
  const meaning = (_, code, letter) => (code ? String.fromCodePoint(parseInt(code, 16)) : ({ t: "\t", n: "\n", r: "", 0: "" }[letter] ?? letter));
  // oxlint-disable-next-line no-control-regex -- the escape character begins the colours of a terminal
  return literal.slice(1, -1).replace(/\\(?:u\{(\w+)\}|(.))/g, meaning).replace(/\x1b\[[\d;]*m/g, "");
}

// The state of a program has lists of lines: `stderr` is what its last step has written, and `connections` what it has open.
function linesOf(state, list) {
  const lines = [];
  while (state.get(`${list}.${lines.length}`)) lines.push(unquoted(state.get(`${list}.${lines.length}`)));
  return lines.join("\n");
}

function describeProgram(event, state) {
  const lines = (list) => (event.sort === "fault" ? "" : linesOf(state, list));
  $("stderr").textContent = lines("stderr");
  $("connections").textContent = lines("connections");
  $("of-server").hidden = !lines("connections");
}

function describe(event) {
  const earlier = events.slice(0, chosen).filter((it) => it.node === event.node);
  const before = new Map(earlier.flatMap((it) => Object.entries(it.changes)));
  const changes = Object.entries(event.changes);
  const row = (cells) => html("tr", ...cells.map((cell) => html("td", cell ?? "-")));
  const role = event.sort !== "fault" && event.role ? ` (${event.role})` : "";
  $("event").textContent = `Event ${first + chosen + 1} at ${time(event)}: ${nodes[event.node]}${role}`;
  $("input").textContent = `${event.sort}${event.from === null ? "" : ` from ${nodes[event.from]}`}: ${event.text}`;
  if (event.ends_at !== undefined) $("input").append(`, until ${time({ at: event.ends_at })}`);
  if (has_programs) describeProgram(event, new Map([...before, ...changes]));
  $("effects").replaceChildren(...event.effects.map((effect) => html("li", effect)));
  $("changes").replaceChildren(...changes.map(([path, value]) => row([path, before.get(path), value])));
  $("state").replaceChildren(...[...new Map([...before, ...changes])].filter(([, value]) => value !== null).map(row));
}

function choose(index) {
  if (!events[index]) return;
  chosen = index;
  if (isFolded(index)) {
    opened.add(index);
    layOut();
  }
  const row = rowOf[index];
  // Most of what explains an event comes before it.
  if (y(row) < head + 0.5 * ROW || y(row) > view.clientHeight - 3 * ROW) {
    view.scrollTop = Math.min(head + (row + DEEDS_MAX + 2) * ROW - view.clientHeight, row * ROW);
  }
  [...$("story").children].forEach((item, nth) => item.toggleAttribute("aria-current", story[nth].event === index));
  describe(events[index]);
  draw();
}

function open({ index, folded = 0 }) {
  for (let nth = 0; nth < folded; nth += 1) opened.add(index + nth);
  layOut();
  choose(index);
}

const next = (wanted) => events.findIndex((event, index) => index > chosen && !isFolded(index) && wanted(event));
const previous = (wanted) => events.findLastIndex((event, index) => index < chosen && !isFolded(index) && wanted(event));
const nextInCircle = (wanted) => Math.max(next(wanted), events.findIndex(wanted));
const isAny = () => true;
const isOwn = (event) => event.node === events[chosen].node;
const keys = {
  ArrowUp: () => previous(isAny),
  ArrowDown: () => next(isAny),
  ArrowLeft: () => previous(isOwn),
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
addEventListener("resize", () => {
  layOut();
  draw();
});
addEventListener("beforeprint", listRows);
matchMedia("print").addEventListener("change", listRows);
// A button that kept the focus after a click would take the next Enter. One that was reached by keys keeps it.
addEventListener("click", (click) => click.detail > 0 && click.target.closest("button, a")?.blur());
view.addEventListener("scroll", draw);
diagram.addEventListener("click", (click) => {
  const row = rows[Math.round((click.clientY - diagram.getBoundingClientRect().top - y(0)) / ROW)];
  if (row) open(row);
});
$("back").addEventListener("click", () => choose(previous(isAny)));
$("forth").addEventListener("click", () => choose(next(isAny)));
$("fault").addEventListener("click", () => choose(nextInCircle((event) => event.sort === "fault")));
$("cause").addEventListener("click", () => choose(nextInCircle((event) => event.is_cause)));
$("routine").addEventListener("change", () => {
  opened.clear();
  layOut();
  choose(chosen);
});

document.title = headline;
$("violation").append(violation ? Object.assign(html("a", headline), { href: "#event" }) : headline);
const atFirst = chosen;
$("violation").addEventListener("click", () => choose(atFirst));
$("of-program").hidden = !has_programs;
$("of-state").hidden = has_programs;
$("summary").textContent = summary;
$("command").textContent = command;
for (const sentence of story) {
  $("story").append(html("li", sentence.text));
  $("story").lastChild.addEventListener("click", () => choose(sentence.event));
}
layOut();
choose(chosen);
