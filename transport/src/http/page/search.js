// Searches and long listings. The APIs list page by page, so a *scan* reads one page after another and keeps what matches.
// It runs in the background, and the view shows how far it has come.

// The most items that the APIs return at once.
const SCAN_PAGE = 1000;
// A scan pauses after this time, or with so many new matches, until the user asks for more.
const SCAN_MS = 20000;
const SCAN_MATCHES = 1000;
// A view waits so long for the end of a scan, and then shows what there is.
const SCAN_PATIENCE_MS = 300;
// A scan is repeated after this time for each page beyond its first. So a long one keeps the nodes busy only now and then.
const SCAN_REST_MS = 2000;
// A scan that only counts pauses after so many items.
const COUNTED_MAX = 100000;

let latestScan;

// Scans a source, or continues with the latest scan if that has the same `key`. A source has these fields:
//   read(from)       Returns `items` and `next` of a page. `from` is the `next` of the page before.
//   identify(item)   Returns what tells an item from all others.
// These fields are optional:
//   matches(item)    Whether the item is wanted.
//   shortcut()       Returns items that the API can find at once, for example by a prefix. They come first.
//   matchesMax       Replaces SCAN_MATCHES.
//   restMs           Replaces the time after which the scan is repeated.
async function scanned(key, source) {
  const text = JSON.stringify(key);
  if (latestScan?.key !== text) {
    forgetScan();
    latestScan = new Scan(text, source);
  }
  let scan = latestScan;
  // The old result stays on the page until the new one is whole.
  if (scan.isStale) scan.successor ??= new Scan(text, source);
  const awaited = scan.successor ?? scan;
  do {
    await Promise.race([awaited.paused, new Promise((resolve) => setTimeout(resolve, SCAN_PATIENCE_MS))]);
  } while (awaited.isRunning && !awaited.pages);
  // If the user has extended the scan meanwhile, its successor is void.
  if (!awaited.isRunning && latestScan === scan && scan.successor === awaited) latestScan = scan = awaited;
  if (scan.error) throw scan.error;
  return scan;
}

function forgetScan() {
  for (const scan of [latestScan, latestScan?.successor].filter(Boolean)) scan.isForgotten = true;
  latestScan = null;
}

class Scan {
  matched = new Map();
  looked = 0;
  pages = 0;
  began = Date.now();

  constructor(key, source) {
    this.key = key;
    this.source = source;
    this.paused = this.run();
  }

  get items() {
    return [...this.matched.values()];
  }

  get isComplete() {
    return this.pages > 0 && this.next == null;
  }

  // A scan that the user has extended is not repeated, because it would pause at its first limit again.
  get isStale() {
    if (this.isRunning) return false;
    const restMs = this.source.restMs ?? (this.pages - 1) * SCAN_REST_MS;
    return Boolean(this.error) || (!this.isExtended && Date.now() - this.ended >= restMs);
  }

  async run() {
    const { read, identify, shortcut, matches = () => true, matchesMax = SCAN_MATCHES } = this.source;
    const keep = (items) => items.forEach((item) => this.matched.set(identify(item), item));
    const [deadline, enough] = [Date.now() + SCAN_MS, this.matched.size + matchesMax];
    this.isRunning = true;
    try {
      if (shortcut && !this.pages) keep(await shortcut());
      do {
        const { items, next } = await read(this.next);
        keep(items.filter(matches));
        this.looked += items.length;
        this.pages += 1;
        this.next = next;
      } while (!this.isComplete && !this.isForgotten && this.matched.size < enough && Date.now() < deadline);
    } catch (error) {
      this.error = error;
    }
    this.isRunning = false;
    this.ended = Date.now();
  }

  extend() {
    if (this.isRunning || this.isComplete) return;
    if (this.successor) this.successor.isForgotten = true;
    this.successor = null;
    this.isExtended = true;
    this.paused = this.run();
  }
}

// Returns a test of whether one of some texts contains `search`, in any case.
function containing(search) {
  const plain = (text) => String(text ?? "").normalize().toLowerCase();
  const wanted = plain(search);
  return (...texts) => texts.some((text) => plain(text).includes(wanted));
}

const furtherButton = (scan) => !scan.isRunning && !scan.isComplete && actionButton("Look further", "extendScan");

// A long scan is repeated seldom, so its result may be old.
const asOf = (scan) => scan.pages > 1 ? `, as of ${new Date(scan.began).toLocaleTimeString("sv")}` : "";

// Says how many items a listing has, of which the view shows a page with so many. The APIs tell no totals, so a listing that is not
// `isWhole` on that page is scanned: `key` and `read` are those of `scanned`. `noun` names one item.
async function totalReport(shown, isWhole, noun, key, read) {
  if (isWhole) return shown > 0 && note(`${counted(shown, noun)}.`);
  const readPlaces = async (from) => {
    const { items, next } = await read(from);
    return { items: items.map(() => ({})), next };
  };
  const scan = await scanned(["total", ...key], { read: readPlaces, identify: (item) => item, matchesMax: COUNTED_MAX });
  const total = `${scan.isComplete ? "" : "more than "}${counted(scan.looked, noun)}`;
  return links(marked("soft", `${count(shown)} of ${total}${asOf(scan)}.`), furtherButton(scan));
}

// Says what a search has found, and how far it has looked. `noun` names one item.
function searchReport(scan, noun) {
  const matches = counted(scan.matched.size, "match", "matches");
  const looked = counted(scan.looked, noun);
  const text = scan.isRunning ? `Searching: ${matches} so far, after ${looked}…`
    : scan.isComplete ? `${matches} among ${scan.looked > 1 ? "all " : ""}${looked}${asOf(scan)}.`
    : `${matches} so far. The search has paused after ${looked}, and there are more.`;
  return links(marked(scan.isRunning || scan.isComplete ? "soft" : "wait", text), furtherButton(scan));
}

// One page of items that the browser holds, and the links to the others.
function pageOf(items, place) {
  const lastSkip = Math.max(0, Math.ceil(items.length / PAGE) - 1) * PAGE;
  const skip = Math.min(Math.max(0, Number(place.skip) || 0), lastSkip);
  const shown = items.slice(skip, skip + PAGE);
  const turner = items.length > PAGE && links(
    marked("soft", `${count(skip + 1)} to ${count(skip + shown.length)} of ${count(items.length)}`),
    skip > 0 && link("Previous page", { ...place, skip: Math.max(0, skip - PAGE) }),
    skip < lastSkip && link("Next page", { ...place, skip: skip + PAGE }),
  );
  return { shown, turner };
}

// The report, the table and the page links of a search. `drawTable` makes the table of some items.
function searchResults(scan, noun, place, drawTable, items = scan.items) {
  const { shown, turner } = pageOf(items, place);
  return [searchReport(scan, noun), drawTable(shown), turner];
}

addActions({
  extendScan() {
    latestScan?.extend();
    refresh();
  },
});
