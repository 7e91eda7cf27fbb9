// Steps through a gallery in the enlarged view. The web UI imports this file, and an experiment's report embeds it.
document.documentElement.classList.add("steps-through-galleries");

// step enlarges the sample before or after the open one. The last is followed by the first.
function step(button) {
  const viewer = button.closest(".viewer");
  const viewers = [...viewer.closest(".sample-grid").querySelectorAll(".viewer")];
  const next = viewers.at((viewers.indexOf(viewer) + Number(button.dataset.step)) % viewers.length);

  const [showsLabels, nextShowsLabels] = [viewer, next].map((each) => each.querySelector("[type=checkbox]"));
  if (showsLabels && nextShowsLabels) nextShowsLabels.checked = showsLabels.checked;

  // A popover that closes returns the focus to the element that had it before.
  const thumbnail = next.previousElementSibling;
  viewer.hidePopover();
  thumbnail.focus();
  thumbnail.click();
  next.querySelector(`[data-step="${button.dataset.step}"]`).focus();
}

document.addEventListener("click", (event) => {
  if (event.target.matches(".viewer [data-step]")) step(event.target);
});

document.addEventListener("keydown", (event) => {
  if (event.ctrlKey || event.metaKey || event.altKey || event.shiftKey) return;
  const button = document.querySelector(`.viewer:popover-open [aria-keyshortcuts="${CSS.escape(event.key)}"]`);
  if (!button) return;
  event.preventDefault();
  step(button);
});
