// Package resultcache shares expensive results, such as those of SQL queries, between the clients that poll for them.
//
// Callers describe the current state as a [Revision]. A result is computed again only if its revision has changed, and
// at most every ten seconds; less often if that takes more than a second, down to every 40 seconds. The last change
// of a series is followed at once: see [Revision].Settled. A client that polls gets the previous result meanwhile, and
// does not wait. A computation outlives the request that started it, by at most a minute, so a page can be sent without
// the result and ask again.
//
// [Memo] and [Query] share results without revisions, for as long as one request or one update of pages lasts.
//
// # Failures
//
// An error is cached like a result, except loop.ErrUnavailable, which leaves the previous result in place. [Get] also
// returns that error if its context ends first, or if too many results are being computed. A computation that times
// out or is cancelled fails with that error too, so that clients get status 503 and retry.
package resultcache
