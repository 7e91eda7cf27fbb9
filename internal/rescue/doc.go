// Package rescue keeps the files that a user's command has moved into a folder that Hone deletes, such as {dir} or
// {data}.
//
// Moving a file preserves its modification time. So a file is foreign if it is older than the folder, and the project
// has no file of the same size and time, of which it would be a copy. Foreign files go into [Dir], which Hone never
// deletes.
//
// # Failure modes
//
// [Mark] leaves a file beside the folder, so that [Sweep] can rescue its files after a kill. If a file cannot be kept,
// the caller gets an error, and must not delete the folder.
package rescue
