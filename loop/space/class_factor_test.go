package space

import (
	"slices"
	"strings"
	"testing"
)

func TestEachPurposeKeepsItsOrderOfClassFactors(t *testing.T) {
	for _, c := range []struct {
		factors, quotaBy string
		want             [3]string // for training, results and statistics
	}{
		{"light", "", [3]string{}},
		{"light class", "", [3]string{"class", "class", "class"}},
		{"light label", "", [3]string{"label", "label", "label"}},
		{"light part", "part", [3]string{"part", "part", "part"}},
		{"light label", "light", [3]string{"light", "label", "light"}},
		{"class label", "", [3]string{"label", "label", "class"}},
	} {
		exists := func(name string) bool { return slices.Contains(strings.Fields(c.factors), name) }
		for use, want := range c.want {
			if got := ClassFactor(ClassUse(use), c.quotaBy, exists); got != want {
				t.Errorf("factors %q, quota_by %q, purpose %d: got %q, want %q", c.factors, c.quotaBy, use, got, want)
			}
		}
	}
}
