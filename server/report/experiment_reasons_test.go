package report

import (
	"strings"
	"testing"

	"hone/api"
	"hone/loop"
)

func TestTheReasonsSayHowCertainAVerdictIsAndWhatSteeringChanged(t *testing.T) {
	runs := []api.PairedRun{{Gain: 0.1}, {Gain: 0.2}, {Gain: -0.1}}
	light := []api.LevelShares{{Level: "low", Share: 0.8, Control: 0.5}, {Level: "high", Share: 0.2, Control: 0.5}}
	shifts := []api.FactorShift{
		{Factor: "light", Levels: light},
		{Factor: "part", Levels: []api.LevelShares{{Level: "nut", Share: 0.51, Control: 0.5}}},
	}
	steering := []api.Steering{{Sentence: "The photographs steered round 2."}}

	for name, c := range map[string]struct {
		verdict api.Verdict
		want    string
	}{
		"a small shift is not named": {
			api.Verdict{Conclusion: "better", Seeds: 3, Runs: runs, Steering: steering, Shifts: shifts},
			"Hone's model was ahead in 2 of 3 seeds, and the gain is unlikely to be chance. " +
				"The photographs steered round 2. Hone generated more samples whose light is low.",
		},
		"a shift without steering is not named": {
			api.Verdict{Conclusion: "undecided", HeldOut: true, HasInterval: true, Seeds: 3, Runs: runs, Shifts: shifts},
			"Hone's model was ahead in 2 of 3 seeds, but the difference may be chance.",
		},
		"too few seeds": {
			api.Verdict{Conclusion: "undecided", HeldOut: true, Seeds: 1, Runs: runs[:1]},
			"Models vary from one training to the next, so a verdict needs at least three seeds.",
		},
		"seeds do not help without held-out examples": {
			api.Verdict{Conclusion: "undecided", Seeds: 1, Runs: runs[:1]},
			"",
		},
	} {
		c.verdict.Arm = "hone"
		e := Experiment{Verdict: &c.verdict, space: &loop.Space{}}

		if got := strings.Join(e.Reasons(), " "); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
