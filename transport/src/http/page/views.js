// What the views of services share. The script of each system follows this one, and adds its views.

const SERVICE_VIEWS = [];

// A view has these fields. `place` stands for the values after the # of the page's address.
//   protocol, title     The view is shown under this title if a service of the cloud has this protocol.
//   rank                Views are listed in the order of their ranks.
//   draw(place, name)   Returns the content for the service of this name: a list of elements. It may include findings.
// These fields are optional:
//   search              The view has a search field with this hint. Its text is `place.search`.
//   needsNoGrant        Also users without a grant for the service see it.
//   isMeant(place)      Whether the address leads to this view, although it does not name its title.
//   withoutKey(place)   A function that draws the whole page, if the address itself allows that.
//   forget()            Drops all that the view remembers, when the user signs out.
function addView(view) {
  SERVICE_VIEWS.push(view);
  SERVICE_VIEWS.sort((one, other) => one.rank - other.rank);
}

// What is wrong and what to do, for the sentence at the top of the page. `level` is "good", "warning" or "bad".
// Backticks in the text enclose commands.
const finding = (level, text) => ({ level, text });

// The content of a view for a place that is forbidden or missing. `others` leads to the places that the user may see.
const refusedPlace = (reason, others) => [finding("warning", "This place cannot be shown."), element("p", {}, reason), others];

const PAGE = 50;

// A sentence about an empty view. It ends with the `advice` only if the user may follow that.
const withAdvice = (text, isAllowed, advice) => isAllowed ? `${text} ${advice}` : text;

const isOnlyPage = (place, next) => place.from == null && next == null;

function pager(place, next) {
  return links(
    place.from == null ? null : link("First page", { ...place, from: null }),
    next == null ? null : link("Next page", { ...place, from: next }),
  );
}
