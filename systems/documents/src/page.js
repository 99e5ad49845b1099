// The view of collections and their documents, on the page of a cloud.

// The most frequent fields of the shown documents get columns. The others share the last column.
const FIELD_COLUMNS_MAX = 7;
const FIELD_CHARACTERS = 40;
// A search such as `/age>=18` is a condition, which the replica evaluates.
const CONDITION = /^\/[^=<>^]+(\^?=|[<>])/;

async function documentsView(place, service) {
  const { collections } = await get("collections");
  const collection = place.collection ?? collections[0];
  if (collection == null) return [note(withAdvice("No collections here.", mayAnywhere(service, "admin"), "Create one with `seedbed docs create`."))];
  const choice = collections.map((it) => link(it, { view: place.view, collection: it, search: place.search }, it === collection));
  const head = collections.length > 0 && links(marked("soft", "Collection"), ...choice);
  if (!collections.includes(collection)) {
    const reason = may(service, "read", collection) ? `There is no collection ${quoted(collection)}.`
      : `You may not read the collection ${quoted(collection)}: none of your grants covers it.`;
    return refusedPlace(reason, head);
  }
  const here = { ...place, collection };
  const list = async (values) => {
    const { documents, next } = await get(`collections/${encodeURIComponent(collection)}/documents`, { sort: place.sort, ...values });
    return { items: documents, next };
  };
  const hint = (shown) => shown.length > 0 && note("Select an `_id` to see its whole document as JSON.");
  if (place.search && !CONDITION.test(place.search)) {
    const scan = await searchDocuments(list, here);
    return [head, ...searchResults(scan, "document", here, (found) => documentsTable(found, here)), hint(scan.items)];
  }
  const { items, next } = await list({ where: place.search, limit: PAGE, after: place.from });
  // The order does not matter for the total, and costs the replica time.
  const read = (after) => list({ where: place.search, sort: null, limit: SCAN_PAGE, after });
  const total = await totalReport(items.length, isOnlyPage(place, next), "document", ["documents", collection, place.search], read);
  const ifEmpty = place.search ? "No document of the collection meets this condition." : "The collection is empty.";
  return [head, total, documentsTable(items, here, ifEmpty), pager(here, next), hint(items)];
}

function searchDocuments(list, { collection, search, sort }) {
  const contains = containing(search);
  const isMatch = (value) => isNested(value) ? Object.values(value).some(isMatch) : value != null && contains(words(value));
  return scanned(["documents", collection, search, sort], {
    read: (after) => list({ limit: SCAN_PAGE, after }),
    identify: (found) => found._id,
    matches: (found) => contains(found._id) || isMatch(found.document),
  });
}

// A long integer is an object, too: see `parse`.
const isNested = (value) => value != null && typeof value === "object" && !JSON.isRawJSON?.(value);
// A path escapes two characters (RFC 6901).
const fieldPath = (name) => `/${name.replaceAll("~", "~0").replaceAll("/", "~1")}`;
const fieldsOf = (found) => Object.entries(found.document).filter(([name]) => name !== "_id");

// Of equally frequent fields, the plain ones come first, because a cell can show them whole.
function frequentFields(documents) {
  const uses = new Map(), nested = new Set();
  for (const [name, value] of documents.flatMap(fieldsOf)) {
    uses.set(name, (uses.get(name) ?? 0) + 1);
    if (isNested(value)) nested.add(name);
  }
  const compare = (one, other) => uses.get(other) - uses.get(one) || nested.has(one) - nested.has(other);
  return [...uses.keys()].sort(compare).slice(0, FIELD_COLUMNS_MAX);
}

// Every value is JSON, so 37 differs from "37", and "" from a missing field.
function fieldCell(value) {
  const line = asJson(value);
  const hasLines = typeof value === "string" && value.includes("\n");
  if (line.length <= FIELD_CHARACTERS && !hasLines) return element("code", { class: "text" }, line);
  return expandable(line, typeof value === "string" ? value : asJson(value, 2), FIELD_CHARACTERS);
}

function idCell({ _id: id, document: content, siblings }) {
  const subject = { id, json: asJson(content, 2), siblings: siblings && asJson(siblings, 2) };
  return actionButton(element("code", { class: "text" }, spelled(id)), "showDocument", subject, { title: "Show as JSON" });
}

function showDocument({ id, json, siblings }) {
  const block = (text) => element("pre", { class: "preview", tabindex: "0" }, text);
  return showText(`Document ${quoted(id)}`, block(json), ...(siblings ? [note("Concurrent writes have left these values, too:"), block(siblings)] : []));
}

function documentsTable(documents, place, ifEmpty) {
  const names = frequentFields(documents);
  // The field that gives the order keeps its column, even if no document of this page has it.
  const sorted = place.sort?.match(/^-?\/([^/]*)$/)?.[1].replaceAll("~1", "/").replaceAll("~0", "~");
  if (sorted != null && !names.includes(sorted)) names.push(sorted);
  const rest = (found) => fieldsOf(found).filter(([name]) => !names.includes(name));
  const columns = [
    ["_id", idCell],
    ...names.map((name) => [name, (found) => Object.hasOwn(found.document, name) && fieldCell(found.document[name])]),
  ];
  if (documents.some((found) => rest(found).length)) {
    columns.push(["other fields", (found) => rest(found).length > 0 && fieldCell(Object.fromEntries(rest(found)))]);
  }
  const orders = ["_id", ...names.map(fieldPath)];
  return table(documents, columns, ifEmpty, (name, nth) => orders[nth] ? sortLink(spelled(name), orders[nth], place) : name);
}

addActions({ showDocument });
addView({
  protocol: "documents", title: "Documents", draw: documentsView, rank: 10,
  search: "Search for text, or a condition: /age>=18",
});
