// Uploading, renaming and deleting files and folders. Nothing is replaced or deleted without a question.

// The page changes a folder file by file, so it leaves larger ones to the commands.
const FOLDER_CHANGE_MAX = 10000;
const ONLY_IF_NEW = { "If-None-Match": "*" };

// The condition keeps a file that somebody has replaced since the user saw it.
async function removeFile({ name, version }) {
  await request(fileRoute("files", name), {}, { method: "DELETE", headers: { "If-Match": `"${words(version)}"` } })
    .catch(rewording(412, `Somebody has changed or deleted “${name}” meanwhile.`));
}

async function moveFile(name, to) {
  await request(fileRoute("storage/moves", name), { to }, { method: "POST", headers: ONLY_IF_NEW })
    .catch(rewording(412, `A file named “${to}” exists already.`));
}

// Returns a handler that gives the errors of one status another text.
function rewording(status, detail) {
  return (error) => {
    throw error.status === status ? { status, detail } : error;
  };
}

function checkTypedName(name) {
  if (name.split("/").some((part) => ["", ".", ".."].includes(part))) {
    throw new Error("No part of a name may be empty, or consist of one or two dots.");
  }
}

// Asks for a new name. `rename` gets it, unless it is the old one. Resolves to the new name, or to null.
function askForName(title, name, rename) {
  const asked = askUser({
    title, verb: "Rename",
    content: [
      inputField("New name", { name: "to", value: name, required: true, autofocus: true }),
      note("Change the part before the last slash to move it to another folder. Shares work only under the old name."),
    ],
    async submit({ to }) {
      if (to === name) return null;
      checkTypedName(to);
      await rename(to);
      return to;
    },
  });
  at("dialog").querySelector("input").setSelectionRange(folderOf(name).length, name.length);
  return asked;
}

async function renameFile({ name }) {
  const to = await askForName(`Rename “${name}”`, name, (typed) => moveFile(name, typed));
  if (to) tellOutcome(`Renamed “${name}” to “${to}”.`, "good");
  showChange();
}

async function deleteFile(file) {
  const isDeleted = await askUser({
    title: `Delete “${file.name}”?`, verb: "Delete", isDangerous: true,
    content: [element("p", {}, `The file has ${size(file.bytes)}. Deleting it cannot be undone.`)],
    submit: () => removeFile(file).then(() => true),
  });
  if (isDeleted) tellOutcome(`Deleted “${file.name}”.`, "good");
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
    if (files.length > FOLDER_CHANGE_MAX) throw new Error(`The folder has more than ${count(FOLDER_CHANGE_MAX)} files. Use “${command}”.`);
  } while (from != null);
  return files;
}

// Changes one file after another, and tells the outcome. It continues after a file is refused, but not if the store fails.
// `change` returns false for a file that it leaves out. `remark` returns what the outcome says about those.
async function changeEach(files, [doing, done], change, remark = () => "") {
  const token = sessionStorage.token;
  let changed = 0, firstProblem;
  for (const [nth, file] of files.entries()) {
    tellOutcome(`${doing} “${file.name}”${files.length > 1 ? `, ${count(nth + 1)} of ${count(files.length)}` : ""}…`);
    let isStoreFailing = false;
    try {
      if (await change(file) !== false) changed += 1;
    } catch (error) {
      firstProblem ??= `${doing} “${file.name}” failed. ${explained(error)}`;
      isStoreFailing = !error.status || error.status >= 500;
    }
    // The user has signed out.
    if (sessionStorage.token !== token) return;
    if (isStoreFailing) break;
  }
  const all = files.length === 1 ? `“${files[0].name}”` : counted(files.length, "file");
  const summary = `${done} ${changed === files.length ? all : `${count(changed)} of ${counted(files.length, "file")}`}.${remark()}`;
  tellOutcome(firstProblem ? `${summary} ${firstProblem}` : summary, firstProblem ? "bad" : "good");
  showChange();
}

async function deleteFolder({ name }) {
  const files = await wholeFolder(name, "seedbed files rm -r");
  const extent = `${counted(files.length, "file")} with ${size(sumOf(files, (file) => file.size))}`;
  const content = [element("p", {}, `The folder holds ${extent}. Deleting it cannot be undone.`)];
  if (await askUser({ title: `Delete the folder “${name}”?`, verb: "Delete", isDangerous: true, content })) {
    await changeEach(files, ["Deleting", "Deleted"], removeFile);
  }
}

async function renameFolder({ name }) {
  const to = await askForName(`Rename the folder “${name}”`, name.slice(0, -1), async (typed) => {
    const { files } = await get("files", { prefix: `${typed}/`, limit: 1 });
    if (files.length) throw new Error(`A folder named “${typed}” exists already.`);
  });
  if (!to) return;
  const files = await wholeFolder(name, "seedbed files mv");
  let remark = "";
  await changeEach(files, ["Moving", "Moved"], async (file) => {
    try {
      return await moveFile(file.name, `${to}/${file.name.slice(name.length)}`);
    } catch (error) {
      if (error.status !== 409 || !file.name.endsWith("/")) throw error;
    }
    await removeFile(file);
    remark = " The folder markers of S3 were dropped, because only a folder within a bucket can have one.";
    return false;
  }, () => remark);
}

// A folder is only the beginning of names, so there is nothing to store until the first upload.
async function newFolder(prefix) {
  const folder = await askUser({
    title: "New folder", verb: "Open it",
    content: [inputField("Name", { name: "name", required: true, autofocus: true }), note("The folder is kept once it holds a file.")],
    submit({ name }) {
      checkTypedName(name);
      return `${prefix}${name}/`;
    },
  });
  if (folder) location.assign(`#${query({ view: "Files", prefix: folder })}`);
}

function uploadFiles(files) {
  const prefix = at("chooser").dataset.prefix ?? "";
  return changeEach(files, ["Uploading", "Uploaded"], async (body) => {
    const put = (headers) => request(fileRoute("files", prefix + body.name), {}, { method: "PUT", body, headers, signal: null });
    try {
      return await put(ONLY_IF_NEW);
    } catch (error) {
      if (error.status !== 412) throw error;
    }
    const content = [element("p", {}, "A file of this name exists already. Its content would be lost.")];
    return await askUser({ title: `Replace “${body.name}”?`, verb: "Replace", isDangerous: true, content }) ? put({}) : false;
  });
}

addActions({ renameFile, deleteFile, renameFolder, deleteFolder, newFolder, chooseFiles: () => at("chooser").click() });
addEventListener("change", ({ target }) => {
  if (target.id !== "chooser" || !target.files.length) return;
  uploadFiles([...target.files]);
  target.value = "";
});
addEventListener("dragover", (event) => at("chooser") && event.preventDefault());
addEventListener("drop", (event) => {
  if (!at("chooser") || !event.dataTransfer.files.length) return;
  event.preventDefault();
  uploadFiles([...event.dataTransfer.files]);
});
