package integration

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/dataset/media/callfiles"
	"hone/gpuworker"
	"hone/loop"
	"hone/loop/sample"
	"hone/tests/await"
	"hone/tests/long"
)

// markerOf is the text of the sample that a test erases: the first attempt at index 1 of a campaign, or an imported file.
func markerOf(name string) string { return "person-of-" + name + "-marker" }

// notes generates texts. Campaigns whose name begins with "open" never get their second unit or any replacement, and
// so publish nothing.
type notes struct{}

func (notes) Describe() loop.Generator { return loop.Generator{Name: "notes", Version: "1"} }

func (notes) Make(ctx context.Context, w gpuworker.Work, emit func(uint64, []loop.Member) error) error {
	u := w.Unit
	if strings.HasPrefix(u.Campaign, "open") && (u.First > 0 || u.Attempt > 0) || u.Campaign == "withdrawn" && u.Attempt > 0 {
		<-ctx.Done()
		return ctx.Err()
	}

	for _, s := range w.Samples {
		text := fmt.Sprint("note ", u.Campaign, s.Name.Key())
		if s.Name.Index == 1 && u.Attempt == 0 {
			text = markerOf(u.Campaign)
		}
		members := []loop.Member{{Ext: "txt", Bytes: []byte(text)}}
		if strings.HasPrefix(u.Campaign, "calls") {
			members = append(members, callFilesOf(u, s.Name.Index))
		}
		if err := emit(s.Name.Index, members); err != nil {
			return err
		}
	}
	return nil
}

// callFilesOf returns the files of a unit's call for one of its samples.
func callFilesOf(u loop.Unit, index uint64) loop.Member {
	table := fstest.MapFS{"table.csv": {Data: fmt.Appendf(nil, "rows of %s", u.ID())}}
	call, _ := callfiles.Pack(table, []string{"table.csv"}, 0, u.Count)
	archive, _ := call.ArchiveOf(0, fmt.Sprint(index))
	return loop.Member{Ext: callfiles.Member, Bytes: archive}
}

// quotingGate loads a reference, and quotes the markers that it rejects.
const quotingGate = `import hone

@hone.gate(version="1", parameters={"reference": hone.Reference})
def names(candidate):
    text = candidate.members["txt"].decode()
    return hone.Verdict(False, "it names " + text) if "marker" in text else hone.Verdict(True)

hone.serve(names)
`

// erasing is a server with samples in every state.
type erasing struct{ signals }

func (e erasing) send(method, path, body string) string {
	e.t.Helper()
	request, err := http.NewRequestWithContext(e.ctx, method, e.server+path, strings.NewReader(body))
	noError(e.t, err)
	request.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(request)
	noError(e.t, err)
	defer response.Body.Close()

	text, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode >= 500 {
		e.t.Fatalf("%s %s: %s, %v: %s", method, path, response.Status, err, text)
	}
	return string(text)
}

// routesWith returns the requests whose response has a text. name is the campaign or dataset of the sample.
func (e erasing) routesWith(text, name, digest string) (found []string) {
	e.t.Helper()
	sample, campaign := "/v1/samples/"+digest, "/v1/campaigns/"+name

	paths := []string{sample, sample + "/why", sample + "/preview?campaign=" + name, sample + "/thumbnail?campaign=" + name,
		campaign, campaign + "/rounds/1", campaign + "/samples", campaign + "/pass-rates", campaign + "/review?status=all", campaign + "/review/r1-t0-i1-a0", campaign + "/review/r1-t0-i1-a0/files",
		"/v1/status", "/v1/attention", "/v1/staging/lost/" + e.firstUnit(name) + "/samples.tar/content", "/v1/staging/" + api.ImportWorker + "/" + e.firstUnit(name) + "/samples.tar/content",
		"/v1/sql?q=" + url.QueryEscape("FROM people.samples UNION ALL BY NAME FROM people.verdicts")}
	for _, version := range []string{name + "@1", name + "@2", "mixture@1", "subset@1"} {
		path := "/v1/datasets/" + strings.Replace(version, "@", "/", 1)
		paths = append(paths, path, path+"/manifest", path+"/rows")
		for row := range 7 {
			if strings.Contains(e.send(http.MethodPost, "/v1/samples", fmt.Sprintf(`{"dataset": %q, "rows": [%d]}`, version, row)), text) {
				found = append(found, fmt.Sprint(version, " row ", row))
			}
		}
	}

	for _, path := range paths {
		if strings.Contains(e.send(http.MethodGet, path, ""), text) {
			found = append(found, path)
		}
	}
	return found
}

