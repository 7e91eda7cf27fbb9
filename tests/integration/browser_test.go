package integration

import (
	"html"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"hone/tests/long"
)

func TestTheBrowserGetsTheSignInCodeInAPrivateFileC33(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	g, dir := newGuarded(t), t.TempDir()
	for _, opener := range []string{"xdg-open", "open"} {
		noError(t, os.WriteFile(filepath.Join(dir, opener), []byte("#!/bin/sh\ncd \"$HOME\" && echo \"$@\" > new && mv new arguments\n"), 0o700))
	}

	open := g.command(g.client.Token, "open", "campaigns/c")
	open.Env = append(open.Env, "HOME="+dir, "XDG_CACHE_HOME=", "PATH="+dir+":"+os.Getenv("PATH"))
	noError(t, open.Start())
	defer func() { _, _ = open.Process.Kill(), open.Wait() }()
	var arguments []byte
	g.await("the browser", func() (err error) {
		arguments, err = os.ReadFile(filepath.Join(dir, "arguments"))
		return err
	})

	path := strings.TrimPrefix(strings.TrimSpace(string(arguments)), "file://")
	page, err := os.ReadFile(path)
	noError(t, err)
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the file has the mode %v (%v)", info.Mode(), err)
	}
	redirect := regexp.MustCompile(`content="0; url=http://[^"]+/login\?next=%2Fcampaigns%2Fc#([^"]+)"`).FindSubmatch(page)
	if redirect == nil {
		t.Fatalf("the page does not redirect: %s", page)
	}
	g.wants(200, "", "POST /v1/session", `{"code":"`+html.UnescapeString(string(redirect[1]))+`"}`)
}
