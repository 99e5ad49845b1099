// The view of tasks and workers, on the page of a cloud.

const STAGE_WORDS = {
  waiting: "waits for other tasks",
  queued: "waits for a worker",
  resting: "waits for another attempt",
  validated: "done",
};
const STAGE_FILTERS = { all: "all", queued: "waiting for a worker", running: "running", validated: "done", failed: "failed", cancelled: "cancelled" };
// A failed task is worth a warning for so long.
const FAILURE_RECENT_MS = 600000;
const TASK_CHARACTERS = 60;
// Tasks name their users by number. The view reads the names again after this time.
const USER_NAMES_VALID_MS = 10000;
const MISDIRECTED = 421;
let taskUsers = { names: new Map(), validUntil: 0 };

// A worker refuses all questions about tasks, so its view leads to the hubs.
async function tasksOrHubsView(place, service) {
  try {
    return await tasksView(place, service);
  } catch (error) {
    if (error.status !== MISDIRECTED) throw error;
  }
  const { hubs } = session.services.find(({ name }) => name === service);
  const members = isCloud && may("cluster", "read") ? (await get("cloud")).nodes : [];
  const hubLink = ({ node, api }) => {
    // A cloud publishes the addresses of its nodes. Otherwise, there is only the one on which the hub listens.
    const address = members.find((member) => member.node === node)?.api
      ?? (api && `${location.protocol}//${api.replace(/^(0\.0\.0\.0|\[::\])(?=:)/, location.hostname)}`);
    const isElsewhere = /^https?:/.test(address) && address !== location.origin;
    return isElsewhere ? element("a", { href: `${address}/#${query(place)}` }, `${nodeName(node)} at ${address}`) : marked("", nodeName(node));
  };
  return [
    element("p", {}, `${session.node} is a worker, and only hubs know the tasks. `, hubs.length ? "Open the page of a hub:" : "No hub answers."),
    links(...hubs.map(hubLink)),
  ];
}

async function tasksView(place, service) {
  const [summary, { workers }] = await Promise.all([get("summary"), get("workers"), learnUserNames()]);
  // The numbers of one user's tasks, or of failed ones, have gaps: these lists begin with the oldest.
  const seesAll = may(service, "admin");
  const isLatest = seesAll && !place.stage;
  const stage = place.stage === "all" ? null : place.stage;
  const filter = (text, it, isCurrent) => link(text, { view: place.view, stage: it, search: place.search }, isCurrent);
  const { submitted, open, validated, failed, cancelled } = summary;
  return [
    figures({
      submitted: count(submitted), unfinished: count(open), done: count(validated), failed: count(failed), cancelled: count(cancelled),
      "free cores": `${summary.free_cores} of ${summary.cores}`,
    }),
    heading(seesAll ? "Tasks" : "Your tasks"),
    links(
      seesAll && filter("latest", null, isLatest),
      ...Object.entries(STAGE_FILTERS).map(([it, text]) => filter(text, it, !isLatest && it === (place.stage ?? "all"))),
    ),
    ...await (place.search ? searchTasks(place, stage, summary) : isLatest ? latestTasks(place, service, summary) : listTasks(place, service, stage)),
    heading("Workers"),
    workersTable(workers),
  ];
}

async function readTasks(from, limit, stage) {
  const { tasks, next } = await get("tasks", { from, limit, stage });
  return { items: tasks, next };
}

const noTasks = (service) => withAdvice("No tasks here.", mayAnywhere(service, "write"), "Submit one with `seedbed task submit`.");

function failedTaskFinding(tasks) {
  const failure = tasks.findLast((task) => task.stage === "failed" && Date.now() - new Date(task.ended) < FAILURE_RECENT_MS);
  return failure && finding("warning", `Task ${failure.task} has failed. Read the reason below.`);
}

// A page of tasks, the oldest first.
async function listTasks(place, service, stage) {
  const { items, next } = await readTasks(place.from, PAGE, stage);
  const total = await totalReport(items.length, isOnlyPage(place, next), "task", ["tasks", stage], (from) => readTasks(from, SCAN_PAGE, stage));
  return [failedTaskFinding(items), total, tasksTable(items, noTasks(service)), pager(place, next)];
}

// The number of the task that has `position` tasks before it. A restore skips numbers.
function taskNumberAt(position, { skipped = [] }) {
  return skipped.reduce((number, [start, end]) => number >= start ? number + end - start : number, position);
}

// The tasks before the position `place.before`, or else the latest ones. The newest comes first.
async function latestTasks(place, service, summary) {
  const { submitted, forgotten = 0 } = summary;
  const end = Math.min(Number(place.before) || submitted, submitted);
  const start = Math.max(0, end - PAGE);
  const [page, oldest] = await Promise.all([readTasks(taskNumberAt(start, summary), PAGE), readTasks(0, 1)]);
  // If the hub has forgotten some of these numbers, it fills the page with later ones.
  const tasks = page.items.filter((task) => task.task < taskNumberAt(end, summary));
  const extent = `${count(tasks.length)} of ${counted(submitted - forgotten, "task")}, the newest first.`;
  return [
    failedTaskFinding(tasks),
    submitted > 0 && note(forgotten ? `${extent} The hub has forgotten ${count(forgotten)} more.` : extent),
    tasksTable(tasks.toReversed(), submitted ? "" : noTasks(service)),
    links(
      end < submitted && link("Newer tasks", { ...place, before: end + PAGE < submitted ? end + PAGE : null }),
      oldest.items[0]?.task < taskNumberAt(start, summary) && link("Older tasks", { ...place, before: start }),
    ),
  ];
}

