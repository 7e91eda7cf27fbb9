// Package night is the logic of hone night, and of the commands that overrule a nightly loop. docs/architecture.md draws
// a night.
//
// [Play] opens a workspace, and has [hone/runner/night/steps] play the night. This package makes no decision: it
// implements each part of [steps.World] in a file of that part's name, with the server and the project's commands.
// [hone/runner/night/plan] has the decisions, and [hone/runner/night/files] the loop's files.
package night
