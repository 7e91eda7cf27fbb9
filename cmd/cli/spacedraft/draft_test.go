package spacedraft

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"hone/api/spec"
	"hone/loop"
	"hone/loop/evidence"
	"hone/loop/space"
)

// For any column names and values, the drafted document is a valid space, also with all commented suggestions enabled.
func TestDocumentIsASpace(t *testing.T) {
	names := []string{"select", "light level", "Größe", "🦊", "a: b", "#", "x__level", "digest", "2nd", "", "-", "a\tb", "A", "a", strings.Repeat("long", 40), `"quoted"`, "null", "loss", "absent", "{", "true"}
	values := []string{"yes", "no", "null", "~", "1", "1.0", "-.5", "0x1F", "absent", "unknown", "a: b", "- c", "# d", "{e}", "[f", "'g", `"h`, "🦊", "ß ", "*i", "&j", "!k", "%l", "@m", "a,b", "tr\nue", "\x07", "x\u2028y", strings.Repeat("z", 200), "2026-01-01", "on"}
	for seed := range uint64(80) {
		rng := rand.New(rand.NewPCG(seed, 4))
		d := Draft{Name: "drafted", From: "t\n.csv", Dependence: seed%2 == 0, Rows: &evidence.Rows{Space: &loop.Space{Name: "rows"}, Error: make([]float64, 60+rng.IntN(200))}}
		for range 1 + rng.IntN(8) {
			d.Columns = append(d.Columns, names[rng.IntN(len(names))])
			f := loop.Factor{Name: d.Columns[len(d.Columns)-1], Kind: space.Categorical}
			levels := 2 + rng.IntN(6)
			if rng.IntN(3) == 0 {
				f.Kind, f.Scale = space.Numeric, space.Linear
				edge, scale := rng.NormFloat64(), []float64{1e-9, 1, 1e12, 1e300}[rng.IntN(4)]
				for range levels {
					next := edge + .1 + rng.Float64()
					f.Levels = append(f.Levels, loop.Level{Low: edge * scale, High: next * scale})
					edge = next
				}
			} else {
				for _, v := range rng.Perm(len(values))[:levels] {
					f.Levels = append(f.Levels, loop.Level{Name: values[v]})
				}
			}

			codes := make([]loop.Code, len(d.Rows.Error))
			for row := range codes {
				if codes[row] = loop.Code(rng.IntN(levels)); rng.IntN(5) == 0 {
					codes[row] = space.Unknown
				}
				if other := len(d.Rows.Codes) - 1; other >= 0 && rng.IntN(2) == 0 { // what depends on a neighbour
					codes[row] = d.Rows.Codes[other][row] % loop.Code(levels)
				}
			}
			d.Rows.Space.Factors, d.Rows.Codes = append(d.Rows.Space.Factors, f), append(d.Rows.Codes, codes)
		}

		text, err := d.Document()
		if err != nil {
			t.Errorf("seed %d: %v", seed, err)
			continue
		}
		suggested := strings.ReplaceAll(strings.ReplaceAll(text, "\n#constraints:", "\nconstraints:"), "\n#  - forbid", "\n  - forbid")
		if _, err := spec.ParseSpace([]byte(suggested)); err != nil && !strings.Contains(err.Error(), "feasible") {
			t.Errorf("seed %d: with its suggestions: %v\n%s", seed, err, suggested)
		}
	}
}

func TestNameOf(t *testing.T) {
	for file, want := range map[string]string{"a/evals.parquet": "evals", "My evals (2).csv.gz": "My-evals--2", "7.csv": "space", "🦊.csv": "space", strings.Repeat("x", 99): strings.Repeat("x", 63)} {
		if got := NameOf(file); got != want {
			t.Errorf("%q: %q, want %q", file, got, want)
		}
	}
}

// The table that a space was drafted from fits it: its columns are found again.
func TestFactorOfColumn(t *testing.T) {
	for column, want := range map[string]string{"SNR (dB)": "SNR_dB", "Codec kbit/s": "Codec_kbit_s", "Größe": "Grosse", "x__level": "x_level", " Noise  Type": "Noise_Type"} {
		name := factorName(column, map[string]bool{})
		if name != want || spec.Alike(column, []string{name}) != 0 {
			t.Errorf("%q: %q, want %q", column, name, want)
		}
	}
}

func TestUnsuitable(t *testing.T) {
	many := loop.Factor{Name: "id", Levels: slices.Repeat([]loop.Level{{}}, 501)}
	for _, x := range []struct {
		kind   string
		factor loop.Factor
		why    string
	}{{"VARCHAR", many, "501 levels"}, {"TIMESTAMP WITH TIME ZONE", loop.Factor{Name: "at"}, "a timestamp is not a condition"}, {"DATE", loop.Factor{Name: "day"}, "timestamp"}, {"VARCHAR", loop.Factor{Name: "example"}, "has a column of that name"}, {"VARCHAR", loop.Factor{Name: "Correct?"}, "has a column of that name"}, {"VARCHAR", loop.Factor{Name: "light"}, ""}} {
		if got := Unsuitable(x.kind, &x.factor); !strings.Contains(got, x.why) || (got == "") != (x.why == "") {
			t.Errorf("%s %s: %q, want %q", x.kind, x.factor.Name, got, x.why)
		}
	}
}

// A review warns of what a person probably did not mean.
func TestExamine(t *testing.T) {
	space, err := spec.ParseSpace([]byte(`
name: lab
factors:
  - {name: light, levels: {low: 0.5, high: 0.5, glare: 0, dusk: 0}}
  - {name: glove, levels: {"yes": 0.95, "no": 0.05}}
constraints:
  - forbid: {glove: "yes"}
  - forbid: {light: glare}
`))
	if err != nil {
		t.Fatal(err)
	}

	census, err := space.Census()
	if err != nil {
		t.Fatal(err)
	}

	warnings := strings.Join(ReviewSpace(&space, &census).Warnings, "\n")
	for _, want := range []string{"light is never glare or dusk in deployment", "constraints[1] excludes no scenario that occurs in deployment", "the constraints accept only 5.00% of the draws"} {
		if !strings.Contains(warnings, want) {
			t.Errorf("%s\nlacks %s", warnings, want)
		}
	}
}
