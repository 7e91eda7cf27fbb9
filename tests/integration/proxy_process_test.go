package integration

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"hone/cmd/cli/cmdutil"
	"hone/examples/shapes"
	"hone/internal/ports"
	"hone/tests/await"
	"hone/tests/long"
)

// nginx runs nginx before three servers: at the first address as the page about proxies has it, and
// at the second with all of its defaults, but for whom it lets in.
func (c *crew) nginx(token string, servers []string) (asPage, byDefault string) {
	t, dir := c.t, c.data("proxy")
	t.Helper()
	installed := exec.Command("../../.ci/tool", "nginx", "-v")
	installed.Env = append(os.Environ(), "HONE_INSTALLED_ONLY=1")
	if err := installed.Run(); err != nil {
		long.Missing(t, "there is no nginx; .ci/tool nginx -v installs it")
	}

	var text string
	for _, b := range readPage(t, "docs/behind-a-proxy.md").blocks {
		if b.file() == "nginx.conf" {
			text = strings.Join(b.lines, "\n")
		}
	}

	asPage, byDefault = ports.Reserve(t), ports.Reserve(t)
	own := "http {\n"
	for _, kind := range []string{"client_body", "proxy", "fastcgi", "uwsgi", "scgi"} {
		own += fmt.Sprintf("%s_temp_path %s;\n", kind, filepath.Join(dir, kind))
	}

	own += fmt.Sprintf("access_log off; server { listen %s; if ($http_authorization != \"Bearer %s\") { return 401; } location / { proxy_pass http://hone; proxy_set_header Host $host; } }\n", byDefault, token)
	for old, now := range map[string]string{"http {\n": own, "127.0.0.1:8080": asPage, "127.0.0.1:7070": servers[0], "127.0.0.1:7080": servers[1], "127.0.0.1:7090": servers[2]} {
		if strings.Count(text, old) != 1 {
			t.Fatalf("the page's nginx.conf has %q %d times", old, strings.Count(text, old))
		}
		text = strings.Replace(text, old, now, 1)
	}

	file := filepath.Join(dir, "nginx.conf")
	if err := errors.Join(os.Mkdir(dir, 0o700), os.WriteFile(file, []byte(text), 0o600)); err != nil {
		t.Fatal(err)
	}

	p := launch(t, dir, "nginx", exec.Command("../../.ci/tool", "nginx", "-p", dir, "-e", "stderr", "-c", file, "-g", "daemon off; master_process off; pid nginx.pid;"), nil)
	c.await("nginx", func() error {
		if !p.alive() {
			t.Fatalf("nginx has ended; %s/nginx.log says why", dir)
		}
		answer, err := http.Get("http://" + asPage)
		if err != nil {
			return err
		}
		defer answer.Body.Close()
		return await.That(answer.StatusCode == http.StatusOK, answer.Status) // as balancers ask
	})
	return "http://" + asPage, "http://" + byDefault
}

const jobThroughProxy = `
import hone

with hone.Run(space="shapes", model="python@1", batch=10_000) as run:
    run.log({"example": str(n), "scenario": {}, "correct": True, "uri": "s3://evals/" + "x" * 100} for n in range(10_000))
print(run.posted)
`

// Clients that know only a proxy's address work normally: through the documented configuration and, except for
// workers, through one with a 1 MB body limit and round-robin routing (C10).
func TestBehindNginx(t *testing.T) {
	long.Large(t)
	t.Parallel()
	c, addresses := threeServers(t, patient(t), filepath.Join(t.TempDir(), "lake"), "--insecure-listen")
	asPage, byDefault := c.nginx("letmein", addresses)

	var table bytes.Buffer
	table.WriteString("example,correct,uri\n")
	for n := range 10_000 {
		fmt.Fprintf(&table, "%d,true,s3://evals/%s\n", n, strings.Repeat("x", 100))
	}
	evals := c.data("evals.csv")
	if err := os.WriteFile(evals, table.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	as := func(token string, cmd *exec.Cmd) string {
		t.Helper()
		cmd.Env = append(os.Environ(), "HONE_SERVER="+byDefault, "HONE_TOKEN="+token, "PYTHONPATH=../../python/src")
		out, err := cmd.CombinedOutput()
		if (err == nil) != (token == "letmein") {
			t.Errorf("%s with token %s: %v\n%s", cmd.Args[1:], token, err, out)
		}
		return string(out)
	}
	run := func(token string, args ...string) string { return as(token, exec.Command(honeBinary(t), args...)) }
	c.put(shapes.SpaceDocument, []string{eagerPolicy}, nil)
	if out := run("other", "status"); !strings.Contains(out, `"401 Authorization Required"`) || !strings.Contains(out, "HONE_TOKEN") {
		t.Errorf("with the wrong token: %s", out)
	}
	run("letmein", "outcomes", "push", evals, "--space", "shapes", "--model", "go@1")
	if out := as("letmein", exec.Command("python3", "-c", jobThroughProxy)); !strings.HasSuffix(out, "10000\n") {
		t.Errorf("python says %s", out)
	}

	run("letmein", "lake", "gc")

	// The worker's socket leads through a node that does not lead, or soon will not.
	through := crewOf(t, c.ctx, asPage)
	through.worker("w1", 1)
	through.start("w1")
	through.put(shapes.SpaceDocument, nil, []string{strings.NewReplacer("samples: 1500", "samples: 200").Replace(oneRoundDocument)})
	through.await("some samples", func() error {
		now, err := through.client.Campaign(c.ctx, "one")
		return await.That(err == nil && now.Committed > 0, err, now)
	})
	c.kill("n1")
	through.await("the datasets", func() error {
		_, err := through.client.Dataset(c.ctx, "one", 0)
		return err
	})
	if code, text := through.hone("dataset", "verify", "one"); code != cmdutil.ExitOK {
		t.Errorf("verify: exit code %d: %s", code, text)
	}
}
