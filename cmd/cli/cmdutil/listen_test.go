package cmdutil

import (
	"context"
	"strings"
	"testing"

	"github.com/urfave/cli/v3"
)

func TestLoopbackAddress(t *testing.T) {
	for arguments, want := range map[string]string{ // "" means an error
		"":                        "127.0.0.1:0",
		"--port 8080":             "127.0.0.1:8080",
		"--listen localhost:8080": "localhost:8080",
		"--listen [::1]:8080":     "[::1]:8080",
		"--listen :8080":          "",
		"--listen 0.0.0.0:8080":   "",
		"--listen 8080":           "",
		"--port 80000":            "",
	} {
		var got string
		command := &cli.Command{
			Flags: []cli.Flag{&cli.StringFlag{Name: "listen"}, &cli.IntFlag{Name: "port"}},
			Action: func(_ context.Context, cmd *cli.Command) (err error) {
				got, err = LoopbackAddress(cmd)
				return err
			},
		}
		err := command.Run(t.Context(), strings.Fields("open "+arguments))
		if got != want || (err == nil) != (want != "") {
			t.Errorf("%q: got %q and %v, want %q", arguments, got, err, want)
		}
	}
}
