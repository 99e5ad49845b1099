// Previews and downloads. A preview is a raster picture or plain text, so no uploaded HTML or SVG ever runs.
// The first bytes of a file decide which it is. Its name and its stored media type are the uploader's claims, and do not count.

const PREVIEW_TEXT_BYTES = 256 * 1024;
const PREVIEW_PICTURE_BYTES = 32 * 1024 * 1024;
// The first bytes of each safe format, in hexadecimal digits.
const RASTER_SIGNATURES = {
  "image/png": /^89504e470d0a1a0a/,
  "image/jpeg": /^ffd8ff/,
  "image/gif": /^474946383[79]61/,
  "image/webp": /^52494646.{8}57454250/,
};
const SIGNATURE_BYTES = 12;

async function rasterType(content) {
  const bytes = new Uint8Array(await content.slice(0, SIGNATURE_BYTES).arrayBuffer());
  const digits = [...bytes].map((byte) => byte.toString(16).padStart(2, "0")).join("");
  return Object.keys(RASTER_SIGNATURES).find((type) => RASTER_SIGNATURES[type].test(digits));
}

// The beginning of a file as text, or null if it is not UTF-8.
async function textOf(content) {
  const bytes = new Uint8Array(await content.slice(0, PREVIEW_TEXT_BYTES).arrayBuffer());
  try {
    // As a stream, the text may end within a character.
    return bytes.includes(0) ? null : new TextDecoder("utf-8", { fatal: true }).decode(bytes, { stream: true });
  } catch {
    return null;
  }
}

// Describes the preview of a file of so many `bytes`, of which `content` is the whole or the beginning.
// The caller must revoke `pictureUrl`.
async function previewOf(content, bytes) {
  const type = await rasterType(content);
  if (!type) return { text: await textOf(content), isCut: bytes > PREVIEW_TEXT_BYTES };
  return content.size < bytes ? {} : { pictureUrl: URL.createObjectURL(new Blob([content], { type })) };
}

function previewElements({ pictureUrl, text, isCut }, name) {
  if (pictureUrl) return [element("img", { class: "preview", src: pictureUrl, alt: name })];
  if (text == null) return [note(`Only text and pictures up to ${size(PREVIEW_PICTURE_BYTES)} have a preview.`)];
  if (!text) return [note("The file is empty.")];
  return [element("pre", { class: "preview", tabindex: "0" }, text), note(isCut ? `These are the first ${size(PREVIEW_TEXT_BYTES)}.` : "")];
}

async function previewFile(file) {
  const body = element("div", {}, note("Loading…"));
  const close = actionButton("Close", "closeDialog", null, { autofocus: true });
  await showDialog(spelled(file.name), body, actionRow(close, actionButton("Download", "downloadFile", file, { class: "primary" })));
  const read = async (bytes) => {
    const answer = await answerTo(fileRoute("files", file.name), {}, { headers: { Range: `bytes=0-${bytes - 1}` }, signal: null });
    return answer.blob();
  };
  try {
    let content = file.bytes ? await read(PREVIEW_TEXT_BYTES) : new Blob();
    if (content.size < file.bytes && file.bytes <= PREVIEW_PICTURE_BYTES && await rasterType(content)) content = await read(file.bytes);
    const preview = await previewOf(content, file.bytes);
    body.replaceChildren(...previewElements(preview, file.name));
    await body.querySelector("img")?.decode().catch(() => body.replaceChildren(note("The picture is damaged.")));
    // The picture has been loaded, and stays.
    URL.revokeObjectURL(preview.pictureUrl);
  } catch (error) {
    body.replaceChildren(element("p", { class: "bad" }, explained(error)));
  }
}

async function downloadFile({ name }) {
  const { path } = await get(fileRoute("storage/links", name));
  element("a", { href: `.${path}`, download: baseName(name) || "file" }).click();
}

addActions({ previewFile, downloadFile });
