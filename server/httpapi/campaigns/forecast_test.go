package campaigns

import (
	"encoding/json"
	"fmt"
	"testing"

	"hone/coordinator/state"
	"hone/loop"
	"hone/loop/sample"
	"hone/loop/space"
	"hone/server/httpapi/route/routetest"
)

func forecastSpace() *loop.Space {
	return &loop.Space{Name: "s", Factors: []loop.Factor{
		{Name: "light", Levels: []loop.Level{{Name: "low"}, {Name: "it's day"}}},
		{Name: "angle", Kind: space.Numeric, Levels: []loop.Level{{Name: "0..10", High: 10}}},
	}}
}

func TestBoostedSlices(t *testing.T) {
	low, day, angle := loop.Slice{{Factor: 0, Level: 0}}, loop.Slice{{Factor: 0, Level: 1}}, loop.Slice{{Factor: 1, Level: 0}}
	component := func(slice loop.Slice, quota uint64) space.Component {
		return space.Component{Slice: slice, Quota: quota}
	}
	rounds := []state.Round{
		{Decided: &loop.DecidedRound{Round: loop.Round{Components: []space.Component{component(nil, 50), component(low, 40), component(angle, 10)}}}},
		{Decided: &loop.DecidedRound{Round: loop.Round{
			Components: []space.Component{component(nil, 80), component(day, 20), {Domain: sample.Evaluation, Slice: loop.Slice{{Factor: 0, Level: 0}, {Factor: 1, Level: 0}}, Quota: 99}},
			Memory:     space.Memory{Slices: []space.Remembered{{Slice: low}, {Slice: angle, Quarantined: true}}},
		}}},
	}
	if got := fmt.Sprint(Boosted(rounds)); got != fmt.Sprint([]loop.Slice{day, angle, low}) {
		t.Errorf("got %v: first what the latest round boosts or quarantines, then by what was spent", got)
	}
	if got := Boosted(nil); len(got) != 0 {
		t.Errorf("of no round: %v", got)
	}
}

var (
	curveColumns       = []string{"curve", "model_version", "rows", "groups", "failures"}
	sampleCountColumns = []string{"slice", "model_version", "samples", "in_latest_round"}
)

// Samples accumulate over versions. The overall curve uses the target's rows, or all rows if there are none. Versions
// that were not requested are omitted.
func TestCurves(t *testing.T) {
	n := func(i int) json.Number { return json.Number(fmt.Sprint(i)) }
	o := &campaignSnapshot{campaign: &loop.Campaign{Name: "c", LearnFrom: []loop.LearnFrom{{ModelLine: "m", EvalSet: "e"}}}, space: forecastSpace(),
		sealed: map[string][]string{"m": {"1", "2", "3"}}, slices: []loop.Slice{nil, {{Factor: 0, Level: 1}, {Factor: 1, Level: 0}}}, sequence: 7, extraSamples: forecastSamples}
	k := newLearningCurves(o, 0)
	err := k.load(t.Context(), routetest.Tables{
		"FILTER (failed)": {Columns: curveColumns, Rows: [][]any{
			{n(1), "1", n(40), n(40), n(20)}, {n(1), "3", n(40), n(40), n(8)}, {n(1), "9", n(40), n(40), n(8)},
			{n(2), "1", n(500), n(500), n(50)}, {n(2), "2", n(500), n(500), n(40)}, {n(2), "3", n(500), n(400), n(30)}}},
		"ASOF": {Columns: sampleCountColumns, Rows: [][]any{
			{n(0), "1", n(1000), n(0)}, {n(0), "2", n(1000), n(0)}, {n(0), "3", n(1000), n(0)}, {n(0), nil, n(500), n(500)},
			{n(1), "1", n(10), n(0)}, {n(1), "3", n(30), n(0)}, {n(1), nil, n(50), n(50)}}},
	}, "s")
	if err != nil {
		t.Fatal(err)
	}

	all, slice := k.forecast(0), k.forecast(1)
	if got := fmt.Sprint(all.Curve); got != "[{1 1000 500 500 50} {2 2000 500 500 40} {3 3000 500 400 30}]" || all.More != 1000 || all.Now == nil {
		t.Errorf("everything: %+v", all)
	}
	if got := fmt.Sprint(slice.Curve); got != "[{1 10 40 40 20} {2 10 0 0 0} {3 40 40 40 8}]" || slice.More != 100 || slice.Samples != 40 {
		t.Errorf("the slice: %+v", slice)
	}
	if o.sampling = NewSampling(sampleBudget+1, 100); slice.Estimated || k.forecast(0).Estimated || !k.forecast(1).Estimated {
		t.Error("only the slices of a large campaign are estimated")
	}
	if slice.Outlook != loop.Unclear || slice.Now != nil {
		t.Errorf("two versions with rows are no curve: %+v", slice)
	}
}
