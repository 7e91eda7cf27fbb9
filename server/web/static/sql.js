// The SQL page: Ctrl+Enter runs the query, and a button copies its link.
import { showError } from "./forms.js";

// The server accepts 64 KiB of URL and headers.
const maxQuery = 56_000;
const form = document.getElementById("query");
const box = document.getElementById("query-text");

// The page loads again with each result. On a touch screen, the keyboard would then cover that result.
if (matchMedia("(pointer: fine)").matches) box.focus({ preventScroll: true });
box.setSelectionRange(box.value.length, box.value.length);

box.addEventListener("keydown", (event) => {
  if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) form.requestSubmit();
});

form.addEventListener("submit", (event) => {
  form.querySelector(".error")?.remove();
  if (new URLSearchParams(new FormData(form)).toString().length <= maxQuery) return;
  event.preventDefault();
  showError(form, "This query is too long for a URL. Save it in a file, and run: hone sql - < FILE");
});

document.getElementById("link")?.append(location.href);
