// The view of the cache, on the page of a cloud.

async function cacheView() {
  const { origin, nodes } = await get("cache");
  const idle = nodes.filter((node) => !node.leased).map((node) => node.node);
  const level = idle.length < nodes.length ? "warning" : "bad";
  return [
    idle.length > 0 && finding(level, `Nothing is cached on ${nodeNames(idle)}. A node caches only while it runs and reaches the voters.`),
    heading(`Cache of ${origin}`),
    table(nodes, {
      node: (node) => nodeName(node.node),
      state: (node) => node.leased ? marked("good", "caching") : marked("bad", "not caching"),
      address: (node) => node.address,
      stored: (node) => size(node.bytes),
      requests: (node) => count(node.requests),
      "from the cache": (node) => count(node.hits),
      "from the origin": (node) => count(node.fetches),
    }),
  ];
}

addView({ protocol: "cache", title: "Cache", draw: cacheView, rank: 60 });
