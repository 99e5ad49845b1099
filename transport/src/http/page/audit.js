// The view of the audit log: who changed users, grants and members, and who deleted what.

const AUDIT_RECORDS_MAX = 500;
const AUDIT_DETAIL_CHARACTERS = 40;
// Each search reads the logs of all nodes, so the view repeats it only after this time.
const AUDIT_REST_MS = 3000;

// Requests in words. The first pattern that matches applies, and other requests are shown as they are.
const AUDITED = [
  [/^DELETE \/api\/v1\/files\/(.+)/s, "Delete the file $1"],
  [/^DELETE \/api\/v1\/kv\/(.+)/s, "Delete the key $1"],
  [/^DELETE \/api\/v1\/collections\/([^/]+)\/documents\/(.+)/s, "Delete the document $2 in $1"],
  [/^DELETE \/api\/v1\/collections\/([^/]+)$/, "Delete the collection $1"],
  [/^DELETE \/api\/v1\/shares\/(.+)/, "End the share $1"],
  [/^DELETE \/api\/v1\/tasks\/(.+)/, "Cancel task $1"],
  [/^POST \/api\/v1\/users$/, "Add a user"],
  [/^DELETE \/api\/v1\/users\/([^/]+)$/, "Remove the user $1"],
  [/^POST \/api\/v1\/users\/([^/]+)\/keys$/, "Add a user key for $1"],
  [/^DELETE \/api\/v1\/users\/([^/]+)\/keys\/(.+)/, "Remove the user key $2 of $1"],
  [/^\w+ \/api\/v1\/users\/([^/]+)\/grants(\/.*)?$/, "Change the grants of $1"],
];

async function auditView(place) {
  const read = async () => {
    const { records } = await get("cloud/audit", { search: place.search, limit: AUDIT_RECORDS_MAX });
    return { items: records };
  };
  // Two records may be equal, so each is its own identity.
  const { items } = await scanned(["audit", place.search], { read, identify: (record) => record, restMs: AUDIT_REST_MS });
  const { shown, turner } = pageOf(items, place);
  const extent = items.length < AUDIT_RECORDS_MAX ? `${counted(items.length, "record")}, the newest first.`
    : `These are the newest ${count(items.length)} records. Search to find older ones.`;
  return [
    items.length > 0 && note(extent),
    table(shown, {
      time: (record) => timeCell(record.time),
      who: (record) => record.user ?? ADMINISTRATOR,
      what: auditedAction,
      details: (record) => record.detail && folded(record.detail, AUDIT_DETAIL_CHARACTERS),
      outcome: auditedOutcome,
      node: (record) => record.node,
    }, place.search ? "No record matches." : "Nothing has been recorded yet."),
    turner,
  ];
}

// The request stands below its words, because that is the text in which the nodes search.
function auditedAction({ action }) {
  const [pattern, sentence] = AUDITED.find(([it]) => it.test(action)) ?? [];
  const asked = element("code", { class: pattern && "soft" }, action);
  return element("span", { class: "text" }, pattern && `${unescaped(action.replace(pattern, sentence))}\n`, asked);
}

function unescaped(text) {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

function auditedOutcome({ status }) {
  // A change of members is recorded before its first step.
  if (status === 202) return marked("good", "accepted");
  if (status < 400) return marked("good", "done");
  // After 504, the change may have happened.
  return marked(status < 500 ? "wait" : "bad", `${status < 500 ? "refused" : status === 504 ? "unknown" : "failed"}\u00a0(${status})`);
}
