// Package codesend gives a project's generator to the workers of a shared server (C44).
//
// [Session.Join] stores its manifest, and decides the name by which campaigns ask for it. [Session.Follow] tells the
// user which workers serve it, and why the others do not. The files leave the machine only when a connected worker runs
// their owner's code: at the start, or whenever such a worker joins. Package codefetch is the workers' side.
package codesend
