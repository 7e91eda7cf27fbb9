// Package program runs user-supplied generators and gates as pools of long-lived child processes that exchange
// JSON lines on standard input and output. docs/reference/protocol.md specifies the protocol for their authors.
//
// The package owns the processes. Each has its own process group, which is killed when the process pool closes
// or this process dies, even by kill -9. On Linux, so are the descendants that have left the group. Program output is
// untrusted: line length is bounded, files are read only from the unit's directory and only after a size check,
// and a protocol violation kills the process and fails the current unit, never the worker. Non-protocol output
// goes to the log. A failed program is restarted with exponential backoff, and a generator's new process continues the
// unit. Raw pixels are encoded here, on all cores. Programs that share a [Room] are
// loaded and evicted as its memory allows. [CheckGenerator] and [CheckGate] test a program's conformance before
// it is used.
//
// A generator may also be a script: a command with placeholders, for which a small shell program speaks the protocol.
// Its call makes a sample, a block or a unit, in a private view of the working directory (package isolation), and
// may start with its Python libraries loaded (package warm). The package converts its own labels to standard ones.
//
// # Terms
//
// A program is one command line, and its pool the processes that run it. A slot is the number of one of those
// processes, which decides its GPU. A process first answers "describe" with its description. It then takes requests:
// a unit, which is a batch of samples to make, or samples to judge. A sample's members are its files. A concurrent
// program declares that it works on several requests at once; any other answers them in order.
package program
