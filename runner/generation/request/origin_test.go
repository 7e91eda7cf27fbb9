package request

import (
	"testing"

	"hone/api"
)

func TestTheBestArmIsOneThatTheVerdictSupports(t *testing.T) {
	for name, c := range map[string]struct{ hone, bold, before, want string }{
		"the larger gain":            {"better", "better", "", "bold"},
		"a conclusion before a gain": {"better", "undecided", "", "hone"},
		"no conclusion":              {"undecided", "undecided", "", "hone"},
		"the control":                {"worse", "undecided", "", "control"},
		"data that Hone cannot make": {"worse", "worse", "folder", ""},
		"no verdict yet":             {"", "", "", ""},
	} {
		e := api.ExperimentSummary{Arms: []string{"control", "hone"}, Results: []api.ArmSummary{
			{Arm: "hone", Conclusion: c.hone, Gain: 0.1},
			{Arm: "bold", Conclusion: c.bold, Gain: 0.2},
			{Arm: "labels-alone", Conclusion: "better", Gain: 0.3},
		}}
		e.Training.Before = c.before

		arm, _, err := BestArm(&e)

		if arm != c.want || (err != nil) != (c.want == "") {
			t.Errorf("%s: got %q, %v", name, arm, err)
		}
	}
}
