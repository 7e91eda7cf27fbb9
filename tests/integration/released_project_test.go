package integration

import (
	"cmp"
	"encoding/json"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"hone/runner/experiment"
	"hone/runner/project"
	projecthistory "hone/runner/project/history"
	"hone/tests/long"
	"hone/tests/released"
)

// begunProject has what releases have treated differently: a cache, a validation set, and a column count. Its training
// prints the number of dogs, and fails in the arm $STOP_AT.
var begunProject = map[string]string{
	"space.yaml":    "{name: s, factors: [{name: label, levels: [cat, dog]}]}",
	"campaign.yaml": "{name: c, space: s, generator: g, samples: 80, rounds: 2, seed: 1}",
	"hone.yaml": `generator: echo a_{label} {seed} > {dir}/a.txt
train: sh fit.sh {data} {results}
format: jsonl
outcomes: {val: val.csv, test: test.csv}
`,
	"real/labels.cache": "cached",
	"fit.sh": `[ "$HONE_ARM" != "$STOP_AT" ] || exit 1
echo "trained $HONE_CAMPAIGN on $(grep -c a_dog "$1/train.jsonl") dogs"
printf 'label,prediction,count\ncat,cat,30\ncat,cat,5\ndog,cat,1\ndog,cat,2\n' > "$2/test.csv"
awk 'BEGIN {
	print "example,label,correct"
	for (i = 0; i < 200; i++) print "v" i "," (i % 2 ? "cat,true" : "dog," (i % 10 ? "false" : "true"))
}' > "$2/val.csv"
`,
}

// Each release's half-finished project ends as it does with that release, also with a further seed. A project of a
// release before 0.6 has outdated terms, so its record is that of a new experiment.
func TestReleasedProjects(t *testing.T) {
	long.Medium(t)
	if *release {
		recordProject(t)
		return
	}
	t.Parallel()

	archives, _ := fs.Glob(released.Stored, "testdata/projects/*.tar.zst")
	if len(archives) == 0 {
		t.Fatal("no release is recorded")
	}
	for _, archive := range archives {
		record := strings.TrimSuffix(filepath.Base(archive), ".tar.zst")
		t.Run(record, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			unpack(t, archive, dir)
			want, err := os.ReadFile(filepath.Join(promises, "projects", record+".json"))
			noError(t, err)

			if got := finishProject(t, honeBinary(t), dir); got != string(want) {
				t.Errorf("got %s\nwant %s", got, want)
			}
		})
	}
}

const newExperimentNote = "A new experiment starts, because"

func TestAFinishedExperimentWithOutdatedTermsKeepsItsResultButGetsNoFurtherSeed(t *testing.T) {
	long.Large(t)
	t.Parallel()
	dir := toolProject(t, begunProject)
	run := func(args ...string) (result experiment.Result, notes string) {
		t.Helper()
		code, stdout, notes := runProject(t, dir, append(args, "--output", "json")...)
		if code != 0 {
			t.Fatal(notes)
		}
		noError(t, json.Unmarshal([]byte(stdout), &result))
		return result, notes
	}
	first, _ := run()

	var entries []projecthistory.Entry
	file := filepath.Join(dir, projecthistory.File)
	noError(t, new(project.Project).ReadState(file, &entries))
	entries[0].Terms.Version--
	noError(t, project.WriteState(file, entries))

	// The generator may make other samples by now, so the run must not check it.
	for range 2 {
		kept, notes := run()
		isUntouched := kept.Reused && kept.Cost.Checked == 0 && !strings.Contains(notes, "trained c")
		if !isUntouched || kept.Experiment != "c" || kept.Accuracy != first.Accuracy {
			t.Fatalf("the result is not kept:\n%s", notes)
		}
	}

	further, notes := run("--seeds", "2", "--resume")
	if further.Experiment != "c-2" || strings.Count(notes, newExperimentNote) != 1 {
		t.Errorf("the further seed starts no new experiment:\n%s", notes)
	}
	requireOutput(t, notes, "trained c-2.control", "trained c-2-seed2.hone")
}

// recordProject writes the archive of a project whose control is trained, and how the release finishes it.
func recordProject(t *testing.T) {
	commit, err := exec.CommandContext(t.Context(), "git", "rev-parse", *releasedCommit).Output()
	noError(t, err)
	record := filepath.Join(promises, "projects", string(commit[:8]))
	binary := cmp.Or(*releasedBinary, honeBinary(t))
	dir := toolProject(t, begunProject)
	noError(t, os.Remove(filepath.Join(dir, "render.py")))

	begin := runCommand(t, dir)
	begin.Path = binary
	begin.Env = append(begin.Env, "STOP_AT=hone")
	output, _ := begin.CombinedOutput()
	requireOutput(t, string(output), "trained c.control", "the training job of c.hone failed")

	// These have the paths of this machine, and each run writes them anew.
	for _, name := range []string{"log", "generator.log", "bin", "python"} {
		noError(t, os.RemoveAll(filepath.Join(dir, ".hone", name)))
	}
	noError(t, pack(record+".tar.zst", dir, "."))
	noError(t, os.WriteFile(record+".json", []byte(finishProject(t, binary, dir)), 0o644))
}

// finishProject runs two seeds, and returns the verdict's figures and the trainings as JSON.
func finishProject(t *testing.T, binary, dir string) string {
	var stderr strings.Builder
	run := runCommand(t, dir, "--seeds", "2", "--output", "json")
	run.Path = binary
	run.Stderr = &stderr
	stdout, err := run.Output()
	if err != nil {
		t.Fatalf("%v\n%s", err, &stderr)
	}

	var ending struct {
		Campaign  string   `json:"campaign"`
		EvalSet   string   `json:"eval_set"`
		Accuracy  float32  `json:"accuracy"`
		Gain      float32  `json:"gain"`
		Trainings []string `json:"printed"`
	}
	noError(t, json.Unmarshal(stdout, &ending))
	for line := range strings.Lines(stderr.String()) {
		if strings.HasPrefix(line, "trained ") || strings.HasPrefix(line, newExperimentNote) {
			ending.Trainings = append(ending.Trainings, strings.TrimSpace(line))
		}
	}

	text, err := json.MarshalIndent(ending, "", " ")
	noError(t, err)
	return string(text) + "\n"
}
