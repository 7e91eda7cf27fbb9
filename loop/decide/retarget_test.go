package decide

import (
	"math"
	"testing"

	"hone/loop/internal/looptest"
	"hone/loop/space"
)

// A round that follows a new target draws its base from it at once, and keeps to its boosts: the
// trust region holds for what evidence asks for, and not for what a person changed (I9).
func TestDecideAfterRetarget(t *testing.T) {
	sp := looptest.OneFactor(60)
	bad := uniformEvidence(60, 300, func(l int) int64 { return []int64{6, 200}[l/59] })
	p := policy()
	first, err := Decide(sp, p, nil, bad, space.Budget{Campaign: "c", Number: 1, Train: 1000}, 1)
	if err != nil {
		t.Fatal(err)
	}

	next := *sp
	next.Version++
	next.Factors = append([]space.Factor(nil), sp.Factors...)
	next.Factors[0].Levels = append([]space.Level(nil), sp.Factors[0].Levels...)
	for l := range next.Factors[0].Levels {
		next.Factors[0].Levels[l].Target = .3 / 59
	}

	next.Factors[0].Levels[0].Target = .7
	second, err := Decide(&next, p, &first, bad, space.Budget{Campaign: "c", Number: 2, Train: 1000}, 1)
	if err != nil {
		t.Fatal(err)
	}

	floor := p.Floor
	if got, want := space.LevelShare(second.Base[0], 0), (1-floor)*.7+floor/60; math.Abs(got-want) > 1e-6 {
		t.Errorf("the base draws the first level with %v, want %v", got, want)
	}
	before, after := boostOf(&first, space.Slice{{Factor: 0, Level: 59}}), boostOf(&second, space.Slice{{Factor: 0, Level: 59}})
	if before == nil || after == nil || after.Share < before.Share/2 {
		t.Errorf("the boost goes from %+v to %+v", before, after)
	}
}
