// The view of the requests to all nodes: their rates and response times, for up to an hour.

const SPANS_MINUTES = [2, 10, 30, 60];
// Failed requests are worth a warning for so long.
const FAILURES_RECENT_S = 60;
// The share of its interval's width that a bar fills, if the bars are few enough to be told apart.
const BAR_WIDTH = 0.85;
const SEPARATE_BARS_MAX = 60;

async function trafficView(place) {
  const nodes = isCloud ? (await get("cloud/traffic")).nodes : [{ name: session.node, traffic: await get("traffic") }];
  if (place.node && !nodes.some(({ name }) => name === place.node)) {
    throw { status: 404, message: `This page has no figures of a node named ${quoted(place.node)}.` };
  }
  const answering = nodes.filter((node) => node.traffic);
  const silent = nodes.filter((node) => !node.traffic).map((node) => node.name);
  // A young cluster gets the shortest span that shows all its life.
  const lifeS = Math.max(0, ...answering.map(({ traffic }) => (traffic.current + 1) * traffic.interval_s));
  const minutes = SPANS_MINUTES.find((span) => String(span) === place.minutes)
    ?? SPANS_MINUTES.find((span) => span * 60 >= lifeS) ?? SPANS_MINUTES.at(-1);
  const axis = { minutes, intervalS: answering[0]?.traffic.interval_s };
  const all = answering.flatMap(intervalsOf).filter((interval) => interval.age * axis.intervalS < minutes * 60);
  const chosen = all.filter((interval) => !place.node || interval.node === place.node);
  const services = [...new Set([...session.services.map(({ name }) => name), ...chosen.map(({ service }) => service)])];
  const ofService = (service) => chosen.filter((interval) => interval.service === service);
  const idle = services.filter((service) => !ofService(service).length);
  return [
    failureFinding(all.filter((interval) => interval.age * axis.intervalS < FAILURES_RECENT_S)),
    links(marked("soft", "The last"), ...SPANS_MINUTES.map((span) => link(`${span} min`, { ...place, minutes: span }, span === minutes))),
    nodes.length > 1 && links(
      marked("soft", "Requests to"),
      link("all nodes", { ...place, node: null }, !place.node),
      ...nodes.map(({ name }) => link(name, { ...place, node: name }, name === place.node))),
    silent.length > 0 && element("p", { class: "wait" }, `The figures lack ${listed(silent)}, from which no answer came.`),
    ...services.filter((service) => !idle.includes(service)).flatMap((service) => trafficOf(service, ofService(service), axis)),
    idle.length > 0 && note(`No requests in this time: ${listed(idle)}.`),
    heading("By node"),
    trafficTable(answering.map(({ name }) => ({ name, ...totalOf(all.filter((interval) => interval.node === name)) }))),
    note(`${isCloud ? "" : "Each node of this cluster shows only its own requests. "}A bar is ${axis.intervalS} seconds. `
      + "Red parts are requests that failed through a fault of the server. The requests of this page count, too."),
  ];
}

// Each node numbers its intervals from its own start. Their age, which is 0 for the present one, is the same on all nodes.
function intervalsOf({ name, traffic }) {
  return Object.entries(traffic.services).flatMap(([service, intervals]) =>
    intervals.map((interval) => ({ ...interval, service, node: name, age: traffic.current - interval.number })));
}

function totalOf(intervals) {
  const requests = sumOf(intervals, (it) => it.requests);
  return {
    requests,
    failed: sumOf(intervals, (it) => it.failed),
    meanMs: sumOf(intervals, (it) => it.total_us) / (requests || 1) / 1000,
    longestMs: intervals.reduce((longest, it) => Math.max(longest, it.longest_us), 0) / 1000,
  };
}

function failureFinding(recent) {
  const failing = recent.filter((interval) => interval.failed);
  if (!failing.length) return null;
  const services = listed([...new Set(failing.map((interval) => interval.service))]);
  const failed = counted(totalOf(failing).failed, "request");
  return finding("warning", `${failed} to ${services} failed in the last minute. Look for the cause under Events.`);
}

function trafficOf(service, intervals, axis) {
  const byAge = new Map();
  for (const interval of intervals) byAge.set(interval.age, [...byAge.get(interval.age) ?? [], interval]);
  const bars = [...byAge].map(([age, same]) => ({ age, ...totalOf(same) }));
  const { requests, failed } = totalOf(intervals);
  return [
    heading(`${service}: ${counted(requests, "request")}, ${failed ? count(failed) : "none"} failed`),
    element("div", { class: "charts" },
      chart("Requests per second", axis, bars, (bar) => bar.requests / axis.intervalS, (bar) => bar.failed / axis.intervalS),
      chart("Mean response time, ms", axis, bars, (bar) => bar.meanMs),
      chart("Longest response time, ms", axis, bars, (bar) => bar.longestMs)),
  ];
}

function trafficTable(totals) {
  const milliseconds = (key) => (total) => total.requests > 0 && `${count(total[key])} ms`;
  return table(totals, {
    node: (total) => total.name,
    requests: (total) => count(total.requests),
    failed: (total) => marked(total.failed && "bad", count(total.failed)),
    "mean time": milliseconds("meanMs"),
    "longest time": milliseconds("longestMs"),
  });
}

// The lowest round number that is at least `peak`, and whose half is round, too.
function scaleTop(peak) {
  const power = 10 ** Math.floor(Math.log10(peak || 1));
  return [1, 2, 4, 6, 8, 10].map((digit) => digit * power).find((top) => top >= peak);
}

// Draws bars of the height `value`, and `part` over them in red.
function chart(title, { minutes, intervalS }, bars, value, part = () => 0) {
  const width = minutes * 60 / intervalS;
  const peak = Math.max(...bars.map(value));
  const top = scaleTop(peak);
  const barWidth = width <= SEPARATE_BARS_MAX ? BAR_WIDTH : 1;
  const outline = (height, bar) => `M${width - 1 - bar.age} 1v${-height / top}h${barWidth}V1z`;
  const path = (height, style) => element("path", { class: style, d: bars.map((bar) => outline(height(bar), bar)).join("") });
  const grid = element("path", { class: "grid", d: [0, 0.5, 1].map((y) => `M0 ${y}H${width}`).join("") });
  const labels = (style, texts) => element("div", { class: style }, ...texts.map((text) => marked("", text)));
  const frame = { viewBox: `0 0 ${width} 1`, preserveAspectRatio: "none", role: "img", "aria-label": `${title}, peak ${count(peak)}` };
  return element("figure", {},
    element("figcaption", {}, element("b", {}, title), marked("soft", `peak ${count(peak)}`)),
    labels("scale", [top, top / 2, 0].map((mark) => mark.toLocaleString("en", { maximumSignificantDigits: 2 }))),
    element("svg", frame, grid, path(value), path(part, "bad")),
    labels("times", [`${minutes} min ago`, `${minutes / 2} min ago`, "now"]));
}
