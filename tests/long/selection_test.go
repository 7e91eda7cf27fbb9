package long

import "testing"

func TestTheVariableOrAPatternSelectsTheLargestSize(t *testing.T) {
	for _, c := range []struct {
		mode, pattern string
		want          size
	}{
		{"", "", small},
		{"medium", "", medium},
		{"large", "", large},
		{"1", "", large},
		{"all", "", exhaustive},
		{"", "TestA", exhaustive},
		{"medium", "TestA", exhaustive},
	} {
		if got := largestSize(c.mode, c.pattern); got != c.want {
			t.Errorf("HONE_LONG=%q and -run %q give size %d, want %d", c.mode, c.pattern, got, c.want)
		}
	}
}
