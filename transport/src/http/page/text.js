// Shows stored text so that two different texts never look the same, and so that a copy of a value is exact.

const FOLDED_CHARACTERS = 100;
const FOLDED_LINES = 5;
// Characters that show nothing, or look like a space. Those that join the parts of an emoji do show.
const UNSEEN = /(?! |(?<=[\p{Extended_Pictographic}\p{Emoji_Modifier}]\ufe0f?)(?:\u200d|\ufe0f))[\p{C}\p{Z}\p{Default_Ignorable_Code_Point}]/gu;
// The same, and spaces at the end of a line. Of the line breaks, only one at the very end would go unnoticed.
const UNSEEN_IN_LINES = new RegExp(`((?<! ) +(?=\\n|$)|(?!\\n[^])${UNSEEN.source})`, "u");
const UNSEEN_SIGNS = { " ": "·", "\n": "↵", "\r": "\\r", "\t": "→" };

/**
 * Writes characters as the escapes of JSON.
 * @param {string} characters
 * @returns {string}
 */
function asEscapes(characters) {
  return characters.split("").map((unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`).join("");
}

/**
 * Escapes what cannot be seen, except line breaks.
 * @param {string} text
 * @returns {string}
 */
function withEscapes(text) {
  return text.replace(UNSEEN, (unseen) => unseen === "\n" ? unseen : asEscapes(unseen))
    // An e with a separate accent looks like é, but is another name.
    .replace(/(\P{M})(\p{M}+)/gu, (whole, letter, accents) => whole === whole.normalize() ? whole : letter + asEscapes(accents));
}

/**
 * A value as JSON, in one line unless it has an `indent`.
 * @param {unknown} value
 * @param {number} [indent]
 * @returns {string}
 */
const asJson = (value, indent) => withEscapes(JSON.stringify(value, null, indent));

/**
 * A text in one line: as it is, or as a string of JSON if it could be mistaken for another one.
 * @param {string} text
 * @returns {string}
 */
function spelled(text) {
  return /^$|^[ "]| $| {2}|\n/.test(text) || withEscapes(text) !== text ? asJson(text) : text;
}

/**
 * The same within a sentence.
 * @param {string} text
 * @returns {string}
 */
const quoted = (text) => spelled(text) === text ? `“${text}”` : spelled(text);

/**
 * A whole text, line by line. Its signs for unseen characters are only style, so they are not copied with it.
 * @param {string} text
 * @param {Record<string, string>} [attributes]
 * @returns {HTMLElement}
 */
function verbatim(text, attributes = {}) {
  const sign = (unseen) => UNSEEN_SIGNS[unseen[0]]?.repeat(unseen.length) ?? asEscapes(unseen);
  const block = element("pre", attributes);
  // A long text has more parts than a call has arguments.
  for (const [nth, part] of text.split(UNSEEN_IN_LINES).entries()) {
    if (part) block.append(nth % 2 ? element("span", { "data-sign": sign(part) }, part) : part);
  }
  return block;
}

/**
 * The beginning of a `line`, which expands to the `whole` text.
 * @param {string} line
 * @param {string} whole
 * @param {number} characters
 * @returns {HTMLElement}
 */
function expandable(line, whole, characters) {
  const start = line.length > characters ? `${line.slice(0, characters).toWellFormed()}…` : line;
  return element("details", {}, element("summary", {}, element("code", {}, start)), verbatim(whole));
}

/**
 * A short text, or the beginning of a long one, which expands to the full text.
 * @param {string} text
 * @param {number} [characters]
 * @returns {HTMLElement}
 */
function folded(text, characters = FOLDED_CHARACTERS) {
  const lines = text.split("\n");
  if (text.length > characters || lines.length > FOLDED_LINES) {
    return expandable(lines.length > 1 ? `${lines[0]}…` : spelled(text), text, characters);
  }
  return lines.length > 1 ? verbatim(text) : element("code", {}, spelled(text));
}
