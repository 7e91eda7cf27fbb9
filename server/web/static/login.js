// Signs in with the code that hone open puts into the URL's fragment, which browsers send to no server or log.
import { showError } from "./forms.js";

async function signIn() {
  const code = decodeURIComponent(location.hash.slice(1));
  if (!code || code === "main") return; // #main is the target of the skip link
  history.replaceState(null, "", location.pathname + location.search);
  const form = document.getElementById("login-form");
  try {
    const response = await fetch(document.getElementById("session").href, {
      method: "POST",
      headers: { "Content-Type": "application/json" },
      body: JSON.stringify({ code }),
    });
    if (response.ok) location.replace(document.getElementById("next").href);
    else showError(form, (await response.json()).detail);
  } catch {
    showError(form, "The server did not respond. Run hone open again.");
  }
}

addEventListener("hashchange", signIn);
signIn();
