// Package browse has the read-only routes that dashboards need: a campaign's throughput, pass rates, coverage and
// accuracy; pages of its samples; and thumbnails and previews of single samples. Package report has the queries and
// the drawing that a report also uses.
//
// # Caching
//
// Every SQL query starts a process, so clients share results through package resultcache: a result is computed again
// only if the replicated state says that it may have changed. Only a request that allows it gets a result that lacks
// the latest changes: see route.AcceptsCached.
//
// Thumbnails and previews are cached by digest, in bounded memory. Every request still looks the sample up, so the
// cache never serves a sample that is gone.
//
// # Failures
//
// A query's error is cached like a result. If too many results are being computed, the status is 503.
//
// Rules enforced here: I7 (only committed samples are listed). A generator's bytes are never served as they are: images
// are decoded and encoded again, and text is a JSON string.
package browse
