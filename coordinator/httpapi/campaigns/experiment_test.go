package campaigns

import (
	"strings"
	"testing"

	"hone/api"
	"hone/coordinator/httpapi/route/routetest"
	"hone/loop"
)

// The models of an arm are compared with the control's at the same task, by what both were
// evaluated on that was drawn as deployment is.
func TestCompareArms(t *testing.T) {
	campaign := &loop.Campaign{Name: "e.bold", Space: "s", LearnFrom: []loop.LearnFrom{{ModelLine: "net"}}}
	models := func(failed int) []api.ExperimentModel {
		t.Helper()
		n, k := 100.0, float64(failed) // each row is a group
		got, _, err := newestModel(t.Context(), routetest.Tables{"main.spaces": {Rows: [][]any{{"s"}}}, "model_version IN ('1', '2')": {Rows: [][]any{
			{"detect", "mixture", 100, n, n, n, n, n, "2"}, {"detect", "target", 100, n, k, n, k, k, "2"}, {"pose", "target", 100, n, k, n, k, k, "2"},
		}}}, campaign, 0, []string{"'1'", "'2'"}, 7)
		if err != nil {
			t.Fatal(err)
		}
		return got
	}
	e := api.Experiment{Arms: []api.ExperimentArm{{Arm: "control", Requested: 2000, Round: 2, Models: models(40)}, {Arm: "bold", Requested: 3000, Round: 1, Models: models(10)}}}
	compareArms(&e)
	if got := e.Arms[1].Models; len(got) != 2 || got[0].Model != "net@2" || got[0].Rows != 100 || got[0].Yield == nil || got[1].Task != "pose" || got[0].Difference == nil || got[0].Difference.Upper >= 0 {
		t.Errorf("%+v", got)
	}
	if e.Arms[0].Models[0].Difference != nil {
		t.Error("the control is compared with itself")
	}
	want := "bold requests 3,000 samples, and the control 2,000; bold is in round 1, and the control in round 2"
	if got := strings.Join(e.Uneven, "; "); got != want {
		t.Errorf("%s, want %s", got, want)
	}
}
