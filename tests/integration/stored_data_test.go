package integration

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/runner/generation/embedded"
	"hone/tests/await"
	"hone/tests/long"
)

// archive is a server without flags, and a folder of notes that grows.
type archive struct {
	spaceTeam
	folder, lake string
}

func newArchive(t *testing.T, notes ...string) archive {
	c := newSpaceTeam(t)
	a := archive{spaceTeam: c, folder: t.TempDir(), lake: filepath.Join(c.data("server"), "lake")}
	a.write(notes...)
	return a
}

func (a archive) write(notes ...string) {
	for _, name := range notes {
		noError(a.t, os.WriteFile(filepath.Join(a.folder, name+".txt"), []byte("the note of "+name), 0o600))
	}
}

func (a archive) importCommand(dataset string) string {
	return "import " + a.folder + " --space parts --name " + dataset
}

func (a archive) erase(example string) {
	a.t.Helper()
	a.expect("sample erase --space parts --where example='"+example+"' --reason request --yes", 0)
}

// wantExport checks which of some notes an export of a dataset has.
func (a archive) wantExport(dataset string, want map[string]bool) {
	a.t.Helper()
	folder := a.t.TempDir()
	a.expect("dataset export "+dataset+" --format files --to "+filepath.Join(folder, "export"), 0)
	for name, isWanted := range want {
		if found := filesWith(a.t, "the note of "+name, folder); (len(found) > 0) != isWanted {
			a.t.Errorf("the export of %s has the note of %s in %q; wanted: %t", dataset, name, found, isWanted)
		}
	}
}

// restore replaces the server by one that is restored with the given arguments.
func (a archive) restore(source string) {
	a.t.Helper()
	a.expect("cluster restore "+source+" --data "+a.data("restored")+" --lake "+a.lake, 0)
	serve := a.commands["server"]
	a.commands["restored"] = func() *exec.Cmd {
		cmd := serve()
		cmd.Args = append(cmd.Args, "--data", a.data("restored"), "--lake", a.lake)
		return cmd
	}
	a.start("restored")
}

func TestAnImportLeavesOutErasedExamplesC35(t *testing.T) {
	long.Medium(t)
	a := newArchive(t, "ann", "bob", "eve")
	a.expect(a.importCommand("notes"), 0)
	a.erase("bob")
	a.write("zoe")

	a.says(a.importCommand("notes"), "leaves out, 1 example of these data: bob")
	a.expect(a.importCommand("other"), 0)
	a.expect(a.importCommand("secret")+" --protected", 0)

	for _, dataset := range []string{"notes", "other", "secret"} {
		a.expect("dataset verify "+dataset, 0, "3 of 3")
	}
	a.wantExport("notes", map[string]bool{"ann": true, "bob": false, "eve": true, "zoe": true})
	a.selects("SELECT example FROM parts.samples WHERE campaign = 'other' ORDER BY \"index\"", "[[ann] [eve] [zoe]]")
}

func TestAnErasedExampleReturnsNeitherAloneNorAsAnAssetC35(t *testing.T) {
	long.Medium(t)
	a := newArchive(t, "bob")
	a.expect(a.importCommand("notes"), 0)
	a.erase("bob")

	a.says(a.importCommand("other"), "nothing was imported, because the server has erased 1 example")
	a.says("asset import "+a.folder+" --license CC0-1.0", "the server has erased the content of 1 asset")
}

func TestASnapshotFileOutlivesADeletionC38(t *testing.T) {
	long.Medium(t)
	a := newArchive(t, "ann")
	a.expect(a.importCommand("notes"), 0)
	file := a.data("monday.snapshot")
	a.expect("cluster snapshot --to "+file, 0)
	a.expect("dataset delete notes --reason mistake --yes", 0)
	a.expect("lake gc", 0, "kept only for the backups")
	a.kill("server")

	noError(t, os.RemoveAll(filepath.Join(a.lake, "deletions")))
	a.restore(file)

	a.expect("dataset verify notes", 0, "1 of 1")
}

func TestAnErasureReachesEverySnapshotC38(t *testing.T) {
	long.Medium(t)
	a := newArchive(t, "ann", "bob")
	a.expect(a.importCommand("notes"), 0)
	a.expect("cluster snapshot --to "+a.data("monday.snapshot"), 0)
	a.erase("bob")

	a.expect("lake gc", 0, "makes 1 file of hone cluster snapshot useless")

	if left := filesWith(t, "the note of bob", a.lake); len(left) > 0 {
		t.Errorf("the erased note is in %q", left)
	}
	a.kill("server")
	a.restore("--latest")
	a.wantExport("notes", map[string]bool{"ann": true, "bob": false})
}

func TestAProjectsServerCollectsOnlyAfterAnErasureC35(t *testing.T) {
	long.Medium(t)
	a := newArchive(t, "ann", "bob")
	a.expect(a.importCommand("old"), 0)
	a.expect("dataset delete old --reason unused --yes", 0)
	a.expect(a.importCommand("notes"), 0)
	noError(t, embedded.PurgeErasures(a.ctx, a.client))
	a.expect("lake deletions", 0, "old 2 0 no")

	a.erase("bob")
	noError(t, embedded.PurgeErasures(a.ctx, a.client))

	if left := filesWith(t, "the note of bob", a.lake); len(left) > 0 {
		t.Errorf("the erased note is in %q", left)
	}
}

