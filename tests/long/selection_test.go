package long

import (
	"flag"
	"testing"
)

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

// ending records how a test would have ended.
type ending struct {
	testing.TB
	calls []string
}

func (e *ending) Fatalf(string, ...any) { e.calls = append(e.calls, "fail") }
func (e *ending) Skipf(string, ...any)  { e.calls = append(e.calls, "skip") }

func TestATestThatWasAskedForFailsIfSomethingIsMissing(t *testing.T) {
	run := flag.Lookup("test.run").Value
	defer run.Set(run.String())

	for name, c := range map[string]struct{ pattern, ci, want string }{
		"a selected test fails":               {pattern: "TestA", want: "fail"},
		"one of all tests is skipped":         {want: "skip"},
		"CI skips, and then checks its skips": {pattern: "TestA", ci: "1", want: "skip"},
	} {
		t.Setenv("CI", c.ci)
		run.Set(c.pattern)
		e := &ending{TB: t}

		Missing(e, "a program")

		if e.calls[0] != c.want {
			t.Errorf("%s: got %s", name, e.calls[0])
		}
	}
}