func (erasing) firstUnit(name string) string {
	return loop.Unit{Campaign: name, Round: 1, Domain: sample.Train, Count: 4}.ID()
}

// generate creates a campaign, and waits for its first unit.
func (e erasing) generate(name, keys string) {
	e.t.Helper()
	count := map[bool]int{false: 4, true: 8}[strings.HasPrefix(name, "open")]
	_, err := e.client.CreateCampaign(e.ctx, fmt.Appendf(nil, "{name: %s, space: people, generator: notes, unit_size: 4, make: [{where: {light: dusk}, count: %d}], %s}", name, count, keys))
	noError(e.t, err)
	e.await(name, func() error {
		_, err := e.client.Dataset(e.ctx, name, 1)
		return await.That(err == nil || count == 8 && e.look(name).Committed == 4, err)
	})
}

// load imports a marker and two other texts.
func (e erasing) load(name string, flags ...string) {
	e.t.Helper()
	dir := e.t.TempDir()
	for _, text := range []string{"a of " + name, markerOf(name), "z of " + name} {
		noError(e.t, os.WriteFile(filepath.Join(dir, text+".txt"), []byte(text), 0o600))
	}
	e.try("", 0, "", append([]string{"import", dir, "--space", "people", "--name", name, "--split", "train"}, flags...)...)
}

func digestOfMarker(name string) string {
	digest, _ := sample.SampleDigest([]loop.Member{{Ext: "txt", Bytes: []byte(markerOf(name))}})
	return digest.String()
}

func (e erasing) withdraw(name string) { e.try("", 0, "", "sample", "withdraw", digestOfMarker(name)) }

// sampleStates lists the states in which an erasure must reach a sample. Each has a campaign or dataset of its name.
var sampleStates = []struct {
	name    string
	prepare func(e erasing, name string)
	// unserved means that no route returns the sample even before the erasure, and onlyDigest that no condition finds it.
	unserved, onlyDigest bool
}{
	{name: "open-compacted", unserved: true, prepare: func(e erasing, name string) {
		e.generate(name, "")
		e.withdraw(name)
		e.load("spare") // the purge of any deletion drops void rows
		e.try("", 0, "", "dataset", "delete", "spare", "--reason", "not needed", "--yes")
		e.try("", 0, "", "lake", "gc")
	}},
	{name: "open-withdrawn", unserved: true, prepare: func(e erasing, name string) {
		e.generate(name, "")
		e.try("", 0, "1 withdrawn", "review", name, "r1-t0-i1-a0", "--verdict", "reject", "--reason", "a real person")
	}},
	{name: "open", prepare: func(e erasing, name string) { e.generate(name, "") }},
	{name: "published", prepare: func(e erasing, name string) {
		e.generate(name, "")
		e.try("", 0, "", "dataset", "publish", "subset", "--from", name+"@1")
	}},
	{name: "withdrawn", prepare: func(e erasing, name string) {
		e.generate(name, "")
		e.withdraw(name)
	}},
	{name: "imported", prepare: func(e erasing, name string) { e.load(name) }},
	{name: "replaced-in-mixture", prepare: func(e erasing, name string) {
		e.generate(name, "")
		e.try("", 0, "", "dataset", "publish", "mixture", "--from", "imported@1", "--from", name+"@1")
		e.withdraw(name)
		e.awaitDataset(name+".revised", 1)
	}},
	{name: "imported-withdrawn", prepare: func(e erasing, name string) {
		e.load(name)
		e.withdraw(name)
	}},
	{name: "protected", onlyDigest: true, prepare: func(e erasing, name string) { e.load(name, "--protected") }},
	{name: "reference", prepare: func(e erasing, name string) { e.load(name) }},
	{name: "rejected", prepare: func(e erasing, name string) { e.generate(name, "gates: [{names: {reference: reference}}]") }},
	{name: "abandoned", prepare: func(e erasing, name string) {
		e.generate(name, "max_attempts: 1, gates: [{names: {reference: reference}}]")
	}},
}

