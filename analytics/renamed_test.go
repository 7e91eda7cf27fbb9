package analytics

import (
	"slices"
	"testing"

	"hone/loop"
	"hone/loop/space"
	"hone/tests/long"
)

// Where a version calls a factor or a level otherwise, and says how it was called, outcomes from
// before count as its own: in evidence, in views, and in the factor's column. Campaigns of the
// earlier version know later ones, too. What was renamed stays readable as it was.
func TestRenamed(t *testing.T) {
	long.Large(t)
	w := newWorld(t)
	level := func(name, was string) loop.Level { return loop.Level{Name: name, Was: was, Target: .5} }
	one := &loop.Space{Name: "parts", Version: 1, Factors: []loop.Factor{
		{Name: "light", Kind: space.Ordinal, Levels: []loop.Level{level("low", ""), level("day", "")}}}}
	w.addSpace(one)
	early := w.outcomes(one, loop.Post{ModelLine: "m", Version: "1"}, outcome("a", false, nil, 0), outcome("b", true, nil, 1))
	w.addPart(loop.OutcomeParts, one.Name, early)
	dir := t.TempDir()
	v := w.run(dir)
	v.latest(w)
	two := &loop.Space{Name: "parts", Version: 2, Factors: []loop.Factor{
		{Name: "lighting", Was: "light", Kind: space.Ordinal, Levels: []loop.Level{level("dark", "low"), level("day", "")}}}}
	w.addSpace(two)
	w.addPart(loop.OutcomeParts, two.Name, w.outcomes(two, loop.Post{ModelLine: "m", Version: "1"}, outcome("c", false, nil, 0)))
	w.addPart(loop.OutcomeParts, two.Name, early) // written under version 1, and read late
	check := func(how string, v *running) {
		t.Helper()
		equalLines(t, how, v.latest(w).table(`SELECT example, lighting, light FROM parts.outcomes ORDER BY _reference, example`),
			[]string{"a|low|low", "b|day|day", "c|dark|<nil>", "a|low|low", "b|day|day"})

		for version, space := range map[int]*loop.Space{1: one, 2: two} {
			e, _, err := v.Evidence(t.Context(), loop.EvidenceQuery{Space: "parts", SpaceVersion: version, Models: []loop.EvidenceModel{{ModelLine: "m", Version: "1"}}})
			if err != nil {
				t.Fatal(err)
			}

			rows := map[loop.Code]int64{}
			for i, code := range e.Codes[0] {
				rows[code] += e.Rows[i]
			}
			if rows[0] != 3 || rows[1] != 2 || len(rows) != 2 {
				t.Errorf("%s: by the levels of %s, %v", how, space.Factors[0].Name, rows)
			}
		}

		if got := asked(t, v, `SELECT level, evaluated FROM parts.drift ORDER BY level`); !slices.Equal(got, []string{"dark|0.6", "day|0.4"}) {
			t.Errorf("%s: %q", how, got)
		}
	}
	check("followed", v)
	v.stop()
	check("built again", w.run(t.TempDir()))
}
