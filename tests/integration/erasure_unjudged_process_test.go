package integration

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hone/cmd/cli/cmdutil"
	"hone/loop"
	"hone/loop/sample"
	"hone/tests/await"
	"hone/tests/long"
)

// markerGenerator makes a campaign's marker for the first seed that it gets, every time. In the campaign "inline" the
// samples are small enough to be sent with their delivery.
const markerGenerator = `import hone, pathlib

@hone.generator(version="1", outputs=["txt"])
def make(draft):
    campaign, first = pathlib.Path(__file__).with_name("campaign").read_text(), pathlib.Path(__file__).with_name("first")
    if not first.exists():
        first.write_text(str(draft.seed))
    text = f"person-of-{campaign}-marker" if first.read_text() == str(draft.seed) else f"note {draft.seed}"
    return {"txt": text.ljust(0 if campaign == "inline" else 100_000)}

hone.serve(make)
`

// holdingGate creates the file "held" when it gets a marker, and answers once that file is gone.
const holdingGate = `import hone, pathlib, time

@hone.gate(version="1")
def slow(candidate):
    held = pathlib.Path(__file__).with_name("held")
    if b"marker" in candidate.members["txt"]:
        held.touch()
        while held.exists():
            time.sleep(0.01)
    return hone.Verdict(True)

hone.serve(slow)
`

// python registers a process of the crew that runs a Python program. The last argument names the program, which gets
// a file in dir.
func (c *crew) python(name, dir, source string, args ...string) {
	c.t.Helper()
	script := filepath.Join(dir, name+".py")
	noError(c.t, os.WriteFile(script, []byte(source), 0o600))
	args[len(args)-1] += "=python3 " + script
	c.commands[name] = func() *exec.Cmd {
		cmd := exec.Command(honeBinary(c.t), slices.Concat(args, []string{"--data", c.data(name)})...)
		cmd.Env = append(os.Environ(), "PYTHONPATH=../../python/src")
		return cmd
	}
}

const lightSpace = "{name: people, factors: [{name: light, levels: {low: 0.5, day: 0.5}}]}"

// C35: a sample that waits for a gate is erased and replaced, whether it came inline, is staged, or was staged for a
// previous leader by a worker that delivers it again afterwards.
func TestEraseBehindASlowGateC35(t *testing.T) {
	long.Medium(t)

	for _, name := range []string{"inline", "staged", "restarted"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, dir := newCrew(t, patient(t)), t.TempDir()
			e, held := erasing{signals{c}}, filepath.Join(dir, "held")
			noError(t, os.WriteFile(filepath.Join(dir, "campaign"), []byte(name), 0o600))
			c.python("server", dir, holdingGate, "serve", "--listen", strings.TrimPrefix(c.server, "http://"), "--gate-cmd", "slow")
			c.python("worker", dir, markerGenerator, "work", "--server", c.server, "--name", "w", "--generator-cmd", "notes")
			c.start("server", "worker")
			c.put([]byte(lightSpace), nil, []string{"{name: " + name + ", space: people, generator: notes, unit_size: 4, max_attempts: 1, gates: [slow], make: [{where: {light: low}, count: 4}]}"})
			c.await("the gate", func() error { _, err := os.Stat(held); return err })
			text := markerOf(name)
			if name != "inline" {
				text = fmt.Sprintf("%-100000s", text)
			}
			digest, err := sample.SampleDigest([]loop.Member{{Ext: "txt", Bytes: []byte(text)}})
			noError(t, err)

			e.try("", cmdutil.ExitNotFound, "there is no sample", "sample", "erase", digestOfMarker("nobody"), "--dry-run")
			e.try("", cmdutil.ExitNotFound, "in flight were not examined: 4", "sample", "erase", "--space", "people", "--where", "campaign = '"+name+"'", "--dry-run")
			e.load("field")
			e.try("", 0, "in flight were not examined: 4", "sample", "erase", "--space", "people", "--where", "true", "--dry-run")
			if name == "restarted" {
				c.kill("worker", "server")
				c.start("server")
			}
			e.try("", 0, "samples 1", "sample", "erase", digest.String(), "--reason", "request 7", "--yes")
			e.try("", cmdutil.ExitNotFound, "there is no sample", "sample", "erase", digest.String(), "--dry-run")
			e.expect("lake gc", 0, "1 deletion purged")
			if left := filesWith(t, markerOf(name), c.data("server/lake"), c.data("server/raft")); len(left) > 0 {
				t.Errorf("after garbage collection, these files have it: %q", left)
			}

			if name == "restarted" {
				if len(filesWith(t, markerOf(name), c.data("worker"))) == 0 {
					t.Error("the worker has nothing to deliver again")
				}
				c.start("worker")
			}
			noError(t, os.Remove(held))
			c.awaitDataset(name, 1)
			e.holds("count(*) = 4 AND bool_and(attempt = 1) FROM people.samples WHERE campaign = '%s'", name)
			if served := e.routesWith(markerOf(name), name, digest.String()); len(served) > 0 {
				t.Errorf("these routes have it: %q", served)
			}
			c.awaitNoFilesWith(markerOf(name), c.data("server"), c.data("worker"))
			e.expect("cluster verify", 0)
		})
	}
}

