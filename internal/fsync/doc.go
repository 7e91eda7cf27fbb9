// Package fsync makes changes to a directory durable. Syncing a file persists its contents but not its name: a file
// that was created, renamed or removed can still revert after a power loss until its directory is synced.
package fsync
