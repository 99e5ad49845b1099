// Making a share, who shares what with whom, and the page of one share.
// Only a click counts a view, so a preview of a link counts none.

const KEEPS = "The cloud counts views, and cannot stop copies: whoever has seen a file can keep it.";
const SHARE_VIEWS_MAX = 1000;
const DAY_S = 86400;
const SHARE_LIFETIMES_S = { "1 hour": 3600, "1 day": DAY_S, "1 week": 7 * DAY_S, "30 days": 30 * DAY_S, "1 year": 365 * DAY_S };
const SHARE_LIFETIME_DEFAULT = "1 week";
// Why a share cannot be viewed, by its state.
const SHARE_ENDS = {
  expired: "its time is over",
  used_up: "no views are left",
  file_missing: "the file was deleted or renamed",
  file_replaced: "the file was replaced",
  owner_lost_grant: "its owner has lost the grant",
  viewer_removed: "its user was removed",
};

const isSecret = (share) => share?.includes("-");
// The share of this tab: the id of its view, and the content once that has come.
let viewing = {};

async function shareFile({ name }) {
  const lifetimes = Object.keys(SHARE_LIFETIMES_S).map((text) => element("option", { selected: text === SHARE_LIFETIME_DEFAULT }, text));
  const share = await askUser({
    title: `Share ${quoted(name)}`, verb: "Share",
    content: [
      serviceOf("access") && inputField("For the user", { name: "user", placeholder: "anybody who has the link" }),
      inputField("Number of views", { name: "views", type: "number", value: 1, min: 1, max: SHARE_VIEWS_MAX, required: true }),
      element("label", {}, "Ends after", element("select", { name: "lifetime" }, ...lifetimes)),
      note(KEEPS),
    ],
    async submit({ user, views: allowed, lifetime }) {
      const body = JSON.stringify({ with: user?.trim() || null, views: Number(allowed), lifetime_s: SHARE_LIFETIMES_S[lifetime] });
      const options = { method: "POST", body, headers: { "Content-Type": "application/json" } };
      return parse(await request(fileRoute("storage/shares", name), {}, options));
    },
  });
  if (share) await showShareLink(share);
}

async function showShareLink(share) {
  const address = new URL(`.${share.link}`, location.href).href;
  const times = share.views === 1 ? "once" : `${count(share.views)} times`;
  const terms = `${share.with ?? "Anybody who has the link"} can view the file ${times} until ${localTime(share.until)}.`;
  await showDialog(`${quoted(share.file)} is shared`,
    element("p", {}, terms, !share.with && " Copy the link now: it cannot be shown again."),
    inputField("Link", { id: "share-link", value: address, readonly: true, autofocus: true }),
    actionRow(actionButton("Close", "closeDialog"), actionButton("Copy the link", "copyShareLink", null, { id: "copy", class: "primary" })));
  at("share-link")?.select();
}

async function copyShareLink() {
  const button = at("copy");
  at("share-link").select();
  try {
    await navigator.clipboard.writeText(at("share-link").value);
    button.textContent = "Copied";
  } catch {
    // Browsers keep the clipboard from pages without TLS.
    button.textContent = "Copy it with Ctrl+C";
  }
}

async function endShare({ id, file }) {
  const isEnded = await askUser({
    title: `Remove the share of ${quoted(file)}?`, verb: "Remove", isDangerous: true,
    content: [element("p", {}, "Its link stops working permanently. The file stays.")],
    submit: () => answerTo(`shares/${id}`, {}, { method: "DELETE" }),
  });
  if (isEnded) tellOutcome(`Removed the share of ${quoted(file)}.`, "good");
  showChange();
}

async function sharesView(place, service) {
  if (place.share) return shareView(place.share);
  const read = async (from) => {
    const { shares, next } = await get("shares", { from });
    return { items: shares, next };
  };
  const { items: shares, next } = await read(place.from);
  const mayRemove = (share) => isSignedIn() && (may(service, "admin") || share.owner === session.user.name);
  // The last view of a share can be continued for a while.
  const mayView = (share) => share.with && share.with === session.user?.name && ["live", "used_up"].includes(share.state);
  const remove = ({ id, file }) => actionButton("Remove", "endShare", { id, file }, { "aria-label": `Remove the share of ${spelled(file)}` });
  return [
    await totalReport(shares.length, isOnlyPage(place, next), "share", ["shares"], read),
    table(shares, {
      file: (it) => marked("text", mayView(it) ? link(spelled(it.file), { share: it.id }) : spelled(it.file)),
      state: (it) => it.state === "live" ? marked("good", "live") : marked("bad", `has ended: ${SHARE_ENDS[it.state]}`),
      from: (it) => it.owner ?? ADMINISTRATOR,
      for: (it) => it.with ?? "anybody with the link",
      "views left": (it) => ["live", "used_up"].includes(it.state) && `${it.views_left} of ${it.views}`,
      ends: (it) => ["live", "expired"].includes(it.state) && timeCell(it.until),
      "": (it) => mayRemove(it) && actionRow(remove(it)),
    }, withAdvice("No shares.", mayAnywhere(service, "write"), "Share a file under Files, or with `seedbed share`.")),
    pager(place, next),
    note(KEEPS),
  ];
}

