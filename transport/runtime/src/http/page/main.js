// Signs in, chooses the view, and draws it again every second.

const REFRESH_MS = 1000, TIMEOUT_MS = 12000;
const LEVELS = ["read", "write", "admin"];
const placeInUrl = () => Object.fromEntries(new URLSearchParams(location.hash.slice(1)));
const at = (id) => document.getElementById(id);
let session, timer, shown, round = 0;

// The key stays in this tab, and travels only in a header.
async function answerTo(path, values = {}, more = {}) {
  const headers = sessionStorage.token ? { Authorization: `Bearer ${sessionStorage.token}` } : {};
  const options = { signal: AbortSignal.timeout(TIMEOUT_MS), ...more, headers: { ...headers, ...more.headers } };
  const answer = await fetch(`api/v1/${path}?${query(values)}`, options).catch(() => null);
  if (!answer) throw new Error("The node does not answer.");
  if (!answer.ok) throw await answer.json().catch(() => ({ status: answer.status, message: `The server answers ${answer.status}.` }));
  return answer;
}

const request = async (...words) => (await answerTo(...words)).text();

// Integers of 64 bits keep their digits, in browsers that can do that.
function parse(text) {
  const isLong = (value) => Number.isInteger(value) && !Number.isSafeInteger(value);
  return JSON.parse(text, (_, value, context) => context && isLong(value) ? JSON.rawJSON(context.source) : value);
}

const get = async (path, values) => parse(await request(path, values));
const grantsFor = (service) => session.user.grants.filter((grant) => grant.service === service);

// Whether the user may do so much with a whole service.
function may(service, level) {
  return !session.user || grantsFor(service).some((it) => !it.prefix && LEVELS.indexOf(it.level) >= LEVELS.indexOf(level));
}

// Title, function and service of each view that the user can see.
function views() {
  const services = SERVICE_VIEWS.flatMap(({ protocol, title, draw, needsNoGrant }) => {
    const name = session.services.find((service) => service.protocol === protocol)?.name;
    return name && (!session.user || needsNoGrant || grantsFor(name).length) ? [[title, draw, name]] : [];
  });
  return may("cluster", "read") ? [["Nodes", nodesView], ...services, ["Traffic", trafficView], ["Events", eventsView]] : services;
}

function say(style, state, problem) {
  at("state").className = style;
  for (const [id, text] of [["state", state], ["problem", problem ?? ""]]) {
    if (at(id).textContent !== text) at(id).textContent = text;
  }
}

function signOut(problem) {
  round += 1;
  clearTimeout(timer);
  sessionStorage.clear();
  for (const view of SERVICE_VIEWS) view.forget?.();
  for (const id of ["views", "view", "about"]) at(id).replaceChildren();
  [at("login").hidden, at("logout").hidden] = [false, true];
  say("wait", "not signed in", problem);
  at("token").focus();
}

// Draws the head of the page, and returns the content of the chosen view.
function draw() {
  const place = placeInUrl();
  const meant = SERVICE_VIEWS.find((view) => view.isMeant?.(place))?.title ?? place.view;
  const [chosen, view, service] = views().find(([title]) => title === meant) ?? views()[0];
  document.title = `${chosen} · ${session.cluster}`;
  at("name").textContent = session.cluster;
  at("about").textContent = session.user ? `${session.user.name} at ${session.node}` : `at ${session.node}`;
  at("logout").hidden = !sessionStorage.token;
  update(at("views"), views().map(([title]) => link(title, { view: title }, title === chosen)));
  return view({ ...place, view: chosen }, service);
}

async function refresh() {
  const mine = ++round;
  clearTimeout(timer);
  try {
    const drawWithoutKey = SERVICE_VIEWS.map((view) => view.withoutKey?.(placeInUrl())).find(Boolean);
    const found = drawWithoutKey ? null : await get("whoami");
    if (mine !== round) return;
    session = found;
    at("login").hidden = true;
    const content = await (found ? draw() : drawWithoutKey());
    if (mine !== round) return;
    update(at("view"), content);
    shown = location.hash;
    say("good", "live");
  } catch (error) {
    if (mine !== round) return;
    if (error.status === 401) return signOut(sessionStorage.token && "The key is wrong, has expired or was removed.");
    // The last known state of the same view is better than nothing.
    if (error.detail || shown !== location.hash) at("view").replaceChildren();
    say("bad", "not live", error.detail ?? error.message);
  }
  if (!document.hidden) timer = setTimeout(refresh, REFRESH_MS);
}

at("login").addEventListener("submit", (event) => {
  event.preventDefault();
  // A header cannot hold other characters, and no key has them.
  sessionStorage.token = at("token").value.trim().replace(/[^!-~]/g, "?");
  at("token").value = "";
  refresh();
});
at("logout").addEventListener("click", () => signOut());
addEventListener("hashchange", refresh);
document.addEventListener("visibilitychange", refresh);
refresh();
