// Package worker implements `hone work`: it discovers the machine's GPUs, starts the generator programs, and
// runs an agent that requests work from a server.
//
// It needs no cgo, so two binaries offer the command: hone itself, and honeworker, which contains nothing else
// and runs on machines whose system libraries are too old for hone.
package worker
