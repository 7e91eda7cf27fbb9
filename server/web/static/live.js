// Keeps the page current through a stream of server-sent events from its own URL; stream.go lists their kinds.
//
// Browsers allow six connections to a host. The stream is therefore open only while the tab is visible, and only in a
// window that holds one of a few Web Locks. Any other window polls: it connects, takes one event and disconnects.
import { apply } from "./update.js";

const button = document.getElementById("live");
// The server sends an event at least every 10 s.
const silenceLimit = 25_000;
const retryDelay = 1000;
// The number of windows that may keep a stream open at once. The other connections remain for loading pages.
const streams = 4;
const pollInterval = 3000;

// source is the open EventSource, timer starts the next connection, and releaseStream releases this window's lock.
let source, timer, releaseStream;
let paused = false;
// lastContact is when the page was last known to be current. problem is why it no longer is.
let lastContact = Date.now();
let problem = "";

export function start() {
  button.hidden = false;
  button.addEventListener("click", () => {
    paused = !paused;
    connect();
  });
  document.addEventListener("visibilitychange", () => connect());
  addEventListener("pagehide", disconnect);
  addEventListener("pageshow", (event) => event.persisted && connect());
  connect();
}

// refresh updates the page now, even while paused, after the user has changed something within scope.
export function refresh(scope = document.body) {
  connect(scope);
}

// disconnect stops the updates.
export function disconnect() {
  source?.close();
  clearTimeout(timer);
  releaseStream?.();
  source = releaseStream = undefined;
}

// mayStayOpen reports whether this window has, or can get, one of the locks for its EventSource, stream.
async function mayStayOpen(stream) {
  if (releaseStream || !navigator.locks) return true;
  for (let i = 0; i < streams; i++) {
    const granted = await new Promise((resolve) => {
      navigator.locks.request(`hone-stream-${i}`, { ifAvailable: true }, (lock) => {
        resolve(lock !== null);
        // The lock is held until the returned promise resolves. Keep it only if the stream is still the current one.
        if (lock && source === stream && !releaseStream) return new Promise((release) => (releaseStream = release));
      });
    });
    if (granted) return true;
  }
  return false;
}

// connect replaces the stream with a new one. scope is as in refresh, and applies only to the first page that arrives.
function connect(scope) {
  disconnect();
  showStatus();
  if (document.hidden || (paused && !scope)) return;

  const stream = new EventSource(location.href);
  const retry = (delay) => {
    clearTimeout(timer);
    timer = setTimeout(() => connect(scope), delay);
  };

  // After any event, either keep the stream and watch for silence, or close it until the next poll.
  const on = (kind, handle) =>
    stream.addEventListener(kind, async (event) => {
      handle(event.data);
      if (!problem) lastContact = Date.now();
      showStatus();
      const stay = !paused && (await mayStayOpen(stream));
      if (source !== stream) return; // another stream replaced this one during the wait
      if (!stay) disconnect();
      retry(stay ? silenceLimit : pollInterval);
    });

  source = stream;
  retry(silenceLimit);
  on("page", (html) => {
    problem = "";
    apply(html, scope);
    scope = undefined;
  });
  on("same", () => {});
  on("problem", (text) => (problem = text));
  on("reload", () => location.reload());

  // EventSource gives up after an error response, such as a proxy's 502.
  stream.addEventListener("error", () => {
    disconnect();
    problem = "the server does not respond";
    showStatus();
    retry(retryDelay * (1 + Math.random()));
  });
}

// showStatus updates the button, and shows a banner while the page is stale, unless the page itself explains why.
function showStatus() {
  const state = paused ? "paused" : problem ? "stale" : "live";
  const since = new Date(lastContact).toLocaleTimeString("en-GB");
  button.dataset.state = state;
  button.textContent = { live: "Live", paused: "Paused", stale: "Stale" }[state];

  let banner = document.getElementById("offline");
  if (state !== "stale" || document.querySelector("#problem, #stale")) {
    banner?.remove();
    return;
  }
  if (!banner) {
    banner = Object.assign(document.createElement("p"), { id: "offline", className: "offline", role: "status" });
    document.body.append(banner);
  }
  const text = `Not updated since ${since}: ${problem}. Retrying.`;
  if (banner.textContent !== text) banner.textContent = text;
}
