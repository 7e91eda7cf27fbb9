// The entry point. Pages work without it; it adds live updates, forms without reloading, and keys.
import "./forms.js";
import "./gallery.js"; // from package report
import "./trainings.js";
import { start } from "./live.js";
import { localiseTimes } from "./update.js";

localiseTimes(document);

// A view's own script may also arrive with an update, if the page began as an error.
function loadScript() {
  const link = document.getElementById("script");
  if (link) import(link.href);
}
loadScript();
document.addEventListener("hone:update", loadScript);
if ("live" in document.body.dataset) start();

// The button switches between light and dark. A choice is stored only if it differs from the system's.
const theme = document.getElementById("theme");
theme.hidden = false;
theme.addEventListener("click", () => {
  const root = document.documentElement;
  const system = matchMedia("(prefers-color-scheme: dark)").matches ? "dark" : "light";
  root.dataset.theme = (root.dataset.theme ?? system) === "dark" ? "light" : "dark";
  try {
    localStorage.theme = root.dataset.theme === system ? "" : root.dataset.theme;
  } catch {
    // Storage is disabled: the choice lasts for this page.
  }
});

const typed = "textarea, select, input:not([type=checkbox], [type=radio], [type=range])";

// Unless the user is typing, a key activates the element with that data-key. An open dialog limits the search, and
// a view's keys precede those of the frame around it.
document.addEventListener("keydown", (event) => {
  if (event.ctrlKey || event.metaKey || event.altKey || event.repeat || event.target.matches(typed)) return;
  const scope = document.querySelector(":popover-open") ?? document;
  const selector = `[data-key="${CSS.escape(event.key)}"]`;
  const target = scope.querySelector(`main ${selector}`) ?? scope.querySelector(selector);
  if (!target) return;
  event.preventDefault();
  if (target.matches(typed)) target.focus();
  else target.click();
});
