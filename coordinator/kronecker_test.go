package coordinator_test

import (
	"fmt"
	"strings"
	"testing"

	"hone/coordinator"
	"hone/coordinator/state"
	"hone/loop"
	"hone/tests/coordinatortest"
)

// numericCampaign creates a campaign of three rounds of 20 samples, in a space with a numeric factor.
func (w *world) numericCampaign() {
	w.T.Helper()
	w.Must("POST", "/v1/spaces", coordinatortest.SpaceDocument+"  - {name: angle, range: [0, 90]}\n")
	w.Must("POST", "/v1/policies", coordinatortest.PolicyDocument)
	w.Must("POST", "/v1/campaigns", "{name: c, space: lab, policy: plain, generator: shapes, samples: 60, "+
		"rounds: 3, learn_from: [{model_line: net}]}")
	w.Settle()
}

// kroneckerStarts finishes the campaign with a current worker, and lists where each round starts in the sequence.
func (w *world) kroneckerStarts() string {
	w.T.Helper()
	ann := w.Join("ann")
	var starts []uint64
	for number := 1; number <= 3; number++ {
		w.Work(ann, "ann")
		w.Train(fmt.Sprint(number))
		w.Pass(coordinator.ReportEvery)
		w.Node.View(func(s *state.State) {
			if round, ok := s.Round("c", number); ok {
				starts = append(starts, round.Decided.Round.Components[0].KroneckerStart)
			}
		})
	}
	return fmt.Sprint(starts)
}

func TestRoundsContinueTheKroneckerSequence(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.numericCampaign()
		if got := w.kroneckerStarts(); got != "[1 21 41]" {
			t.Errorf("the rounds start at %s", got)
		}
	})
}

// C25: the campaign keeps its way of drawing, as one of an earlier release does.
func TestCampaignThatStartsWithAnOlderWorkerNeverUsesKronecker(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.join(loop.Worker{Name: "ann"})
		w.numericCampaign()
		if got := w.kroneckerStarts(); got != "[0 0 0]" {
			t.Errorf("after the worker's upgrade, the rounds start at %s", got)
		}
	})
}

// C25: an older worker would make other scenarios under the same names.
func TestKroneckerRoundsNeedWorkersThatKnowTheSequence(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.numericCampaign()
		if units := w.Next(w.join(loop.Worker{Name: "old"}), 1); len(units) > 0 {
			t.Errorf("the older worker is leased %v", units)
		}
		if c := w.Show("c"); !strings.Contains(c.Waiting, "draws numeric factors jointly") {
			t.Errorf("%s, waits for %q", c.State, c.Waiting)
		}
	})
}

// C25: a fleet that has scaled to zero may return with the release that it had.
func TestANewLeaderExpectsWorkersLikeTheLastOne(t *testing.T) {
	for isUpgraded, want := range map[bool]string{false: "[0 0 0]", true: "[1 21 41]"} {
		inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
			w.join(loop.Worker{Name: "ann"})
			w.join(loop.Worker{Name: "ann", Kronecker: isUpgraded})
			w.Restart()

			w.numericCampaign()

			if got := w.kroneckerStarts(); got != want {
				t.Errorf("the rounds start at %s, want %s", got, want)
			}
		})
	}
}
