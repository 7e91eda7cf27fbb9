package integration

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/dataset/lake/laketest"
	"hone/internal/ports"
	"hone/tests/await"
	"hone/tests/long"
)

const peopleSpace = "{name: people, factors: [{name: light, levels: [low, day]}]}"

// restoreFrom restores a snapshot after all nodes were killed, and directs the crew to the new node, without starting it.
// It returns what the command has printed.
func (e erasing) restoreFrom(snapshot, name, lake string) string {
	e.t.Helper()
	code, stdout, stderr := hone(e.t, "", "cluster", "restore", snapshot, "--data", e.data(name), "--lake", lake)
	if code != 0 {
		e.t.Fatalf("the restore has failed: %s%s", stdout, stderr)
	}

	address := ports.Reserve(e.t)
	e.commands[name] = func() *exec.Cmd {
		return exec.Command(honeBinary(e.t), "serve", "--data", e.data(name), "--lake", lake, "--listen", address)
	}
	e.server = "http://" + address
	e.client = api.New(e.server)
	return stdout + stderr
}

// postClip posts outcomes and observations of two groups, which differ in nothing else.
func (e erasing) postClip(number int, groups ...string) {
	e.t.Helper()
	var rows []string
	for i, group := range groups {
		rows = append(rows, fmt.Sprintf(`{"example": "frame-%d-%d", "group": %q, "correct": true}`, number, i, group))
	}
	e.post("/v1/outcomes?space=people&model=net@1&eval_set=clips&observed_by=line", rows...)
}

// C35: a restored node serves nothing that was deleted after its snapshot, and everything else.
func TestARestoreRepeatsLaterDeletionsC35(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	e := erasing{signals{newCrew(t, patient(t))}}
	e.start("server")
	lake := e.data("server/lake")
	deleteAndRestore(e, lake, lake, "server")
}

func TestARestoreOfThreeNodesOnABucketRepeatsLaterDeletionsC35(t *testing.T) {
	long.Large(t)
	bucket, files := laketest.Bucket(t)
	c, addresses := threeServers(t, patient(t), bucket)
	c.server = "http://" + addresses[0]
	deleteAndRestore(erasing{signals{c}}, bucket, files, "n1", "n2", "n3")
}

func deleteAndRestore(e erasing, lake, lakeFiles string, nodes ...string) {
	t := e.t
	e.put([]byte(peopleSpace), nil, nil)
	e.load("field")
	e.importFilesInto("people", "licensed", "a.txt")
	assets := t.TempDir()
	noError(t, os.WriteFile(filepath.Join(assets, "letter.txt"), []byte(markerOf("asset")), 0o600))
	e.expect("asset import "+assets+" --license CC0-1.0", 0)
	e.postClip(0, "person-of-first", "another", "person-of-second")
	e.postClip(1, "person-of-second")
	e.requestLabels(api.LabelQuestion{Name: "plain"}, "frame-0-1", "frame-0-2")
	snapshot := e.data("snapshot")
	e.expect("cluster snapshot --to "+snapshot, 0)

	// A compaction moves the rows, and drops those of the first deletion.
	erase := func(args ...string) { e.try("", 0, "", append(args, "--reason", "request 7", "--yes")...) }
	erase("outcomes", "delete", "--space", "people", "--where", `"group" = 'person-of-first'`)
	for i := range 15 {
		e.postClip(2+i, "person-of-second", "another")
	}
	e.await("compaction", func() error {
		got := e.query("SELECT count(*) < 4 FROM parts WHERE kind = 'outcomes'")
		return await.That(got == "true", got)
	})
	erase("outcomes", "delete", "--space", "people", "--where", `"group" = 'person-of-second'`)
	erase("sample", "erase", digestOfMarker("field"))
	e.load("later")
	erase("sample", "erase", digestOfMarker("later"))
	erase("dataset", "delete", "licensed")
	e.try("", 0, "", "asset", "withdraw", "letter", "--delete", "--reason", "request 7")

	// A rejected request leaves no record.
	wrongCount := api.Delete{Steer: api.Steer{Reason: "a mistake"}, Expect: new(int64(1000))}
	if _, err := e.client.DeleteRows(e.ctx, api.DeleteRows{Space: "people", Where: "true", Delete: wrongCount}); err == nil {
		t.Fatal("a deletion with the wrong count has succeeded")
	}

	records := []string{filepath.Join(lakeFiles, "deletions"), filepath.Join(lakeFiles, "erasures")}
	if found := append(filesWith(t, marker, records...), filesWith(t, "frame-", records...)...); len(found) > 0 {
		t.Errorf("these records have erased names: %q", found)
	}
	e.kill(nodes...)

	if said := e.restoreFrom(snapshot, "restored", lake); strings.Count(said, "request 7") != 6 {
		t.Errorf("the restore does not list six deletions:\n%s", said)
	}
	e.start("restored")
	e.holds("list(example) = ['frame-0-1'] FROM people.outcomes")
	e.holds("list(example) = ['frame-0-1'] FROM people.observations")
	e.holds("list(example) = ['frame-0-1'] FROM label_requests")
	e.holds("list(example ORDER BY example) = ['a of field', 'z of field'] FROM people.samples")
	e.try("", cmdutil.ExitNotFound, "was deleted", "dataset", "show", "licensed")
	if fingerprints, err := e.client.ErasedFingerprints(e.ctx); err != nil || len(fingerprints) != 2 {
		t.Errorf("runs recognise %d erased examples, want 2: %v", len(fingerprints), err)
	}

	e.expect("lake gc", 0, "6 deletions purged")
	e.awaitNoFilesWith(marker, lakeFiles, e.data("restored"))

	// A second restore repeats nothing, so it keeps a dataset that has the name of the deleted one.
	e.importFilesInto("people", "licensed", "b.txt")
	e.expect("cluster snapshot --to "+snapshot, 0)
	e.kill("restored")
	if said := e.restoreFrom(snapshot, "again", lake); strings.Contains(said, "request 7") {
		t.Errorf("the second restore lists deletions:\n%s", said)
	}
}

