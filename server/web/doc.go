// Package web is the web UI that every node serves at /. It is HTML from Go templates, with plain CSS and JavaScript
// files, all embedded: there is no build step.
//
// # Structure
//
//	browser ─▶ Handler ─┬─▶ a view or an action ─▶ api.Client, in process ─┐
//	                    └─▶ any other request ─────────────────────────────┴─▶ the HTTP API ─▶ the leader
//
// The UI has no privileges, and only caches. It calls the public API with the visitor's credentials, so roles apply as
// they do to any client. A follower renders pages itself and relays the API calls, so an open page outlives a leader.
//
// A visitor is the user of a browser. A page's first paint is its initial rendering, as opposed to a live update. An
// audience is a set of visitors to whom the API shows the same data, and who can therefore share cached results.
//
// # Views
//
// A [view] is a URL pattern, a function that loads a [page], and a file in templates/ with its content. The
// template's dot is the page: .Data is what the function loaded, and $.Can and $.With depend on the request. An
// [action] handles a form. Both are listed in routes.go. Templates write URLs from the root, as in href="/fleet";
// rendering makes them relative, for proxies with a path prefix. The content security policy forbids inline styles and
// scripts. Files in styles/ are concatenated by name into one stylesheet, and those in static/ are served as they are.
//
// The components are in templates/shared/components.html, with their types in components.go; styles/0-tokens.css has
// the colours and sizes, and styles/2-components.css the classes. Template functions are in format.go;
// those for tables are in [hone/server/report/htmltable].
//
// # Live updates
//
// A page requests its own URL as an event stream while its tab is visible. On each [tick] the view is rendered again,
// and sent if it has changed. Visitors of one role share renderings and API responses within a tick, and ticks slow
// down when they get expensive. The script patches the document in place, and keeps focus, selection, typed text and
// open forms. Templates control it with attributes:
//
//   - id: identifies an element across updates. Give one to each panel, row, form and field.
//   - data-list: the children keep their order and number while the user points at, selects or focuses one.
//   - data-seen="VERSION": the element is not updated if VERSION changes. Its "changed" component offers the new
//     version. Put it around a form that acts on what the user has seen, with the version in a hidden field.
//   - data-announce: screen readers announce the element when it first appears.
//   - data-key="K": pressing K clicks the element, or focuses it if it is a field.
//   - data-filter, on a GET form: its fields apply as they change, without loading the page.
//   - data-flag="--NAME", on a field: its value is added to the form's command.
//   - data-once, on a form that leads to another page: a second key or click before that page arrives is ignored,
//     and so is the second click of a double click.
//   - data-client: the element belongs to a script, and is never updated.
//
// The document receives the event "hone:update" after each update. Links and forms also work without the script.
//
// A static view has no updates. The SQL page is one, so a user's query runs once per page load.
//
// # Slow data
//
// A part of a page that needs SQL is [deferred]: the first paint waits for it only briefly, and an update fills it in.
// Its route caches the result, or the view does with [cached], so no SQL runs while nothing changes.
//
// The pages of examples have no routes of their own: package verdicts builds their queries, which run with the
// visitor's role. Their first paint waits for the grid, unless a deferred comparison must choose the set, and
// [cachedCurrent] keeps an erased example out of it.
// [hone/analytics/verdicts.Source.FindSamples] finds the image of an outcome that has only a name.
//
// The panel of trainings is part of several pages. It takes the trials from the list of models, and their curves from
// the SQL view epochs.
//
// # Failures
//
// A view that fails shows the API's problem and what to do next. If a later update fails, the page keeps its content
// and shows its age. Without a leader, a page is rendered from the node's own state and marked as stale.
//
// # Invariants guarded here
//
// Text from users, workers and gates is untrusted. html/template escapes it in pages, [command] quotes it in commands,
// and [writeEvent] keeps it within its event.
package web
