// Package cli is the root command of hone: the list of commands, the flags that all of them accept, argument
// reordering and shell completion.
//
// # Layout
//
// The commands are in the packages whose names end in cmd, grouped by resource, and are listed in app.go. A command
// parses its flags, calls the API and prints the result. Code that commands share is in cmdutil and tableinput. Other
// client-side logic has its own package here, where it is tested without starting a process.
//
// Commands talk to a server only through package api, so a script can do anything that they can. Data goes to stdout,
// everything else to stderr. docs/cli.md is generated from the commands' help by TestCLIPage in tests/integration.
//
// # Failures
//
// The exit codes are 0 success, 1 failure, 2 usage error, 3 not found, 4 conflict, 6 server unavailable and 130
// interrupted.
package cli
