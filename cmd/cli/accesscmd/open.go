package accesscmd

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/internal/sameuser"
)

// OpenCommand returns `hone open`.
func OpenCommand() *cli.Command {
	return &cli.Command{
		Name:      "open",
		Usage:     "open the web UI in a browser, signed in with your token",
		ArgsUsage: "[PATH]",
		Description: `Prints the address and opens it. On a secure cluster the address has a sign-in code, which works
once and for a minute.

Browsers do not know the cluster's CA. Unless the server has a public certificate, this command
therefore keeps running: it forwards a port on 127.0.0.1 to the cluster, and checks the pin. The
port adds no credentials, so other users of this machine gain nothing from it.

Examples:
   hone open
   hone open campaigns/loop
   hone open --no-browser --listen 127.0.0.1:8080`,
		Flags: []cli.Flag{
			flags.Bool("no-browser", "only print the address"),
			flags.OptionalString("listen", "serve a project's web UI, or forward to a cluster, on `HOST:PORT`", "a free port"),
			flags.OptionalInt("port", "the same as --listen 127.0.0.1:`PORT`", "a free one"),
		},
		Action: open,
	}
}

// open shows a page of the web UI in a browser: directly, through a sign-in code, or through a local proxy as well.
func open(ctx context.Context, cmd *cli.Command) error {
	if cmd.NArg() > 1 {
		return usage.Errorf("open takes at most one PATH, such as campaigns/loop")
	}

	address, err := cmdutil.LoopbackAddress(cmd)
	if err != nil {
		return err
	}

	page := "/" + strings.TrimLeft(cmd.Args().First(), "/")
	client := cmdutil.NewClient(cmd)
	identity, err := client.Whoami(ctx)
	if err != nil {
		return err
	}

	server := client.Servers.Turn()[0] // the node that has just responded

	// A server without authentication needs no sign-in. It treats every caller as an operator without a name, whereas a
	// secure server gives a caller without a token the role "anyone".
	if identity.Name == "" && identity.Role != api.RoleAnyone {
		openBrowser(ctx, cmd, server+page, false /* hasCode */)
		return nil
	}

	code, err := client.SignInCode(ctx)
	if err != nil {
		return err
	}

	// The code is in the URL's fragment, which browsers do not include in requests.
	login := "/login?" + url.Values{"next": {page}}.Encode() + "#" + code.Code
	if client.TLSConfig() == nil || hasPublicCertificate(ctx, server) {
		openBrowser(ctx, cmd, server+login, true /* hasCode */)
		return nil
	}

	// The browser would reject the cluster's certificate, so it connects through a proxy on this machine.
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", address)
	if err != nil {
		return fmt.Errorf("--listen: %w", err)
	}

	if restricted, err := sameuser.Restrict(listener, ""); err == nil { // otherwise the sign-in code protects it
		listener = restricted
	}

	forwarder := &http.Server{Handler: newForwarder(client), ReadHeaderTimeout: 10 * time.Second}
	defer context.AfterFunc(ctx, func() { _ = forwarder.Close() })() // open pages just lose their connection

	cmdutil.Notef(cmd, "forwarding to %s as %s until you press Ctrl-C", client.Servers, identity.Name)
	openBrowser(ctx, cmd, "http://"+listener.Addr().String()+login, true /* hasCode */)
	if err := forwarder.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("forward: %w", err)
	}
	return nil
}

// hasPublicCertificate reports whether the system's CAs, and so presumably the browser's, certify a server.
func hasPublicCertificate(ctx context.Context, server string) bool {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	client := api.New(server)
	client.Patience = 0 // no retries

	// This client does not know the cluster's CA, so a request over HTTPS succeeds only with a public certificate.
	_, err := client.CA(ctx)
	return err == nil && strings.HasPrefix(server, "https:")
}
