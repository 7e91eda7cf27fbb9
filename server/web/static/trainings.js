// Highlights the trial that the user points at or has focused, in both the chart and the table, and labels a point of its curve.

// pointed is the trial's name, and place the pointer's position on the epoch axis, in percent.
let pointed;
let place;

function point(event) {
  const element = event.target.closest?.("[data-trial]");
  const name = element?.dataset.trial;
  if (!name && !pointed) return;

  const plot = element?.closest("#learning-plot")?.getBoundingClientRect();
  if (plot && name !== pointed) reveal(document.getElementById(`trial-${name}`));
  pointed = name;
  place = plot ? (100 * (event.clientX - plot.left)) / plot.width : 100;
  highlight();
}

// reveal scrolls the table, but not the page, to a row.
function reveal(row) {
  const table = row?.closest(".scroll");
  table?.scrollTo({ top: row.offsetTop - table.clientHeight / 2 });
}

function highlight() {
  for (const element of document.querySelectorAll("[data-trial]")) element.classList.toggle("pointed", element.dataset.trial === pointed);
  const curve = document.getElementById(`curve-${pointed}`);
  if (!curve) return;

  const readings = curve.dataset.readings.trim().split("\n");
  const distance = (reading) => Math.abs(parseFloat(reading) - place);
  const [x, y, epoch, value] = readings.reduce((a, b) => (distance(b) < distance(a) ? b : a)).split(" ");
  const [ring, label] = document.getElementById("reading").children;
  ring.setAttribute("cx", `${x}%`);
  ring.setAttribute("cy", y);
  label.setAttribute("x", `${x}%`);
  label.setAttribute("y", y - 11);
  label.style.textAnchor = x < 33 ? "start" : x > 67 ? "end" : "middle";
  label.textContent = `${pointed}, epoch ${epoch}: ${value}`;
}

for (const kind of ["pointermove", "pointerdown", "focusin"]) document.addEventListener(kind, point);
document.addEventListener("hone:update", highlight);
