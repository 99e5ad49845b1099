// The view of keys and values, on the page of a cloud.

async function keysView(place, service) {
  const prefixes = may(service, "read") ? [] : grantsFor(service).map((grant) => grant.prefix);
  const chosen = place.prefix ?? prefixes[0] ?? "";
  const choice = prefixes.map((prefix) => link(prefix, { view: place.view, prefix, search: place.search }, prefix === chosen));
  const head = prefixes.length > 0 && links(marked("soft", "Keys that begin with"), ...choice);
  if (place.search) return [head, ...searchResults(await searchKeys(chosen, place.search), "key", place, keysTable)];
  const { items, next } = await get("kv", { prefix: chosen, limit: PAGE, after: place.from });
  return [head, keysTable(items, "No keys here. Write one with `seedbed kv put`."), pager(place, next)];
}

// The store finds the keys that begin with the text at once. All other matches need a scan.
function searchKeys(prefix, search) {
  const contains = containing(search);
  const beginning = search.startsWith(prefix) ? search : prefix + search;
  return scanned(["kv", prefix, search], {
    shortcut: async () => (await get("kv", { prefix: beginning, limit: SCAN_PAGE })).items,
    read: (after) => get("kv", { prefix, limit: SCAN_PAGE, after }),
    identify: (item) => item.key,
    matches: (item) => contains(item.key, item.value),
  });
}

function keysTable(items, ifEmpty) {
  return table(items, {
    key: (item) => marked("text", item.key),
    value: (item) => folded(item.value ?? `Base64: ${item.base64}`),
    version: (item) => words(item.version),
    ...(items.some((item) => item.lease) && { "ends with lease": (item) => item.lease && words(item.lease) }),
  }, ifEmpty);
}

addView({ protocol: "kv", title: "Keys and values", draw: keysView, rank: 30, search: "Search keys and values" });
