// The verdict on the cluster, which its nodes give, and the names of these nodes.

const SEVERITIES = ["good", "warning", "bad"];
// If a request has waited so long, the page asks whether the node still runs, and allows it so long to answer.
const DOUBT_MS = 1000;
const SILENCE_MS = 2500;
const NODE_NAMES = new Map();
// A cluster of a single protocol has no routes below `cloud`. The page learns that from its first request.
let isCloud = true;

const nodeName = (number) => NODE_NAMES.get(number) ?? `n${number}`;
const nodeNames = (numbers) => listed(numbers.map(nodeName));
// The texts of the API call a node by its number, such as n2.
const withNodeNames = (text) => text.replace(/(?<![\w/.“-])n(\d+)(?![\w/-])/g, (whole, number) => NODE_NAMES.get(Number(number)) ?? whole);
// The numbers in the fact `voters` of a replicated log.
const votersIn = (facts) => (String(facts?.voters ?? "").match(/\d+/g) ?? []).map(Number);

function learnNames(nodes) {
  for (const { node, name } of nodes) {
    if (name) NODE_NAMES.set(node, name);
  }
}

// The most severe of some findings. Of equally severe ones, it is the first.
function worstOf(findings) {
  const severity = (it) => SEVERITIES.indexOf(it.level);
  return findings.filter(Boolean).reduce((worst, it) => !worst || severity(it) > severity(worst) ? it : worst, null);
}

// Returns the finding about the cluster, or null if the user may not know it. It also learns the names of the nodes.
async function surveyCluster() {
  const [told, cluster] = await Promise.all([
    isCloud && get("cloud/verdict").catch(nullIfMissing),
    may("cluster", "read") && get("cluster"),
  ]);
  isCloud = Boolean(told);
  if (!cluster) return told || null;
  learnNames(cluster.nodes);
  // Only the cloud knows the name of a node that this one has never heard.
  if (isCloud && cluster.nodes.some(({ node }) => !NODE_NAMES.has(node))) learnNames((await get("cloud")).nodes);
  return told || get("verdict");
}

const silentNode = () =>
  finding("bad", `${session?.node ?? "The node"} does not answer, so this page is out of date. Start it again, or open the page of another node.`);

// A frozen node keeps its connections open, so a request to it ends only with its long timeout. Meanwhile, this asks what a
// running node answers at once, and calls `onSilence` if that fails. It returns the function that ends the watch.
function watchForSilence(onSilence) {
  let timer, isEnded = false;
  const ask = async () => {
    const isAlive = await fetch("healthz", { signal: AbortSignal.timeout(SILENCE_MS) }).then(() => true, () => false);
    if (isEnded) return;
    if (isAlive) timer = setTimeout(ask, DOUBT_MS);
    else onSilence();
  };
  timer = setTimeout(ask, DOUBT_MS);
  return () => {
    isEnded = true;
    clearTimeout(timer);
  };
}
