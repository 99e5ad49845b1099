// The view of files: folders, their order, and the search.

// The API lists only by name, so the view reads a folder before it sorts. It pauses after so many entries.
const FOLDER_ENTRIES_MAX = 10000;
const byName = new Intl.Collator("en", { numeric: true }).compare;
const FILE_ORDERS = new Map([
  ["name", (one, other) => byName(one.name, other.name)],
  ["size", (one, other) => (one.size ?? 0) - (other.size ?? 0)],
  ["modified", (one, other) => Date.parse(one.modified ?? 0) - Date.parse(other.modified ?? 0)],
]);

// The whole name is one segment of the path. Otherwise the browser would resolve a name from S3 such as `b/../x`.
const fileRoute = (route, name) => `${route}/${encodeURIComponent(name)}`;
const folderOf = (name) => name.slice(0, name.lastIndexOf("/") + 1);
const baseName = (name) => name.slice(folderOf(name).length);
const folderLabel = (folder) => spelled(baseName(folder.slice(0, -1)));

async function filesView(place, service) {
  const roots = may(service, "read") ? [""] : [...new Set(await Promise.all(grantsFor(service).map(rootOf)))];
  const here = { ...place, prefix: place.prefix ?? roots[0] };
  const rootLinks = links(marked("soft", "Your folders"), ...roots.map((root) => link(spelled(root), { view: place.view, prefix: root })));
  if (!may(service, "read", here.prefix)) {
    const what = here.prefix ? quoted(here.prefix) : "all files";
    return refusedPlace(`You may not read ${what}: none of your grants covers that.`, rootLinks);
  }
  const [scan, health] = await Promise.all([
    place.search ? searchFiles(here, service) : readFolder(here.prefix),
    may(service, "read") && get("storage/health"),
  ]);
  const mayWrite = isSignedIn() && mayAddFiles(service, here.prefix);
  const { shown, turner } = pageOf(sortedEntries(scan.items, place.sort), here);
  const ifEmpty = mayWrite ? "No files here. Upload some, or drop them on this page. A folder lasts only while it holds a file." : "No files here.";
  return [
    roots.length > 1 && rootLinks,
    element("div", { class: "toolbar" }, folderPath(here, service), mayWrite ? folderTools(folderOf(here.prefix)) : marked("soft", isSignedIn() ? "You may only read here." : "Sign in to change files.")),
    interruptedRename(),
    place.search ? searchReport(scan, "file") : folderReport(scan),
    filesTable(shown, here, service, place.search ? "" : ifEmpty),
    turner,
    ...(health ? copiesSection(health, may(service, "admin")) : []),
  ];
}

// Where the view begins for a grant. The grant for a name leads into the folder of that name, unless a file has it.
async function rootOf(grant) {
  const stem = stemOf(grant);
  return isExact(grant) && !await storedFile(stem) ? `${stem}/` : stem;
}

// Whether the user may write some of the files that the view shows for this prefix, even if only those with certain names.
function mayAddFiles(service, prefix) {
  const isHere = (stem) => stem.startsWith(prefix) && folderOf(stem) === folderOf(prefix);
  return may(service, "write", prefix) || grantsFor(service, "write").map(stemOf).some(isHere);
}

// The file of this name, if there is one. A name comes before all longer ones that begin with it.
async function storedFile(name) {
  return (await get("files", { prefix: name, limit: 1 })).files.find((file) => file.name === name);
}

function readFolder(prefix) {
  return scanned(["folder", prefix], {
    async read(from) {
      const { files, folders, next } = await get("files", { prefix, folders: true, limit: SCAN_PAGE, from });
      return { items: [...folders.map((name) => ({ name, isFolder: true })), ...files], next };
    },
    identify: (entry) => entry.name,
    matchesMax: FOLDER_ENTRIES_MAX,
  });
}

async function filesBelow(prefix, from) {
  const { files, next } = await get("files", { prefix, limit: SCAN_PAGE, from });
  return { items: files, next };
}

