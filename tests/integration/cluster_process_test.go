package integration

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/datacmd"
	"hone/dataset/lake/laketest"
	"hone/examples/shapes"
	"hone/internal/ports"
	"hone/tests/await"
	"hone/tests/long"
)

// threeServers starts n1 to n3, which all vote; n1 leads.
func threeServers(t *testing.T, ctx context.Context, lake string, flags ...string) (c *crew, addresses []string) {
	t.Helper()
	for range 3 {
		addresses = append(addresses, ports.Reserve(t))
	}

	c = crewOf(t, ctx, strings.Join(addresses, ","))
	for i, address := range addresses {
		name := fmt.Sprintf("n%d", i+1)
		args := []string{"serve", "--node", name, "--data", c.data(name), "--lake", lake, "--listen", address,
			"--peer-listen", ports.Reserve(t), "--verbose"}
		args = append(args, flags...)
		if i > 0 {
			args = append(args, "--join", addresses[0])
		}

		c.commands[name] = func() *exec.Cmd { return exec.Command(honeBinary(t), args...) }
		c.start(name)
		c.await(name+" to vote", func() error {
			cluster, err := api.New("http://"+addresses[0]).Promote(c.ctx, name)
			return await.That(i == 0 || err == nil && slices.ContainsFunc(cluster.Members, func(m api.Member) bool { return m.Name == name && m.Role == "voter" }), err, cluster)
		})
	}

	return c, addresses
}

// A leader transfers leadership before it stops, so that a rolling upgrade does not block clients for an election.
func TestStoppedLeaderHandsOver(t *testing.T) {
	long.Medium(t)

	// Not parallel: the transfer has a deadline, which the servers miss on a busy machine.
	c, addresses := threeServers(t, patient(t), filepath.Join(t.TempDir(), "lake"))
	stopped := c.up["n1"]
	if err := stopped.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if code := stopped.wait(c.ctx, t); code != 0 {
		t.Errorf("exit code %d", code)
	}

	for _, address := range addresses[1:] {
		if about, err := api.New("http://" + address).Node(c.ctx); err != nil || about.Leader == "n1" || about.Leader == "" {
			t.Errorf("after n1 has stopped %s follows %q; %v", address, about.Leader, err)
		}
		keepsOut(t, address)
	}

	if info, err := os.Stat(c.data("n1")); err != nil || info.Mode().Perm() != 0o700 {
		t.Errorf("what n1 keeps: %v, %v", info, err)
	}

	// The new leader's answers go on to be new: the start of its term is the least that they have seen.
	for n := range 2 {
		document := bytes.Replace(shapes.SpaceDocument, []byte("name: shapes"), fmt.Appendf(nil, "name: shapes%d", n), 1)
		if _, err := c.client.PutSpace(c.ctx, document); err != nil {
			t.Fatal(err)
		}
		c.await("the space in SQL", func() error {
			answer, err := c.client.SQL(c.ctx, "SELECT count(*) FROM spaces", 0)
			return await.That(err == nil && fmt.Sprint(answer.Rows) == fmt.Sprintf("[[%d]]", n+1), err, answer)
		})
	}
}

// keepsOut asks a server what a web page could ask whose own name leads to it.
func keepsOut(t *testing.T, address string) {
	t.Helper()
	for _, path := range []string{"/v1/status", "/v1/workers", "/docs"} {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+address+path, nil)
		if err != nil {
			t.Fatal(err)
		}

		r.Host = "evil.example"
		answer, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		if _ = answer.Body.Close(); answer.StatusCode != http.StatusForbidden {
			t.Errorf("%s of %s: %s", path, address, answer.Status)
		}
	}
}

// Three servers that have nothing in common but a bucket make a dataset, although the
// one that leads is killed while it holds what workers have staged; and each of the
// others has all of it, bytes and rows (I1, C9, C17).
func TestClusterSharesABucket(t *testing.T) {
	long.Medium(t)

	bucket, files := laketest.Bucket(t)
	c, addresses := threeServers(t, patient(t), bucket+"/lake")
	c.worker("w1", 2)
	c.put(shapes.SpaceDocument, []string{eagerPolicy}, []string{strings.NewReplacer("unit_size: 50", "unit_size: 250").Replace(oneRoundDocument)})
	c.start("w1")
	c.await("some samples", func() error {
		now, err := c.client.Campaign(c.ctx, "one")
		return await.That(err == nil && now.Committed > 0, err, now)
	})
	c.kill("n1")
	c.await("the datasets", func() error {
		_, err := c.client.Dataset(c.ctx, "one", 0) // the last that is published
		return err
	})
	var v datacmd.VerifyResult
	if code, text := c.hone("dataset", "verify", "one", "--output", "json"); code != cmdutil.ExitOK || json.Unmarshal([]byte(text), &v) != nil || v.Samples != 1500 {
		t.Errorf("verify: exit code %d: %s", code, text)
	}

	now, err := c.client.SQL(c.ctx, "SELECT 1", 0)
	if err != nil {
		t.Fatal(err)
	}

	for _, address := range addresses[1:] {
		client := api.New("http://" + address)
		client.Stale = true
		answer, err := client.SQL(c.ctx, "SELECT count(*) FROM shapes.samples", now.Sequence)
		if got := fmt.Sprint(answer.Rows); err != nil || got != "[[1750]]" {
			t.Errorf("%s: %s, %v", address, got, err)
		}
	}

	c.kill("w1", "n2", "n3")
	newChecker(t, filepath.Join(files, "lake"), readHistory(t, c.data("n2"))).campaign("one", nil)
}
