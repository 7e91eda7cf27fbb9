package decide

import (
	"strings"
	"testing"

	"hone/loop/internal/looptest"
	"hone/loop/space"
)

func TestExplain(t *testing.T) {
	s := looptest.Shapes()
	c := space.Component{Slice: looptest.Slice(t, s, "background", "metal", "light", "low"), Share: space.Whole / 8, Quota: 188, Reason: &space.Reason{
		Rows: 120, Failures: 84, Effective: 120, Measured: .7, Rate: .7, Lower: .613, Upper: .775, Lift: 12.34, Prevalence: .02002, Risk: 1, Damping: 1, Value: .2}}
	const plain = "background=metal ∧ light=low fails 70% of the time (84 of 120 rows, 95% interval 61% to 78%), 12.3 times the rate in deployment. It is 2.0% of deployment and gets 12% of the round: 188 samples."
	for name, test := range map[string]struct {
		change func(r *space.Reason)
		want   string
	}{
		"plain":  {func(*space.Reason) {}, plain},
		"risk":   {func(r *space.Reason) { r.Risk = 2.5 }, plain + " Its risk weight is 2.5."},
		"damped": {func(r *space.Reason) { r.Damping = .5 }, plain + " Its share is damped to 50%, as earlier samples of it have not helped."},
		"weights": {func(r *space.Reason) { r.Effective, r.Measured = 63.2, .65 },
			"background=metal ∧ light=low fails 65% of the time (84 of 120 rows, worth 63 of deployment, 95% interval 61% to 78%), 11.5 times the rate in deployment. It is 2.0% of deployment and gets 12% of the round: 188 samples."},
		"metric": {func(r *space.Reason) { r.Loss = &space.Loss{Metric: "error", Unit: "mm", Slice: 14.04, Deployment: 6} },
			strings.Replace(plain, "deployment. It is", "deployment. It has error 14 mm, against error 6 mm in deployment. It is", 1)},
		"tasks":    {func(r *space.Reason) { r.LearnedFrom = []string{"detect", "pose"} }, strings.Replace(plain, "deployment. It is", "deployment. So say detect and pose. It is", 1)},
		"progress": {func(r *space.Reason) { r.Since, r.Progress = 3, .1 }, strings.Replace(plain, "deployment. It is", "deployment. It failed 80% when first boosted in round 3. It is", 1)},
		"cost":     {func(r *space.Reason) { r.Cost = 2.13 }, plain + " A sample of it costs 2.1 times as much as one of the base."},
		"graded": {func(r *space.Reason) { r.Graded = &space.Grade{Unit: "mm", Cap: 40} },
			"background=metal ∧ light=low has a mean severity of 70% (120 rows, 95% interval 61% to 78%), 12.3 times that in deployment; 0% is 0 mm, and 100% 40 mm or worse. 84 of the rows were posted as failures. It is 2.0% of deployment and gets 12% of the round: 188 samples."},
		"graded, before": {func(r *space.Reason) {
			r.Graded, r.Rate, r.Rows, r.Failures = &space.Grade{Best: .9, Cap: .2}, .4, 0, 0
		}, "background=metal ∧ light=low had a mean severity of 40% in versions before the newest, which has no rows of it: 12.3 times that in deployment; 0% is 0.9, and 100% 0.2 or worse. It is 2.0% of deployment and gets 12% of the round: 188 samples."},
		"former": {func(r *space.Reason) { r.Value = 0 }, "background=metal ∧ light=low is no longer among the failing slices; its share is being handed back and is 12% now (188 samples)."},
	} {
		changed, reason := c, *c.Reason
		changed.Reason = &reason
		test.change(&reason)
		if got := explain(s, &changed); got != test.want {
			t.Errorf("%s: %q, want %q", name, got, test.want)
		}
	}

	if got := explain(s, &space.Component{}); got != "" {
		t.Errorf("the base is explained by %q", got)
	}
}

// A slice of which the newest version has no rows does not fail "0% of the time".
func TestExplainWithoutNewRows(t *testing.T) {
	c := &space.Component{Slice: space.Slice{{Factor: 0, Level: 1}}, Reason: &space.Reason{Value: 1, Rate: .4, Lift: 4, Risk: 1, Damping: 1, Since: 2, Progress: .4}}
	got := explain(looptest.OneFactor(3), c)
	if strings.Contains(got, "of 0 rows") || strings.Contains(got, "0% of the time") && !strings.Contains(got, "40% of the time") || strings.Contains(got, "when first boosted") {
		t.Error(got)
	}
}
