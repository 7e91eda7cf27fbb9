package summary

import (
	"encoding/json"
	"strings"
	"testing"

	"hone/internal/lists"
	"hone/loop/statistics"
)

// Package evalfile has the tests of what each kind of file means.
func FuzzAnyTextGivesValidFiguresOrNone(f *testing.F) {
	for _, text := range []string{
		"precision recall f1-score support\n\nbolt 1 0.5 0.6 4\nnut 1 1 1 2\n\naccuracy 0.67 6\nmacro avg 1 1 1 6",
		"| category | AP | category | AP |\n|--|--|\n| bolt | 1 | nut | nan |",
		"[[1 2]\n [3 4]]",
		"true,bolt,nut,All\nbolt,1,2,3\nnut,3,4,7\nAll,4,6,10",
		"epoch,ap,ap_bolt,ap_nut\n1,0.5,0.4,0.6",
		`{"ap": 1, "labels": ["nut", "bolt"], "m": [[1, 2], [3, 4]], "r": {"nut": {"ap": 1}, "bolt": {"ap": 0}}}`,
		"\x93NUMPY{'descr': '<i4', 'fortran_order': True, 'shape': (2, 2), } \n1000200030004000",
	} {
		f.Add(text, "{label} {ap}")
	}

	f.Fuzz(func(t *testing.T, text, pattern string) {
		r := &Reader{Metrics: []string{"ap"}, Verdict: "ap", WholeSet: true}
		r.Classes.Add("bolt", "nut")
		r.Classes.Numberings = FolderNumberings([]string{"bolt", "nut"})
		cells := Table(lists.Map(strings.Split(text, "\n"), func(line string) []string { return strings.Split(line, ",") }))
		var document any
		json.Unmarshal([]byte(text), &document)

		check := func(s *Summary, _ error) {
			if s == nil {
				return
			}
			if !statistics.Finite(s.Whole["ap"]) || lists.Count(s.classValues("ap"), isDefined) < len(s.ByClass) {
				t.Errorf("a metric is not finite: %+v", s)
			}
			if lists.Count(s.Counts, func(c Count) bool { return c.Examples < 0 }) > 0 {
				t.Errorf("a count is negative: %+v", s)
			}
		}
		check(r.ReadText(text))
		check(r.ReadPattern(text, pattern))
		check(r.ReadTable(cells))
		check(r.ReadLog(cells.trimmed()))
		check(r.ReadJSON(document, ""))
		check(r.ReadLog(Record(document, "")))
		check(r.ReadArray([]byte(text)))
	})
}
