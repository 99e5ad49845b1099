// The view of keys and values, on the page of a cloud.

async function keysView(place, service) {
  const grants = may(service, "read") ? [] : grantsFor(service);
  const prefix = place.prefix ?? grants.map(stemOf)[0] ?? "";
  const labels = new Map(grants.map((grant) => [stemOf(grant), scopeText(grant)]));
  if (!may(service, "read", prefix)) {
    const reason = `You may not read ${prefix ? `the keys that begin with ${quoted(prefix)}` : "all keys"}: none of your grants covers them.`;
    return refusedPlace(reason, keyChoice(labels, place, prefix));
  }
  // The address may name any prefix.
  if (prefix && !labels.has(prefix)) labels.set(prefix, spelled(`${prefix}*`));
  if (prefix && !grants.length) labels.set("", "all");
  const head = labels.size > 0 && keyChoice(labels, place, prefix);
  const read = (after, limit = SCAN_PAGE) => get("kv", { prefix, limit, after });
  if (place.search) return [head, ...searchResults(await searchKeys(service, prefix, place.search, read), "key", place, keysTable)];
  const { items, next } = await firstKeys(read, place.from);
  const total = await totalReport(items.length, isOnlyPage(place, next), "key", ["kv", prefix], read);
  const ifEmpty = withAdvice("No keys here.", may(service, "write", prefix), "Write one with `seedbed kv put`.");
  return [head, total, keysTable(items, ifEmpty), pager(place, next)];
}

function keyChoice(labels, { view, search }, chosen) {
  return links(marked("soft", "Keys"), ...[...labels].map(([prefix, label]) => link(label, { view, prefix, search }, prefix === chosen)));
}

// The node leaves out the keys that a grant does not cover, so a page may be empty although more follow.
async function firstKeys(read, after) {
  const page = await read(after, PAGE);
  return page.items.length || page.next == null ? page : firstKeys(read, page.next);
}

// The store finds the keys that begin with the text at once. All other matches need a scan.
function searchKeys(service, prefix, search, read) {
  const contains = containing(search);
  const beginning = search.startsWith(prefix) ? search : prefix + search;
  return scanned(["kv", prefix, search], {
    shortcut: async () => may(service, "read", beginning) ? (await get("kv", { prefix: beginning, limit: SCAN_PAGE })).items : [],
    read,
    identify: (item) => item.key,
    matches: (item) => contains(item.key, item.value),
  });
}

function keysTable(items, ifEmpty) {
  return table(items, {
    key: (item) => marked("text", spelled(item.key)),
    value: (item) => item.value == null ? element("div", {}, marked("soft", "Not text. In Base64: "), folded(item.base64)) : folded(item.value),
    version: (item) => words(item.version),
    ...(items.some((item) => item.lease) && { "ends with lease": (item) => item.lease && words(item.lease) }),
  }, ifEmpty);
}

addView({ protocol: "kv", title: "Keys and values", draw: keysView, rank: 30, search: "Search keys and values" });