// The scan begins with the oldest task. So the search first asks for the task with this number, and for the latest ones.
async function searchTasks(place, stage, summary) {
  const { submitted } = summary;
  const contains = containing(place.search);
  const matches = (task) => String(task.task) === place.search || contains(
    task.name, taskUser(task), task.stage, stageText(task), taskProgram(task), task.answer_start, task.reason, task.warning);
  const read = (from, limit = SCAN_PAGE) => readTasks(from, limit, stage);
  const shortcut = async () => {
    const isNumber = /^\d+$/.test(place.search) && Number(place.search) < taskNumberAt(submitted, summary);
    const latest = submitted > SCAN_PAGE && read(taskNumberAt(submitted - SCAN_PAGE, summary));
    const pages = await Promise.all([isNumber && read(place.search, 1), latest]);
    return pages.flatMap((page) => page.items ?? []).filter(matches);
  };
  const scan = await scanned(["tasks", stage, place.search], { read, shortcut, matches, identify: (task) => task.task });
  return searchResults(scan, "task", place, tasksTable, scan.items.sort((one, other) => other.task - one.task));
}

async function learnUserNames() {
  const access = serviceOf("access");
  if (!access || !may(access, "read") || Date.now() < taskUsers.validUntil) return;
  const own = taskUsers;
  own.validUntil = Date.now() + USER_NAMES_VALID_MS;
  let from;
  do {
    // The tasks are worth showing without the names, too.
    const { users, next } = await get("users", { from }).catch(() => ({ users: [] }));
    for (const { number, name } of users) own.names.set(number, name);
    from = next;
  } while (from != null);
}

function taskUser({ user }) {
  if (user === 0) return ADMINISTRATOR;
  return user === session.user?.number ? session.user.name : taskUsers.names.get(user) ?? `user no. ${user}`;
}

const stageText = (task) => STAGE_WORDS[task.stage] ?? task.stage;

// The program of a task, with its module or its values.
function taskProgram({ program, service, module, values = {} }) {
  const settings = Object.entries(values).map(([name, value]) => `${name}=${/^[\w./-]+$/.test(value) ? value : asJson(value)}`);
  return [program ?? service, module, ...settings].filter(Boolean).join(" ");
}

// A list has only the start of a long answer, and nothing of one that is not text.
function answerCell({ task, answer_start: start, answer_bytes: bytes }) {
  if (bytes == null) return null;
  if (start != null && new TextEncoder().encode(start).length === bytes) return folded(start, TASK_CHARACTERS);
  const excerpt = start != null && element("code", {}, `${start.split("\n")[0].slice(0, TASK_CHARACTERS).toWellFormed()}… `);
  return element("span", {}, excerpt, actionButton(`Show all ${size(bytes)}`, "showAnswer", task));
}

async function showAnswer(task) {
  const { answer, answer_base64: base64 } = await get(`tasks/${task}`);
  const text = verbatim(answer ?? base64, { class: "preview", tabindex: "0" });
  await showText(`The answer of task ${task}`, answer == null && note("It is not text, so this is its Base64."), text);
}

function tasksTable(tasks, ifEmpty) {
  return table(tasks, {
    task: (task) => `Task\u00a0${task.task}`,
    name: (task) => marked("text", spelled(task.name)),
    program: (task) => taskProgram(task) && folded(taskProgram(task), TASK_CHARACTERS),
    user: taskUser,
    state: (task) => marked({ validated: "good", failed: "bad" }[task.stage], stageText(task)),
    answer: answerCell,
    submitted: (task) => timeCell(task.submitted),
    ...(tasks.some((task) => task.attempts) && { "failed attempts": (task) => task.attempts || "" }),
    ...(tasks.some((task) => task.reason) && { reason: (task) => task.reason }),
    ...(tasks.some((task) => task.warning) && { warning: (task) => task.warning }),
    ...(tasks.some((task) => task.is_blocked) && { "waits for": (task) => task.waits_for }),
  }, ifEmpty);
}

function workersTable(workers) {
  return table(workers, {
    worker: (worker) => nodeName(worker.worker),
    state: (worker) => worker.is_blacklisted ? marked("bad", "banned for wrong answers")
      : worker.is_there && worker.rested?.length ? marked("bad", `rested from ${worker.rested.join(", ")}`)
      : worker.is_there ? marked("good", "connected") : marked("bad", "gone"),
    "free cores": (worker) => worker.cores && `${worker.free_cores} of ${worker.cores}`,
    memory: (worker) => worker.ram_bytes && size(worker.ram_bytes),
    "running tasks": (worker) => worker.copies,
    "right answers": (worker) => count(worker.valid),
    "wrong answers": (worker) => count(worker.invalid),
  }, "No worker has joined yet.");
}

addActions({ showAnswer });
addView({
  protocol: "scheduler", title: "Tasks", draw: tasksOrHubsView, rank: 40, search: "Search tasks, programs and answers",
  forget: () => { taskUsers = { names: new Map(), validUntil: 0 }; },
});
