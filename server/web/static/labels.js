// The page of one example: zooms and pans its photograph, and finds a class by its name.
//
// The view is kept in variables on #page, because an update resets the attributes of everything within it.

const page = document.getElementById("page");
const byId = (id) => document.getElementById(id);
// An arrow key pans by this share of the stage.
const panStep = 0.2;
const arrows = { ArrowLeft: [1, 0], ArrowRight: [-1, 0], ArrowUp: [0, 1], ArrowDown: [0, -1] };

// At zoom 1 the photograph fits the stage. x and y are the offset of its centre from the stage's, in pixels.
const view = { zoom: 1, x: 0, y: 0 };
// pointers has the last position of each finger or mouse that is down.
const pointers = new Map();

// measure returns the stage's rectangle, the photograph's size, and the scale at which it fits.
function measure() {
  const stage = byId("stage");
  const frame = stage.getBoundingClientRect();
  const width = Number(stage.dataset.width);
  const height = Number(stage.dataset.height);
  return { frame, width, height, fit: Math.min(frame.width / width, frame.height / height) };
}

// move multiplies the zoom around a point of the window, and then shifts the photograph, without exposing a margin.
function move({ factor = 1, around, dx = 0, dy = 0 } = {}) {
  if (!byId("stage")) return;
  const { frame, width, height, fit } = measure();
  const zoom = Math.min(Math.max(view.zoom * factor, 1), Math.max(4, 4 / fit));
  const growth = zoom / view.zoom;
  const pan = (offset, pivot, shift, side, stageSide) => {
    const limit = Math.max(0, (side * fit * zoom - stageSide) / 2);
    return Math.min(Math.max(pivot + (offset - pivot) * growth + shift, -limit), limit);
  };
  view.x = pan(view.x, around ? around.x - frame.left - frame.width / 2 : 0, dx, width, frame.width);
  view.y = pan(view.y, around ? around.y - frame.top - frame.height / 2 : 0, dy, height, frame.height);
  view.zoom = zoom;

  page.style.setProperty("--zoom", zoom);
  page.style.setProperty("--pan-x", `${view.x}px`);
  page.style.setProperty("--pan-y", `${view.y}px`);
  page.toggleAttribute("data-zoomed", zoom > 1);
  byId("zoom").textContent = `${Math.round(100 * fit * zoom)}%`;
  if (zoom > 1) showAllPixels();
}

// showAllPixels lays the image at its full size over a reduced one.
function showAllPixels() {
  const source = byId("full").href;
  if (byId("picture").src === source || byId("all-pixels")?.src === source) return;
  byId("all-pixels")?.remove();
  const image = Object.assign(new Image(), { id: "all-pixels", src: source, alt: "", draggable: false });
  image.dataset.client = "";
  byId("picture").after(image);
}

// step zooms by a factor, but stops at the photograph's own resolution on the way.
function step(factor) {
  const toOwn = 1 / (measure().fit * view.zoom);
  const passesOwn = Math.abs(toOwn - 1) > 0.01 && toOwn > Math.min(1, factor) && toOwn < Math.max(1, factor);
  move({ factor: passesOwn ? toOwn : factor });
}

const isOnStage = (event) => event.target.closest?.("#stage");
const pointOf = (event) => ({ x: event.clientX, y: event.clientY });
const distance = (a, b) => Math.hypot(a.x - b.x, a.y - b.y);

page.addEventListener("click", ({ target }) => {
  if (target.id === "zoom-in") step(2);
  if (target.id === "zoom-out") step(1 / 2);
});

page.addEventListener("dblclick", (event) => {
  if (!isOnStage(event)) return;
  move({ factor: view.zoom > 1 ? 0 : Math.max(2, 1 / measure().fit), around: pointOf(event) });
});

page.addEventListener(
  "wheel",
  (event) => {
    if (!isOnStage(event)) return;
    event.preventDefault();
    const pixels = event.deltaMode === WheelEvent.DOM_DELTA_PIXEL ? event.deltaY : 30 * event.deltaY;
    move({ factor: 2 ** (-pixels / (event.ctrlKey ? 70 : 240)), around: pointOf(event) }); // a touchpad's pinch sets ctrlKey
  },
  { passive: false },
);

page.addEventListener("pointerdown", (event) => {
  if (!isOnStage(event) || event.button !== 0) return;
  byId("stage").setPointerCapture(event.pointerId);
  pointers.set(event.pointerId, pointOf(event));
});

// One pointer drags. With two, each move scales the photograph around the other pointer.
page.addEventListener("pointermove", (event) => {
  const before = pointers.get(event.pointerId);
  if (!before) return;
  const now = pointOf(event);
  pointers.set(event.pointerId, now);
  const other = [...pointers.values()].find((point) => point !== now);
  const shift = { dx: (now.x - before.x) / pointers.size, dy: (now.y - before.y) / pointers.size };
  if (!other) {
    move(shift);
    return;
  }
  const middle = { x: (before.x + other.x) / 2, y: (before.y + other.y) / 2 };
  move({ ...shift, factor: distance(now, other) / Math.max(1, distance(before, other)), around: middle });
});

for (const kind of ["pointerup", "pointercancel"]) page.addEventListener(kind, (event) => pointers.delete(event.pointerId));

document.addEventListener("keydown", (event) => {
  const direction = arrows[event.key];
  if (!direction || view.zoom === 1 || event.altKey || event.metaKey || event.target.matches("input, select")) return;
  event.preventDefault();
  const { frame } = measure();
  move({ dx: direction[0] * panStep * frame.width, dy: direction[1] * panStep * frame.height });
});

// filterClasses hides the classes that lack the typed text. It returns the class that Enter records, if there is one.
function filterClasses() {
  const typed = byId("find-class")?.value.trim() ?? "";
  const buttons = [...page.querySelectorAll("#label [name=class]")];
  for (const button of buttons) button.hidden = !button.value.toLowerCase().includes(typed.toLowerCase());
  const shown = buttons.filter((button) => !button.hidden);
  return shown.find((button) => button.value === typed) ?? (typed && shown.length === 1 ? shown[0] : null);
}

page.addEventListener("input", ({ target }) => target.id === "find-class" && filterClasses());
page.addEventListener("keydown", (event) => {
  if (event.target.id === "find-class" && event.key === "Enter" && !event.repeat) filterClasses()?.click();
});

function restore() {
  move();
  filterClasses();
  if (page.querySelector('main [data-key="p"]')) byId("live").title = "Pause or resume updates";
}
addEventListener("resize", () => move());
document.addEventListener("hone:update", restore);
restore();
