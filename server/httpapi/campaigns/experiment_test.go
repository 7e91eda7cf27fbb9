package campaigns

import (
	"strings"
	"testing"

	"hone/api"
)

// Differences in size and progress confound a comparison, and are listed.
func TestCompareArms(t *testing.T) {
	e := api.Experiment{Arms: []api.ExperimentArm{{Arm: "control", Requested: 2000, Round: 2}, {Arm: "bold", Requested: 3000, Round: 1}}}
	compareArms(&e)
	want := "bold requests 3,000 samples, and the control 2,000; bold is in round 1, and the control in round 2"
	if got := strings.Join(e.Uneven, "; "); got != want {
		t.Errorf("%s, want %s", got, want)
	}
}
