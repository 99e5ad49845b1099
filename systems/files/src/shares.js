// Who shares what with whom, and the page of one share. Only a click counts a view, so a preview of a link counts none.

const KEEPS = "The cloud counts views, and cannot stop copies: whoever has seen a picture can keep it.";
const isSecret = (share) => share?.includes("-");
// The share of this tab: the id of its view, and the content once that has come.
let viewing = {};

async function sharesView(place) {
  if (place.share) return shareView(place.share);
  const { shares, next } = await get("shares", { from: place.from });
  return [
    heading("Shares"),
    table(shares, {
      file: (it) => it.with && it.with === session.user?.name ? link(it.file, { share: it.id }) : it.file,
      from: (it) => it.owner ?? "the API token",
      for: (it) => it.with ?? "whoever has the link",
      "views left": (it) => `${it.views_left} of ${it.views}`,
      until: (it) => marked(new Date(it.until) < Date.now() && "bad", localTime(it.until)),
    }, "No shares. Make one with: seedbed share"),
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
  // After a reload, an interrupted view goes on.
  viewing = { share, id: sessionStorage[`view ${share}`] ?? crypto.getRandomValues(new Uint32Array(4)).join("-") };
}

async function shareView(share) {
  if (viewing.share !== share) forgetShare(share);
  const own = viewing;
  own.headers ??= await askShare(own, "HEAD").then((answer) => answer.headers, (error) => {
    throw [400, 404, 410].includes(error.status) ? new Error("This share has ended, or is not for you.") : error;
  });
  const name = decodeURIComponent(own.headers.get("content-disposition").split("''")[1]);
  const left = Number(own.headers.get("x-views-left"));
  const isBegun = `view ${share}` in sessionStorage;
  const action = own.url ? element("a", { href: own.url, download: name }, "Save")
    : element("button", { id: "use-view", disabled: !left && !isBegun }, isBegun ? "Go on with the view" : "Use one view");
  return [
    heading(name),
    figures({ "views left": count(left), size: size(Number(own.headers.get("content-length"))) }),
    element("p", {}, action),
    element("p", { class: "bad", "aria-live": "polite" }, own.problem),
    element("p", {}, own.isPicture ? element("img", { src: own.url, alt: name }) : null),
    note(KEEPS),
  ];
}

addEventListener("click", async ({ target }) => {
  if (target.id !== "use-view") return;
  const own = viewing;
  sessionStorage[`view ${own.share}`] = own.id;
  try {
    const answer = await askShare(own, "GET");
    // Without its own type, a page or an SVG file cannot run as a part of this page.
    const content = new Blob([await answer.blob()], { type: "application/octet-stream" });
    const isPicture = await createImageBitmap(content).then(() => true, () => false);
    Object.assign(own, { url: URL.createObjectURL(content), isPicture, headers: answer.headers, problem: null });
    delete sessionStorage[`view ${own.share}`];
  } catch (error) {
    if (error.status === 410) {
      delete sessionStorage[`view ${own.share}`];
      forgetShare(own.share);
    }
    viewing.problem = error.detail ?? `${error.message} Another try is the same view.`;
  }
  refresh();
});

addView({
  protocol: "files", title: "Shares", draw: sharesView, rank: 70, needsNoGrant: true, forget: () => forgetShare(),
  isMeant: ({ share }) => Boolean(share),
  // A link with a secret needs no key.
  withoutKey: ({ share }) => isSecret(share) ? () => shareView(share) : null,
});
