// Command hone is Hone's main binary: server, worker, demo and command-line client. The commands are in package cli,
// and the server's wiring is in package server.
package main

import (
	"os"

	"hone/cmd/cli"
)

func main() { os.Exit(cli.Main()) }
