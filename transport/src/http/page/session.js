// Signing in and out.

const WRONG_KEY = "The key is wrong, has expired or was removed.";

/**
 * Shows the form for the key in place of all views.
 * @param {string} [problem]
 */
function showSignIn(problem = "") {
  stopRefreshing();
  for (const clear of [clearHead, clearView, clearOutcome, closeDialog, showSentence]) clear();
  at("login").hidden = false;
  at("cancel").hidden = true;
  at("problem").textContent = problem;
  at("token").focus();
  // The form is optional if the node lets anybody read.
  whoHas().then(() => at("cancel").removeAttribute("hidden"), () => {});
}

/**
 * Forgets the key, and all that would tell the next user what this one has done.
 * @param {string} [problem]
 */
function signOut(problem) {
  signOuts += 1;
  session = undefined;
  sessionStorage.clear();
  NODE_NAMES.clear();
  for (const view of SERVICE_VIEWS) view.forget?.();
  clearTimeout(typingTimer);
  at("search").value = "";
  history.replaceState(null, "", location.pathname);
  document.title = "Seedbed";
  showSignIn(problem);
}

/** Keeps the typed key only if the node accepts it. The address stays, so a link leads to its place after the sign-in. */
async function signIn() {
  // A header cannot hold other characters, and no key has them.
  const token = at("token").value.trim().replace(/[^!-~]/g, "?") || "?";
  at("token").value = at("problem").textContent = "";
  try {
    await whoHas(token);
  } catch (error) {
    at("problem").textContent = error.status === 401 ? WRONG_KEY : explained(error);
    at("token").focus();
    return;
  }
  sessionStorage.token = token;
  followAddress();
}

at("login").addEventListener("submit", (event) => {
  event.preventDefault();
  signIn();
});
at("cancel").addEventListener("click", () => {
  at("token").value = "";
  followAddress();
});
at("logout").addEventListener("click", () => isSignedIn() ? signOut() : showSignIn());
