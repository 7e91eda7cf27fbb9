// Package accesscmd implements `hone token`, `hone owner`, `hone open`, `hone login` and `hone logout`. `hone token`
// generates secrets itself, and sends only their hashes to the server.
package accesscmd
