package integration

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hone/cmd/cli/cmdutil"
	"hone/tests/long"
)

// interruptRun presses Ctrl-C when the small job holds, and returns all that the run has printed.
func interruptRun(t *testing.T, dir string, args ...string) string {
	t.Helper()
	cmd := runCommand(t, dir, args...)
	lines := make(chan string, 1000)
	p := launch(t, t.TempDir(), "run", cmd, func(line string) {
		lines <- line
		if strings.HasPrefix(line, "holding ") {
			_ = cmd.Process.Signal(os.Interrupt) // it fails only if the run has ended
		}
	})

	code := p.wait(patient(t), t)
	close(lines)
	var output strings.Builder
	for line := range lines {
		output.WriteString(line + "\n")
	}
	if code != cmdutil.ExitInterrupted || p.stdout.String() != "" {
		t.Fatalf("exit code %d\n%s", code, output.String())
	}
	return output.String()
}

func TestAfterCtrlCTheFinishedSeedsHaveAReport(t *testing.T) {
	long.Large(t)
	t.Parallel()
	job := strings.Replace(smallJob, "if steered and", `if steered and os.environ["HONE_SEED"] == "8" and`, 1)
	dir := smallProject(t, map[string]string{"train.py": job, "hold": "yes", "hone.yaml": "ignore: [hold]"})
	report := filepath.Join(dir, "report.html")

	output := interruptRun(t, dir, "--seeds", "2")

	requireOutput(t, output, "The report of 1 finished seed is in "+report, "Repeat the command to resume.")
	page, _ := os.ReadFile(report)
	requireOutput(t, string(page), "not done (interrupted)", "of 1 of 2 seeds", "<code>hone run --seeds 2</code>")
	if exists(filepath.Join(dir, "hone-results/c.hone/verdict.json")) {
		t.Error("an unfinished run has left verdict.json")
	}

	inProject(t, dir, "rm hold")
	if result, stderr := verdictOf(t, dir, "--seeds", "2"); result.Campaign != "c.hone" || result.Seeds != 2 {
		t.Errorf("the next run did not resume: %+v\n%s", result, stderr)
	}
}

func TestAfterCtrlCInTheFirstSeedThereIsNoReport(t *testing.T) {
	long.Large(t)
	t.Parallel()
	dir := smallProject(t, map[string]string{"hold": "yes"})

	output := interruptRun(t, dir)

	requireOutput(t, output, "No seed has finished", "Repeat the command to resume.")
	if exists(filepath.Join(dir, "report.html")) {
		t.Error("there is a report")
	}
}

func TestARunEndsWithAFewLinesAndTheReportHasTheRest(t *testing.T) {
	long.Large(t)
	t.Parallel()
	dir := smallProject(t, nil)

	_, stdout, stderr := runProject(t, dir)

	requireOutput(t, stdout, "It is undecided whether", "Next: ", filepath.Join(dir, "report.html"))
	if lines := strings.Count(stdout, "\n"); lines > 16 || strings.Contains(stdout, "hone-results") {
		t.Errorf("the closing text has %d lines:\n%s%s", lines, stdout, stderr)
	}
	page, _ := os.ReadFile(filepath.Join(dir, "report.html"))
	requireOutput(t, string(page), "took: ", "to export: ", "hone make --from c", "Paired by example")
}
