// Package sqlcmd implements `hone sql`: single queries, streamed results and the interactive shell.
package sqlcmd