// C35: right after its erasure no route returns a sample, whatever its state, and after garbage collection no file
// holds it. The other samples stay.
func TestErasureReachesEveryStateC35(t *testing.T) {
	long.Large(t)

	for _, by := range []string{"digest", "condition"} {
		t.Run(by, func(t *testing.T) {
			t.Parallel()
			e := newErasing(t)
			for _, state := range sampleStates {
				state.prepare(e, state.name)
			}

			files := func(name string) []string {
				return filesWith(t, markerOf(name), e.data("server"), e.data("server")+".log")
			}
			for _, state := range sampleStates {
				if len(files(state.name)) == 0 {
					t.Fatalf("%s: the search finds no file before the erasure", state.name)
				}
			}

			if !slices.ContainsFunc(files("reference"), func(path string) bool { return strings.Contains(path, "/programs/") }) {
				t.Fatalf("the gate has no copy of its reference: %q", files("reference"))
			}

			if by == "condition" {
				e.try("", cmdutil.ExitNotFound, "no samples", "sample", "erase", "--space", "people", "--where", "light > 'dusk'", "--dry-run")
				e.try("", cmdutil.ExitFailure, "its worker is no longer known", "sample", "erase", "--space", "people", "--where", "worker = 'another'", "--dry-run")
			} else {
				e.try("", cmdutil.ExitNotFound, "there is no sample", "sample", "erase", digestOfMarker("nobody"), "--dry-run")
			}

			for _, state := range sampleStates {
				name, digest := state.name, digestOfMarker(state.name)
				if served := e.routesWith(markerOf(name), name, digest); state.unserved != (len(served) == 0) {
					t.Errorf("%s: before the erasure, these routes have it: %q", name, served)
				}

				e.stageCopies(name)
				selection := []string{digest}
				if by == "condition" && !state.onlyDigest {
					// Alphabetically, dusk is not between these levels.
					selection = []string{"--space", "people", "--where", fmt.Sprintf(`campaign = '%s' AND "index" = 1 AND attempt = 0 AND (light > 'low' AND light < 'day' AND age >= 20 OR example IS NOT NULL)`, name)}
				}
				e.try("", 0, "samples 1", slices.Concat([]string{"sample", "erase"}, selection, []string{"--reason", "request 7", "--yes"})...)
				if served := e.routesWith(markerOf(name), name, digest); len(served) > 0 {
					t.Errorf("%s: after the erasure, these routes have it: %q", name, served)
				}
			}

			e.try("", 0, "", "lake", "gc")
			ctx, cancel := context.WithTimeout(e.ctx, 2*time.Minute) // the view and the gates follow the purge
			defer cancel()

			for _, state := range sampleStates {
				var left []string
				e.await("the purge", func() error {
					left = files(state.name)
					return await.That(len(left) == 0 || ctx.Err() != nil, left)
				})
				if len(left) > 0 {
					t.Errorf("%s: after garbage collection, these files have it: %q", state.name, left)
				}
			}

			for version, want := range map[string]string{"published@1": "3 of 4", "subset@1": "3 of 4", "withdrawn@1": "3 of 4", "mixture@1": "5 of 7", "replaced-in-mixture.revised@1": "4 of 4",
				"imported@1": "2 of 3", "imported-withdrawn@1": "2 of 3", "protected@1": "2 of 3", "rejected@1": "4 of 4"} {
				e.expect("dataset verify "+version, 0, want, "verdict good")
			}

			for digest := range strings.Lines(e.query("SELECT digest FROM people.samples WHERE campaign LIKE 'open%%'")) {
				if text := e.send(http.MethodGet, "/v1/samples/"+strings.TrimSpace(digest), ""); !strings.Contains(text, "note open") {
					t.Errorf("the unpublished sample %s is damaged: %q", digest, text)
				}
			}
			e.generate("again", "gates: [{names: {reference: reference}}]") // the gate loads the rest of its reference
			e.expect("cluster verify", 0)
		})
	}
}

// stageCopies leaves a marker in the staging areas of a lost worker and of an import that was interrupted an hour ago.
func (e erasing) stageCopies(name string) {
	e.t.Helper()
	for _, worker := range []string{"lost", api.ImportWorker} {
		dir := filepath.Join(e.data("server"), "lake", "staging", worker, e.firstUnit(name))
		noError(e.t, os.MkdirAll(dir, 0o750))
		noError(e.t, os.WriteFile(filepath.Join(dir, loop.Bundle), []byte(markerOf(name)), 0o600))
		noError(e.t, os.Chtimes(dir, time.Time{}, time.Now().Add(-time.Hour)))
		if text := e.send(http.MethodGet, "/v1/staging/"+worker+"/"+e.firstUnit(name)+"/samples.tar/content", ""); text != markerOf(name) {
			e.t.Fatalf("the staged file is %q", text)
		}
	}
}

