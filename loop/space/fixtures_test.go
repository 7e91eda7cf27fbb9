package space_test

import (
	"testing"

	"hone/loop/internal/looptest"
	"hone/loop/space"
)

func TestFixturesAreValid(t *testing.T) {
	for _, s := range []*space.Space{looptest.Shapes(), looptest.Rig()} {
		if err := s.Validate(); err != nil {
			t.Errorf("%s: %v", s.Name, err)
		}
	}
	// The eight unconditional factors have the demo's 460,800 combinations; the
	// occluder has four sides where there is one.
	if got, want := looptest.Shapes().Size(), 460_800.0/4*(1+3*4); got != want {
		t.Errorf("shapes has %v combinations, want %v", got, want)
	}
}