// firstWordGenerator reads an asset, but its samples do not contain it.
const firstWordGenerator = `import hone

@hone.generator(version="1", outputs=["txt"])
def make(draft):
    return {"txt": f"{draft.assets['item'].path.read_text()[:4]} {draft.seed}"}

hone.serve(make)
`

// C35: a running gate machine drops a reference that has lost a sample, and a running worker drops a deleted asset.
func TestMachinesDropDeletedDataC35(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	c, dir, assets := newCrew(t, patient(t)), t.TempDir(), t.TempDir()
	e := erasing{signals{c}}
	c.python("worker", dir, firstWordGenerator, "work", "--server", c.server, "--name", "w", "--generator-cmd", "notes")
	c.python("gates", dir, quotingGate, "gate", "work", "--server", c.server, "--name", "g", "--lake", c.data("server/lake"), "--gate-cmd", "names")
	c.start("server", "worker")
	for name, text := range map[string]string{"letter.txt": markerOf("asset"), "story.txt": "a story about something else"} {
		noError(t, os.WriteFile(filepath.Join(assets, name), []byte(text), 0o600))
	}
	e.expect("asset import "+assets+" --license CC0-1.0", 0, "2 assets imported")
	c.put([]byte(`{name: people, factors: [{name: light, levels: {low: 0.5, day: 0.5}}, {name: item, assets: {where: "kind = 'text'"}}]}`), nil, nil)
	c.start("gates")
	e.load("reference")
	c.await("the gate machine", func() error {
		list, err := c.client.GateList(c.ctx)
		return await.That(err == nil && len(list.Pool.Machines) > 0, err, list)
	})
	_, err := c.client.CreateCampaign(c.ctx, []byte("{name: c, space: people, generator: notes, seed: 7, gates: [{names: {reference: reference}}], make: [{where: {light: low}, count: 12}]}"))
	noError(t, err)
	c.awaitDataset("c", 1)
	has := func(process, text string) bool { return len(filesWith(t, text, c.data(process))) > 0 }
	if !has("gates", markerOf("reference")) || !has("worker", markerOf("asset")) {
		t.Fatal("the gate machine has no copy of its reference, or the worker none of the asset")
	}

	e.try("", 0, "samples 1", "sample", "erase", digestOfMarker("reference"), "--reason", "request 7", "--yes")
	e.try("", 0, "are deleted", "asset", "withdraw", "letter", "--delete", "--reason", "request 7")
	_, err = c.client.CreateCampaign(c.ctx, []byte("{name: d, space: people, generator: notes, make: [{where: {light: low}, count: 4}]}"))
	noError(t, err)
	c.awaitNoFilesWith(markerOf("asset"), c.data("worker"))
	c.awaitNoFilesWith(markerOf("reference"), c.data("gates"))
	if !has("worker", "a story about") {
		t.Error("the worker has dropped the other asset too")
	}
}
