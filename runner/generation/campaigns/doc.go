// Package campaigns gives a run its campaigns. A [Design] derives their documents from the project's, a [Set] creates
// and finds them on the server, and a [Follower] waits for their samples and reports their progress.
package campaigns
