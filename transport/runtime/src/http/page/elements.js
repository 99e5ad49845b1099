// The parts of all views. Whatever comes from a node becomes text, never markup.
// The server joins the scripts of this folder into one module.

const SVG = "http://www.w3.org/2000/svg";

function element(name, attributes, ...children) {
  const made = name === "svg" || name === "path" ? document.createElementNS(SVG, name) : document.createElement(name);
  for (const [key, value] of Object.entries(attributes)) {
    if (value) made.setAttribute(key, value);
  }
  made.append(...children.filter((child) => child != null && child !== ""));
  return made;
}

const heading = (text) => element("h2", {}, text);
const note = (text) => element("p", { class: "soft" }, text);
const marked = (style, text) => element("span", { class: style }, text);
const links = (...all) => element("p", { class: "links" }, ...all);
const query = (values) => new URLSearchParams(Object.entries(values).filter(([, value]) => value != null));
const link = (text, place, isCurrent) => element("a", { href: `#${query(place)}`, "aria-current": isCurrent }, text);
const count = (number) => number.toLocaleString("en", { maximumFractionDigits: 2 });
const nodeNames = (numbers) => numbers.map((number) => `n${number}`).join(" ");
// The Swedish form is that of ISO 8601.
const localTime = (text) => text && new Date(text).toLocaleString("sv");

function size(bytes) {
  const power = Math.min(4, Math.floor(Math.log2(Math.max(bytes, 1)) / 10));
  return `${Number((bytes / 1024 ** power).toFixed(1))}\u00a0${["B", "KiB", "MiB", "GiB", "TiB"][power]}`;
}

// `columns` has a function for each heading, which makes the cell of an item.
function table(items, columns, ifEmpty) {
  if (!items.length) return note(ifEmpty);
  const row = (cell) => element("tr", {}, ...Object.keys(columns).map(cell));
  const rows = items.map((item) => row((name) => element("td", { "data-name": name }, columns[name](item))));
  const head = row((name) => element("th", { scope: "col" }, name));
  return element("table", {}, element("thead", {}, head), element("tbody", {}, ...rows));
}

function figures(values) {
  const pair = ([name, value]) => element("div", {}, element("dt", {}, name), element("dd", {}, value));
  return element("dl", {}, ...Object.entries(values).map(pair));
}

// A short text, or its beginning, which opens to the whole.
function folded(whole) {
  const short = whole.replace(/\n */g, " ");
  if (short.length <= 100) return element("code", {}, short);
  const summary = element("summary", {}, element("code", {}, `${short.slice(0, 100)}…`));
  return element("details", {}, summary, element("pre", {}, whole));
}

// Changes only what differs, so that the focus, a selection and opened details outlast an update.
function update(parent, children) {
  children.forEach((child, nth) => {
    const old = parent.childNodes[nth];
    if (!old) return parent.append(child);
    if (old.isEqualNode(child)) return;
    if (old.nodeName !== child.nodeName || !child.attributes) return old.replaceWith(child);
    for (const name of old.getAttributeNames()) {
      if (name !== "open" && !child.hasAttribute(name)) old.removeAttribute(name);
    }
    for (const { name, value } of child.attributes) old.setAttribute(name, value);
    update(old, [...child.childNodes]);
  });
  while (parent.childNodes.length > children.length) parent.lastChild.remove();
}
