// Applies the visitor's choice of theme before the first paint.
try {
  if (localStorage.theme) document.documentElement.dataset.theme = localStorage.theme;
} catch {
  // Storage is disabled: follow the system.
}
