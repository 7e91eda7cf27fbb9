package accesscmd

import (
	"context"
	"errors"
	"fmt"
	"html"
	"net/url"
	"os"
	"path/filepath"
	"runtime"
	"time"

	"github.com/urfave/cli/v3"

	"hone/cmd/cli/cmdutil"
	"hone/gpuworker/program/child"
	"hone/internal/filetree"
	"hone/internal/private"
)

// openBrowser prints an address, and opens it if there is a browser. Every user of the machine can list a process's
// arguments, so an address that hasCode reaches the browser through a file (C33).
func openBrowser(ctx context.Context, cmd *cli.Command, address string, hasCode bool) {
	fmt.Fprintln(cmd.Writer, address)
	if cmd.Bool("no-browser") {
		return
	}

	var err error
	if hasCode {
		address, err = writeRedirect(address)
	}
	if err == nil {
		err = startBrowser(ctx, address)
	}
	if err != nil {
		cmdutil.Notef(cmd, "no browser was started (%v); open the address yourself", err)
	} else if hasCode {
		cmdutil.Notef(cmd, "if the browser cannot read its file, open the address yourself")
	}
}

func startBrowser(ctx context.Context, address string) error {
	opener := "xdg-open"
	if runtime.GOOS == "darwin" {
		opener = "open"
	}

	browser := child.Command(context.WithoutCancel(ctx), opener, address)
	if err := browser.Start(); err != nil {
		return err
	}
	go func() { _ = browser.Wait() }() // the address is printed in any case
	return nil
}

const (
	redirectPage = `<!doctype html>
<meta charset="utf-8">
<meta http-equiv="refresh" content="0; url=%[1]s">
<title>Hone</title>
<a href="%[1]s">Sign in to Hone</a>
`
	// redirectLifetime is the age at which a later command deletes such a page. The command that writes it may end before
	// the browser has started.
	redirectLifetime = time.Hour
)

// writeRedirect writes a page that leads to an address, and that only the user can read. It returns the page's URL.
func writeRedirect(address string) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(cache, "hone", "sign-in")
	if err := private.MkdirAll(dir, private.Owner); err != nil {
		return "", err
	}

	for _, entry := range filetree.Entries(dir) {
		if info, err := entry.Info(); err == nil && time.Since(info.ModTime()) > redirectLifetime {
			_ = os.Remove(filepath.Join(dir, entry.Name())) // its code has expired
		}
	}

	file, err := os.CreateTemp(dir, "*.html")
	if err != nil {
		return "", err
	}
	_, err = fmt.Fprintf(file, redirectPage, html.EscapeString(address))
	page := url.URL{Scheme: "file", Path: file.Name()}
	return page.String(), errors.Join(err, file.Close())
}
