package leader

import (
	"testing"
	"time"

	"hone/loop"
)

// I4: the budgets of other campaigns must not change.
func TestOnlyACampaignThatFollowsDeploymentForgets(t *testing.T) {
	s := &loop.Space{Name: "s"}
	for _, c := range []struct {
		follows            bool
		tiltBy             string
		forget, byLikeness bool
	}{
		{follows: false},
		{follows: false, tiltBy: loop.LikenessGate},
		{follows: true, forget: true},
		{follows: true, tiltBy: "quality.score", forget: true},
		{follows: true, tiltBy: loop.LikenessGate, forget: true, byLikeness: true},
	} {
		campaign := &loop.Campaign{Samples: 10, Rounds: 2, FollowDeployment: c.follows, TiltBy: c.tiltBy}

		b := NewPlanner(campaign, s, time.Time{}).Next()

		if b.Forget != c.forget || b.TiltsByLikeness != c.byLikeness {
			t.Errorf("%+v: got Forget %v and TiltsByLikeness %v", c, b.Forget, b.TiltsByLikeness)
		}
	}
}
