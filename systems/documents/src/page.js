// The view of collections and their documents, on the page of a cloud.

// The most frequent fields of the shown documents get columns. The others share the last column.
const FIELD_COLUMNS_MAX = 7;
const FIELD_CHARACTERS = 40;
// A search such as `/age>=18` is a condition, which the replica evaluates.
const CONDITION = /^\/[^=<>^]+(\^?=|[<>])/;

async function documentsView(place) {
  const { collections } = await get("collections");
  if (!collections.length) return [note("No collections here. Create one with `seedbed docs create`.")];
  const collection = collections.includes(place.collection) ? place.collection : collections[0];
  const here = { ...place, collection };
  const list = (values) => get(`collections/${encodeURIComponent(collection)}/documents`, { sort: place.sort, ...values });
  const choice = collections.map((it) => link(it, { view: place.view, collection: it, search: place.search }, it === collection));
  const head = links(marked("soft", "Collection"), ...choice);
  if (place.search && !CONDITION.test(place.search)) {
    const scan = await searchDocuments(list, here);
    return [head, ...searchResults(scan, "document", here, (found) => documentsTable(found, here))];
  }
  const { documents, next } = await list({ where: place.search, limit: PAGE, after: place.from });
  const ifEmpty = place.search ? "No document of the collection meets this condition." : "The collection is empty.";
  return [head, documentsTable(documents, here, ifEmpty), pager(here, next)];
}

function searchDocuments(list, { collection, search, sort }) {
  const contains = containing(search);
  const isMatch = (value) => isNested(value) ? Object.values(value).some(isMatch) : value != null && contains(words(value));
  return scanned(["documents", collection, search, sort], {
    async read(after) {
      const { documents, next } = await list({ limit: SCAN_PAGE, after });
      return { items: documents, next };
    },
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

function fieldCell(value) {
  if (isNested(value)) return folded(JSON.stringify(value, null, 2), FIELD_CHARACTERS);
  if (value === null) return marked("soft", "null");
  if (typeof value !== "string") return words(value);
  return value.length <= FIELD_CHARACTERS ? marked("text", value) : folded(value, FIELD_CHARACTERS);
}

function documentsTable(documents, place, ifEmpty) {
  const names = frequentFields(documents);
  // The field that gives the order keeps its column, even if no document of this page has it.
  const sorted = place.sort?.match(/^-?\/([^/]*)$/)?.[1].replaceAll("~1", "/").replaceAll("~0", "~");
  if (sorted != null && !names.includes(sorted)) names.push(sorted);
  const rest = (found) => fieldsOf(found).filter(([name]) => !names.includes(name));
  const columns = [
    ["_id", (found) => element("code", { class: "text" }, found._id)],
    ...names.map((name) => [name, (found) => Object.hasOwn(found.document, name) && fieldCell(found.document[name])]),
  ];
  if (documents.some((found) => rest(found).length)) {
    columns.push(["other fields", (found) => rest(found).length > 0 && fieldCell(Object.fromEntries(rest(found)))]);
  }
  const orders = ["_id", ...names.map(fieldPath)];
  return table(documents, columns, ifEmpty, (name, nth) => orders[nth] ? sortLink(name, orders[nth], place) : name);
}

addView({
  protocol: "documents", title: "Documents", draw: documentsView, rank: 10,
  search: "Search for text, or a condition: /age>=18",
});
