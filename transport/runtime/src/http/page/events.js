// The view of a node's latest events, in words.

const EVENTS_SHOWN = 100;

// Any JSON as words, for what has no sentence below.
function words(value) {
  if (value == null) return "none";
  if (Array.isArray(value)) return value.map(words).join(" ");
  if (typeof value !== "object") return String(value);
  return value.rawJSON ?? Object.entries(value).map(([key, inner]) => `${key.replaceAll("_", " ")} ${words(inner)}`).join(", ");
}

// The name and the content of a variant, as serde writes it.
const variant = (value) => (value && typeof value === "object" && Object.entries(value)[0]) || [String(value)];

const NOTICES = {
  Log: notice,
  Election: notice,
  Polling: () => "Asks whether it could win an election",
  Campaigning: ({ term }) => `Asks for votes in term ${term}`,
  Leading: ({ term }) => `Leads in term ${term}`,
  Following: ({ leader, term }) => `Follows n${leader} in term ${term}`,
  SteppedDown: ({ term }) => `Steps down in term ${term}`,
  Members: ({ voters }) => `The voters of the log are ${nodeNames(voters)}`,
  Back: () => "Has heard from the voters, and takes part",
  Recovering: () => "Has an empty or restored disk, and waits for the other voters",
  WentOnAlone: ({ without }) => `Goes on without ${nodeNames(without)}: writes that only they hold are lost`,
  Conflict: ({ leader }) => `Has stopped and keeps its data, because the leader n${leader} has another history`,
  Installed: ({ index }) => `Has received a snapshot up to entry ${index}`,
  Full: () => "The disk is full",
  Diverged: () => "Has stopped, because its state differs from that of the other replicas",
  Resumed: ({ tasks }) => `Takes over as hub; tasks so far: ${tasks}`,
  Accepted: ({ first, count }) => count === 1 ? `Accepts task ${first}` : `Accepts tasks ${first} to ${first + count - 1}`,
  Task: ({ task, stage }) => `Task ${task}: ${variant(stage)[0].toLowerCase()}`,
  Assigned: ({ task, worker }) => `Gives task ${task} to worker ${worker}`,
  Returned: ({ worker, is_answer }) => `Worker ${worker} ${is_answer ? "answers" : "returns a task without an answer"}`,
  Failed: ({ worker, error }) => `A task fails on worker ${worker}: ${error}`,
  Judged: ({ worker, task, judgement }) => `The answer of worker ${worker} to task ${task} is ${words(judgement).toLowerCase()}`,
  Joined: ({ worker }) => `Worker ${worker} joins`,
  Lost: ({ worker }) => `Worker ${worker} is gone`,
  CommitLost: ({ committed }) => `Goes on without the committed entry ${committed}, which no voter holds any more`,
  Blacklisted: ({ worker }) => `Blacklists worker ${worker} for wrong answers`,
  Storage: ({ node, state }) => `Storage node n${node} is ${state}`,
  Damaged: () => "Finds a damaged copy of a chunk",
  RepairBegan: () => "Begins to copy chunks",
  RepairEnded: () => "All chunks have their copies",
  Scrubbed: () => "Has verified all its chunks",
  Reconciled: ({ peer, outcome, documents }) => `${outcome ? "Has synced" : "Could not sync"} with n${peer}; documents: ${documents}`,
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
  start: ({ records }) => records ? `Starts; records on disk: ${count(records)}` : "Starts with an empty log",
  stop: () => "Stops",
  role: ({ to }) => `Has the role ${to}`,
  record: (record) => `Stores ${words(record)}`,
  checkpoint: () => "Writes a checkpoint",
  members: ({ voters, others }) => `The cluster has the nodes ${nodeNames([...voters, ...others])}`,
  link: ({ peer, up }) => up ? `Connects with n${peer}` : `Loses its connection with n${peer}`,
  full: () => "The disk has no room for a record",
};

async function eventsView() {
  const newest = (await get("status")).events.at(-1)?.seq ?? 0;
  const stream = await request("events", { follow: false, after: Math.max(0, newest - EVENTS_SHOWN) });
  const events = stream.split("\n").filter((line) => line.startsWith("data:")).map((line) => parse(line.slice(5)));
  return [
    heading(`Latest events of ${session.node}`),
    table(events.filter((event) => event.seq).slice(-EVENTS_SHOWN).reverse(), {
      "no.": (event) => event.seq,
      time: (event) => localTime(event.wall) + event.wall.slice(19, 23),
      ...(session.services.length > 1 && { service: (event) => event.service }),
      event: (event) => EVENTS[event.kind](event.what),
    }, "Nothing has happened yet."),
  ];
}
