// The view of all nodes, and of the one that serves the page.

function readiness({ unready }) {
  return unready == null ? marked("good", "ready") : marked("wait", `not ready: ${unready}`);
}

function hearing(node) {
  if (node.links_up === node.links_all) return "all";
  return marked("bad", node.unheard ? `not ${nodeNames(node.unheard)}` : `${node.links_up} of ${node.links_all}`);
}

function nodesTable(nodes) {
  // What a node said before it went away is no longer true.
  const ifUp = (cell) => (node) => node.up ? cell(node) : "";
  const facts = nodes.flatMap((node) => Object.keys(node.facts ?? {}));
  return table(nodes, {
    node: (node) => element("b", {}, node.name || `n${node.node}`),
    state: (node) => node.up ? readiness(node) : marked("bad", "unreachable"),
    ...(nodes.some((node) => node.role) && { role: ifUp((node) => node.role) }),
    ...Object.fromEntries(facts.map((name) => [name, ifUp((node) => node.facts?.[name])])),
    hears: ifUp(hearing),
    "free disk": ifUp((node) => node.disk_size_bytes && `${size(node.disk_available_bytes)} of ${size(node.disk_size_bytes)}`),
    "up since": ifUp((node) => localTime(node.since)),
  });
}

function laneText(lane) {
  if (!lane) return "";
  const trouble = lane.trouble ? `, last error: ${lane.trouble}` : "";
  return `${lane.up ? "up" : "down"}, connected ${lane.connected === 1 ? "once" : `${lane.connected} times`}${trouble}`;
}

async function nodesView() {
  const [{ nodes }, status] = await Promise.all([get("cluster"), get("status")]);
  const ready = nodes.filter((node) => node.up && node.unready == null).length;
  return [
    heading(`${ready} of ${nodes.length} nodes are ready`),
    nodesTable(nodes),
    heading(`This node: ${status.name}`),
    figures({
      version: status.version,
      restarts: status.life,
      steps: count(status.steps),
      "records recovered": count(status.disk.recovered),
      "records written": count(status.disk.written),
      ...(status.members && { "configured voters": nodeNames(status.members.voters) }),
    }),
    table(status.services ?? [], {
      service: (service) => service.name,
      state: readiness,
      role: (service) => service.role,
      details: (service) => words(service.facts),
    }),
    heading("Its connections"),
    table(status.links, {
      peer: (peer) => marked(peer.up ? "good" : "bad", `n${peer.peer}`),
      control: (peer) => laneText(peer.lanes.control),
      bulk: (peer) => laneText(peer.lanes.bulk),
    }, "The node has no peers."),
  ];
}
