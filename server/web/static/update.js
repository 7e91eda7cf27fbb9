// Patches a new version of the page into the document, without disturbing what the user is reading or typing.
//
// Idiomorph does the patching. The rest of this file decides what must not change yet, and templates mark such places
// with attributes (see doc.go):
//
// - An element is attended if the user has focused it, has selected text in it, or points at it. The first one keeps
//   its position on the screen, and a data-list around one keeps its rows and their order.
// - A data-seen element keeps the version that the user has seen, until the user accepts the new one.
// - Edited fields, selected text, open dialogs and data-client elements stay as they are.

const page = document.getElementById("page");
// The pointer counts as reading for this many milliseconds after it last moved.
const pointerTimeout = 10_000;

// latest is the newest HTML from the server, and postponed the timer that applies it again.
let latest = "";
let pointer = { target: null, at: 0 };
let postponed;

page.addEventListener("pointermove", (event) => (pointer = { target: event.target, at: Date.now() }));
page.addEventListener("pointerleave", () => (pointer.at = 0));
page.addEventListener("click", (event) => {
  const region = event.target.closest("[data-accept]")?.closest("[data-seen]");
  if (region) apply(latest, region);
});

// apply updates the page. scope, if given, is an element in which the user has asked for a change: lists then take
// their new order, and the data-seen elements around and within it take their new version.
export function apply(html, scope) {
  latest = html;
  const next = document.createElement("template");
  next.innerHTML = html;
  const content = next.content;
  localiseTimes(content);

  // Find what must not change or move.
  const anchors = scope ? [] : attended();
  const selection = scope || getSelection().isCollapsed ? null : getSelection().getRangeAt(0);
  const frozen = new Set([...outdated(content, scope), ...orphanedDialogs(content)]);
  const held = holdLists(content, anchors);
  const announced = [...content.querySelectorAll("[data-announce]")].filter((e) => !document.getElementById(e.id));
  const anchor = anchors.find((e) => !e.closest(":popover-open, #top"));
  const top = anchor?.getBoundingClientRect().top;

  announce(announced.map((e) => e.textContent).join(" "));
  Idiomorph.morph(page, content, {
    morphStyle: "innerHTML",
    callbacks: {
      beforeNodeMorphed: (node) => !(frozen.has(node) || belongsToScript(node) || isEdited(node) || isSelected(node, selection)),
      beforeNodeRemoved: (node) => !belongsToScript(node),
      beforeAttributeUpdated: (name, element) => !(name === "open" && element.matches("details")),
    },
  });
  document.title = document.getElementById("top").dataset.title;
  keepInPlace(anchor, top);

  // What was held back must appear once the user has moved on, even if the server has nothing newer.
  clearTimeout(postponed);
  if (held || selection || frozen.size) postponed = setTimeout(() => apply(latest), 1000);
  document.dispatchEvent(new Event("hone:update"));
}

// attended returns the elements that the user has focused, selected or is pointing at.
function attended() {
  const selection = getSelection();
  return [
    document.activeElement.matches("main :focus-visible:not(.scroll)") ? document.activeElement : null,
    page.querySelector(":popover-open"),
    selection.isCollapsed ? null : selection.anchorNode?.parentElement,
    Date.now() - pointer.at < pointerTimeout ? pointer.target.closest("[data-list] > *, main form, main a, main button") : null,
  ].filter((element) => element && page.contains(element));
}

const counterpart = (content, element) => content.getElementById(element.id);
const belongsToScript = (node) => node.dataset?.client !== undefined;
const isSelected = (node, range) => node.nodeType === Node.TEXT_NODE && range?.intersectsNode(node);

// isEdited reports whether a node is a field that the user has changed, or is typing in.
function isEdited(node) {
  if (!node.matches?.("textarea, select, input:not([type=hidden])")) return false;
  if (node.matches("[type=checkbox], [type=radio]")) return node.checked !== node.defaultChecked;
  if (node === document.activeElement) return true;
  if (node.matches("select")) {
    const defaultIndex = [...node.options].findIndex((option) => option.defaultSelected);
    return node.selectedIndex !== Math.max(0, defaultIndex);
  }
  return node.value !== node.defaultValue;
}

// outdated returns the data-seen elements that have a new version, and makes them say so.
function outdated(content, scope) {
  return [...page.querySelectorAll("[data-seen]")].filter((region) => {
    const next = counterpart(content, region);
    if (!next || next.dataset.seen === region.dataset.seen) return false;
    if (scope?.contains(region) || region.contains(scope ?? null)) return false; // the user asked for the new version

    const notice = region.querySelector(".changed[hidden]");
    if (notice) {
      notice.hidden = false;
      announce(notice.textContent);
    }
    return true;
  });
}

// orphanedDialogs returns the parts of the page whose update would remove an open dialog.
function orphanedDialogs(content) {
  return [...page.querySelectorAll(":popover-open")].flatMap((dialog) => {
    // Find the nearest element, from the dialog upwards, that the new page still has.
    let kept = dialog;
    while (kept && !counterpart(content, kept)) kept = kept.parentElement.closest("[id]");
    return kept && kept !== dialog ? [kept] : [];
  });
}

// holdLists gives the attended lists in content their current rows and order, and reports whether that changed any.
function holdLists(content, anchors) {
  let held = false;
  for (const list of page.querySelectorAll("[data-list]")) {
    const next = counterpart(content, list);
    const ids = (parent) => [...parent.children].map((row) => row.id).join();
    if (!next || ids(next) === ids(list) || !anchors.some((element) => list.contains(element))) continue;

    // Each row gets its new content. A row that the server has dropped stays, marked as gone.
    const rows = [...list.childNodes].map((row) => {
      const current = row.id && counterpart(content, row);
      if (current) return current;
      const copy = row.cloneNode(true);
      copy.classList?.add("gone");
      return copy;
    });
    next.replaceChildren(...rows);
    held = true;
  }
  return held;
}

// keepInPlace scrolls so that an element stays where it was when content above it changes. Where the page cannot
// scroll that far, it gets a margin until the user has moved on.
function keepInPlace(element, top) {
  const main = document.getElementById("main");
  if (!element?.isConnected) {
    page.style.removeProperty("--above");
    page.style.removeProperty("--below");
    return;
  }

  const shift = () => element.getBoundingClientRect().top - top;
  if (Math.abs(shift()) < 1) return;
  scrollBy(0, shift());
  if (shift() >= 1) {
    page.style.setProperty("--below", `${scrollY + innerHeight + shift()}px`);
    scrollBy(0, shift());
  } else if (shift() <= -1) {
    page.style.setProperty("--above", `${parseFloat(getComputedStyle(main).marginTop) - shift()}px`);
  }
}

function announce(text) {
  if (text.trim()) document.getElementById("announcer").textContent = text;
}

const clock = new Intl.DateTimeFormat("en-GB", { hour: "2-digit", minute: "2-digit" });
const day = new Intl.DateTimeFormat("en-GB", { day: "numeric", month: "short" });

// localiseTimes shows times in the visitor's time zone, on a 24-hour clock, with a date unless it is today's.
export function localiseTimes(root) {
  const now = new Date();
  for (const element of root.querySelectorAll("time[datetime]")) {
    const time = new Date(element.dateTime);
    const year = time.getFullYear() === now.getFullYear() ? "" : ` ${time.getFullYear()}`;
    const date = time.toDateString() === now.toDateString() ? "" : `${day.format(time)}${year} `;
    element.textContent = date + clock.format(time);
    element.title = element.dateTime;
  }
}
