package integration

import (
	"encoding/json"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/tests/long"
)

// The demo's project has no generator of its own, so this is also the test of hone night on a fleet.
func TestTheNightlyDemoRefusesAFaultyModelAndFollowsAChange(t *testing.T) {
	long.Large(t)
	t.Parallel()

	dir := filepath.Join(t.TempDir(), "the demo's folder")
	command := exec.Command(honeBinary(t), "demo", "--nightly", "--quick", "--output", "json", "--data", dir)
	p := launch(t, t.ArtifactDir(), "demo", command, nil)
	if code := p.wait(patient(t), t); code != cmdutil.ExitOK {
		t.Fatalf("exit code %d", code)
	}

	var result struct {
		Accuracy        float64
		ControlAccuracy float64 `json:"control_accuracy"`
		Refused         []int   `json:"refused_nights"`
		Guesses         int
		Alerts          []api.Attention
		URL             string
	}
	if err := json.Unmarshal(p.stdout.Bytes(), &result); err != nil {
		t.Fatalf("%v: %s", err, p.stdout.String())
	}

	if result.Accuracy < result.ControlAccuracy+.05 || result.Guesses < 100 {
		t.Errorf("accuracy %.3f with %d guesses, and %.3f at the launch", result.Accuracy, result.Guesses, result.ControlAccuracy)
	}
	if !slices.Contains(result.Refused, 2) {
		t.Errorf("the refused nights are %v, but the second training is faulty", result.Refused)
	}
	if !slices.ContainsFunc(result.Alerts, func(a api.Attention) bool { return a.Rule == api.RulePhotographs }) {
		t.Errorf("no alert reports the backlit photographs: %+v", result.Alerts)
	}
	if !strings.HasSuffix(result.URL, "/loops/parts-nightly") {
		t.Errorf("the demo ends with %s, want the loop's page", result.URL)
	}
}
