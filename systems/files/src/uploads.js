// Uploading files and folders. A file is replaced only after a question, and only in the version that the question has shown.

/** @typedef {{name: string, open: () => Promise<File>}} Upload Its `name` is the path below the folder that takes it. */

/**
 * The files of something that was dropped, with those of all folders below it.
 * @param {FileSystemEntry} entry
 * @returns {AsyncGenerator<Upload>}
 */
async function* uploadsIn(entry) {
  if (entry.isFile) {
    yield { name: entry.fullPath.slice(1), open: () => new Promise((resolve, reject) => entry.file(resolve, reject)) };
    return;
  }
  const reader = entry.createReader();
  // Each call gives some more entries, and at last none.
  const readSome = () => new Promise((resolve, reject) => reader.readEntries(resolve, reject));
  for (let entries = await readSome(); entries.length; entries = await readSome()) {
    for (const inner of entries) yield* uploadsIn(inner);
  }
}

/**
 * @param {File} file
 * @returns {Upload}
 */
const uploadOf = (file) => ({ name: file.name, open: async () => file });

/**
 * @param {DataTransfer} dropped
 * @param {string} folder
 */
async function uploadDropped(dropped, folder) {
  // The browser empties the list when the event is over. What does not come from a disk has no entry.
  const items = [...dropped.items].filter((item) => item.kind === "file").map((item) => item.webkitGetAsEntry() ?? item.getAsFile());
  const uploads = [];
  for (const item of items) {
    for await (const upload of item instanceof File ? [uploadOf(item)] : uploadsIn(item)) {
      if (uploads.push(upload) > BATCH_FILES_MAX) throw new Error(`These are more than ${count(BATCH_FILES_MAX)} files. Use “seedbed files put”.`);
    }
  }
  if (!uploads.length) return tellOutcome("Uploaded nothing. The store keeps no empty folders.", "wait");
  await uploadAll(uploads, folder);
}

/**
 * Uploads the new files, and then asks about those that exist.
 * @param {Upload[]} uploads
 * @param {string} folder
 */
async function uploadAll(uploads, folder) {
  const batch = new Batch(uploads, "Uploading", "Uploaded");
  const existing = [];
  await batch.changeEach(uploads, async (upload) => {
    const name = folder + upload.name;
    checkNewName(name);
    const stored = await storedFile(name);
    if (!stored) return send(upload, name, ONLY_IF_NEW).catch(rewording(412, `Somebody has stored ${quoted(name)} meanwhile.`));
    existing.push({ ...upload, stored });
    return false;
  });
  if (!existing.length || batch.hasStopped) return batch.finish();
  existing.sort(FILE_ORDERS.get("name"));
  tellOutcome("The upload waits for your answer.");
  const chosen = await askWhichToReplace(existing) ?? [];
  await batch.changeEach(chosen, ({ stored, ...upload }) =>
    send(upload, stored.name, onlyIfUnchanged(stored)).catch(changedMeanwhile(stored)));
  const kept = existing.length - chosen.length;
  batch.finish(kept ? `Kept ${existing.length === 1 ? `the stored ${quoted(existing[0].name)}` : counted(kept, "stored file")}.` : "");
}

/**
 * @param {Upload} upload
 * @param {string} name
 * @param {Record<string, string>} condition
 */
async function send(upload, name, condition) {
  const unreadable = () => Promise.reject({ status: 400, message: "The browser cannot read it." });
  const body = await upload.open().catch(unreadable);
  // To `fetch`, a file that cannot be read would look like a node that does not answer.
  await body.slice(0, 1).arrayBuffer().catch(unreadable);
  await request(fileRoute("files", name), { tree: true }, { method: "PUT", body, headers: condition, signal: null });
}

/**
 * Resolves to the uploads that may replace their stored files, or to null.
 * @template {Upload & {stored: {size: number, modified: string}}} Existing
 * @param {Existing[]} existing
 * @returns {Promise<Existing[] | null>}
 */
function askWhichToReplace(existing) {
  const about = ({ stored }) => `${size(stored.size)}, modified ${localTime(stored.modified)}`;
  const question = { verb: "Replace", isDangerous: true };
  if (existing.length === 1) {
    const content = [element("p", {}, `A file of this name exists already: ${about(existing[0])}. Its content would be lost.`)];
    return askUser({ ...question, title: `Replace ${quoted(existing[0].name)}?`, content, submit: () => existing });
  }
  const choices = existing.map((upload, nth) => element("label", {},
    element("input", { type: "checkbox", name: String(nth), checked: true }), spelled(upload.name), marked("soft", ` (${about(upload)})`)));
  return askUser({
    ...question, title: `Replace ${counted(existing.length, "file")}?`,
    content: [element("p", {}, "These files exist already. Their content would be lost."), element("div", { class: "choices" }, ...choices)],
    submit: (checked) => existing.filter((_, nth) => nth in checked),
  });
}

addActions({ chooseFiles: () => at("chooser").click() });
addEventListener("change", ({ target }) => {
  if (target.id !== "chooser" || !target.files.length) return;
  uploadAll([...target.files].map(uploadOf), target.dataset.folder ?? "");
  target.value = "";
});
// Without this, the browser would leave the page for a file that is dropped where nothing takes it.
addEventListener("dragover", (event) => event.dataTransfer.types.includes("Files") && event.preventDefault());
addEventListener("drop", (event) => {
  if (!event.dataTransfer.files.length) return;
  event.preventDefault();
  if (!at("chooser")) return tellOutcome("You cannot upload files here.", "wait");
  uploadDropped(event.dataTransfer, at("chooser").dataset.folder ?? "").catch((error) => tellOutcome(explained(error), "bad"));
});
