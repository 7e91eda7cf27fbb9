package integration

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/dataset/lake/laketest"
	"hone/examples/shapes"
	"hone/loop"
	"hone/tests/await"
	"hone/tests/long"
)

// C19 with real processes: a worker without credentials uploads directly into a directory or a bucket, and nothing
// stays staged. If the store loses a worker's uploads, they go through the leader and cost no attempt.
func TestDirectUploads(t *testing.T) {
	long.Medium(t)
	bucket, files := laketest.Bucket(t)
	store, err := url.Parse(os.Getenv("AWS_ENDPOINT_URL"))
	if err != nil {
		t.Fatal(err)
	}
	var lost atomic.Int32
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut && strings.Contains(r.URL.Path, "/staging/lossy/") {
			_, _ = io.Copy(io.Discard, r.Body)
			lost.Add(1)
			return
		}
		httputil.NewSingleHostReverseProxy(store).ServeHTTP(w, r)
	}))
	t.Cleanup(proxy.Close)
	t.Setenv("AWS_ENDPOINT_URL", proxy.URL)

	directory := t.TempDir()
	for _, lake := range []struct{ at, files, worker string }{
		{directory, directory, "w1"},
		{bucket + "/a", filepath.Join(files, "a"), "w1"},
		{bucket + "/b", filepath.Join(files, "b"), "lossy"},
	} {
		c := newCrew(t, patient(t))
		c.commands["server"] = func() *exec.Cmd {
			return exec.Command(honeBinary(t), "serve", "--data", c.data("server"), "--lake", lake.at, "--listen", strings.TrimPrefix(c.server, "http://"), "--staging-limit", "0.001")
		}
		c.commands["worker"] = func() *exec.Cmd {
			command := exec.Command(honeBinary(t), "work", "--server", c.server, "--name", lake.worker, "--data", c.data("worker"))
			command.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "AWS_") })
			return command
		}
		c.start("server", "worker")
		c.put(shapes.SpaceDocument, []string{eagerPolicy}, []string{"{name: one, space: shapes, policy: eager, generator: shapes, samples: 1200, gates: [format, {media: {may_be_blank: [image.png]}}], unit_size: 100, max_attempts: 1}"})
		var now api.Campaign
		c.await("the campaign", func() error { now, _ = c.client.Campaign(c.ctx, "one"); return await.That(now.Ended(), now) })
		if now.Committed != 1200 || now.Rejected != 0 {
			t.Errorf("%s: the campaign ends with %+v", lake.at, now.Counts)
		}
		c.await("the sweeps", func() error {
			got := stagedFiles(t, lake.files)
			return await.That(len(got) == 0, got)
		})
		direct, leader := deliveredBytes(t, c, "direct"), deliveredBytes(t, c, "leader")
		if lake.worker == "lossy" && (lost.Load() == 0 || lost.Load() > 8) || (lake.worker == "lossy") != (leader > direct) {
			t.Errorf("%s: %g bytes came directly and %g through the leader; %d uploads were lost", lake.at, direct, leader, lost.Load())
		}

		// An upload that arrives after its sweep is garbage.
		late := filepath.Join(lake.files, "staging", "w1", loop.Unit{Campaign: "one", Round: 1, Count: 100}.ID())
		if err := os.MkdirAll(late, 0o750); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(late, loop.Bundle), []byte("late"), 0o600); err != nil {
			t.Fatal(err)
		}
		for _, command := range [][]string{{"lake", "gc"}, {"dataset", "verify", "one"}} {
			if code, text := c.hone(command...); code != cmdutil.ExitOK || len(stagedFiles(t, lake.files)) > 0 {
				t.Errorf("%s: %v leaves %v; exit code %d: %s", lake.at, command, stagedFiles(t, lake.files), code, text)
			}
		}
		c.kill("worker", "server")
	}
}

func stagedFiles(t *testing.T, lake string) []string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(lake, "staging", "*", "*", "*"))
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func deliveredBytes(t *testing.T, c *crew, route string) (bytes float64) {
	t.Helper()
	response, err := http.Get(c.server + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()

	text, err := io.ReadAll(response.Body)
	found := regexp.MustCompile(`hone_delivered_bytes_total\{route="` + route + `"\} (\S+)`).FindSubmatch(text)
	if err != nil || found == nil {
		t.Fatalf("%v: %s", err, text)
	}
	if _, err := fmt.Sscan(string(found[1]), &bytes); err != nil {
		t.Fatal(err)
	}
	return bytes
}
