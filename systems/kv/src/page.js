// The view of keys and values, on the page of a cloud.

async function keysView(place, service) {
  const prefixes = may(service, "read") ? [] : grantsFor(service).map((grant) => grant.prefix);
  const chosen = place.prefix ?? prefixes[0];
  const { items, next } = await get("kv", { prefix: chosen, limit: PAGE, after: place.from });
  return [
    heading("Keys and values"),
    links(...prefixes.map((prefix) => link(prefix, { view: place.view, prefix }, prefix === chosen))),
    table(items, {
      key: (item) => item.key,
      version: (item) => item.version,
      lease: (item) => item.lease,
      value: (item) => folded(item.value ?? `Base64: ${item.base64}`),
    }, "No keys here. Write one with: seedbed kv put"),
    pager(place, next),
  ];
}

addView({ protocol: "kv", title: "Keys", draw: keysView, rank: 30 });
