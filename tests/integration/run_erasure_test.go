package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hone/cmd/cli/cmdutil"
	rows "hone/dataset/files/records"
	"hone/dataset/media/imagefile"
	"hone/examples/shapes"
	"hone/runner/userdata/erased"
	"hone/tests/long"
)

const soundsTraining = "train: sh fit.sh {data} {results}\nformat: files\n"

// projectWithOldSounds returns a project with four sounds under the key before, and the command line of a shared server.
func projectWithOldSounds(t *testing.T) (dir string, s signals) {
	dir = soundsProject(t, soundsTraining+"before: old")
	for i, class := range []string{"a", "a", "b", "b"} {
		noError(t, os.MkdirAll(filepath.Join(dir, "old", class), 0o755))
		writeProjectFile(t, dir, fmt.Sprintf("old/%s/%d.wav", class, i), fmt.Sprint("old ", i))
	}
	s = signals{newCrew(t, patient(t))}
	s.start("server")
	return dir, s
}

func (s signals) expectRun(dir string, wantCode int, want string) {
	s.t.Helper()
	code, _, stderr := runProject(s.t, dir, "--server", s.client.Servers.String())
	if code != wantCode || !strings.Contains(stderr, want) {
		s.t.Fatalf("want %q, but got exit code %d: %s", want, code, stderr)
	}
}

func TestAnErasedExampleReturnsUnderNoKeyC35(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	dir, s := projectWithOldSounds(t)
	s.expectRun(dir, cmdutil.ExitOK, "before has 4 old")

	s.try("", 0, "", "sample", "erase", "--space", "s", "--where", "example LIKE '%1.wav'", "--reason", "request", "--yes")
	s.try("", 0, "", "experiment", "delete", "c", "--reason", "finished", "--yes")
	noError(t, os.Rename(filepath.Join(dir, "old/a/1.wav"), filepath.Join(dir, "old/b/renamed.wav")))

	s.expectRun(dir, cmdutil.ExitOK, "before has 3 old")
	for _, key := range []string{"labels: old", "validation: old", "ground_truth: {held-out: old}"} {
		writeProjectFile(t, dir, "hone.yaml", soundsTraining+key)
		s.expectRun(dir, cmdutil.ExitConflict, "remove old/b/renamed.wav")
	}
}

func TestErasedRowsAndTheOriginalOfAReducedCopyAreRecognised(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	s := signals{newCrew(t, patient(t))}
	s.start("server")
	s.put(shapes.SpaceDocument, nil, nil)
	reduced, _, err := imagefile.Reduce(greyPhotograph(t, 200))
	noError(t, err)
	s.importFiles("like-shapes", map[string][]byte{"a.png": reduced.Bytes})
	s.importFiles("rows", map[string][]byte{"a.json": rows.Record{"text": []byte(`"gone"`)}.AsMember().Bytes})
	s.try("", 0, "", "sample", "erase", "--space", "shapes", "--where", "true", "--reason", "request", "--yes")

	dir := t.TempDir()
	writeProjectFile(t, dir, "original.png", string(greyPhotograph(t, 200)))
	writeProjectFile(t, dir, "similar.png", string(greyPhotograph(t, 100)))
	writeProjectFile(t, dir, "table.csv", "text\nkept\ngone\n")
	for name, want := range map[string]string{"original.png": "erased", "similar.png": "<nil>", "table.csv": "remove row 2 of"} {
		err := erased.Refuse(t.Context(), s.client, "labels", func() []string { return []string{filepath.Join(dir, name)} })
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestDeletingAnExperimentKeepsOnlyWhatAnotherUses(t *testing.T) {
	long.Large(t)
	t.Parallel()
	dir, s := projectWithOldSounds(t)
	s.expectRun(dir, cmdutil.ExitOK, "")
	writeProjectFile(t, dir, "fit.sh", "exit 1")
	s.expectRun(dir, cmdutil.ExitFailure, "It runs as c-2")

	s.try("", 0, "would delete", "experiment", "delete", "c", "--dry-run")
	s.try("", 0, "Kept: c.before.trained", "experiment", "delete", "c", "--reason", "first", "--yes")
	s.try("", 0, "c.before.trained", "experiment", "delete", "c-2", "--reason", "unfinished", "--yes")

	campaigns, err := s.client.Campaigns(t.Context())
	noError(t, err)
	datasets, err := s.client.Datasets(t.Context())
	noError(t, err)
	if len(campaigns)+len(datasets) > 0 {
		t.Errorf("%v and %v are left", campaigns, datasets)
	}
}
