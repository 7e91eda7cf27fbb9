// Submits forms without loading the page, so that a rejected form keeps its text, and keeps their commands current.
import { disconnect, refresh } from "./live.js";

const filterDelay = 200;
const toastDuration = 5000;
let filterTimer, toastTimer;

document.addEventListener("submit", (event) => {
  const form = event.target;
  if (event.defaultPrevented) return;
  if (form.matches("[data-filter]")) {
    event.preventDefault();
    applyFilter(form);
  } else if (form.getAttribute("method") === "post") {
    event.preventDefault();
    post(form, event.submitter);
  }
});

document.addEventListener("input", ({ target: { form } }) => {
  if (!form) return;
  showFlags(form);
  if (form.matches("[data-filter]")) {
    clearTimeout(filterTimer);
    filterTimer = setTimeout(() => applyFilter(form), filterDelay);
  }
});

// The second click of a double click may reach the next page, whose form the user has not seen yet.
document.addEventListener("click", (event) => {
  if (event.detail > 1 && event.target.closest("[data-once]")) event.preventDefault();
});

// A copy button follows the command that it copies.
document.addEventListener("click", async (event) => {
  const code = event.target.closest(".copy")?.previousElementSibling;
  if (!code) return;
  try {
    await navigator.clipboard.writeText(code.textContent);
    toast("Copied.");
  } catch {
    // Plain HTTP has no clipboard, except on loopback.
    getSelection().selectAllChildren(code);
    toast("The text is selected: copy it with the keyboard.");
  }
});

// applyFilter puts a form's non-empty fields into the page's URL, and updates the page from that URL.
function applyFilter(form) {
  clearTimeout(filterTimer);
  const url = new URL(location.href);
  url.search = new URLSearchParams([...new FormData(form)].filter(([, value]) => value !== ""));
  history.replaceState(null, "", url);
  refresh();
}

// pending has the forms that wait for a response, so that a double click posts once.
const pending = new WeakSet();

// post submits a form. The response is the JSON of the type result in action.go.
async function post(form, submitter) {
  if (pending.has(form)) return;
  pending.add(form);
  if (form.id === "logout") disconnect(); // the stream would reload the page, which cancels the way to the sign-in page
  form.setAttribute("aria-busy", "true");
  form.querySelector(".error")?.remove();

  try {
    const response = await fetch(submitter?.getAttribute("formaction") ?? form.getAttribute("action"), {
      method: "POST",
      headers: { Accept: "application/json" },
      body: new URLSearchParams(new FormData(form, submitter)),
    });
    const result = await response.json();
    if (!response.ok) {
      showError(form, result.message ?? result.detail);
    } else if (result.leave) {
      location.assign(new URL(result.next, response.url));
      if (form.matches("[data-once]")) await new Promise((resolve) => addEventListener("pageshow", resolve, { once: true }));
    } else {
      form.closest(":popover-open")?.hidePopover();
      HTMLFormElement.prototype.reset.call(form); // a field may be named reset
      showFlags(form);
      toast(result.message);
      refresh(form);
    }
  } catch {
    showError(form, "The server did not respond, so the outcome is unknown. It is safe to try again.");
  } finally {
    pending.delete(form);
    form.removeAttribute("aria-busy");
  }
}

// showError explains in a form why it was not accepted.
export function showError(form, text) {
  const error = Object.assign(document.createElement("p"), {
    id: `error-${Date.now()}`,
    className: "notice bad error lines",
    role: "alert",
  });
  error.dataset.client = "";
  error.textContent = text[0].toUpperCase() + text.slice(1);
  form.append(error);
}

// showFlags adds the values of a form's data-flag fields to its commands.
function showFlags(form) {
  const quote = (word) => (/^[\w.,/=-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`);
  const fields = [...form.querySelectorAll("[data-flag]")].filter((field) => field.value.trim());
  for (const flags of form.querySelectorAll("[data-flags]")) {
    flags.textContent = fields.map((field) => ` ${field.dataset.flag} ${quote(field.value.trim())}`).join("");
  }
}

// toast shows a short confirmation.
export function toast(text) {
  const element = document.getElementById("toast");
  element.textContent = text ?? "";
  clearTimeout(toastTimer);
  toastTimer = setTimeout(() => (element.textContent = ""), toastDuration);
}
