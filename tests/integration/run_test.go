package integration

import (
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/runner/experiment"
	"hone/tests/await"
	"hone/tests/long"
)

// smallJob is a training job whose model is right on 60 of 100 held-out examples in the control, and on 80 otherwise.
// If the file hold exists, it waits in Hone's second round, with a child process whose ID it prints.
const smallJob = `import os, subprocess, hone
for round in hone.Client().rounds():
    steered = os.environ["HONE_ARM"] == "hone"
    if steered and round.number == 2 and os.path.exists("hold"):
        child = subprocess.Popen(["sleep", "600"])
        print("holding", child.pid)
        child.wait()
    data = hone.dataset(round.dataset)
    with round.run() as run:
        run.log_scores(data, [row.index for row in data.rows])
        run.log([{"example": n, "correct": n < (80 if steered else 60)} for n in range(100)], eval_set="test")
    print("trained", round.model, "seed", os.environ["HONE_SEED"])
`

const smallGenerator = `import hone
@hone.generator(version="1", outputs=["text.txt"])
def make(draft):
    return {"text.txt": str(draft.seed)}
hone.serve(make)
`

// mayRepeat is the line of a campaign that allows identical samples.
const mayRepeat = "gates: [{media: {may_repeat: true}}]"

// smallProject writes a project into a folder whose path has a space. A change with empty text removes that file.
func smallProject(t *testing.T, changes map[string]string) string {
	t.Helper()
	if _, err := exec.LookPath("python3"); err != nil {
		long.Missing(t, "python3 is not installed")
	}

	files := map[string]string{
		"space.yaml":    "{name: s, factors: [{name: kind, levels: [a, b]}]}",
		"campaign.yaml": "{name: c, space: s, generator: g, samples: 40, rounds: 2, seed: 7}",
		"generator.py":  smallGenerator,
		"train.py":      smallJob,
	}
	maps.Copy(files, changes)
	dir := filepath.Join(t.TempDir(), "my task")
	if err := os.Mkdir(dir, 0o755); err != nil {
		t.Fatal(err)
	}

	for name, text := range files {
		if text != "" {
			writeProjectFile(t, dir, name, text)
		}
	}
	return dir
}

