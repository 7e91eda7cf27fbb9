package analytics

import (
	"database/sql"
	"testing"

	"hone/internal/lists"
	"hone/loop"
	"hone/loop/evidence"
)

func TestLineageMatchesClassesAsDecisionsDo(t *testing.T) {
	classes := []string{"a", "A", "+", "-", "/", "1", "-1", "1.5", "15", "hex_nut", "C", "C++", "Écrou", "螺_母"}
	labels := append([]string{"a_", "1.0", "1.0.0", "Hex nut", "hex/nut.", "c", "éCROU", "螺母", "_", ""}, classes...)
	levels := lists.Map(classes, func(name string) loop.Level { return loop.Level{Name: name} })
	l := &layout{current: &loop.Space{Factors: []loop.Factor{{Levels: levels}}}}
	db, err := sql.Open("duckdb", "")
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()

	inSQL := map[string]string{}
	for _, label := range labels {
		var key, class string
		query := "SELECT " + queries.Text("class_key", literal(label)) + ", " + l.classSQL(literal(label))
		if err := db.QueryRow(query).Scan(&key, &class); err != nil || key != evidence.ClassKey(label) {
			t.Errorf("%q has the key %q, %v; want %q", label, key, err, evidence.ClassKey(label))
		}
		inSQL[label] = class
	}

	for i, match := range evidence.MatchClasses(classes, labels) {
		for j, class := range classes {
			if isEqual := inSQL[labels[i]] == inSQL[class]; isEqual != (j == match) {
				t.Errorf("%q equals %q in SQL: %t", labels[i], class, isEqual)
			}
		}
	}
}
