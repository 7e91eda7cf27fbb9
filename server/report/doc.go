// Package report renders two kinds of page: a campaign report, which shows what a campaign did and why, and a contact
// sheet of a generator's samples. Each is a self-contained file that can be shared, printed or archived.
//
// # What it owns
//
//	Options ─▶ Gather ─▶ Numbers ─┬─▶ JSON, unchanged
//	             │ api            └─▶ WriteHTML: numbers, charts, images
//	             ▼
//	           server
//
//	members ─▶ Thumbnail ─▶ ContactSheet ─▶ WriteHTML, WritePNG
//
// An arm is one of a report's campaigns: the one that it is about, or the control that it is compared with. The target
// is the distribution of scenarios in deployment. A round samples from a base distribution, and from slices that it
// boosts, which means that it gives them extra samples. A tilt shifts the base towards the levels that score well.
//
// [Gather] uses only the server's public API, largely through SQL, and every response reflects the campaign's sequence
// or a later one. [Numbers] holds all of a report's data, and the page is rendered from it alone. Charts are SVG;
// colours and sizes are in page.css. A [ContactSheet] lays out samples next to their scenarios. Output goes to the
// caller's writer; only [Save] writes a file.
//
// The server's dashboard routes compute single parts of a report with a [Source], and show samples with [Draw] and
// [Preview]. The web UI draws [Chart], and takes a campaign's accuracy and worst slice from [KeyFigures]. So a live
// page and a report cannot disagree. [FittedSpace] gives the commands a campaign's fitted space.
//
// An [Experiment] begins a project's report, and is its page in the web UI. differences.go lists how its arms differ,
// gallery.go chooses its samples, real_sets.go adds the project's real images to that page, and overlay.go draws their labels.
// marked_boxes.go draws a detector's found, missed and false boxes in the same way, for the web UI.
//
// # Failures
//
// A control from another space causes a [*Mismatch]. Server errors are returned as the API client reports them. A
// corrupt or oversized image does not fail a report: it is omitted, and if no image remains the page says why.
//
// # Invariants guarded here
//
// All input from users, servers and generators is untrusted: it is quoted in SQL and contextually escaped by
// html/template, and images are decoded, up to loop.MaxPixels, and re-encoded. A page fetches nothing, and runs no
// script but gallery.js. It stays readable for any space, because slices, levels, rounds and image bytes are bounded.
// A file has no real example, and names none.
// I7: only committed samples are shown.
package report
