package promotion

import (
	"strings"
	"testing"

	"hone/api"
)

// pending marks the last entry as hone night does.
func (h history) pending() history {
	h[len(h)-1].IsPending = true
	return h
}

func TestInProductionIsTheLastModelThatWasDeployedC51(t *testing.T) {
	first := func() history { return history{}.promoted(.8).pending() }
	second := func() history { return first().act(api.LoopDeployed, "m@1").promoted(.9).pending() }
	deployed := func() history { return second().act(api.LoopDeployed, "m@2") }
	failed := func() history { return second().act(api.LoopDeployFailed, "m@2") }
	onPage := func() history {
		return append(deployed(), api.LoopEntry{Action: api.LoopRollback, Model: "m@1", IsRemote: true})
	}
	noFolder := api.LoopEntry{Action: api.LoopDeployFailed, Model: "m@2", Steer: api.Steer{Reason: "no folder"}}

	for name, c := range map[string]struct {
		history                history
		production, undeployed string
	}{
		"the first night is killed":          {first(), "", "m@1"},
		"the first deployment fails":         {first().act(api.LoopDeployFailed, "m@1"), "", "m@1"},
		"a later night is killed":            {second(), "m@1", "m@2"},
		"the deployment succeeds":            {deployed(), "m@2", ""},
		"on_promotion fails":                 {failed(), "m@1", "m@2"},
		"the copy fails":                     {append(second(), noFolder), "m@1", "m@2"},
		"the next deployment fails too":      {failed().promoted(.9).pending().act(api.LoopDeployFailed, "m@3"), "m@1", "m@3"},
		"a further attempt succeeds":         {failed().act(api.LoopDeployed, "m@2"), "m@2", ""},
		"a rollback after the failure fails": {failed().act(api.LoopRollback, "m@1").pending().act(api.LoopDeployFailed, "m@1"), "m@1", ""},
		"the folder loses its model":         {append(deployed(), noFolder), "", "m@2"},
		"a rollback on the page":             {onPage(), "m@2", "m@1"},
		"that rollback fails":                {onPage().act(api.LoopDeployFailed, "m@1"), "m@2", "m@1"},
		"that rollback is deployed":          {onPage().act(api.LoopDeployed, "m@1"), "m@1", ""},
		"0.8 without on_promotion":           {history{}.promoted(.8, .9), "m@2", ""},
		"0.8 with a failure":                 {history{}.promoted(.8, .9).act(api.LoopDeployFailed, "m@2"), "m@1", "m@2"},
	} {
		t.Run(name, func(t *testing.T) {
			nameOf := func(m *api.NightModel) string {
				if m == nil {
					return ""
				}
				return m.Name
			}
			s := Replay(c.history)
			summary := s.Summary("m")
			if nameOf(summary.Production) != c.production || nameOf(summary.Undeployed) != c.undeployed {
				t.Fatalf("in production is %q, and undeployed %q", nameOf(summary.Production), nameOf(summary.Undeployed))
			}
			if c.production != "" && (!strings.HasPrefix(summary.Why, c.production) || summary.Figure.Model != c.production) {
				t.Errorf("the summary says %q, and has the figure of %s", summary.Why, summary.Figure.Model)
			}
			if c.undeployed != "" && len(summary.Steps)+len(s.Problems("m")) == 0 {
				t.Error("nothing asks for the deployment")
			}

			curve := Curve(c.history)
			for _, n := range s.Nights {
				state, _ := s.Fate(n)
				isInProduction := n.Model.Name == c.production
				if (state == InProduction) != isInProduction || (state == Undeployed) != (n.Model.Name == c.undeployed) {
					t.Errorf("%s is %s", n.Model.Name, state)
				}
				if (curve[len(curve)-1].Production == n) != isInProduction {
					t.Errorf("the curve is wrong about %s", n.Model.Name)
				}
			}
		})
	}
}
