package evalfile

import (
	"testing"
)

func TestNoPrintedTableSilentlyReplacesAnother(t *testing.T) {
	const (
		header   = "Class Images Instances Box(P R mAP50): 100% 2/2\n"
		earlier  = header + "all 9 30 1 1 0.1\nSaved\nTest\n"
		first    = "all 9 30 1 1 0.6\nbolt 9 10 1 1 0.9\n"
		rest     = "hex nut 9 10 1 1 0.2\nscrew 9 10 1 1 0.7\n"
		warning  = "plots.py:12: UserWarning: a glyph is missing\n  save(path)\n"
		report   = "precision recall f1-score support\n"
		complete = "all=0.6 " + metrics
	)
	trials := map[string]trial{
		"a warning below the header": {content: earlier + header + warning + first + rest, want: complete, says: "left out"},
		"a warning between rows":     {content: earlier + header + first + warning + rest, want: complete},
		"a warning between borders": {
			content: "| Class | AP50 |\n" + warning + "| bolt | 0.9 |\n| hex_nut | 0.2 |\n" + warning + "| screw | 0.7 |\n",
			want:    metrics,
		},
		"a warning in a report": {
			content: report + "bolt 1 0.9 1 10\n" + warning + "screw 1 0.5 1 6\n",
			want:    "bolt 9/10 screw 3/6",
		},
		"other numbers after it": {content: header + first + rest + "Saved\n0 1 2 3 4 5\n", want: complete},
		"a warning within a row": {content: header + first + "screw 9 10 " + warning, says: `the row of the class "screw"`},
		"no rows":                {content: earlier + header + warning, says: "the table at line 5 has no rows"},
		"rows of another width":  {content: earlier + header + "all 9 30 0.6\n", says: "the table at line 5 has no rows"},
		"another figure":         {content: earlier + "Class F2\nbolt 0.5\nscrew 0.5\n", says: "the table at line 5"},
		"words that settle it": {
			content: "Final\n" + earlier + "Class F2\nbolt 0.5\nscrew 0.5\n",
			change:  printed("Final {table}"),
			want:    "all=0.1",
		},
		"no rows after the words": {
			content: earlier + header + warning + header + first,
			change:  printed("Test {table}"),
			says:    "the table at line 5 has no rows",
		},
		"a redrawn header": {
			content: earlier + replaced(header, "100%", "50%") + warning + header + first + rest,
			change:  printed("Test {table}"),
			want:    complete,
		},
	}
	for name, c := range trials {
		c.file = "output.log"
		c.metric = "map50"
		trials[name] = c
	}
	runTrials(t, trials)
}

func TestTwoPatternsForOneFigureHaveTheSameOrigin(t *testing.T) {
	placeOf := func(pattern string) string {
		results, err := trial{content: "loss 2, final score 0.5\n", metric: "score", change: printed(pattern)}.read(t)
		if err != nil {
			t.Fatal(err)
		}
		defer results.NDJSON.Close()
		return results.Origin[len(results.Name):]
	}

	if place := placeOf("score {score}"); place != placeOf("final score {score}") || place == placeOf("loss {score}") {
		t.Errorf("%q does not identify the figure", place)
	}
}
