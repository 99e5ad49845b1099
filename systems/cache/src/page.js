// The view of the cache, on the page of a cloud.

async function cacheView() {
  const { origin, nodes } = await get("cache");
  return [
    heading(`Cache of ${origin}`),
    table(nodes, {
      node: (node) => `n${node.node}`,
      state: (node) => node.leased ? marked("good", "caching") : marked("bad", "no lease"),
      address: (node) => node.address,
      stored: (node) => size(node.bytes),
      requests: (node) => count(node.requests),
      hits: (node) => count(node.hits),
      "to the origin": (node) => count(node.fetches),
    }),
  ];
}

addView({ protocol: "cache", title: "Cache", draw: cacheView, rank: 60 });
