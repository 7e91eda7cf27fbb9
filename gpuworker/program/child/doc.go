// Package child starts Hone's child processes, and decides which credentials they get. A test of the module's root
// requires all other packages to use it, so a new child process has no credentials unless its caller asks for some.
//
// It guards against leaks and mistakes, not against a malicious program, which can read the files of its user.
//
// # Rules enforced here
//
// C34 (a child process gets neither its parent's token nor the lake's credentials).
package child
