package decide

import (
	"strings"
	"testing"

	"hone/loop/internal/looptest"
	"hone/loop/space"
)

// These sentences are stored in rounds, so their wording must not change (I4).
func TestABoostIsExplainedByEveryPartOfItsReason(t *testing.T) {
	const (
		slice = "background=metal ∧ light=low "
		rate  = slice + "fails 70% of the time (84 of 120 rows, 95% interval 61% to 78%), " +
			"12.3 times the rate in deployment."
		share = " It is 2.0% of deployment and gets 12% of the round: 188 samples."
	)
	for name, c := range map[string]struct {
		change func(r *space.Reason)
		want   string
	}{
		"only failures": {
			func(*space.Reason) {},
			rate + share,
		},
		"a risk weight": {
			func(r *space.Reason) { r.Risk = 2.5 },
			rate + share + " Its risk weight is 2.5.",
		},
		"damping": {
			func(r *space.Reason) { r.Damping = .5 },
			rate + share + " Its share is damped to 50%, as earlier samples of it have not helped.",
		},
		"a cost": {
			func(r *space.Reason) { r.Cost = 2.13 },
			rate + share + " A sample of it costs 2.1 times as much as one of the base.",
		},
		"importance weights": {
			func(r *space.Reason) {
				r.Effective = 63.2
				r.Measured = .65
			},
			slice + "fails 65% of the time (84 of 120 rows, worth 63 of deployment, 95% interval 61% to 78%), " +
				"11.5 times the rate in deployment." + share,
		},
		"a metric": {
			func(r *space.Reason) { r.Loss = &space.Loss{Metric: "error", Unit: "mm", Slice: 14.04, Deployment: 6} },
			rate + " It has error 14 mm, against error 6 mm in deployment." + share,
		},
		"several objectives": {
			func(r *space.Reason) { r.LearnedFrom = []string{"detect", "pose"} },
			rate + " So say detect and pose." + share,
		},
		"progress": {
			func(r *space.Reason) {
				r.Since = 3
				r.Progress = .1
			},
			rate + " It failed 80% when first boosted in round 3." + share,
		},
		"severities": {
			func(r *space.Reason) { r.Graded = &space.Grade{Unit: "mm", Cap: 40} },
			slice + "has a mean severity of 70% (120 rows, 95% interval 61% to 78%), 12.3 times that in deployment; " +
				"0% is 0 mm, and 100% 40 mm or worse. 84 of the rows were posted as failures." + share,
		},
		"severities of earlier versions only": {
			func(r *space.Reason) {
				r.Graded = &space.Grade{Best: .9, Cap: .2}
				r.Rate = .4
				r.Rows = 0
				r.Failures = 0
			},
			slice + "had a mean severity of 40% in versions before the newest, which has no rows of it: " +
				"12.3 times that in deployment; 0% is 0.9, and 100% 0.2 or worse." + share,
		},
		"a slice that no longer fails": {
			func(r *space.Reason) { r.Value = 0 },
			slice + "is no longer among the failing slices; " +
				"its share is being handed back and is 12% now (188 samples).",
		},
	} {
		t.Run(name, func(t *testing.T) {
			reason := &space.Reason{
				Rows:       120,
				Failures:   84,
				Effective:  120,
				Measured:   .7,
				Rate:       .7,
				Lower:      .613,
				Upper:      .775,
				Lift:       12.34,
				Prevalence: .02002,
				Risk:       1,
				Damping:    1,
				Value:      .2,
			}
			c.change(reason)
			boost := &space.Component{Slice: darkMetal(t), Share: space.Whole / 8, Quota: 188, Reason: reason}

			checkEqual(t, "sentence", explain(looptest.Shapes(), boost), c.want)
		})
	}
}

func TestTheBaseHasNoExplanation(t *testing.T) {
	checkEqual(t, "sentence", explain(looptest.Shapes(), &space.Component{}), "")
}

func TestAnExplanationInventsNoRateIfTheNewestVersionHasNoRows(t *testing.T) {
	reason := &space.Reason{Value: 1, Rate: .4, Lift: 4, Risk: 1, Damping: 1, Since: 2, Progress: .4}

	got := explain(looptest.OneFactor(3), &space.Component{Slice: levelSlice(0, 1), Reason: reason})

	countsNoRows := strings.Contains(got, "of 0 rows")
	claimsNoFailures := strings.Contains(got, "0% of the time") && !strings.Contains(got, "40% of the time")
	claimsProgress := strings.Contains(got, "when first boosted")
	if countsNoRows || claimsNoFailures || claimsProgress {
		t.Errorf("got %q, want only the rate of earlier versions", got)
	}
}

func TestASliceWithFewNewRowsIsExplainedByAllRecentVersions(t *testing.T) {
	s := looptest.OneFactor(3)
	reason := &space.Reason{Value: 1, Rows: 3, Failures: 1, Effective: 3, Measured: .33, Support: 41, Rate: .6, Lift: 6}
	boost := &space.Component{Slice: levelSlice(0, 1), Reason: reason}

	checkContains(t, explain(s, boost),
		"fails 60% of the time in the recent model versions (41 weighted rows; the newest fails 1 of 3), 6.0 times")
}

func TestAQuarantineWithoutSamplesIsExplainedWithoutATrickle(t *testing.T) {
	s := looptest.OneFactor(3)
	part := &space.Component{Slice: levelSlice(0, 1), Share: space.Whole / 500, Reason: &space.Reason{Until: 9}}

	checkContains(t, explain(s, part), "until round 9, when it is tried again", "less than one sample")
}
