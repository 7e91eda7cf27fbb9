// Package accesscmd implements `hone token`, `hone owner` and `hone open`. Secrets are generated here, and only their
// hashes are sent to the server.
package accesscmd
