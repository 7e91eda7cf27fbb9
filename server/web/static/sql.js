// The SQL page: Ctrl+Enter runs the query, a button copies its link, and a download that fails says why.
import { showError, toast } from "./forms.js";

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

// api.FailureMarker, and more than the length of its line.
const failureMarker = "\n#hone: the result is incomplete: ";
const maxTail = 32 << 10;
const csv = document.getElementById("csv");

csv?.addEventListener("click", async (event) => {
  event.preventDefault();
  if (csv.hasAttribute("aria-busy")) return;
  csv.setAttribute("aria-busy", "true");
  form.querySelector(".error")?.remove();
  toast("Reading all rows. The file is saved once it is complete.");

  try {
    const url = URL.createObjectURL(await readAllRows());
    Object.assign(document.createElement("a"), { href: url, download: csv.download }).click();
    setTimeout(() => URL.revokeObjectURL(url), 60_000);
  } catch (error) {
    toast("");
    showError(form, `No file was saved: ${error.message}`);
  } finally {
    csv.removeAttribute("aria-busy");
  }
});

// readAllRows returns the complete result, or throws. serveCSV in sql.go describes the response.
async function readAllRows() {
  const response = await fetch(`sql/csv${new URL(csv.href).search}`, { method: "POST" });
  const body = await response.blob();
  const tail = await body.slice(-maxTail).text();
  if (response.ok && tail.endsWith("0")) return body.slice(0, -1, "text/csv");

  const problem = tail.slice(0, -1).split(failureMarker).at(-1);
  if (!problem.startsWith("{")) throw new Error("the server stopped sending the result.");
  throw new Error(JSON.parse(problem).detail.replace(/^query: /, ""));
}
