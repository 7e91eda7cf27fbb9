package program

import (
	"strings"
	"testing"
)

func TestAFailedCallNamesItsFactors(t *testing.T) {
	for command, want := range map[string]string{
		`exit 3; {dir}`: "light=low, seed=1000",
		`: {dir}`:       "the sample has distance=7.5",
		`test {light} = low || exit 3; : > {dir}/a.txt`: "the sample has distance=2.5",
		`: {scenarios} > {dir}/1/a.txt; exit 3`:         "with a file has distance=2.5",
		`: {scenarios} > {dir}/0/a.txt; exit 3`:         "seed=1000; the next has distance=2.5",
	} {
		_, err := makeUnit(t.Context(), openScript(t, command), scriptUnit())
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", command, err, want)
		}
	}
}

func TestAFailedCallThatWritesATableNamesNoScenario(t *testing.T) {
	_, err := makeUnit(t.Context(), openScript(t, `cp {scenarios} {dir}/rows.csv; exit 3`), scriptUnit())
	if err == nil || strings.Contains(err.Error(), "seed=") {
		t.Errorf("got %v", err)
	}
}

func TestAFailedProgramNamesTheFactorsOfItsSample(t *testing.T) {
	for mode, want := range map[string]string{
		"one sample fails": "the sample has distance=2.5",
		"dies":             "the first unanswered sample has distance=",
	} {
		_, err := makeUnit(t.Context(), open(t, newProgram(t, mode)), someUnit(8, 4))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", mode, err, want)
		}
	}
}
