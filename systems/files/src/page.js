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
// Two slashes in a row enclose a folder without a name.
const folderLabel = (folder) => baseName(folder.slice(0, -1)) || "(no name)";

async function filesView(place, service) {
  const roots = may(service, "read") ? [""] : grantsFor(service).map((grant) => grant.prefix);
  const here = { ...place, prefix: place.prefix ?? roots[0] };
  const [scan, health] = await Promise.all([
    place.search ? searchFiles(here) : readFolder(here.prefix),
    may(service, "read") && get("storage/health"),
  ]);
  const mayWrite = may(service, "write", here.prefix);
  const { shown, turner } = pageOf(sortedEntries(scan.items, place.sort), here);
  const ifEmpty = mayWrite ? "No files here. Upload some, or drop them on this page. A folder lasts only while it holds a file." : "No files here.";
  return [
    roots.length > 1 && links(marked("soft", "Your folders"), ...roots.map((root) => link(root, { view: place.view, prefix: root }))),
    element("div", { class: "toolbar" }, folderPath(here, service), mayWrite ? folderTools(here.prefix) : marked("soft", "You may only read here.")),
    place.search ? searchReport(scan, "file") : folderReport(scan),
    filesTable(shown, here, service, place.search ? "" : ifEmpty),
    turner,
    ...(health ? copiesSection(health) : []),
  ];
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
function searchFiles({ prefix, search }) {
  const contains = containing(search);
  return scanned(["files", prefix, search], {
    shortcut: async () => (await filesBelow(prefix + search)).items,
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
  const entries = counted(scan.looked, "entry", "entries");
  const text = scan.isRunning ? `Reading the folder: ${entries} so far…` : `The folder has more than these ${entries}. Only they are sorted.`;
  return links(!scan.isComplete && marked("wait", text), furtherButton(scan));
}

// The way from the top to the present folder. Each step that the user may read is a link.
function folderPath({ view, prefix, sort }, service) {
  const folders = [...prefix.matchAll(/\//g)].map((slash) => prefix.slice(0, slash.index + 1));
  const steps = [["All files", ""], ...folders.map((folder) => [folderLabel(folder), folder])];
  // The prefix of a grant need not end with a slash.
  if (baseName(prefix)) steps.push([`${baseName(prefix)}…`, prefix]);
  const step = ([text, it]) => may(service, "read", it) ? link(text, { view, prefix: it, sort }, it === prefix) : marked("soft", text);
  const parts = steps.flatMap((it, nth) => [nth > 0 && marked("soft", " / "), step(it)]);
  return element("div", { class: "path", role: "group", "aria-label": "Path" }, marked("soft", "Folder: "), ...parts);
}

function folderTools(prefix) {
  return actionRow(
    actionButton("New folder", "newFolder", prefix),
    actionButton("Upload files", "chooseFiles", null, { class: "primary" }),
    element("input", { id: "chooser", type: "file", multiple: true, hidden: true, "data-prefix": prefix }));
}

function filesTable(entries, place, service, ifEmpty) {
  const label = ({ name }) => name.slice(folderOf(place.prefix).length) || "(marker of this folder)";
  const subject = ({ name, size: bytes, version }) => ({ name, bytes, version });
  const actions = (entry) => {
    const button = (verb, action) => actionButton(verb, action, subject(entry), { "aria-label": `${verb} ${label(entry)}` });
    const changes = entry.isFolder ? [button("Rename", "renameFolder"), button("Delete", "deleteFolder")]
      : [button("Share", "shareFile"), button("Rename", "renameFile"), button("Delete", "deleteFile")];
    return actionRow(!entry.isFolder && button("Download", "downloadFile"), ...(may(service, "write", entry.name) ? changes : []));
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
