package integration

import (
	"encoding/json"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hone/api"
	"hone/cli/cmdutil"
	"hone/tests/long"
)

// In the nightly demo, the server reports the model's failures. The model then recovers, and the control does not.
func TestTheNightlyDemoAlertsAndRecovers(t *testing.T) {
	long.Medium(t)
	t.Parallel()

	dir := filepath.Join(t.TempDir(), "demo")
	command := exec.Command(honeBinary(t), "demo", "--nightly", "--quick", "--output", "json", "--data", dir)
	p := launch(t, t.ArtifactDir(), "demo", command, nil)
	if code := p.wait(patient(t), t); code != cmdutil.ExitOK {
		t.Fatalf("exit code %d", code)
	}

	var result struct {
		Accuracy        float64
		ControlAccuracy float64 `json:"control_accuracy"`
		Alerts          []api.Attention
		URL             string
	}
	if err := json.Unmarshal(p.stdout.Bytes(), &result); err != nil {
		t.Fatalf("%v: %s", err, p.stdout.String())
	}

	if result.Accuracy < .94 || result.ControlAccuracy > .9 {
		t.Errorf("accuracy %.3f and %.3f for the control, want at least 0.94 and at most 0.9",
			result.Accuracy, result.ControlAccuracy)
	}
	reportsFailures := func(a api.Attention) bool { return a.Rule == api.RuleFailures && a.ModelLine == "nightly" }
	if !slices.ContainsFunc(result.Alerts, reportsFailures) {
		t.Errorf("no alert reports the model's failures: %+v", result.Alerts)
	}
	if !strings.HasSuffix(result.URL, "/models/nightly?vs=control") {
		t.Errorf("the demo ends with %s, want the history beside the control", result.URL)
	}
}
