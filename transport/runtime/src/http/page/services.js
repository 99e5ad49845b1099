// The views of services. Each gets the values behind the # of the page's address.

const PAGE = 50;

function pager(place, next) {
  return links(
    place.from == null ? null : link("First page", { ...place, from: null }),
    next == null ? null : link("Next page", { ...place, from: next }),
  );
}

async function tasksView(place, service) {
  const [summary, { workers }] = await Promise.all([get("summary"), get("workers")]);
  // The numbers of one user's tasks, or of failed ones, have gaps: these lists begin with the oldest.
  const seesAll = may(service, "admin");
  const isLatest = seesAll && !place.stage;
  const from = place.from ?? (isLatest ? Math.max(0, summary.submitted - PAGE) : 0);
  const { tasks, next } = await get("tasks", { from, limit: PAGE, stage: place.stage === "all" ? null : place.stage });
  const { submitted, open, validated, failed, cancelled } = summary;
  const stages = ["all", "validated", "failed", "cancelled"];
  return [
    figures({ submitted, open, validated, failed, cancelled, "free cores": `${summary.free_cores} of ${summary.cores}` }),
    heading(seesAll ? "Tasks" : "Your tasks"),
    links(
      seesAll ? link("latest", { view: place.view }, isLatest) : null,
      ...stages.map((stage) => link(stage, { view: place.view, stage }, !isLatest && stage === (place.stage ?? "all"))),
    ),
    table(isLatest ? tasks.reverse() : tasks, {
      task: (task) => task.task,
      name: (task) => task.name,
      user: (task) => task.user,
      stage: (task) => marked({ validated: "good", failed: "bad" }[task.stage], task.stage),
      "failed attempts": (task) => task.attempts,
      submitted: (task) => localTime(task.submitted),
      reason: (task) => task.reason,
    }, "No tasks here. Submit one with: seedbed task submit"),
    pager(place, isLatest ? null : next),
    heading("Workers"),
    table(workers, {
      worker: (worker) => worker.worker,
      state: (worker) => worker.is_blacklisted ? marked("bad", "blacklisted")
        : worker.is_there ? marked("good", "connected") : marked("bad", "gone"),
      "free cores": (worker) => worker.cores && `${worker.free_cores} of ${worker.cores}`,
      memory: (worker) => worker.ram_bytes && size(worker.ram_bytes),
      running: (worker) => worker.copies,
      "valid answers": (worker) => count(worker.valid),
      "invalid answers": (worker) => count(worker.invalid),
    }, "No worker has joined yet."),
  ];
}

async function documentsView(place) {
  const { collections } = await get("collections");
  if (!collections.length) return [note("No collections here. Create one with: seedbed docs")];
  const chosen = collections.includes(place.collection) ? place.collection : collections[0];
  const path = `collections/${encodeURIComponent(chosen)}/documents`;
  const { documents, next } = await get(path, { limit: PAGE, after: place.from });
  return [
    heading("Collections"),
    links(...collections.map((collection) => link(collection, { view: place.view, collection }, collection === chosen))),
    table(documents, {
      id: (found) => found._id,
      document: (found) => folded(JSON.stringify(found.document, null, 2)),
    }, "The collection is empty."),
    pager({ ...place, collection: chosen }, next),
  ];
}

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

async function usersView(place, service) {
  const { users, next } = may(service, "read") ? await get("users", { from: place.from }) : { users: [session.user] };
  const grant = ({ service, level, prefix }) => [service, level, prefix].filter(Boolean).join(":");
  return [
    heading("Users"),
    table(users, {
      user: (user) => user.name,
      number: (user) => user.number,
      grants: (user) => user.grants.map(grant).join("\n"),
      keys: (user) => user.keys.map((key) => key.id + (key.expires ? ` until ${localTime(key.expires)}` : "")).join("\n"),
      "encryption key": (user) => user.encryption_key && folded(user.encryption_key),
    }, "No users yet. Add one with: seedbed user add"),
    pager(place, next),
  ];
}

async function functionsView(_, service) {
  const [{ services }, calls] = await Promise.all([get("services"), may(service, "read") && get("calls")]);
  const load = calls && table(calls.nodes, {
    node: (node) => `n${node.node}`,
    load: (node) => count(node.load),
    completed: (node) => count(node.completed),
    failed: (node) => marked(node.failed && "bad", count(node.failed)),
    "mean latency": (node) => node.mean_ms && `${count(node.mean_ms)} ms`,
  });
  return [
    heading("Functions"),
    table(services, {
      name: (it) => it.name,
      module: (it) => it.module?.slice(0, 12) ?? "built in",
      "if its node is lost": (it) => it.repeatable ? "runs again" : "fails",
      limits: ({ limits }) => limits && `${count(limits.time_ms / 1000)} s, ${size(limits.memory)}`,
    }, "No functions here. Add one with: seedbed function add"),
    ...(load ? [heading("Calls since each node's start"), load] : []),
  ];
}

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
