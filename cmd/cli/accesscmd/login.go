package accesscmd

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/internal/wait"
	"hone/server/ca"
)

// LoginCommand returns `hone login`.
func LoginCommand() *cli.Command {
	return &cli.Command{
		Name:   "login",
		Usage:  "sign in through your organisation's identity provider",
		Action: cmdutil.NoArgs(login),
		Description: `Confirm the sign-in in a browser on any machine. The token is saved in ~/.config/hone/token. Commands
and Python use it unless HONE_TOKEN or HONE_TOKEN_FILE is set, or they are given another server.
Only the first sign-in needs --server and --pin.

Example:
   hone login --server hone.example.com:7070`,
		Flags: []cli.Flag{
			flags.String("pin",
				"trust the cluster's CA with this `PIN`, which hone token show prints; a public certificate needs none"),
			flags.Bool("no-browser", "only print the address"),
		},
	}
}

// LogoutCommand returns `hone logout`.
func LogoutCommand() *cli.Command {
	return &cli.Command{
		Name:        "logout",
		Usage:       "revoke and delete the token that hone login saved",
		Description: "Example:\n   hone logout",
		Action: cmdutil.NoArgs(func(ctx context.Context, cmd *cli.Command) error {
			text, err := os.ReadFile(api.LoginPath())
			if err != nil {
				return fmt.Errorf("you are not signed in: %w", err)
			}
			if err = api.NewWithToken("", strings.TrimSpace(string(text))).SignOut(ctx); err != nil {
				err = fmt.Errorf("the token could not be revoked, so a copy works until it expires: %w", err)
			}
			return errors.Join(err, os.Remove(api.LoginPath()))
		}),
	}
}

// login signs in by the device authorisation flow of OAuth (RFC 8628), through the server: it shows a code, and polls
// until the user has confirmed the code in a browser.
func login(ctx context.Context, cmd *cli.Command) error {
	server := flags.Servers(cmd)
	saved, _ := api.ParseToken(api.LoginToken(server)) // without a saved token, there are no servers and pins
	if server == "" && len(saved.Servers) == 0 {
		return usage.Errorf("the first sign-in needs --server, and --pin unless the server has a public certificate")
	}

	if pin, err := hex.DecodeString(cmd.String("pin")); err == nil && len(pin) == len(api.CAPin{}) {
		saved.Pins = []api.CAPin{api.CAPin(pin)}
	} else if cmd.IsSet("pin") {
		return usage.Errorf("--pin must be the 64 hexadecimal digits that hone token show prints")
	}

	// The saved token supplies only the addresses and pins. Its secret is not sent.
	client := api.NewWithToken(server, saved.Encode())
	client.Token = ""
	client.Patience = 10 * time.Second // how long a request is retried
	flow, err := client.SignOn(ctx, api.SignOn{})
	if err != nil {
		return err
	}
	if !strings.HasPrefix(flow.URL, "http") { // openBrowser could start a program for any other kind of address
		return fmt.Errorf("the identity provider's address %q is not a web page", flow.URL)
	}

	cmdutil.Notef(cmd, "confirm the code %q at this address:", flow.UserCode)
	openBrowser(ctx, cmd, flow.URL, true /* hasCode */)

	// Poll for the token. The loop needs no deadline, because the provider ends a flow that has expired.
	interval := max(flow.Interval, 1)
	for {
		if !wait.Sleep(ctx, time.Duration(interval)*time.Second) {
			return ctx.Err()
		}

		step, err := client.SignOn(ctx, api.SignOn{Flow: flow.Flow})
		switch {
		case err != nil:
			return err
		case step.Token != "":
			return saveLogin(ctx, cmd, api.NewWithToken(client.Servers.String(), step.Token))
		case step.SlowDown:
			interval += 5 // RFC 8628, 3.5
		}
	}
}

// saveLogin saves the client's token, with the nodes' addresses. Behind a proxy the token has only the proxy's address,
// and no pins.
func saveLogin(ctx context.Context, cmd *cli.Command, client *api.Client) error {
	token, parseErr := api.ParseToken(client.Token)
	cluster, err := client.GenerateToken(ctx) // only for the cluster's addresses and pins
	if err := cmp.Or(parseErr, err); err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(api.LoginPath()), 0o700); err != nil {
		return err
	}

	// The client's configured addresses come first: they may be the only ones that this machine can reach.
	configured := strings.Split(client.Servers.String(), ",")
	others := slices.DeleteFunc(cluster.Servers, func(s string) bool { return slices.Contains(configured, s) })
	token.Servers = append(configured, others...)
	token.Pins = cluster.Pins
	if err := ca.WriteSecret(api.LoginPath(), []byte(token.Encode()+"\n")); err != nil {
		return err
	}

	cmdutil.Notef(cmd, "signed in: commands use %s until hone logout; the token is in %s",
		configured[0], api.LoginPath())
	if envToken, _ := api.EnvToken(); envToken != "" {
		cmdutil.Notef(cmd, "unset HONE_TOKEN and HONE_TOKEN_FILE, which take precedence")
	}
	return nil
}
