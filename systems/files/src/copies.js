// The health of the store, below the files: their copies, the progress of repair, and the nodes that hold them.

const COPIES_STATES = { healthy: "complete", migrating: "complete, and moving", degraded: "some are missing", unavailable: "some files unreadable",
  unwritable: "complete, but no writes" };
const STORAGE_STATES = { up: "ready", silent: "does not answer", down: "does not answer", checking: "checks its disk", out: "given up" };

function copiesSection(health, isOperator) {
  const wanted = health.chunks_by_copies.length - 1;
  const parts = sumOf(health.chunks_by_copies, (chunks) => chunks);
  const lacking = health.chunks_by_copies.slice(0, wanted).map((chunks, good) =>
    [`parts with ${good ? `only ${counted(good, "copy", "copies")}` : "no copy"}`, chunks > 0 && `${count(chunks)} of ${count(parts)}`]);
  const bar = { "aria-label": "Repair", value: String(health.copied_bytes), max: health.copied_bytes + health.missing_bytes };
  const style = { healthy: "good", migrating: "good", unavailable: "bad", unwritable: "bad" }[health.state] ?? "wait";
  return [
    copiesFinding(health, wanted, isOperator),
    heading("Storage"),
    figures({
      files: count(health.files),
      "logical size": size(health.bytes),
      unique: health.unique_bytes != null && size(health.unique_bytes),
      "stored, with all copies": health.stored_bytes != null && size(health.stored_bytes),
      chunker: health.chunker ?? false,
      deduplication: health.deduplication ?? false,
      copies: marked(style, COPIES_STATES[health.state] ?? health.state),
      ...Object.fromEntries(lacking),
    }),
    element("p", {}, ...(health.missing_bytes ? [element("progress", bar), ` Repair has ${size(health.missing_bytes)} left to copy.`] : [])),
    table(health.nodes, {
      node: (node) => nodeName(node.node),
      state: (node) => marked({ up: "good", checking: "wait" }[node.state] ?? "bad", STORAGE_STATES[node.state] ?? node.state),
      used: (node) => size(node.bytes) + (node.limit_bytes == null ? "" : ` of ${size(node.limit_bytes)}`),
      ...(health.nodes.some((node) => node.zone) && { zone: (node) => node.zone }),
      ...(health.nodes.some((node) => node.weight !== 1) && { weight: (node) => node.weight }),
    }, "No node has registered yet."),
  ];
}

function copiesFinding(health, wanted, isOperator) {
  const { state, undecryptable_files: undecryptable, remaining_s: remainingS, write_problem: writeProblem } = health;
  const listing = "`seedbed files health --damaged` lists them.";
  const trouble = (level, text, advice) => finding(level, withAdvice(text, isOperator, advice));
  if (undecryptable) return trouble("bad", `No cluster key opens ${counted(undecryptable, "file")}.`, `Put the old key back; ${listing}`);
  if (state === "unavailable") return trouble("bad", "Some files cannot be read.", `Start the nodes that are down; ${listing}`);
  if (writeProblem) return finding("bad", `Files cannot be written, because ${writeProblem}.`);
  if (state !== "degraded") return null;
  const repair = remainingS == null ? "Repair needs more nodes or room: start or add a node, or free some disk."
    : `Repair needs about ${count(remainingS)} s more: keep all nodes running.`;
  return trouble("warning", `Some files have fewer than ${wanted} copies.`, repair);
}
