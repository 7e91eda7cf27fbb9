package space_test

import (
	"reflect"
	"testing"

	"pgregory.net/rapid"

	"hone/loop/internal/looptest"
	"hone/loop/space"
)

func TestTheBaseWithinTheTargetHasExactlyTheTargetsScenarios(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := looptest.DrawValid(t, 3, 4)
		floor := rapid.SampledFrom([]float64{0, .2, 1}).Draw(t, "floor")
		target := drawableScenarios(s, space.TargetMarginals(s))

		base := space.BaseWithinTarget(s, floor)

		if got := drawableScenarios(s, base); !reflect.DeepEqual(got, target) {
			t.Fatalf("the base has the scenarios %v, want %v", got, target)
		}
		unrestricted := space.BaseMarginals(s, floor)
		needsNoChange := reflect.DeepEqual(drawableScenarios(s, unrestricted), target)
		if needsNoChange && !reflect.DeepEqual(base, unrestricted) {
			t.Fatalf("the base is %v, want %v, which is within the target already", base, unrestricted)
		}
	})
}

// drawableScenarios returns the keys of the allowed scenarios that have a positive probability.
func drawableScenarios(s *space.Space, marginals []space.Marginal) map[string]bool {
	keys := map[string]bool{}
	for _, x := range looptest.Enumerate(s, marginals) {
		if x.P > 0 && looptest.Allowed(s, x.Codes) {
			keys[looptest.Key(x.Codes)] = true
		}
	}
	return keys
}
