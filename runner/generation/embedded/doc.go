// Package embedded starts the server and the worker of a project, within the process of the command that needs them.
//
// Each runs in the background until it is stopped. If one ends earlier, it cancels the command with the cause.
package embedded
