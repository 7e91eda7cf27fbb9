// Package workspace opens a project for one operation, such as hone run or hone night.
//
// The caller reads the project and chooses a [Connection]. [Open] then locks the project, starts a server if it needs
// one, and calls the operation with a complete [Workspace]. The operation may start the generator with
// [Workspace.StartWorker], and find its experiment in the project's history with [Workspace.ChooseEntry].
//
// A process opens one project at a time, because that changes the working directory and the environment.
//
// # Failures
//
// A failure of the server or the worker ends the operation's context, and becomes the error of Open. After Ctrl-C, Open
// does not wait long for the operation, so each operation must be able to resume after being killed at any time.
package workspace
