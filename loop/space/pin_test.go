package space_test

import (
	"errors"
	"strings"
	"testing"

	"hone/internal/invalid"
	"hone/loop/internal/looptest"
	"hone/loop/space"
)

// Anything that a pin makes impossible is rejected with its field.
func TestPinRefusals(t *testing.T) {
	for name, test := range map[string]struct {
		spoil   func(s *space.Space)
		field   string
		problem string
	}{
		"no such level":      {func(s *space.Space) { l := 2; s.Factors[1].Pin = &l }, "factors[1].pin", `factor "glove" has no level 2`},
		"negative":           {func(s *space.Space) { l := -1; s.Factors[1].Pin = &l }, "factors[1].pin", "no level -1"},
		"forbidden level":    {func(s *space.Space) { looptest.PinnedSpace(s, "tool", "tE") }, "factors[5].pin", "with tool=tE pinned, the constraints exclude almost every scenario"},
		"forbidden together": {func(s *space.Space) { looptest.PinnedSpace(looptest.PinnedSpace(s, "distance", "far"), "tilt", "left") }, "factors[0].pin", "with distance=far ∧ tilt=left pinned"},
		"protected apart": {func(s *space.Space) {
			looptest.PinnedSpace(s, "glove", "no").Protected = []space.Protected{{Slice: space.Slice{{Factor: 1, Level: 1}}, Share: .1}}
		}, "protected[0].slice", "glove=yes is never generated: the space pins glove=no"},
		"protected absent": {func(s *space.Space) {
			looptest.PinnedSpace(s, "glove", "no").Protected = []space.Protected{{Slice: space.Slice{{Factor: 2, Level: 1}}, Share: .1}}
		}, "protected[0].slice", "glove_colour=black has almost no share"},
	} {
		s := looptest.Rig()
		test.spoil(s)
		var refused *invalid.Error
		if err := s.Validate(); !errors.As(err, &refused) || refused.Field != test.field || !strings.Contains(refused.Problem, test.problem) || refused.Remedy == "" {
			t.Errorf("%s: %v", name, err)
		}
	}

	s := looptest.PinnedSpace(looptest.Rig(), "glove", "no")
	plan := space.EvaluationPlan{Pinned: []space.Pinned{{Slice: space.Slice{{Factor: 1, Level: 1}}, Count: 5}}}
	if err := space.ValidateEvaluationPlan(&plan, s); err == nil {
		t.Error("an evaluation set at another level than the pinned one")
	}
}
