package evalfile

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hone/api/spec"
	"hone/dataset/files/summary"
	"hone/dataset/files/tablefile"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/aggregate"
)

// trial is a file that a project's training has left, and what the reader must make of it.
type trial struct {
	file, content string
	// metric is the verdict's metric of the whole set, or "" for accuracy. factor defaults to part.
	metric, factor string
	// classes are those of {data}, by default bolt, hex_nut and screw. format defaults to imagefolder.
	classes []string
	format  string
	rename  []string
	// truth has the files of the ground truth.
	truth map[string]string
	// change edits the options.
	change func(*Options)

	// want is the text of describe. Without it, the reader must fail. says is a part of its error or its remarks.
	want, says string
	// warns is a part of a warning. Without it, there must be none.
	warns string
}

func writeFile(t *testing.T, path, content string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(content), 0o644); err != nil {
		t.Fatal(err)
	}
}

func (c trial) read(t *testing.T) (*Results, error) {
	t.Helper()
	if c.classes == nil {
		c.classes = []string{"bolt", "hex_nut", "screw"}
	}
	factor := cmp.Or(c.factor, "part")
	levels, _ := json.Marshal(c.classes)
	document := fmt.Sprintf("name: s\nfactors: [{name: %s, levels: %s}, {name: light, levels: [day, night]}]\n", factor, levels)
	if c.metric != "" {
		document += fmt.Sprintf(
			"tasks: [{name: t, metrics: [{name: %s, better: higher}], verdict: {metric: %[1]s, whole_set: true}}]", c.metric)
	}
	space, err := spec.ParseSpace([]byte(document))
	if err != nil {
		t.Fatal(err)
	}

	dir := t.TempDir()
	options := Options{
		Output:  filepath.Join(dir, "rows.ndjson"),
		Table:   tablefile.ReadOptions{Rename: c.rename, RenameReplaces: true},
		Columns: tablefile.OutcomeNames{Space: &space, Metrics: space.Metrics(), IgnoreUnmatched: true, KeepClasses: true},
		Training: &Training{
			Format:      cmp.Or(c.format, "imagefolder"),
			Classes:     summary.InOrder("", c.classes).Classes,
			ClassFactor: factor,
			Sample: func(file string) (loop.Digest, loop.Place, bool) {
				return loop.Digest{1}, loop.Place{Round: 2, Index: 7}, filepath.Base(file) == "key.png"
			},
		},
	}
	for name, content := range c.truth {
		options.GroundTruth = filepath.Join(dir, "real")
		writeFile(t, filepath.Join(options.GroundTruth, name), content)
	}
	if c.change != nil {
		c.change(&options)
	}

	path := filepath.Join(dir, cmp.Or(c.file, "results.csv"))
	writeFile(t, path, c.content)
	return Read(t.Context(), path, options)
}

// asPush gives the options of `hone outcomes push` without flags.
func asPush(o *Options) {
	o.Training = nil
	o.Columns.IgnoreUnmatched = false
}

func printed(pattern string) func(*Options) { return func(o *Options) { o.Pattern = pattern } }

func rowsOf(t *testing.T, results *Results) (rows []row) {
	t.Helper()
	defer results.NDJSON.Close()
	for decoder := json.NewDecoder(results.NDJSON); decoder.More(); {
		var outcome row
		if err := decoder.Decode(&outcome); err != nil {
			t.Fatal(err)
		}
		rows = append(rows, outcome)
	}
	if int64(len(rows)) != results.Rows {
		t.Errorf("the results state %d rows, and have %d", results.Rows, len(rows))
	}
	return rows
}

// describe lists the metrics, as in "all=0.7 bolt=0.9", and then the correct examples of each class, as in "bolt 9/10".
func describe(rows []row, metric string) string {
	var parts []string
	correct := map[string]int{}
	total := map[string]int{}
	for _, outcome := range rows {
		example := outcome.text(exampleField)
		if outcome[metric] != nil {
			name := strings.NewReplacer(aggregate.WholeSet, "all", aggregate.ClassPrefix, "").Replace(example)
			parts = append(parts, fmt.Sprintf("%s=%.4g", name, outcome[metric]))
			continue
		}

		class := cmp.Or(outcome.text(labelField), outcome.scenario().text(labelField), "unknown")
		total[class]++
		if outcome[correctField] == true || (outcome[correctField] == nil && outcome[predictionField] == class) {
			correct[class]++
		}
	}

	for _, class := range lists.SortedKeys(total) {
		parts = append(parts, fmt.Sprintf("%s %d/%d", class, correct[class], total[class]))
	}
	return strings.Join(parts, " ")
}

func runTrials(t *testing.T, trials map[string]trial) {
	t.Parallel()
	for name, c := range trials {
		t.Run(name, func(t *testing.T) {
			results, err := c.read(t)

			if err != nil {
				if c.want != "" || !strings.Contains(err.Error(), c.says) {
					t.Fatalf("got the error %v, want %s%s", err, c.want, c.says)
				}
				return
			}
			if got := describe(rowsOf(t, results), c.metric); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
			if notes := fmt.Sprint(results.Kind, results.Notes); !strings.Contains(notes, c.says) {
				t.Errorf("no %q in %s", c.says, notes)
			}
			warnings := strings.Join(results.Warnings, " ")
			if !strings.Contains(warnings, c.warns) || (c.warns == "" && warnings != "") {
				t.Errorf("the warnings are %q, want %q", warnings, c.warns)
			}
		})
	}
}