func newErasing(t *testing.T, serverFlags ...string) erasing {
	t.Helper()
	c, script := newCrew(t, patient(t)), filepath.Join(t.TempDir(), "gate.py")
	noError(t, os.WriteFile(script, []byte(quotingGate), 0o600))
	serve := c.commands["server"]
	c.commands["server"] = func() *exec.Cmd {
		cmd := serve()
		cmd.Args = slices.Concat(cmd.Args, []string{"--gate-cmd", "names=python3 " + script}, serverFlags)
		cmd.Env = append(os.Environ(), "PYTHONPATH=../../python/src")
		return cmd
	}
	c.start("server")
	c.put([]byte("{name: people, factors: [{name: light, kind: ordinal, levels: {low: 0.3, dusk: 0.3, day: 0.4}}, {name: age, kind: numeric, edges: [20, 40, 60], target: [0.5, 0.5]}]}"), nil, nil)
	agent, err := gpuworker.NewAgent(gpuworker.AgentOptions{Server: c.server, Name: "w", Slots: 16, Dir: t.TempDir(), Grace: time.Millisecond, Generators: []gpuworker.Generator{notes{}}})
	noError(t, err)
	ctx, stop := context.WithCancel(c.ctx)
	done := make(chan error)
	go func() { done <- agent.Run(ctx) }()
	t.Cleanup(func() { stop(); <-done })
	return erasing{signals{c}}
}

// C35: a deleted asset cannot be downloaded, and garbage collection removes every copy of it, but no other asset.
// A request that reuses a deletion's ID is refused, unless it is a retry.
func TestDeleteAssetsAndReuseIDsC35(t *testing.T) {
	long.Large(t)
	t.Parallel()
	c := newCrew(t, patient(t))
	c.start("server")
	c.put([]byte("{name: people, factors: [{name: light, levels: {low: 0.5, day: 0.5}}]}"), nil, nil)
	e, dir := erasing{signals{c}}, t.TempDir()
	for name, text := range map[string]string{"letter.txt": markerOf("asset"), "story.txt": "a story about something else"} {
		noError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	e.expect("asset import "+dir+" --license CC0-1.0", 0, "2 assets imported")
	e.expect("asset import "+filepath.Join(dir, "letter.txt")+" --license MIT", 0, "1 asset imported")
	content := func(name string) string {
		return e.send(http.MethodGet, "/v1/assets/"+e.query("SELECT digest FROM assets WHERE name = '%s'", name)+"/content", "")
	}
	if packs := filesWith(t, markerOf("asset"), c.data("server")); len(packs) != 2 || content("letter") != markerOf("asset") {
		t.Fatalf("before the deletion, the asset is in %q", packs)
	}
	e.try("", cmdutil.ExitFailure, "needs a reason", "asset", "withdraw", "letter", "--delete")
	for range 2 {
		e.try("", 0, "are deleted", "asset", "withdraw", "letter", "--delete", "--reason", "request 7")
	}
	if text := content("letter"); !strings.Contains(text, "was deleted: request 7") {
		t.Errorf("the deleted asset's content: %s", text)
	}
	e.expect("lake gc", 0, "1 deletion purged")
	if left := filesWith(t, markerOf("asset"), c.data("server")); len(left) > 0 || !strings.Contains(content("story"), "a story") {
		t.Errorf("after garbage collection, the asset is in %q, and the other one is %q", left, content("story"))
	}

	e.try("example,correct\na,true\nb,true\n", 0, "", "outcomes", "push", "-", "--format", "csv", "--space", "people", "--model", "net@1")
	ticket := api.Delete{ID: "ticket-1", Steer: api.Steer{Reason: "request 8"}}
	remove := func(where string) (api.Deletion, error) {
		return c.client.DeleteRows(c.ctx, api.DeleteRows{Space: "people", Where: where, Delete: ticket})
	}
	for _, repeated := range []bool{false, true} {
		if d, err := remove("example = 'a'"); err != nil || d.Number != 2 || d.Rows != 1 || d.Repeated != repeated {
			t.Errorf("a deletion, repeated %t: %+v, %v", repeated, d, err)
		}
	}
	e.load("field")
	_, otherRows := remove("example = 'b'")
	_, otherKind := c.client.DeleteDataset(c.ctx, "field", api.DeleteDataset{Delete: ticket})
	ticket.ID = "ticket-2"
	_, err := c.client.DeleteDataset(c.ctx, "field", api.DeleteDataset{Version: 1, Delete: ticket})
	noError(t, err)
	e.load("field")
	_, otherVersion := c.client.DeleteDataset(c.ctx, "field", api.DeleteDataset{Version: 2, Delete: ticket})
	for i, err := range []error{otherRows, otherKind, otherVersion} {
		if problem, ok := errors.AsType[*api.Problem](err); !ok || !strings.Contains(problem.Error(), "has this id") {
			t.Errorf("request %d with a used ID: %v", i, err)
		}
	}
	e.holds("count(*) = 1 FROM people.outcomes")
}
