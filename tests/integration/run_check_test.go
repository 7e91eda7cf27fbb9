package integration

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hone/cmd/cli/cmdutil"
	"hone/runner"
	"hone/tests/long"
)

func checkOf(t *testing.T, dir string, args ...string) (result runner.CheckResult) {
	t.Helper()
	code, stdout, stderr := runProject(t, dir, append(args, "--check", "--output", "json")...)
	if err := json.Unmarshal([]byte(stdout), &result); code != cmdutil.ExitOK || err != nil {
		t.Fatalf("exit code %d, %v\n%s%s", code, err, stdout, stderr)
	}
	return result
}

func requireNoRun(t *testing.T, dir string) {
	t.Helper()
	for _, name := range strings.Fields("hone-results report.html .hone/history.json .hone/server .hone/samples .hone/check") {
		if exists(filepath.Join(dir, name)) {
			t.Errorf("the check has left %s", name)
		}
	}
}

func TestACheckShowsSamplesAndResultsAndLeavesNothing(t *testing.T) {
	long.Large(t)
	t.Parallel()
	dir := smallProject(t, nil)
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		t.Errorf("the shared server got %s %s", r.Method, r.URL)
	}))
	defer server.Close()

	result := checkOf(t, dir, "--server", server.URL)

	if len(result.Samples) != 3 || result.Generated != 24 || len(result.Warnings) > 0 {
		t.Errorf("got %+v", result)
	}
	if set := result.Results[0]; set.Examples != 100 || set.Metrics["correct"] != 0.8 || !set.HeldOut {
		t.Errorf("got the results %+v", set)
	}
	requireNoRun(t, dir)
}

func TestACheckDoesNotAdviseExtendingItsCampaign(t *testing.T) {
	long.Large(t)
	t.Parallel()

	code, _, stderr := runProject(t, smallProject(t, nil), "--check")

	if code != cmdutil.ExitOK || strings.Contains(stderr, "campaign extend") {
		t.Errorf("exit code %d\n%s", code, stderr)
	}
}

func TestAnInterruptedCheckLeavesNothing(t *testing.T) {
	long.Large(t)
	t.Parallel()
	dir := labelledProject(t, "format: imagefolder", "echo holding >&2; exec tail -f /dev/null", nil)
	check := launchUntil(t, runCommand(t, dir, "--check"), "holding")

	_ = check.cmd.Process.Signal(os.Interrupt) // it fails only if the check has ended
	check.wait(patient(t), t)

	requireNoRun(t, dir)
}

func TestACheckKeepsTheFilesThatATrainerMovesIntoItsResults(t *testing.T) {
	long.Large(t)
	t.Parallel()
	dir := labelledProject(t, "format: imagefolder", "", map[string]string{"train.sh": `mv runs "$2"`, "runs/best.pt": "mine"})

	code, _, stderr := runProject(t, dir, "--check")

	if code == cmdutil.ExitOK || strings.Contains(stderr, "delete ") {
		t.Errorf("without results, got the exit code %d:\n%s", code, stderr)
	}
	inProject(t, dir, "grep -r mine hone-kept")
	requireNoRun(t, dir)
}

func TestACheckWarnsLikeARunAndLeavesItsResultValid(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	dir := labelledProject(t, "", "", map[string]string{
		"campaign.yaml": "{name: c, space: s, generator: g, samples: 48, quota_by: kind}",
		"hone.yaml": `generator: sh say.sh {dir} {count} {kind} {seed} {text=list.txt}
train: date +%N > model.pt; echo {data} right 51/100
outcomes: {held-out: 'right {correct}/{total}'}
format: files
setup: date +%N >> voice.pcm`,
		"say.sh": `for n in $(seq $2); do (cat voice.pcm; echo $4 $n) > "$1/$n.pcm"; echo "$n.pcm word$n" >> "$1/list.txt"; done`,
	})
	first, stderr := verdictOf(t, dir)
	requireOutput(t, stderr, "Sample 3: ")
	requireOutput(t, strings.Join(first.Warnings, " "), "same texts in each call", "near chance")

	requireOutput(t, strings.Join(checkOf(t, dir).Warnings, " "), "same texts in each call")

	if again, stderr := verdictOf(t, dir); !again.Reused || strings.Contains(stderr, "has changed") {
		t.Errorf("the check has outdated the result:\n%s", stderr)
	}
}