// importFilesInto imports files whose content is their name.
func (e erasing) importFilesInto(space, dataset string, names ...string) {
	e.t.Helper()
	dir := e.t.TempDir()
	for _, name := range names {
		noError(e.t, os.WriteFile(filepath.Join(dir, name), []byte(name), 0o600))
	}
	e.try("", 0, "", "import", dir, "--space", space, "--name", dataset, "--split", "train")
}

// C35: a node serves nothing while it cannot read a record, and repeats an erasure that has left only its fingerprints,
// as those of releases before 0.7 have. Nor does it serve anything while the snapshot uses a deleted dataset.
func TestARestoreWithholdsWhatItCannotEraseC35(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	e := erasing{signals{newCrew(t, patient(t))}}
	e.start("server")
	e.put([]byte(peopleSpace), nil, nil)
	e.load("field")
	e.importFilesInto("people", "mixed", "a.txt")
	e.expect("dataset publish mixture --from field@1 --from mixed@1", 0)
	snapshot := e.data("snapshot")
	e.expect("cluster snapshot --to "+snapshot, 0)

	lake := e.data("server/lake")
	e.try("", 0, "", "sample", "erase", digestOfMarker("field"), "--reason", "request 7", "--yes")
	e.try("", 0, "", "dataset", "delete", "mixture", "--reason", "unrecorded", "--yes")
	noError(t, os.RemoveAll(filepath.Join(lake, "deletions")))
	e.try("", 0, "", "dataset", "delete", "mixed", "--reason", "request 8", "--yes")
	e.kill("server")

	damaged := filepath.Join(lake, "deletions", strings.Repeat("0", 32)+".json")
	noError(t, os.WriteFile(damaged, []byte("{"), 0o600))
	said := e.restoreFrom(snapshot, "restored", lake)
	if !strings.Contains(said, "the file is damaged") || !strings.Contains(said, "erasures/") {
		t.Errorf("the restore does not name both files:\n%s", said)
	}

	e.start("restored")
	impatient := api.New(e.server)
	impatient.Patience = 0
	awaitRefusal := func(text string) {
		e.await("the refusal", func() error {
			_, err := impatient.Dataset(e.ctx, "mixed", 1)
			if err == nil {
				t.Fatal("the node serves data")
			}
			return await.That(strings.Contains(err.Error(), text), err)
		})
	}
	awaitRefusal(filepath.Base(damaged))

	noError(t, os.Remove(damaged))
	awaitRefusal("what still uses the data")
	e.kill("restored")
	e.start("restored")
	awaitRefusal("what still uses the data")

	e.try("", 0, "", "dataset", "delete", "mixture", "--reason", "again", "--yes")
	e.try("", cmdutil.ExitNotFound, "was deleted", "dataset", "show", "mixed")
	e.expect("dataset verify field@1", 0, "2 of 3")
	e.expect("lake deletions", 0, "release before 0.7", "request 8")
}

// C35: a restored node deletes a campaign whatever its state in the snapshot, and closes no other campaign by itself.
func TestARestoreRepeatsTheDeletionOfCampaignsC35(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	e := erasing{signals{newCrew(t, patient(t))}}
	e.start("server")
	e.put([]byte(peopleSpace), nil, nil)
	e.load("field")
	for _, name := range []string{"running", "closed", "kept"} {
		const campaign = "{name: %s, space: people, generator: g, samples_per_round: 10, " +
			"learn_from: [{model_line: net, eval_set: field}]}"
		_, err := e.client.CreateCampaign(e.ctx, fmt.Appendf(nil, campaign, name))
		noError(t, err)
	}
	e.expect("campaign close closed", 0)
	snapshot := e.data("snapshot")
	e.expect("cluster snapshot --to "+snapshot, 0)

	e.expect("campaign close running", 0)
	e.expect("campaign close kept", 0)
	for _, deleted := range [][2]string{{"dataset", "field"}, {"campaign", "running"}, {"campaign", "closed"}} {
		e.await("the end of the campaigns", func() error {
			code, _ := e.hone(deleted[0], "delete", deleted[1], "--reason", "request 9", "--yes")
			return await.That(code == 0, code)
		})
	}
	e.kill("server")

	e.restoreFrom(snapshot, "restored", e.data("server/lake"))
	e.start("restored")
	impatient := api.New(e.server)
	impatient.Patience = 0
	e.await("the refusal", func() error {
		_, err := impatient.Dataset(e.ctx, "field", 1)
		return await.That(err != nil && strings.Contains(err.Error(), "what still uses the data"), err)
	})

	e.expect("campaign close kept", 0)
	e.try("", cmdutil.ExitNotFound, "was deleted", "dataset", "show", "field")
	e.try("", cmdutil.ExitNotFound, "was deleted", "campaign", "show", "running")
	e.try("", cmdutil.ExitNotFound, "was deleted", "campaign", "show", "closed")
	e.expect("campaign show kept", 0)
}
