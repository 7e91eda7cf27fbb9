// Package cli is the root command of hone: the list of commands, the flags that all of them accept, argument
// reordering and shell completion.
//
// # Layout
//
// A command parses its flags, calls the API and prints the result. app.go lists the commands. Other client-side logic
// has its own package, where it is tested without starting a process.
//
//   - Commands, by resource: accesscmd, analysiscmd, assetcmd, budgetcmd, campaigncmd, datacmd, deletecmd, fleetcmd,
//     labelcmd, reviewcmd, runcmd, servercmd, spacecmd and sqlcmd; also demo, and worker (hone work).
//   - Shared by commands: cmdutil (the client, arguments, output, exit codes), flags (constructors of flags) and
//     tableinput (the flags for a table).
//   - Analysis: draft (a first space or fleet), spacediff and gatetrial (hone gate test).
//
// The libraries that read and write users' files are in [hone/dataset/files], and the logic of hone run and hone make is in
// [hone/runner].
//
// # Conventions
//
// A command or flag has one name, and a flag may also have a letter: -o is --output. hone --help lists the commands
// that a newcomer needs, and hone help all lists every command. A resource with show has list. An argument that can
// have only one value is optional. tests/integration/conventions_test.go checks these rules.
//
// Commands talk to a server only through package api, so a script can do anything that they can. Data goes to stdout,
// everything else to stderr. docs/cli.md is generated from the commands' help by TestCLIPage in tests/integration.
//
// # Failures
//
// The exit codes are 0 success, 1 failure, 2 usage error, 3 not found, 4 conflict, 6 server unavailable and 130
// interrupted. hone model compare exits with 7 if the new model is worse.
package cli
