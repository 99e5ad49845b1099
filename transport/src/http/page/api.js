// Requests to the node that serves the page.

const TIMEOUT_MS = 12000;
// The name that the page gives to whoever uses the API token.
const ADMINISTRATOR = "the administrator";
// The latest answer of `whoami`.
let session;
// Counts how often a user has signed out. Work that a user has begun ends when it changes.
let signOuts = 0;

// The key stays in this tab, and travels only in a header.
async function answerTo(path, values = {}, more = {}) {
  const headers = sessionStorage.token ? { Authorization: `Bearer ${sessionStorage.token}` } : {};
  const options = { signal: AbortSignal.timeout(TIMEOUT_MS), ...more, headers: { ...headers, ...more.headers } };
  const answer = await fetch(`api/v1/${path}?${query(values)}`, options).catch(() => null);
  if (!answer) throw new Error("The node does not answer.");
  if (!answer.ok) throw await answer.json().catch(() => ({ status: answer.status, message: `The server answers ${answer.status}.` }));
  return answer;
}

const request = async (...parts) => (await answerTo(...parts)).text();
const get = async (path, values) => parse(await request(path, values));

// Who has this key, or else the signed-in user. A node that lets anybody read answers to a wrong key, too.
async function whoHas(token = sessionStorage.token) {
  const found = parse(await request("whoami", {}, { headers: token && { Authorization: `Bearer ${token}` } }));
  if (token && !found.user && !found.has_token) throw { status: 401 };
  return found;
}

// Integers of 64 bits keep their digits, in browsers that can do that. That is slow, so only texts with long numbers pay for it.
function parse(text) {
  if (!/\d{16}/.test(text)) return JSON.parse(text);
  const isLong = (value) => Number.isInteger(value) && !Number.isSafeInteger(value);
  return JSON.parse(text, (_, value, context) => context && isLong(value) ? JSON.rawJSON(context.source) : value);
}

// Gives null for what does not exist, and passes on all other errors.
function nullIfMissing(error) {
  if (error.status !== 404) throw error;
  return null;
}

// An error as a sentence. The details of the API begin with a small letter, and have no full stop.
function explained(error) {
  if (error.status === 401 && !isSignedIn()) return "Sign in first.";
  // Backticks enclose what users have named, which may look like the number of a node.
  const text = error.detail?.replace(/`[^`]*`|[^`]+/g, (part) => part.startsWith("`") ? part : withNodeNames(part)) ?? error.message;
  return text.charAt(0).toUpperCase() + text.slice(1) + (text.endsWith(".") ? "" : ".");
}

const serviceOf = (protocol) => session.services.find((service) => service.protocol === protocol)?.name;
