package integration

import (
	"bytes"
	"encoding/csv"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"hone/dataset/files/recordfile"
	recordtypes "hone/dataset/files/records"
	"hone/dataset/files/tablefile"
	"hone/internal/lists"
	"hone/internal/spreadsheet"
	"hone/runner/generation/results"
)

// awkwardTexts returns distinct texts that begin with apostrophes and the signs of formulas. The seed is fixed.
func awkwardTexts() []string {
	texts := []string{"-10dB", "'-10dB", "=1+1", "'=1+1", "''=1+1", "'tis", "7", "'7"}
	generator := rapid.StringMatching(`'{0,2}[-+=@]?[-+='("1,]{0,3}[bc]`)
	for seed := range 150 {
		texts = lists.AppendUnique(texts, generator.Example(seed))
	}
	return texts
}

func TestEachReaderOfTablesReadsHonesCSVBack(t *testing.T) {
	texts := awkwardTexts()
	lines := [][]string{{"example", spreadsheet.Escape("=label")}}
	for _, text := range texts {
		lines = append(lines, []string{"a.png", spreadsheet.Escape(text)})
	}
	var content bytes.Buffer
	csv.NewWriter(&content).WriteAll(lines)
	file := temporaryFile(t, "table.csv", content.String())

	table, err := tablefile.OpenTableFile(t.Context(), file, tablefile.ReadOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer table.Close()
	pairs, err := table.Pairs(t.Context(), "example", "=label")
	if got := lists.Map(pairs, func(pair [2]string) string { return pair[1] }); !slices.Equal(got, texts) {
		t.Errorf("tablefile has read %q, %v; want %q", got, err, texts)
	}

	rows, err := recordfile.Read(file)
	if got := lists.Map(rows, func(r recordtypes.Record) string { return r.Text("=label") }); !slices.Equal(got, texts) {
		t.Errorf("recordfile has read %q, %v; want %q", got, err, texts)
	}
}

func TestAGeneratorsTableKeepsItsApostrophes(t *testing.T) {
	table, err := recordfile.ReadGenerated(temporaryFile(t, "rows.csv", "text,label\n'@ann hello',a\n"))
	if err != nil || table.Rows[0].Text("text") != "'@ann hello'" {
		t.Errorf("got %s, %v", table.Rows, err)
	}
}

func TestATableOfLabelsComesBack(t *testing.T) {
	texts := awkwardTexts()
	table := results.Table("example,label", lists.Map(texts, func(text string) []string { return []string{text, text} }))
	if !bytes.Contains(table, []byte(`"-10dB"`)) {
		t.Errorf("the value -10dB is escaped:\n%s", table)
	}

	file := temporaryFile(t, "labels.csv", string(table))
	want := strings.Join(lists.Map(texts, func(text string) string { return text + "=" + text }), "|")
	for _, classes := range [][]string{texts, nil} {
		if got := importedLabels(t, labelRequest(classes, texts...), file); got != want {
			t.Errorf("with %d classes: got %q, want %q", len(classes), got, want)
		}
	}
}
