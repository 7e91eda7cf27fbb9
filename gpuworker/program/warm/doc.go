// Package warm saves the calls of a Python generator the time of their imports, and gives them a seed.
//
// It does not interpret the command. PYTHONPATH makes each interpreter that the command starts load the module
// sitecustomize of the folder python. In a cold call, that module seeds the process, which then runs its script as
// usual. In a warm call, the process is only a client: a server, which has imported the script's installed modules,
// forks a child that takes over the client's streams, arguments and view of the project (package isolation).
//
// The server imports only what a script imports in its prologue, before its first side effect. Each forked call checks
// that its own prologue asks for the same, and that the libraries would read the same. Otherwise the child ends without
// an effect, and the client runs the script cold (C45).
//
// A generator's first calls are cold, and report their imports. Each is then repeated warm, and only the cold result is
// kept. Calls are warm once two of them have given equal bytes, and some later ones are compared too. Both kinds are
// seeded alike, so a sample does not depend on the kind of its call, nor on its worker.
//
//   - starter.go: the choice between warm and cold, which all slots share
//   - call.go: the executions of one call
//   - comparison.go: the repetition of a first, cold call
//   - audit.go: the comparison of later calls
//   - difference.go: the units that a failed audit invalidates
//   - slot.go: a slot's server
//   - report.go: what the Python processes of a call report
//
// # Failure modes
//
// After any obstacle, all further calls are cold, and the user is told why, once. A warm call that fails is repeated
// cold, unless it has used the network. A server belongs to its slot's process group, and also ends when its standard
// input does, so it cannot outlive this process.
package warm
