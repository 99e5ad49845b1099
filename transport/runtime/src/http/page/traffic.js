// The view of rates and latencies over the last hour.

// A bar for each interval. `part` is drawn over it in red.
function chart(title, unit, traffic, intervals, value, part = () => 0) {
  const [width, top] = [3600 / traffic.interval_s, Math.max(...intervals.map(value))];
  const bar = (height, interval) => `M${width - 1 - traffic.current + interval.number} 1v${-height / (top || 1)}h1V1z`;
  const bars = (height, style) => element("path", { class: style, d: intervals.map((it) => bar(height(it), it)).join("") });
  const peak = `peak: ${count(top)} ${unit}`;
  const frame = { viewBox: `0 0 ${width} 1`, preserveAspectRatio: "none", role: "img", "aria-label": `${title}, ${peak}` };
  return element("figure", {},
    element("div", {}, element("b", {}, title), marked("", peak)),
    element("svg", frame, bars(value), bars(part, "bad")),
    element("div", {}, ...["60 min ago", "30 min ago", "now"].map((text) => marked("", text))));
}

async function trafficView() {
  const traffic = await get("traffic");
  const section = ({ name }) => {
    const intervals = traffic.services[name] ?? [];
    const total = (key) => count(intervals.reduce((sum, interval) => sum + interval[key], 0));
    const rate = (key) => (interval) => interval[key] / traffic.interval_s;
    if (!intervals.length) return [heading(`${name}: no requests`)];
    return [
      heading(`${name}: ${total("requests")} requests, ${total("failed")} failed`),
      element("div", { class: "charts" },
        chart("Requests", "per second", traffic, intervals, rate("requests"), rate("failed")),
        chart("Mean latency", "ms", traffic, intervals, (it) => it.total_us / it.requests / 1000),
        chart("Longest latency", "ms", traffic, intervals, (it) => it.longest_us / 1000)),
    ];
  };
  const about = `REST requests to ${session.node} in the last hour, by ${traffic.interval_s} seconds. Server errors are red.`;
  return [note(about), ...session.services.flatMap(section)];
}
