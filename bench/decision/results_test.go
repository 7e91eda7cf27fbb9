package decision

import (
	"encoding/xml"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hone/bench/measure"
	"hone/loop/decide"
	"hone/tests/long"
)

// TestResults: a section is rewritten and those of other parts are unchanged; the plot is XML and has a line per
// strategy and world.
func TestResults(t *testing.T) {
	long.Large(t)
	o := small(t)
	o.strategies = []string{decide.StrategyHone, decide.StrategyTarget}
	o.seeds, o.rounds, o.maxRounds = 1, 2, 2
	measures, err := samples{}.run(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}

	to := filepath.Join(t.TempDir(), "RESULTS.md")
	if err := os.WriteFile(to, []byte("# Title\n\nIntroduction.\n\n## samples\n\nProse.\n\n"+commandPrefix+"old`\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := writeResults(to, map[string][]measure.Measure{"determinism": {measure.Measure{Name: "determinism/a", Value: 3}.WithGoal(false, "0")}}, o); err != nil {
		t.Fatal(err)
	}

	for range 2 {
		if err := writeResults(to, map[string][]measure.Measure{"samples": measures}, o); err != nil {
			t.Fatal(err)
		}
	}

	b, err := os.ReadFile(to)
	if err != nil {
		t.Fatal(err)
	}

	for what, n := range map[string]int{"\n## ": 2, "| a | 3 |": 1, "| goal |": 0, "# Title\n\nIntroduction.\n": 1, "## samples\n\nProse.\n\n`go run": 1, "(RESULTS.svg)": 1, "| gas sensor |": 1, "| target |": 2} {
		if got := strings.Count(string(b), what); got != n {
			t.Errorf("%q stands there %d times, want %d:\n%s", what, got, n, b)
		}
	}

	file, err := os.Open(strings.TrimSuffix(to, ".md") + ".svg")
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()

	lines := 0
	for d := xml.NewDecoder(file); ; {
		token, err := d.Token()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		if start, ok := token.(xml.StartElement); ok && start.Name.Local == "title" {
			lines++
		}
	}

	if lines != 2*3 {
		t.Errorf("the plot has %d lines, want 3 in each of two worlds", lines)
	}
}
