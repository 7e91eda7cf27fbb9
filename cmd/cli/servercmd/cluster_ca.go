package servercmd

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/urfave/cli/v3"

	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/internal/gitignore"
	"hone/loop"
	"hone/server/ca"
)

func clusterCACommand() *cli.Command {
	return &cli.Command{
		Name:  "ca",
		Usage: "print the certificate of the cluster's CA, or create a CA",
		Description: `Hone's clients recognise the CA by the pin in their token. Other programs, such as curl, Prometheus
and database drivers, need its certificate, which this command prints as PEM.

The first node of a secure cluster creates a CA by itself. Use --create to give one to all nodes in
advance, with hone serve --ca: on Kubernetes, to secure a running cluster, or to replace a CA.

Examples:
   hone cluster ca > ca.pem
   hone cluster ca --create ca.key`,
		Flags: []cli.Flag{
			flags.String("create",
				"write a new CA, with its private key, to `FILE` and print its certificate; needs no server"),
		},
		Action: cmdutil.NoArgs(func(ctx context.Context, cmd *cli.Command) (err error) {
			var certificate []byte
			if path := cmd.String("create"); path != "" {
				certificate, err = createCA(path)
			} else {
				certificate, err = cmdutil.NewClient(cmd).CA(ctx)
			}
			if err == nil {
				_, err = cmd.Writer.Write(certificate)
			}
			return err
		}),
	}
}

// createCA writes a new CA to a file that must not exist, and returns its certificate.
func createCA(path string) ([]byte, error) {
	if _, err := os.Lstat(path); err == nil {
		return nil, loop.Conflict("--create",
			"%s exists, and may be a cluster's only copy of its CA: choose another file", path)
	}

	authority, err := ca.New()
	if err != nil {
		return nil, err
	}
	if err := authority.Save(path); err != nil {
		return nil, fmt.Errorf("write %s: %w", path, err)
	}
	gitignore.Entries(filepath.Dir(path), filepath.Base(path), "*.token")
	return authority.PEM(), nil
}
