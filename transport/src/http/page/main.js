// Chooses the view, and draws it again every second.
// The sentence at the top does not wait for the view, because a service without a majority takes long to refuse.

const REFRESH_MS = 1000;
// A view that has waited so long for its service says that it may be out of date.
const SLOW_MS = 4000;
// A search begins when the user has typed nothing for so long.
const TYPING_MS = 250;

const placeInUrl = () => Object.fromEntries(new URLSearchParams(location.hash.slice(1)));
let timer, typingTimer, round = 0;
// The findings about the cluster and about the chosen view.
let verdict, viewFinding;
// The drawing that is under way, and the address of the content that the page shows.
let drawing, shownHash;

// All views of the cluster, each with the name of its service. One that the user may not see has the grant that it `lacks`.
function views() {
  const services = SERVICE_VIEWS.filter((view) => serviceOf(view.protocol)).map((view) => {
    const service = serviceOf(view.protocol);
    return { ...view, service, lacks: session.user && !view.needsNoGrant && !grantsFor(service).length && `${service}:read` };
  });
  const lacking = (service, level) => !may(service, level) && `${service}:${level}`;
  const lacks = lacking("cluster", "read");
  return [
    { title: "Nodes", draw: nodesView, lacks },
    ...services,
    { title: "Traffic", draw: trafficView, lacks },
    { title: "Events", draw: eventsView, search: "Search the events of this node", lacks },
    isCloud && { title: "Audit log", draw: auditView, search: "Search users, names and requests", lacks: lacking(serviceOf("access"), "admin") },
  ].filter(Boolean);
}

// The view with this title. If the user cannot see that, it is one that says why, and never another one.
function viewTitled(title) {
  const view = views().find((it) => it.title === title);
  if (view && !view.lacks) return view;
  const refusal = view ? { status: 403, message: `You may not see ${title}: that needs the grant \`${view.lacks}\`.` }
    : { status: 404, message: `This cluster has no view named ${quoted(title)}.` };
  return { title, draw: () => Promise.reject(refusal) };
}

// Shows the view's own finding only if it is more severe than the verdict, or if all is well.
function showSentence() {
  const isSlow = drawing && Date.now() - drawing.began > SLOW_MS;
  const slow = isSlow && finding("warning", "This view is waiting for an answer, so it may be out of date.");
  const { level = "", text = "" } = worstOf(verdict?.level === "good" ? [viewFinding, slow, verdict] : [verdict, viewFinding, slow]) ?? {};
  at("sentence").dataset.level = level;
  update(at("sentence"), [...element("p", {}, ...withCommands(text)).childNodes]);
}

function clearView() {
  drawing = viewFinding = shownHash = null;
  forgetScan();
  at("view").replaceChildren();
}

function clearHead() {
  for (const id of ["views", "menu", "about"]) at(id).replaceChildren();
  at("search").hidden = at("logout").hidden = true;
  verdict = null;
}

function stopRefreshing() {
  round += 1;
  clearTimeout(timer);
}

// Draws the head of the page, and returns the function that draws the chosen view.
function drawHead() {
  const [place, all] = [placeInUrl(), views().filter((view) => !view.lacks)];
  const meant = SERVICE_VIEWS.find((view) => view.isMeant?.(place))?.title ?? place.view;
  const chosen = meant ? viewTitled(meant) : all[0];
  document.title = `${chosen.title} · ${session.cluster}`;
  at("name").textContent = session.cluster;
  at("about").textContent = session.user ? `${session.user.name} at ${session.node}` : `at ${session.node}`;
  // A cluster may let anybody on its machine read, but changes need the API token.
  at("logout").hidden = false;
  update(at("logout"), [new Text(sessionStorage.token ? "Sign out" : "Sign in")]);
  update(at("views"), all.map(({ title }) => link(title, { view: title }, title === chosen.title)));
  update(at("menu"), all.map(({ title }) => element("option", {}, title)));
  if (at("menu").value !== chosen.title) at("menu").value = chosen.title;
  at("search").hidden = !chosen.search;
  at("search").placeholder = chosen.search ?? "";
  return () => chosen.draw({ ...place, view: chosen.title }, chosen.service);
}

// Draws the view, unless a later drawing overtakes this one.
async function drawView(draw) {
  const mine = { began: Date.now() };
  drawing = mine;
  try {
    const content = (await draw()).filter(Boolean);
    if (drawing !== mine) return;
    viewFinding = worstOf(content.filter((part) => !(part instanceof Node)));
    update(at("view"), content.filter((part) => part instanceof Node));
    shownHash = location.hash;
  } catch (error) {
    if (drawing !== mine) return;
    viewFinding = finding(error.status < 500 ? "warning" : "bad", explained(error));
    // The last known state of the same view is better than nothing, if only the connection is lost.
    if (error.status || shownHash !== location.hash) update(at("view"), [note(`This view cannot be shown. ${explained(error)}`)]);
  }
  drawing = null;
  showSentence();
}

// Asks for the state of the cluster, and draws the view. With `isRoutine`, it lets a drawing that is under way finish.
async function refresh({ isRoutine = false } = {}) {
  const mine = ++round;
  clearTimeout(timer);
  if (!isRoutine) drawing = null;
  const endWatch = watchForSilence(() => {
    verdict = silentNode();
    showSentence();
  });
  try {
    const drawWithoutKey = SERVICE_VIEWS.map((view) => view.withoutKey?.(placeInUrl())).find(Boolean);
    const found = drawWithoutKey ? null : await whoHas();
    if (mine !== round) return;
    session = found;
    // The views may still work, and help to find the cause.
    const surveyed = found && await surveyCluster().catch((error) => finding("bad", explained(error)));
    if (mine !== round) return;
    verdict = surveyed;
    at("login").hidden = true;
    if (drawWithoutKey) clearHead();
    const draw = drawWithoutKey ?? drawHead();
    if (!drawing) drawView(draw);
  } catch (error) {
    if (mine !== round) return;
    if (error.status === 401) return isSignedIn() ? signOut(WRONG_KEY) : showSignIn();
    verdict = error.status ? finding("bad", explained(error)) : silentNode();
  } finally {
    endWatch();
  }
  showSentence();
  if (!document.hidden) timer = setTimeout(refresh, REFRESH_MS, { isRoutine: true });
}

function searchFor(text) {
  // The old results stay until the new ones come, and typing adds nothing to the browser's history.
  history.replaceState(null, "", `#${query({ ...placeInUrl(), search: text || null, from: null, skip: null })}`);
  forgetScan();
  refresh();
}

function followAddress({ oldURL } = {}) {
  const [place, before] = [placeInUrl(), new URLSearchParams(oldURL?.split("#")[1])];
  clearTimeout(typingTimer);
  at("search").value = place.search ?? "";
  if (place.view !== (before.get("view") ?? undefined)) clearView();
  scrollTo(0, 0);
  refresh();
}

at("menu").addEventListener("change", () => location.assign(`#${query({ view: at("menu").value })}`));
at("search").addEventListener("input", () => {
  clearTimeout(typingTimer);
  typingTimer = setTimeout(searchFor, TYPING_MS, at("search").value.trim());
});
addEventListener("hashchange", followAddress);
// The form for the key stays while the user fetches the key from another window.
document.addEventListener("visibilitychange", () => at("login").hidden && refresh());
followAddress();