function askShare({ share, id }, method) {
  const headers = { "Idempotency-Key": id, "X-Share-Secret": encodeURIComponent(share) };
  return answerTo(isSecret(share) ? "shared" : `shares/${encodeURIComponent(share)}`, {}, { method, headers, signal: null });
}

function forgetShare(share) {
  URL.revokeObjectURL(viewing.url);
  URL.revokeObjectURL(viewing.preview?.pictureUrl);
  // After a reload, an interrupted view continues.
  viewing = { share, id: sessionStorage[`view ${share}`] ?? crypto.getRandomValues(new Uint32Array(4)).join("-") };
}

// The `owner` of a share and the time `until` which it lasts, or null if the node does not tell them.
// The holder of a link has no key, and cannot list shares, so only the headers help there.
async function termsOf({ share, headers }) {
  if (headers.has("x-share-until")) return { owner: headers.get("x-share-owner"), until: headers.get("x-share-until") };
  if (isSecret(share)) return null;
  return (await get("shares", { from: share })).shares.find((it) => it.id === share) ?? null;
}

async function shareView(share) {
  if (viewing.share !== share) forgetShare(share);
  const own = viewing;
  // A share can end while its page is open. Content that has come stays.
  const answer = own.url ? null : await askShare(own, "HEAD").catch((error) => [400, 404, 410].includes(error.status) ? error : Promise.reject(error));
  if (answer && !answer.ok && !own.url) return endedShare(answer.status);
  if (!own.url) own.headers = answer.headers;
  own.terms ??= await termsOf(own);
  const name = decodeURIComponent(own.headers.get("content-disposition").split("''")[1]);
  const left = Number(own.headers.get("x-views-left"));
  const isBegun = `view ${share}` in sessionStorage;
  const action = own.url ? element("a", { class: "button primary", href: own.url, download: name }, "Save")
    : actionButton(isBegun ? "Continue the view" : "Use one view", "useView", null, { class: "primary", disabled: !left && !isBegun });
  return [
    shareFinding(own, left, isBegun),
    heading(spelled(name)),
    figures({
      "sent by": own.terms && (own.terms.owner || ADMINISTRATOR),
      ends: localTime(own.terms?.until),
      "views left": count(left),
      size: size(Number(own.headers.get("content-length"))),
    }),
    element("p", {}, action),
    ...(own.preview ? previewElements(own.preview, name) : []),
    note(KEEPS),
  ];
}

// The answer to HEAD has no words of its own.
function endedShare(status) {
  const cause = status === 410 ? "This share has ended: its time is over, its file was deleted, renamed or replaced, or its sender has lost the grant."
    : "This share was removed, or is not for you.";
  return [finding("bad", `${cause} Ask its sender for a new one.`), note(cause)];
}

function shareFinding({ problem, url }, left, isBegun) {
  if (problem) return finding("bad", problem);
  if (url) return left ? finding("good", "Here is the file.") : finding("warning", "This was the last view. Save the file if you want to keep it.");
  if (!left && !isBegun) return finding("bad", "This share has no views left. Ask its sender for a new one.");
  return finding("good", "A file has been shared with you. Opening it uses one view.");
}

async function useView() {
  const own = viewing;
  sessionStorage[`view ${own.share}`] = own.id;
  try {
    const answer = await askShare(own, "GET");
    // Without its own type, a page or an SVG file cannot run as a part of this page.
    const content = new Blob([await answer.blob()], { type: "application/octet-stream" });
    const preview = await previewOf(content, content.size);
    Object.assign(own, { url: URL.createObjectURL(content), preview, headers: answer.headers, problem: null });
    delete sessionStorage[`view ${own.share}`];
  } catch (error) {
    if (error.status === 410) {
      delete sessionStorage[`view ${own.share}`];
      forgetShare(own.share);
    }
    viewing.problem = explained(error) + (error.detail ? "" : " Another try is the same view.");
  }
  refresh();
}

addActions({ shareFile, copyShareLink, endShare, useView });
addView({
  protocol: "files", title: "Shares", draw: sharesView, rank: 70, needsNoGrant: true, forget: () => forgetShare(),
  isMeant: ({ share }) => Boolean(share),
  // A link with a secret needs no key.
  withoutKey: ({ share }) => isSecret(share) ? () => shareView(share) : null,
});