func TestOnlyAConditionOnPeopleDeletesFromEveryTableC35(t *testing.T) {
	long.Medium(t)
	a := newArchive(t)
	rows := a.saved("rows.csv", "example,light,correct\nann,low,true\nbob,day,true\neve,day,false\n")
	a.expect("outcomes push "+rows+" --space parts --model net@1 --eval-set field --observed-by camera", 0)
	_, err := a.client.RequestLabels(a.ctx, "parts", api.NewLabelRequest{
		LabelQuestion: api.LabelQuestion{Name: "first"},
		Examples:      []string{"ann", "bob", "eve"},
	})
	noError(t, err)
	const counts = "SELECT (SELECT count(*) FROM parts.outcomes), (SELECT count(*) FROM parts.observations), " +
		"(SELECT count(example) FROM label_requests)"

	for _, step := range []struct{ where, want string }{
		{"example = 'ann'", "[[2 2 2]]"},
		{"example = 'bob' AND eval_set = 'field'", "[[1 1 2]]"},
		{"true", "[[0 1 2]]"},
	} {
		signals{a.crew}.try("", 0, "", "outcomes", "delete", "--space", "parts", "--where", step.where, "--reason", "request", "--yes")
		a.selects(counts, step.want)
	}
}

func TestAQuerySeesTheLatestPost(t *testing.T) {
	long.Medium(t)
	a := newArchive(t)

	for day := 1; day <= 5; day++ {
		a.observe("line", day, day, "light,count\nlow,1\n")
		a.selects("SELECT count(*) FROM parts.observations", fmt.Sprintf("[[%d]]", day))
	}
}

func TestANameWithoutAVersionHasNoWithdrawnSampleC13(t *testing.T) {
	long.Medium(t)
	a := newArchive(t, "ann", "bob", "eve")
	a.expect(a.importCommand("notes"), 0)
	a.saved("zoe.txt", "the note of zoe")
	a.expect("import "+a.saved("more.csv", "file\nzoe.txt\n")+" --space parts --name more", 0)
	a.expect("dataset publish mixed --from more@1 --from notes@1", 0)

	a.expect("sample withdraw --reason wrong "+a.firstValue("SELECT digest FROM parts.samples WHERE example = 'bob'"), 0)

	for _, name := range []string{"notes", "mixed"} {
		a.wantExport(name, map[string]bool{"ann": true, "bob": false, "eve": true})
	}
	a.wantExport("notes@1", map[string]bool{"bob": true})
}

// ask requests the labels of some examples of notes@1.
func (a archive) ask(request, expiresIn string, examples ...string) {
	a.t.Helper()
	_, err := a.client.RequestLabels(a.ctx, "parts", api.NewLabelRequest{
		LabelQuestion: api.LabelQuestion{Name: request, Dataset: "notes", Version: 1, Classes: []string{"good"}},
		Examples:      examples,
		ExpiresIn:     expiresIn,
	})
	noError(a.t, err)
}

func TestLabelStudioGetsEachExampleOnceC40(t *testing.T) {
	long.Medium(t)
	a := newArchive(t, "ann", "bob")
	a.expect(a.importCommand("notes"), 0)
	file := filepath.Join(t.TempDir(), "tasks.json")
	wantTasks := func(flags, want string) {
		t.Helper()
		a.expect("label export "+file+flags, 0)
		var tasks []struct{ Example string }
		text, _ := os.ReadFile(file)
		if err := json.Unmarshal(text, &tasks); err != nil || fmt.Sprint(tasks) != want {
			t.Errorf("got the tasks %s (%v), want %s", text, err, want)
		}
	}

	a.ask("monday", "", "ann")
	a.expect("label export "+a.data("table.csv"), 0) // a table makes no task
	wantTasks("", "[{ann@notes@1}]")
	a.ask("tuesday", "", "bob")
	wantTasks("", "[{bob@notes@1}]")
	wantTasks("", "[]")
	wantTasks(" --again", "[{bob@notes@1} {ann@notes@1}]")
}

func TestAnExportedExampleOutlivesItsVersionC40(t *testing.T) {
	long.Medium(t)
	a := newArchive(t, "ann", "bob", "eve", "zoe")
	a.expect(a.importCommand("notes")+" --expires 3s", 0)
	a.ask("monday", "1s", "ann", "bob", "eve")
	noError(t, a.client.RecordExport(a.ctx, "parts", "ida", []string{"ann@notes@1", "bob@notes@1"}, false))
	a.await("the expiry", func() error {
		code, text := a.hone("dataset", "show", "notes@1")
		return await.That(code == cmdutil.ExitNotFound, text)
	})
	a.wantExport("notes.awaited", map[string]bool{"ann": true, "bob": true, "eve": false, "zoe": false})
	a.expect("dataset show notes.awaited", 0, "expires")

	a.erase("bob@notes@1")
	a.says("label import "+a.saved("late.csv", "example,label\nann@notes@1,good\neve@notes@1,good\n"),
		`their files have expired: "eve@notes@1" (line 3).`)
	_, err := a.client.PublishAnswers(a.ctx, "notes")
	noError(t, err)
	a.expect("lake gc", 0)

	a.wantExport("notes.answers", map[string]bool{"ann": true})
	left := slices.Concat(filesWith(t, "the note of bob", a.lake), filesWith(t, "the note of zoe", a.lake))
	if len(left) > 0 {
		t.Errorf("an erased or expired note is in %q", left)
	}
}
