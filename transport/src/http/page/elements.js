// The parts of all views. Whatever comes from a node becomes text, never markup.
// The server joins the scripts of this folder into one module.

const SVG = "http://www.w3.org/2000/svg";

// Whether a child stands for something. So `condition && child` can leave it out.
const isPresent = (child) => child != null && child !== "" && child !== false;

function element(name, attributes, ...children) {
  const made = name === "svg" || name === "path" ? document.createElementNS(SVG, name) : document.createElement(name);
  for (const [key, value] of Object.entries(attributes)) {
    if (value) made.setAttribute(key, value);
  }
  made.append(...children.filter(isPresent));
  return made;
}

const at = (id) => document.getElementById(id);
const heading = (text) => element("h2", {}, text);
const note = (text) => element("p", { class: "soft" }, ...withCommands(text));
const marked = (style, text) => element("span", { class: style }, text);
const links = (...all) => element("p", { class: "links" }, ...all);
const query = (values) => new URLSearchParams(Object.entries(values).filter(([, value]) => value != null));
const link = (text, place, isCurrent) => element("a", { href: `#${query(place)}`, "aria-current": isCurrent }, text);
const count = (number) => number.toLocaleString("en", { maximumFractionDigits: 2 });
const counted = (number, one, many = `${one}s`) => `${count(number)} ${number === 1 ? one : many}`;
const listed = (texts) => new Intl.ListFormat("en-GB").format(texts);
const sumOf = (items, value) => items.reduce((sum, item) => sum + value(item), 0);
// The Swedish form is that of ISO 8601.
const localTime = (text) => text && new Date(text).toLocaleString("sv");
const timeCell = (text) => text && element("time", {}, localTime(text));

// The parts of a text, in which backticks enclose commands.
function withCommands(text) {
  return String(text ?? "").split(/`([^`]+)`/).map((part, nth) => nth % 2 ? element("code", {}, part) : part);
}

function size(bytes) {
  const power = Math.min(4, Math.floor(Math.log2(Math.max(bytes, 1)) / 10));
  return `${Number((bytes / 1024 ** power).toFixed(1))}\u00a0${["B", "KiB", "MiB", "GiB", "TiB"][power]}`;
}

// Any JSON as words.
function words(value) {
  if (value == null) return "none";
  if (Array.isArray(value)) return value.map(words).join(" ");
  if (typeof value !== "object") return String(value);
  return value.rawJSON ?? Object.entries(value).map(([key, inner]) => `${key.replaceAll("_", " ")} ${words(inner)}`).join(", ");
}

// `columns` has a function for each heading, which makes the cell of an item. It is an object, or a list of such pairs.
// `titled` makes the content of a heading from its name and its position.
function table(items, columns, ifEmpty, titled = (name) => name) {
  if (!items.length) return note(ifEmpty);
  const pairs = Array.isArray(columns) ? columns : Object.entries(columns);
  const row = (cell) => element("tr", {}, ...pairs.map(cell));
  const rows = items.map((item) => row(([name, cell]) => element("td", { "data-name": name }, cell(item))));
  const head = row(([name], nth) => element("th", { scope: "col" }, titled(name, nth)));
  return element("table", {}, element("thead", {}, head), element("tbody", {}, ...rows));
}

// A heading that sorts by `order`, or by `-order` if the table has that order already.
function sortLink(text, order, place, current = place.sort) {
  const arrow = current === order ? " ↑" : current === `-${order}` ? " ↓" : "";
  const sort = current === order ? `-${order}` : order;
  return link(text + arrow, { ...place, sort, from: null, skip: null }, Boolean(arrow));
}

function figures(values) {
  const pair = ([name, value]) => element("div", {}, element("dt", {}, name), element("dd", {}, value));
  return element("dl", {}, ...Object.entries(values).filter(([, value]) => isPresent(value)).map(pair));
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
