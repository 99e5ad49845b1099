// The view of files: folders, uploads, downloads, and the health of the copies.

// How the latest transfer fares.
let transfer = "";

function healthOf(health) {
  const copies = health.chunks_by_copies.map((chunks, good) => [`chunks with ${good} good ${good === 1 ? "copy" : "copies"}`, count(chunks)]);
  const left = health.remaining_s == null ? "Repair needs more nodes or room." : `About ${count(health.remaining_s)} s left.`;
  const bar = { "aria-label": "Repair", value: String(health.copied_bytes), max: health.copied_bytes + health.missing_bytes };
  return [
    heading("Copies"),
    figures({
      state: marked({ healthy: "good", unavailable: "bad" }[health.state] ?? "wait", health.state),
      stored: size(health.bytes),
      ...Object.fromEntries(copies.reverse()),
    }),
    health.undecryptable_files ? note(`Files that no cluster key opens: ${count(health.undecryptable_files)}.`)
      : health.state === "healthy" ? note("No repair is needed.")
      : element("p", {}, element("progress", bar), ` Copies under way: ${health.copying}. ${left}`),
    table(health.nodes, {
      node: (node) => `n${node.node}`,
      state: (node) => marked(node.state === "up" ? "good" : "bad", node.state),
      zone: (node) => node.zone,
      weight: (node) => node.weight,
      used: (node) => size(node.bytes) + (node.limit_bytes == null ? "" : ` of ${size(node.limit_bytes)}`),
    }, "No node has registered yet."),
  ];
}

async function filesView(place, service) {
  const roots = may(service, "read") ? [""] : grantsFor(service).map((grant) => grant.prefix);
  const prefix = place.prefix ?? roots[0];
  const [{ files, folders, next }, health] = await Promise.all([
    get("files", { prefix, folders: true, limit: PAGE, from: place.from }),
    may(service, "read") && get("storage/health"),
  ]);
  const parents = [...prefix.matchAll(/\//g)].map((slash) => prefix.slice(0, slash.index + 1));
  const places = new Set([...roots, ...parents.filter((parent) => roots.some((root) => parent.startsWith(root)))]);
  const own = (name) => name.slice(prefix.lastIndexOf("/") + 1);
  const mayWrite = !session.user || grantsFor(service).some((grant) => grant.level !== "read" && prefix.startsWith(grant.prefix));
  const chooser = element("input", { id: "chooser", type: "file", multiple: true, "data-prefix": prefix });
  return [
    heading("Files"),
    links(...[...places].map((it) => link(it || "all", { view: place.view, prefix: it }, it === prefix))),
    mayWrite ? element("label", { class: "drop" }, "Drop files on this page, or choose them: ", chooser) : note("You may only read here."),
    element("p", { "aria-live": "polite" }, transfer),
    table([...folders.map((name) => ({ name })), ...files], {
      name: ({ name, version }) => version ? element("button", { "data-file": name, title: "Download" }, own(name))
        : link(own(name), { view: place.view, prefix: name }),
      size: (file) => file.version && size(file.size),
      modified: (file) => localTime(file.modified),
    }, "No files here."),
    pager(place, next),
    ...(health ? healthOf(health) : []),
  ];
}

function tellTransfer(text) {
  transfer = text;
  refresh();
}

async function uploadFiles(files) {
  const prefix = at("chooser").dataset.prefix ?? "";
  for (const body of files) {
    const put = (headers) => request(`files/${encodeURIComponent(prefix + body.name)}`, {}, { method: "PUT", body, headers, signal: null });
    tellTransfer(`Uploading ${body.name} (${size(body.size)}).`);
    try {
      await put({ "If-None-Match": "*" }).catch((error) => {
        if (error.status === 412 && confirm(`Replace ${body.name}?`)) return put({});
        throw error;
      });
    } catch (error) {
      return tellTransfer(`Cannot upload ${body.name}: ${error.detail ?? error.message}`);
    }
    tellTransfer(`Uploaded ${body.name}.`);
  }
}

addEventListener("change", ({ target }) => {
  if (target.id !== "chooser") return;
  uploadFiles([...target.files]);
  target.value = "";
});
addEventListener("dragover", (event) => at("chooser") && event.preventDefault());
addEventListener("drop", (event) => {
  if (!at("chooser")) return;
  event.preventDefault();
  uploadFiles([...event.dataTransfer.files]);
});
addEventListener("click", async ({ target }) => {
  if (!target.dataset?.file) return;
  try {
    const { path } = await get(`storage/links/${encodeURIComponent(target.dataset.file)}`);
    element("a", { href: `.${path}`, download: target.textContent }).click();
  } catch (error) {
    tellTransfer(error.detail ?? error.message);
  }
});

addView({ protocol: "files", title: "Files", draw: filesView, rank: 20, forget: () => { transfer = ""; } });
