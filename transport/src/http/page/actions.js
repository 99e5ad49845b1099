// Buttons that do something, the dialogs in which they ask, and the message that tells their outcome.

const OUTCOME_SHOWN_MS = 6000;
const ACTIONS = new Map();
let outcomeTimer;

// Registers functions under their names. A button holds only such a name and its argument, because `update` keeps old elements.
function addActions(actions) {
  for (const [name, action] of Object.entries(actions)) ACTIONS.set(name, action);
}

// A button that calls a registered function with `subject`, which may be any JSON.
function actionButton(text, action, subject = null, attributes = {}) {
  return element("button", { type: "button", "data-action": action, "data-subject": JSON.stringify(subject), ...attributes }, text);
}

const actionRow = (...buttons) => element("div", { class: "actions" }, ...buttons);

function clearOutcome() {
  clearTimeout(outcomeTimer);
  at("outcome").replaceChildren();
}

// Shows a message at the foot of the window. With the style "good" or "wait" it goes by itself, and with "bad" when the user closes it.
// Without a style, it tells of progress, and stays until the next message.
function tellOutcome(text, style = "") {
  clearOutcome();
  at("outcome").className = style;
  at("outcome").append(marked("", text));
  if (style === "bad") at("outcome").append(actionButton("Close", "clearOutcome"));
  if (["good", "wait"].includes(style)) outcomeTimer = setTimeout(clearOutcome, OUTCOME_SHOWN_MS);
}

// Draws the view anew after the user has changed something.
function showChange() {
  forgetScan();
  refresh();
}

// Shows a dialog once no other one is open, because that may hold a link that cannot be shown again.
// Resolves to its form, or to null if the user has signed out meanwhile.
async function showDialog(title, ...content) {
  const signOutsBefore = signOuts;
  while (at("dialog").open) await new Promise((resolve) => at("dialog").addEventListener("close", resolve, { once: true }));
  if (signOuts !== signOutsBefore) return null;
  const form = element("form", {}, element("h2", { id: "dialog-title" }, title), ...content);
  form.addEventListener("submit", (event) => event.preventDefault());
  at("dialog").replaceChildren(form);
  at("dialog").showModal();
  form.querySelector("[autofocus]")?.focus();
  return form;
}

// Shows a whole text.
function showText(title, ...content) {
  return showDialog(title, ...content, actionRow(actionButton("Close", "closeDialog", null, { autofocus: true })));
}

function closeDialog() {
  at("dialog").close();
  at("dialog").replaceChildren();
}

const inputField = (label, attributes) => element("label", {}, label, element("input", { autocomplete: "off", ...attributes }));

// Asks a question. Resolves to null if the user declines, and otherwise to what `submit` makes of the values of the fields.
// If `submit` fails, the dialog stays open and shows why. A dangerous question has its focus on "Cancel".
async function askUser({ title, content = [], verb, isDangerous = false, submit = () => true }) {
  const problem = element("p", { class: "bad", role: "alert" });
  const agree = element("button", { class: isDangerous ? "danger" : "primary" }, verb);
  const decline = actionButton("Cancel", "closeDialog", null, { autofocus: isDangerous });
  const form = await showDialog(title, ...content, problem, actionRow(decline, agree));
  if (!form) return null;
  return new Promise((resolve) => {
    const listening = new AbortController();
    const finish = (result) => {
      listening.abort();
      resolve(result);
    };
    // The event of an earlier dialog may arrive late. And what has been submitted continues, even if the dialog closes.
    at("dialog").addEventListener("close", () => form.isConnected || agree.disabled || finish(null), { signal: listening.signal });
    form.addEventListener("submit", async () => {
      agree.disabled = true;
      try {
        finish(await submit(Object.fromEntries(new FormData(form))));
        if (form.isConnected) closeDialog();
      } catch (error) {
        agree.disabled = false;
        problem.textContent = explained(error);
        if (form.isConnected) return;
        tellOutcome(explained(error), "bad");
        finish(null);
      }
    });
  });
}

addActions({ clearOutcome, closeDialog });
// The key Escape closes a dialog, too.
at("dialog").addEventListener("cancel", closeDialog);
addEventListener("click", async ({ target }) => {
  const data = target.closest?.("[data-action]")?.dataset;
  if (!data) return;
  try {
    await ACTIONS.get(data.action)(parse(data.subject));
  } catch (error) {
    tellOutcome(explained(error), "bad");
  }
});
