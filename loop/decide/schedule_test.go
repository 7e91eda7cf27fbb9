package decide

import (
	"fmt"
	"testing"

	"hone/loop/internal/looptest"
)

func TestTheScheduleSetsHowFastABoostReachesItsFullShare(t *testing.T) {
	e := darkMetalFails(t, 4000)
	atOnce := []float64{.15, .15, .15, .15}
	for schedule, shareByRound := range map[string][]float64{
		"":                 atOnce,
		ScheduleEvidence:   atOnce,
		ScheduleProgress:   atOnce,
		ScheduleLinear:     {0, .05, .1, .15},
		ScheduleCompetence: {.0015, .0866, .1225, .15}, // a square root
	} {
		t.Run("schedule="+schedule, func(t *testing.T) {
			p := newPolicy()
			p.Curriculum = CurriculumSettings{Schedule: schedule, Rounds: 3}

			for i, want := range shareByRound {
				r := mustDecide(t, looptest.Shapes(), p, nil, e, newBudget(i+1, 1500))

				checkNear(t, fmt.Sprint("share in round ", r.Number), componentShare(r, darkMetal(t)), want, .001)
			}
		})
	}
}
