package spec

import (
	"testing"

	"hone/loop/space"
)

func TestAFailureLimitMayNameAClass(t *testing.T) {
	for _, c := range []struct{ factor, slice, label, described string }{
		{"light", "{label: 007}", "007", "label=007"},
		{"light", "{label: defect, light: low}", "defect", "light=low ∧ label=defect"},
		{"label", "{label: low}", "", "label=low"},
	} {
		s, err := ParseSpace([]byte("{name: s, factors: [{name: " + c.factor + ", levels: [low, high]}], " +
			"failure_limits: [{slice: " + c.slice + ", at_most: 0.1}]}"))
		if err != nil {
			t.Fatal(err)
		}
		if limit := s.FailureLimits[0]; limit.Label != c.label || space.DescribeLimited(&s, limit) != c.described {
			t.Errorf("%s: got %+v", c.slice, limit)
		}
	}
}
