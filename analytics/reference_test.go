package analytics

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"text/template"

	"hone/loop"
	"hone/loop/decide"
	"hone/loop/evidence"
	loopsample "hone/loop/sample"
	"hone/loop/space"
	"hone/tests/long"
)

var update = flag.Bool("update", false, "write docs/sql.md anew")

// docs/sql.md has the DuckDB comment of every table, view and column.
func TestSQLPage(t *testing.T) {
	long.Medium(t)
	const page = "../docs/sql.md"
	w := firstParts(t)
	v := w.run(t.TempDir()).latest(w)
	text, err := template.New("sql.md").Funcs(template.FuncMap{
		"tables": func() string { return tablesOfPage(typesOf(t, v)) },
	}).ParseFiles("testdata/sql.md")
	if err != nil {
		t.Fatal(err)
	}

	var want bytes.Buffer
	if err := text.Execute(&want, nil); err != nil {
		t.Fatal(err)
	}

	if *update {
		if err := os.WriteFile(page, want.Bytes(), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(page); err != nil || !bytes.Equal(got, want.Bytes()) {
		t.Errorf("docs/sql.md is outdated (%v). Write it anew, and look at what changed:\n\tgo test ./analytics -run TestSQLPage -update", err)
	}
}

// typesOf are the types of all columns, by table and name.
func typesOf(t *testing.T, v *running) map[string]string {
	types := map[string]string{}
	for _, line := range asked(t, v, `SELECT table_name || '.' || column_name, data_type FROM duckdb_columns() WHERE NOT internal`) {
		name, kind, _ := strings.Cut(line, "|")
		types[name] = kind
	}
	return types
}

// tablesOfPage lists what a space has, and what belongs to none.
func tablesOfPage(types map[string]string) string {
	var out strings.Builder
	list := func(t *sqlTable, before string) {
		fmt.Fprintf(&out, "### %s\n\n%s%s\n\n| column | type | |\n| --- | --- | --- |\n", t.name, t.comment, before)
		for _, c := range t.columns {
			if !strings.HasPrefix(c.name, "_") {
				fmt.Fprintf(&out, "| `%s` | %s | %s |\n", c.name, types[t.name+"."+c.name], strings.ReplaceAll(c.comment, "|", `\|`))
			}
		}
		out.WriteString("\n")
	}

	const own, all = " After the space's own columns, it has:", " Before all columns of outcomes, it has:"
	lineage := lineageView
	lineage.columns = (&layout{}).lineageColumns()
	list(&outcomesTable, own)
	for _, t := range []*sqlTable{&correctionsTable, &currentOutcomesView} {
		fmt.Fprintf(&out, "### %s\n\n%s It has the columns of outcomes.\n\n", t.name, t.comment)
	}
	list(&judgedView, all)
	list(&examinedView, all)
	list(&samplesTable, own)
	list(&verdictsTable, own)
	list(&observationsTable, own)
	list(&scoresTable, own)
	list(&observedView, "")
	list(&driftView, "")
	list(&gapsView, "")
	list(&classMetricsView, "")
	list(&epochsView, "")
	fmt.Fprintf(&out, "### %s\n\n%s It has the columns of outcomes, and `epoch` and `figures`.\n\n",
		epochOutcomesTable.name, epochOutcomesTable.comment)
	list(&lineage, "")
	list(&sampleAssetsView, "")
	out.WriteString("## Tables of all spaces\n\n")

	for _, t := range slices.Concat(sharedTables, []sqlTable{assetsView, campaignModelsView}) {
		if !strings.HasPrefix(t.name, "_") {
			list(&t, "")
		}
	}

	out.WriteString("## Campaigns, datasets, models, policies\n\n")
	for _, t := range recordTables {
		if !strings.HasPrefix(t.name, "_") {
			list(t, "")
		}
	}

	out.WriteString("## Workers and promises\n\n")
	for _, t := range machineTables {
		switch t {
		case &gpusTable:
			list(t, " Its former name, `cards`, still works.")
		case &cardsView:
		default:
			list(t, "")
		}
	}
	return strings.TrimSpace(out.String())
}

// firstParts is a campaign after two rounds: its models fail in the dark on metal, less with
// each version.
func firstParts(t *testing.T) *world {
	w := newWorld(t)
	level := func(name string, share float64) loop.Level { return loop.Level{Name: name, Target: share} }
	s := &loop.Space{Name: "parts", Version: 1, Factors: []loop.Factor{
		{Name: "light", Kind: space.Ordinal, Levels: []loop.Level{level("low", .25), level("day", .75)}},
		{Name: "background", Kind: space.Categorical, Levels: []loop.Level{level("plain", .5), level("metal", .5)}},
	}}
	w.addSpace(s)
	evaluate := func(version string, failures ...int) { // by light and background, of 40 each
		var rows []loop.Outcome
		for at, failed := range failures {
			for i := range 40 {
				name := fmt.Sprintf("%d-%d", at, i)
				rows = append(rows, loop.Outcome{Example: name, Group: name, Correct: i >= failed, Scenario: []loop.Code{loop.Code(at / 2), loop.Code(at % 2)},
					Origin: evidence.Synthetic, Source: space.SourceTarget})
			}
		}
		w.addPart(loop.OutcomeParts, s.Name, w.outcomes(s, loop.Post{ModelLine: "parts-classifier", Version: "parts-first." + version, EvalSet: "parts-first.eval@" + version}, rows...))
	}

	slice := loop.Slice{{Factor: 0, Level: 0}, {Factor: 1, Level: 1}}
	decide := func(number int, components ...space.Component) {
		learn := []loop.LearnFrom{{ModelLine: "parts-classifier"}}
		round := &loop.DecidedRound{Space: s.Name, Policy: "parts-careful", Sequence: uint64(len(w.changes)),
			Round: loop.Round{Campaign: "parts-first", Number: number, SpaceVersion: 1, PolicyVersion: 1, Strategy: decide.StrategyHone, Components: components}}
		if number > 1 {
			round.Models = []loop.EvidenceModel{{ModelLine: "parts-classifier", Version: fmt.Sprint("parts-first.", number-1)}}
		}
		w.add(loop.Change{Learn: &learn, Round: round})
	}

	base := space.Component{Domain: loopsample.Train, Share: 1 << 32, Quota: 1000}
	decide(1, base)
	evaluate("1", 8, 32, 2, 4)
	boost := space.Component{Domain: loopsample.Train, Number: 1, Share: 1 << 30, Quota: 250, Slice: slice, Reason: &space.Reason{Support: 40, Value: 1, Rows: 40, Failures: 32, Rate: .78, Lift: 2.7,
		Sentence: "Boosted: 32 of 40 fail, 2.7 times as often as elsewhere."}}
	decide(2, base, boost)
	made := sample("parts-first", loop.Name{Round: 2, Component: 1, Index: 17}, 0, 1)
	w.addPart(loop.SampleParts, s.Name, w.samples(s, made))
	evaluate("2", 6, 14, 2, 3)
	return w
}