func writeProjectFile(t *testing.T, dir, name, text string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

// runCommand returns `hone run`, with its own server on a free port unless the arguments say otherwise.
func runCommand(t *testing.T, dir string, args ...string) *exec.Cmd {
	t.Helper()
	if !slices.Contains(args, "--server") && !slices.Contains(args, "--listen") {
		args = append(args, "--listen", "127.0.0.1:0")
	}
	cmd := exec.CommandContext(patient(t), honeBinary(t), append([]string{"run", dir}, args...)...)
	cmd.Env = append(os.Environ(), "HONE_SERVER=")
	return cmd
}

func runProject(t *testing.T, dir string, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	cmd := runCommand(t, dir, args...)
	var out, notes strings.Builder
	cmd.Stdout, cmd.Stderr = &out, &notes
	if err := cmd.Run(); cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return cmd.ProcessState.ExitCode(), out.String(), notes.String()
}

// runResult is what scripts read from `hone run --output json`.
type runResult struct {
	Accuracy   float64
	Conclusion string          `json:"conclusion"`
	Metric     string          `json:"metric"`
	Reused     bool            `json:"reused"`
	Findings   []string        `json:"findings"`
	Gain       float64         `json:"gain"`
	Interval   [2]float64      `json:"interval"`
	EvalSet    string          `json:"eval_set"`
	HeldOut    bool            `json:"held_out"`
	Seeds      int             `json:"seeds"`
	Campaign   string          `json:"campaign"`
	Dataset    string          `json:"dataset"`
	Report     string          `json:"report"`
	Warnings   []string        `json:"warnings"`
	Cost       experiment.Cost `json:"cost"`
	Before     any             `json:"before"`
}

func verdictOf(t *testing.T, dir string, args ...string) (result runResult, stderr string) {
	t.Helper()
	code, stdout, stderr := runProject(t, dir, append(args, "--output", "json")...)
	if err := json.Unmarshal([]byte(stdout), &result); code != cmdutil.ExitOK || err != nil {
		t.Fatalf("exit code %d, %v\n%s%s", code, err, stdout, stderr)
	}
	return result, stderr
}

// TestRunStarter: the unchanged starter beats its before on held-out examples, and the report shows the tilt.
func TestRunStarter(t *testing.T) {
	long.Large(t)
	t.Parallel()
	dir := smallProject(t, map[string]string{"space.yaml": "", "campaign.yaml": "", "generator.py": "", "train.py": ""})
	if code, _, stderr := hone(t, "", "init", dir); code != cmdutil.ExitOK {
		t.Fatal(stderr)
	}

	result, stderr := verdictOf(t, dir)
	if result.EvalSet != "held-out" || !result.HeldOut || result.Gain < .02 || strings.Contains(stderr, "Warning") {
		t.Errorf("%+v\n%s", result, stderr)
	}
	if result.Before == nil {
		t.Errorf("the verdict does not compare with before:\n%s", stderr)
	}
	if page, err := os.ReadFile(result.Report); err != nil || !strings.Contains(string(page), `id="tilt"`) {
		t.Errorf("the report has no tilt (%v)", err)
	}
}

// TestRunResumesAndRepeats: a run that is stopped in any way leaves no process, and the next one goes on from there.
func TestRunResumesAndRepeats(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	dir := smallProject(t, map[string]string{"hold": "yes", "hone.yaml": "ignore: [hold]"})
	for _, signal := range []syscall.Signal{syscall.SIGINT, syscall.SIGKILL} {
		holding := make(chan int, 1)
		p := launch(t, t.TempDir(), "run", runCommand(t, dir), func(line string) {
			if text, ok := strings.CutPrefix(line, "holding "); ok {
				pid, _ := strconv.Atoi(text)
				holding <- pid
			}
		})

		var child int
		select {
		case child = <-holding:
		case <-p.done:
			t.Fatalf("exit code %d before the second round", p.code)
		}

		if code, _, stderr := runProject(t, dir); code != cmdutil.ExitConflict || !strings.Contains(stderr, "another hone run") {
			t.Errorf("a second run: exit code %d, %s", code, stderr)
		}
		if err := p.cmd.Process.Signal(signal); err != nil {
			t.Fatal(err)
		}
		if code := p.wait(patient(t), t); signal == syscall.SIGINT && code != cmdutil.ExitInterrupted {
			t.Errorf("exit code %d after Ctrl-C", code)
		}
		awaitExit(t, child)
	}
	if err := os.Remove(filepath.Join(dir, "hold")); err != nil {
		t.Fatal(err)
	}
	code, stdout, stderr := runProject(t, dir)
	if code != cmdutil.ExitOK || strings.Contains(stderr, "trained c.control") || !strings.Contains(stderr, "trained c.hone@2 seed 7") ||
		!strings.Contains(stdout, "different invocations") ||
		!strings.HasSuffix(stdout, "\nHone 80.0 %, control 60.0 %: +20.0 points on 100 held-out examples. Verdict after 1 seed: undecided"+
			" (not compared with the data that you had before)\n") {
		t.Fatalf("exit code %d\n%s%s", code, stdout, stderr)
	}

	result, stderr := verdictOf(t, dir, "--seeds", "2")
	if result.Seeds != 2 || strings.Count(stderr, "trained c-seed2.") != 4 || strings.Count(stderr, "seed 8") != 4 || strings.Contains(stderr, "seed 7") {
		t.Errorf("a second seed: %+v\n%s", result, stderr)
	}

	writeProjectFile(t, dir, "results.json", "{}") // an output is not an edit
	if result, stderr = verdictOf(t, dir); result.Campaign != "c.hone" || !result.Reused || result.Seeds != 2 || strings.Contains(stderr, "trained") {
		t.Errorf("an unchanged project: %+v\n%s", result, stderr)
	}
	writeProjectFile(t, dir, "train.py", strings.Replace(smallJob, "80 if", "70 if", 1))
	if result, _ = verdictOf(t, dir, "--resume"); result.Campaign != "c.hone" || !strings.Contains(fmt.Sprint(result.Warnings), "edited") {
		t.Errorf("--resume: %+v", result)
	}
	writeProjectFile(t, dir, "train.py", smallJob)
	result, _ = verdictOf(t, dir, "--seeds", "2")
	if page, _ := os.ReadFile(result.Report); !strings.Contains(string(page), "was edited after") || !strings.Contains(string(page), "c-seed2.hone") {
		t.Errorf("after the edit was undone, the report lacks the warning or the seeds: %+v", result)
	}
	writeProjectFile(t, dir, "train.py", strings.Replace(smallJob, "80 if", "70 if", 1))
	writeProjectFile(t, dir, "space.yaml", "{name: s, factors: [{name: kind, levels: [a, b, c]}]}")
	if result, _ = verdictOf(t, dir); result.Campaign != "c-2.hone" || fmt.Sprintf("%.3f", result.Gain) != "0.100" {
		t.Errorf("an edited project: %+v", result)
	}
}

// awaitExit waits until a process that is not the test's child has exited.
func awaitExit(t *testing.T, pid int) {
	t.Helper()
	await.For(t, fmt.Sprint("the end of process ", pid), func() error {
		stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
		isZombie := strings.Contains(string(stat), ") Z ")
		return await.That(syscall.Kill(pid, 0) != nil || isZombie, string(stat))
	})
}

// TestRunOnASharedServer: two projects of the same name get their own campaigns, and one generator if their files are
// equal. A project without a training job ends with its dataset, after its setup has run against the server.
func TestRunOnASharedServer(t *testing.T) {
	long.Large(t)
	t.Parallel()
	address := startServerOn(t, t.TempDir())
	client := api.New(address)

	for _, want := range []string{"c.hone", "c-2.hone"} {
		if result, _ := verdictOf(t, smallProject(t, nil), "--server", address); result.Campaign != want || result.EvalSet != "test" {
			t.Errorf("%+v, want campaign %s", result, want)
		}
	}

	first, err := client.Campaign(t.Context(), "c.control")
	second, _ := client.Campaign(t.Context(), "c-2.control")
	if err != nil || !strings.HasPrefix(first.Policy, "run.target.") || first.Committed != 40 || first.Generator != second.Generator || !strings.HasPrefix(first.Generator, "g.") {
		t.Errorf("%+v, %v; the other project's generator is %s", first, err, second.Generator)
	}
	if _, stdout, _ := hone(t, "", "--server", address, "report", "c.hone", "--output", "json"); !strings.Contains(stdout, "c.hone 80.0 %, c.control 60.0 %") {
		t.Errorf("the report of an arm lacks the verdict: %.300s", stdout)
	}

	dir := smallProject(t, map[string]string{"train.py": "", "hone.yaml": "setup: hone campaign list > seen",
		"campaign.yaml": "{name: batch, space: s, generator: g, make: [{count: 5}]}"})
	result, _ := verdictOf(t, dir, "--server", address)
	if seen, _ := os.ReadFile(filepath.Join(dir, "seen")); result.Dataset != "batch@1" || !strings.Contains(string(seen), "c-2.control") {
		t.Errorf("%+v; the setup saw %q", result, seen)
	}
}

// TestRunFailures: each failure ends the run with its cause, and without a result.
func TestRunFailures(t *testing.T) {
	long.Large(t)
	t.Parallel()
	busy, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}

	t.Cleanup(func() { busy.Close() })
	generator := func(line string) string {
		return strings.Replace(smallGenerator, "    return", "    "+line+"\n    return", 1)
	}
	for name, c := range map[string]struct {
		file, text string
		args, want []string
	}{
		"no campaign":         {"campaign.yaml", "", nil, []string{"my task/campaign.yaml", "hone init"}},
		"no generator":        {"generator.py", "", nil, []string{"there is no generator", "hone.yaml"}},
		"no training job":     {"train.py", "", nil, []string{"there is no training job"}},
		"failing setup":       {"hone.yaml", "setup: |\n  echo no data; false\n  true", nil, []string{"the setup failed", "no data"}},
		"busy port":           {"hold", "", []string{"--listen", busy.Addr().String()}, []string{"is in use"}},
		"generator's package": {"generator.py", "import nonsuch", nil, []string{"No module named 'nonsuch'", "-m pip install"}},
		"generator raises":    {"generator.py", generator("1 / 0"), nil, []string{"Traceback", "ZeroDivisionError"}},
		"one level raises":    {"generator.py", generator(`assert draft.scenario["kind"] == "a", "no b"`), nil, []string{"Traceback", "AssertionError: no b"}},
		"generator exits":     {"generator.py", generator("import os; os._exit(3)"), nil, []string{"exit status 3"}},
		"job's package":       {"train.py", "import nonsuch", nil, []string{"Traceback", "-m pip install"}},
		"job posts nothing":   {"train.py", "pass", nil, []string{"exited without posting a model for round 1"}},
		"job stops early":     {"train.py", smallJob + "    break\n", nil, []string{"exited without posting a model for round 2"}},
		"edit during the run": {"train.py", smallJob + "open('generator.py', 'a').write('#')", nil, []string{"generator.py was edited during the run"}},
		"pinned version":      {"campaign.yaml", "{name: c, space: s, generator: g@2, samples: 4}", nil, []string{"needs version 2 of the generator"}},
		"job only scores":     {"train.py", strings.Replace(smallJob, "run.log([", "# run.log([", 1), nil, []string{"there is no verdict"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			code, stdout, stderr := runProject(t, smallProject(t, map[string]string{c.file: c.text}), c.args...)
			for _, want := range c.want {
				if code == cmdutil.ExitOK || stdout != "" || !strings.Contains(stderr, want) {
					t.Errorf("exit code %d, want %q in\n%s%s", code, want, stdout, stderr)
				}
			}
		})
	}
}
