// The view of all nodes, of their services, and of the node that serves the page.

// The table marks a disk with less than this share free, within these bounds. The verdict has the same rule.
const DISK_FREE = { share: 0.05, min: 16 * 2 ** 20, max: 2 * 2 ** 30 };
const LEADING_ROLES = ["leader", "hub"];
// Facts that only a protocol's developers need. `seedbed status` and the API have them.
const INNER_FACTS = ["term", "committed", "tombstones", "chunks", "welcome"];
// Facts that have columns of their own in the table of services.
const LOG_FACTS = ["leader", "voters"];
const FACT_WORDS = { "tasks validated": "tasks done", load: "calls running", completed: "calls done", failed: "calls failed" };

const isDiskLow = (node) => node.up && node.disk_size_bytes > 0
  && node.disk_available_bytes < Math.min(Math.max(node.disk_size_bytes * DISK_FREE.share, DISK_FREE.min), DISK_FREE.max);
const shownFacts = (facts) => Object.keys(facts ?? {}).filter((name) => !INNER_FACTS.includes(name));
const factText = (value) => value == null ? "" : withNodeNames(words(value));

async function nodesView() {
  const [cluster, status, cloud] = await Promise.all([get("cluster"), get("status"), isCloud && get("cloud")]);
  const members = cloud ? cloud.nodes : cluster.nodes;
  const nodes = members.map((member) => ({ ...cluster.nodes.find(({ node }) => node === member.node), ...member }));
  learnNames(nodes);
  const ready = nodes.filter((node) => node.up && node.unready == null).length;
  return [
    heading(`${ready} of ${counted(nodes.length, "node is", "nodes are")} ready`),
    nodesTable(nodes, status),
    ...(status.services?.length ? [heading("Services"), servicesTable(status.services, cloud?.services ?? [], nodes)] : []),
    ownDetails(status),
  ];
}

function readiness({ unready, shortage }) {
  if (unready == null && shortage) return marked("wait", "no room");
  return unready == null ? marked("good", "ready") : marked("wait", `not ready${unready && `: ${withNodeNames(unready)}`}`);
}

function connections(node) {
  if (node.links_up === node.links_all) return node.links_all ? "reaches all" : "";
  return marked("bad", node.unheard ? `cannot reach ${nodeNames(node.unheard)}` : `reaches ${node.links_up} of ${node.links_all}`);
}

// What a node of a cloud does. Its facts are its roles in the services.
function duties(node, nodes) {
  const voted = new Set(nodes.flatMap((it) => it.votes ?? []));
  const roles = Object.entries((node.up && node.facts) || {});
  const led = roles.filter(([, role]) => LEADING_ROLES.includes(role)).map(([service]) => service);
  return [
    node.votes?.length && (node.votes.length === voted.size ? "voter" : `voter in ${listed(node.votes)}`),
    led.length && `leads ${listed(led)}`,
    roles.some(([, role]) => role === "worker") && "computes tasks",
  ].filter(Boolean).join("\n");
}

function nodesTable(nodes, status) {
  // What a node said before it went away is no longer true.
  const ifUp = (cell) => (node) => node.up ? cell(node) : "";
  const facts = nodes.flatMap((node) => shownFacts(node.facts));
  const roles = status.services?.length ? { role: (node) => duties(node, nodes) } : {
    ...(nodes.some((node) => node.role) && { role: ifUp((node) => node.role) }),
    ...Object.fromEntries(facts.map((name) => [FACT_WORDS[name] ?? name, ifUp((node) => factText(node.facts?.[name]))])),
  };
  const disk = (node) => `${size(node.disk_available_bytes)} of ${size(node.disk_size_bytes)}`;
  return table(nodes, {
    node: (node) => element("b", {}, nodeName(node.node)),
    state: (node) => node.up ? readiness(node) : marked("bad", "does not answer"),
    ...roles,
    ...(nodes.some((node) => node.api) && { address: (node) => [node.api, node.s3 && `S3:\u00a0${node.s3}`].filter(Boolean).join("\n") }),
    network: ifUp(connections),
    "free disk": ifUp((node) => Boolean(node.disk_size_bytes) && marked(isDiskLow(node) && "bad", disk(node))),
    "running since": ifUp((node) => timeCell(node.since)),
  });
}

// `logs` has the voters of the services, as far as the cloud tells them.
function servicesTable(services, logs, nodes) {
  const voters = (service) => {
    const all = logs.find((log) => log.name === service.name)?.voters ?? votersIn(service.facts);
    const down = all.filter((voter) => !nodes.some((node) => node.node === voter && node.up));
    return down.length ? marked("bad", `${nodeNames(all)}; no answer from ${nodeNames(down)}`) : nodeNames(all);
  };
  const contents = ({ facts }) => shownFacts(facts).filter((name) => !LOG_FACTS.includes(name))
    .map((name) => `${FACT_WORDS[name] ?? name}:\u00a0${factText(facts[name])}`).join(", ");
  return table(services, {
    service: (service) => element("b", {}, service.name),
    state: readiness,
    leader: (service) => factText(service.facts?.leader),
    voters,
    figures: contents,
  });
}

function ownDetails(status) {
  const lanes = (peer) => Object.values(peer.lanes);
  return element("details", {},
    element("summary", {}, `More about ${status.name}, which serves this page`),
    figures({ version: status.version, restarts: status.life }),
    table(status.links, {
      "connection with": (peer) => nodeName(peer.peer),
      state: (peer) => peer.up ? marked("good", "connected") : marked("bad", "not connected"),
      "times connected": (peer) => Math.max(0, ...lanes(peer).map((lane) => lane.connected)),
      "last error": (peer) => lanes(peer).find((lane) => lane.trouble)?.trouble,
    }, "There are no other nodes."));
}
