// The view of a node's latest events, in words.

const EVENTS_SHOWN = 100;
// A search reads all events that the node remembers, so the view repeats it only after this time.
const EVENTS_REST_MS = 3000;
const TASK_CHANGES = {
  Waiting: "waits for other tasks",
  Queued: "waits for a worker",
  Running: "runs",
  Resting: "waits for another attempt",
  Validated: "is done",
  Failed: "has failed",
  Cancelled: "is cancelled",
};

// The name and the content of a variant, as serde writes it.
const variant = (value) => (value && typeof value === "object" && Object.entries(value)[0]) || [String(value)];

const NOTICES = {
  Log: notice,
  Election: notice,
  Polling: () => "Asks whether it could win an election",
  Campaigning: () => "Asks for votes to become the leader",
  Leading: () => "Becomes the leader",
  Following: ({ leader }) => `Follows the leader ${nodeName(leader)}`,
  SteppedDown: () => "Waits for a leader",
  Members: ({ voters }) => `The ${voters.length === 1 ? "voter is" : "voters are"} ${nodeNames(voters)}`,
  Back: () => "Has heard from the voters, and takes part",
  Recovering: () => "Has an empty or restored disk, and waits for the other voters",
  WentOnAlone: ({ without }) => `Continues without ${nodeNames(without)}: writes that only they hold are lost`,
  Conflict: ({ leader }) => `Has stopped and keeps its data, because the leader ${nodeName(leader)} has another history`,
  Installed: () => "Has caught up with a full copy of the data",
  Full: () => "The disk is full",
  Diverged: () => "Has stopped, because its state differs from that of the other replicas",
  Resumed: ({ tasks }) => `Takes over as hub; tasks so far: ${tasks}`,
  Accepted: ({ first, count }) => count === 1 ? `Accepts task ${first}` : `Accepts tasks ${first} to ${first + count - 1}`,
  Task: ({ task, stage }) => `Task ${task} ${TASK_CHANGES[variant(stage)[0]]}`,
  Assigned: ({ task, worker }) => `Gives task ${task} to ${nodeName(worker)}`,
  Returned: ({ worker, is_answer }) => `The worker ${nodeName(worker)} ${is_answer ? "answers" : "returns a task without an answer"}`,
  Failed: ({ worker, error }) => `A task fails on ${nodeName(worker)}: ${error}`,
  Judged: ({ worker, task, judgement }) => `The answer of ${nodeName(worker)} to task ${task} is ${words(judgement).toLowerCase()}`,
  Joined: ({ worker }) => `The worker ${nodeName(worker)} joins`,
  Lost: ({ worker }) => `The worker ${nodeName(worker)} is gone`,
  CommitLost: () => "Continues without a confirmed write, which no voter holds any more",
  Blacklisted: ({ worker }) => `Bans the worker ${nodeName(worker)} for wrong answers`,
  Storage: ({ node, state }) => `The storage of ${nodeName(node)} is ${state}`,
  Damaged: () => "Finds a damaged copy of a part of a file",
  RepairBegan: () => "Begins to make missing copies of files",
  RepairEnded: () => "All files have their copies",
  Scrubbed: () => "Has verified all its copies of files",
  Reconciled: ({ peer, outcome, documents }) => `${outcome ? "Has synced" : "Could not sync"} with ${nodeName(peer)}; documents: ${documents}`,
};

// Other protocols may have notices of the same names, with other content.
function notice(what) {
  try {
    const [name, content] = variant(what);
    const sentence = NOTICES[name](content);
    return sentence.includes("undefined") ? words(what) : sentence;
  } catch {
    return words(what);
  }
}

const EVENTS = {
  notice,
  start: ({ records }) => records ? "Starts with the data on its disk" : "Starts without data",
  stop: () => "Stops",
  role: ({ to }) => `Has the role ${to}`,
  record: (record) => `Stores ${words(record)}`,
  checkpoint: () => "Compacts its data on the disk",
  members: ({ voters, others }) => `The cluster has the nodes ${nodeNames([...voters, ...others])}`,
  link: ({ peer, up }) => up ? `Connects with ${nodeName(peer)}` : `Loses its connection with ${nodeName(peer)}`,
  full: () => "The disk has no room for a write",
};

// The events after the one with this number, the newest first, each with its `text`.
async function eventsAfter(after) {
  const stream = await request("events", { follow: false, after });
  const events = stream.split("\n").filter((line) => line.startsWith("data:")).map((line) => parse(line.slice(5)));
  return events.filter((event) => event.seq).reverse().map((event) => ({ ...event, text: (EVENTS[event.kind] ?? words)(event.what) }));
}

function eventsTable(events, ifEmpty) {
  return table(events, {
    time: (event) => element("time", {}, localTime(event.wall) + event.wall.slice(19, 23)),
    ...(session.services.length > 1 && { service: (event) => event.service }),
    event: (event) => event.text,
  }, ifEmpty);
}

async function eventsView(place) {
  if (place.search) return searchEvents(place);
  const newest = (await get("status")).events.at(-1)?.seq ?? 0;
  const events = await eventsAfter(Math.max(0, newest - EVENTS_SHOWN));
  const shown = events.slice(0, EVENTS_SHOWN);
  const extent = newest > shown.length ? `These are the newest ${count(shown.length)} of ${counted(newest, "event")}. Search to find older ones.`
    : `${counted(shown.length, "event")}, the newest first.`;
  return [heading(`Latest events of ${session.node}`), shown.length > 0 && note(extent), eventsTable(shown, "Nothing has happened yet.")];
}

async function searchEvents(place) {
  const contains = containing(place.search);
  const scan = await scanned(["events", place.search], {
    read: async () => ({ items: await eventsAfter(0) }),
    identify: (event) => event.seq,
    matches: (event) => contains(event.text, event.service, localTime(event.wall)),
    restMs: EVENTS_REST_MS,
  });
  return [heading(`Events that ${session.node} remembers`), ...searchResults(scan, "event", place, eventsTable)];
}
