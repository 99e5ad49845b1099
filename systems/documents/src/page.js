// The view of collections and their documents, on the page of a cloud.

async function documentsView(place) {
  const { collections } = await get("collections");
  if (!collections.length) return [note("No collections here. Create one with: seedbed docs")];
  const chosen = collections.includes(place.collection) ? place.collection : collections[0];
  const path = `collections/${encodeURIComponent(chosen)}/documents`;
  const { documents, next } = await get(path, { limit: PAGE, after: place.from });
  return [
    heading("Collections"),
    links(...collections.map((collection) => link(collection, { view: place.view, collection }, collection === chosen))),
    table(documents, {
      id: (found) => found._id,
      document: (found) => folded(JSON.stringify(found.document, null, 2)),
    }, "The collection is empty."),
    pager({ ...place, collection: chosen }, next),
  ];
}

addView({ protocol: "documents", title: "Documents", draw: documentsView, rank: 10 });
