// The view of functions and their calls, on the page of a cloud.

async function functionsView(_, service) {
  const [{ services }, calls] = await Promise.all([get("services"), may(service, "read") && get("calls")]);
  const load = calls && table(calls.nodes, {
    node: (node) => nodeName(node.node),
    running: (node) => count(node.load),
    done: (node) => count(node.completed),
    failed: (node) => marked(node.failed && "bad", count(node.failed)),
    "mean time": (node) => node.mean_ms && `${count(node.mean_ms)} ms`,
  });
  return [
    heading("Functions"),
    services.length > 0 && note(`${counted(services.length, "function")}.`),
    table(services, {
      name: (it) => it.name,
      code: (it) => it.module?.slice(0, 12) ?? "built in",
      "if its node is lost": (it) => it.repeatable ? "runs again" : "fails",
      limits: ({ limits }) => limits && `${count(limits.time_ms / 1000)} s, ${size(limits.memory)}`,
    }, withAdvice("No functions here.", mayAnywhere(service, "admin"), "Add one with `seedbed function add`.")),
    ...(load ? [heading("Calls since each node's start"), load] : []),
  ];
}

addView({ protocol: "services", title: "Functions", draw: functionsView, rank: 50 });
