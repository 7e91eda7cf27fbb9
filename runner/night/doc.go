// Package night is the logic of hone night, and of the commands that overrule a nightly loop. docs/architecture.md draws
// a night.
//
// [Run] opens a workspace, and has [hone/runner/night/steps] run the night. This package implements each part
// of [steps.World] in a file of that part's name, with the server and the project's commands. It chooses only what
// depends on the contents of files, such as the examples of [hone/runner/night/teacher].
// [hone/runner/night/plan] has the decisions that depend on the history, and [hone/runner/night/files] the loop's
// files.
package night