// Searches the names in a folder and in all folders below it.
function searchFiles({ prefix, search }, service) {
  const contains = containing(search);
  return scanned(["files", prefix, search], {
    shortcut: async () => may(service, "read", prefix + search) ? (await filesBelow(prefix + search)).items : [],
    read: (from) => filesBelow(prefix, from),
    identify: (file) => file.name,
    matches: (file) => contains(file.name.slice(folderOf(prefix).length)),
  });
}

// Folders come first in every order.
function sortedEntries(entries, sort = "name") {
  const compare = FILE_ORDERS.get(sort.replace(/^-/, "")) ?? FILE_ORDERS.get("name");
  const direction = sort.startsWith("-") ? -1 : 1;
  return entries.sort((one, other) => Boolean(other.isFolder) - Boolean(one.isFolder) || direction * compare(one, other));
}

function folderReport(scan) {
  if (scan.isComplete) return folderTotal(scan);
  const entries = counted(scan.looked, "entry", "entries");
  const text = scan.isRunning ? `Reading the folder: ${entries} so far…` : `The folder has more than these ${entries}. Only they are sorted.`;
  return links(marked("wait", text), furtherButton(scan));
}

function folderTotal(scan) {
  const files = scan.items.filter((entry) => !entry.isFolder);
  const folders = scan.matched.size - files.length;
  const parts = [folders && counted(folders, "folder"), files.length && `${counted(files.length, "file")} with ${size(sumOf(files, (file) => file.size))}`];
  return scan.matched.size > 0 && note(`${listed(parts.filter(Boolean))}${asOf(scan)}.`);
}

// The way from the top to the present folder. Each step that the user may read is a link.
function folderPath({ view, prefix, sort }, service) {
  const folders = [...prefix.matchAll(/\//g)].map((slash) => prefix.slice(0, slash.index + 1));
  const steps = [["All files", ""], ...folders.map((folder) => [folderLabel(folder), folder])];
  // The prefix of a grant need not end with a slash.
  if (baseName(prefix)) steps.push([`${spelled(baseName(prefix))}…`, prefix]);
  const step = ([text, it]) => may(service, "read", it) ? link(text, { view, prefix: it, sort }, it === prefix) : marked("soft", text);
  const parts = steps.flatMap((it, nth) => [nth > 0 && marked("soft", " / "), step(it)]);
  return element("div", { class: "path", role: "group", "aria-label": "Path" }, marked("soft", "Folder: "), ...parts);
}

function folderTools(folder) {
  return actionRow(
    actionButton("New folder", "newFolder", folder),
    actionButton("Upload files", "chooseFiles", null, { class: "primary" }),
    element("input", { id: "chooser", type: "file", multiple: true, hidden: true, "data-folder": folder }));
}

function filesTable(entries, place, service, ifEmpty) {
  const label = ({ name }) => name === folderOf(place.prefix) ? "(marker of this folder)" : spelled(name.slice(folderOf(place.prefix).length));
  const subject = ({ name, size: bytes, version }) => ({ name, bytes, version });
  const actions = (entry) => {
    const button = (verb, action) => actionButton(verb, action, subject(entry), { "aria-label": `${verb} ${label(entry)}` });
    const changes = entry.isFolder ? [button("Rename", "renameFolder"), button("Delete", "deleteFolder")]
      : [button("Share", "shareFile"), button("Rename", "renameFile"), button("Delete", "deleteFile")];
    return actionRow(!entry.isFolder && button("Download", "downloadFile"), ...(isSignedIn() && may(service, "write", entry.name) ? changes : []));
  };
  return table(entries, {
    name: (entry) => entry.isFolder ? link(`${folderLabel(entry.name)}/`, { view: place.view, prefix: entry.name, sort: place.sort })
      : actionButton(label(entry), "previewFile", subject(entry), { title: "Preview" }),
    size: (entry) => !entry.isFolder && size(entry.size),
    modified: (entry) => timeCell(entry.modified),
    "": actions,
  }, ifEmpty, (name) => name && sortLink(name, name, place, place.sort ?? "name"));
}

addView({ protocol: "files", title: "Files", draw: filesView, rank: 20, search: "Search names in this folder and below" });
