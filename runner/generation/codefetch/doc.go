// Package codefetch keeps a worker's generators in step with the code that runs need (C44).
//
// [Worker.Run] polls the leader for the wanted identities. The worker offers one if a [Local] generator has the same
// command and files. Otherwise it fetches the files, provided that its operator has named their owner.
//
// # Files
//
//	files/         an asset cache, with each content once
//	versions/      a folder for each identity in use; emptied at the start
//	environments/  a folder for each installation, which versions link to
//	python/        this binary's Python package
//
// # Failures
//
// Each identity is prepared on its own goroutine, so a slow or failed installation blocks no other. A failure is
// reported to the leader, and retried with the next run or after some minutes. A unit during which the files changed
// is discarded.
package codefetch
