// Renaming and deleting files and folders. Nothing is deleted without a question, and a rename replaces nothing.

const ONLY_IF_NEW = { "If-None-Match": "*" };
// The longest name that common file systems allow. A download of the folder would fail for a longer one.
const NAME_PART_BYTES_MAX = 255;

// This condition keeps a file that somebody has replaced since the user saw it.
const onlyIfUnchanged = ({ version }) => ({ "If-Match": `"${words(version)}"` });
const changedMeanwhile = ({ name }) => rewording(412, `Somebody has changed or deleted ${quoted(name)} meanwhile.`);

async function removeFile(file) {
  await request(fileRoute("files", file.name), {}, { method: "DELETE", headers: onlyIfUnchanged(file) }).catch(changedMeanwhile(file));
}

async function moveFile(name, to) {
  await request(fileRoute("storage/moves", name), { to, tree: true }, { method: "POST", headers: ONLY_IF_NEW })
    .catch(rewording(412, `A file named ${quoted(to)} exists already.`));
}

// Returns a handler that gives the errors of one status another text.
function rewording(status, message) {
  return (error) => {
    throw error.status === status ? { status, message } : error;
  };
}

// Refuses a name that the user cannot give to a file, or with `isFolder` to a folder.
function checkNewName(name, isFolder = false) {
  const parts = name.split("/");
  if (parts.some((part) => ["", ".", ".."].includes(part))) {
    throw { status: 400, message: "No part of a name may be empty, or consist of one or two dots." };
  }
  if (parts.some((part) => new TextEncoder().encode(part).length > NAME_PART_BYTES_MAX)) {
    throw { status: 400, message: `No part of a name may have more than ${NAME_PART_BYTES_MAX} bytes.` };
  }
  const service = serviceOf("files");
  if (!may(service, "write", isFolder ? `${name}/` : name)) {
    throw { status: 403, message: `You may write only to ${listed(grantsFor(service, "write").map(scopeText))}.` };
  }
}

// The node would refuse each file of such a folder. This refuses the folder before anything has moved.
async function checkNewFolder(name) {
  checkNewName(name, true);
  const parts = name.split("/");
  const names = parts.map((_, nth) => parts.slice(0, nth + 1).join("/")).filter((it) => may(serviceOf("files"), "read", it));
  const file = (await Promise.all(names.map(storedFile))).find(Boolean);
  if (file) throw new Error(`${quoted(file.name)} is a file in the store, and cannot also be a folder.`);
}

// Asks for a new name. `rename` gets it, unless it is the old one. Resolves to the new name, or to null.
function askForName(title, name, rename) {
  const field = inputField("New name", { name: "to", value: name, required: true, autofocus: true });
  const input = field.querySelector("input");
  input.setSelectionRange(folderOf(name).length, name.length);
  return askUser({
    title, verb: "Rename",
    content: [field, note("Change the part before the last slash to move it to another folder. Shares work only under the old name.")],
    async submit({ to }) {
      if (to === name) return null;
      await rename(to);
      return to;
    },
  });
}

async function renameFile({ name }) {
  const to = await askForName(`Rename ${quoted(name)}`, name, (typed) => {
    checkNewName(typed);
    return moveFile(name, typed);
  });
  if (to) tellOutcome(`Renamed ${quoted(name)} to ${quoted(to)}.`, "good");
  showChange();
}

async function deleteFile(file) {
  const isDeleted = await askUser({
    title: `Delete ${quoted(file.name)}?`, verb: "Delete", isDangerous: true,
    content: [element("p", {}, `The file has ${size(file.bytes)}. Deleting it cannot be undone.`)],
    submit: () => removeFile(file).then(() => true),
  });
  if (isDeleted) tellOutcome(`Deleted ${quoted(file.name)}.`, "good");
  showChange();
}

// All files below a folder. `command` is the way to change a folder that is too large for the page.
async function wholeFolder(folder, command) {
  const files = [];
  let from;
  do {
    const { items, next } = await filesBelow(folder, from);
    files.push(...items);
    from = next;
    if (files.length > BATCH_FILES_MAX) throw new Error(`The folder has more than ${count(BATCH_FILES_MAX)} files. Use “${command}”.`);
  } while (from != null);
  return files;
}

// It deletes only the files that the question has counted, in those versions.
async function deleteFolder({ name }) {
  const files = await wholeFolder(name, "seedbed files rm -r");
  const extent = `${counted(files.length, "file")} with ${size(sumOf(files, (file) => file.size))}`;
  const content = [element("p", {}, `The folder holds ${extent}. Deleting it cannot be undone.`)];
  if (!await askUser({ title: `Delete the folder ${quoted(name)}?`, verb: "Delete", isDangerous: true, content })) return;
  const batch = new Batch(files, "Deleting", "Deleted");
  await batch.changeEach(files, removeFile);
  batch.finish();
}

async function renameFolder({ name }) {
  const typed = await askForName(`Rename the folder ${quoted(name)}`, name.slice(0, -1), checkNewFolder);
  if (!typed) return;
  const to = `${typed}/`;
  // That is also how anybody can finish a rename that was interrupted.
  const { files } = await get("files", { prefix: to, limit: 1 });
  const content = [element("p", {}, `A folder named ${quoted(to)} exists already. A file whose name is taken there stays in ${quoted(name)}.`)];
  if (files.length && !await askUser({ title: `Merge ${quoted(name)} into ${quoted(to)}?`, verb: "Merge", content })) return;
  await moveFolder({ from: name, to });
}

async function moveFolder({ from, to }) {
  // If the new folder is within the old one, its files are in their place.
  const isInPlace = (file) => to.startsWith(from) && file.name.startsWith(to);
  const files = (await wholeFolder(from, "seedbed files mv")).filter((file) => !isInPlace(file));
  const batch = new Batch(files, "Moving", "Moved");
  // This outlasts a reload.
  sessionStorage.rename = JSON.stringify({ from, to });
  let remark = "";
  await batch.changeEach(files, async (file) => {
    try {
      return await moveFile(file.name, to + file.name.slice(from.length));
    } catch (error) {
      if (error.status !== 409 || !file.name.endsWith("/")) throw error;
    }
    await removeFile(file);
    remark = "The folder markers of S3 were dropped, because only a folder within a bucket can have one.";
    return false;
  });
  if (!batch.hasStopped) delete sessionStorage.rename;
  batch.finish(remark);
}

// Offers to finish a rename that a reload or a failure of the store has interrupted.
function interruptedRename() {
  if (!sessionStorage.rename || runningBatches) return null;
  const rename = JSON.parse(sessionStorage.rename);
  return links(
    marked("wait", `The rename of ${quoted(rename.from)} to ${quoted(rename.to)} was interrupted.`),
    actionButton("Finish the rename", "moveFolder", rename),
    actionButton("Dismiss", "dismissRename"));
}

function dismissRename() {
  delete sessionStorage.rename;
  refresh();
}

// A folder is only the beginning of names, so there is nothing to store until the first upload.
async function newFolder(parent) {
  const folder = await askUser({
    title: "New folder", verb: "Open it",
    content: [inputField("Name", { name: "name", required: true, autofocus: true }), note("The folder is kept once it holds a file.")],
    async submit({ name }) {
      await checkNewFolder(parent + name);
      return `${parent}${name}/`;
    },
  });
  if (folder) location.assign(`#${query({ view: "Files", prefix: folder })}`);
}

addActions({ renameFile, deleteFile, renameFolder, moveFolder, dismissRename, deleteFolder, newFolder });
