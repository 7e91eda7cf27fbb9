package loop

import (
	"testing"

	"hone/loop/internal/looptest"
	"hone/loop/space"
)

// The budget of a round from before it was kept follows from the round.
func TestBudgetOf(t *testing.T) {
	r := looptest.ReplayedRound()
	c := Campaign{Name: "c", Samples: 1000, Rounds: 10, QuotaBy: "shape", Evaluation: space.EvaluationPlan{Target: 10}}
	d := DecidedRound{Round: r}
	if b := d.BudgetOf(&c); b.Train != 100 || b.Number != 2 || b.Campaign != "c" || b.QuotaBy != "shape" || b.Evaluation.Target != 10 {
		t.Errorf("%+v", b)
	}
	d.Budget = &space.Budget{Train: 7}
	if b := d.BudgetOf(&c); b.Train != 7 || b.Number != 0 {
		t.Errorf("%+v", b)
	}
}
