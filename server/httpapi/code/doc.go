// Package code has the routes that take a project's code from a run to the workers (C44).
//
// An upload becomes a list in the lake, and a pack with the contents that the space's recent versions lack. The server
// hashes the files, but never runs them. Until a worker needs the files, a run stores only the list, and repeats an
// offer to send them, which autoscalers see as demand.
//
// Workers poll for the code that is wanted, less often in a larger fleet. Their reports are the leader's soft state:
// after a failover, the next polls restore them.
package code
