package analytics

import (
	"database/sql/driver"
	"slices"
	"testing"

	"hone/loop"
	loopsample "hone/loop/sample"
	loopspace "hone/loop/space"
	"hone/tests/long"
)

// Deployment is counted by things: a group of rows is one, whatever its rows show, and each stands
// for as many as its source says. Values that were new when they were observed are those of the
// levels that later versions have.
func TestObserved(t *testing.T) {
	long.Medium(t)
	w := newWorld(t)
	space := &loop.Space{Name: "parts", Version: 1, Factors: []loop.Factor{
		{Name: "light", Kind: loopspace.Ordinal, Levels: []loop.Level{{Name: "low", Target: .25}, {Name: "day", Target: .75}}},
		{Name: "distance", Kind: loopspace.Numeric, Levels: []loop.Level{{Name: "near", High: 1, Target: .5}, {Name: "far", Low: 1, High: 2, Target: .5}}},
	}}
	w.addSpace(space)
	const u = loopspace.Unknown
	row := func(source string, group any, count int64, weight float64, strange any, light loop.Code) []driver.Value {
		return append([]driver.Value{source, nil, group, count, weight, int64(1e15), int64(2e15), strange}, factorValues(space, loop.Scenario{Codes: []loop.Code{light, u}, Fractions: []uint32{0, 0}})...)
	}
	columns := append([]string{"source VARCHAR", "example VARCHAR", `"group" VARCHAR`, "_count BIGINT", "_weight DOUBLE", "_observed_from BIGINT", "_observed_until BIGINT", "_new_values VARCHAR"},
		factorColumns(space)...)
	w.addPart(loop.ObservationParts, space.Name, w.parquet(columns, [][]driver.Value{
		row("cam", "clip", 1, 1, nil, 0), row("cam", "clip", 3, 1, nil, 1), // a quarter and three quarters of a thing
		row("cam", nil, 5, 1, nil, 0),
		row("survey", "clip", 7, 10, nil, 1), // another source's group, which stands for ten
		row("survey", nil, 2, 10, `{"light":"fog","distance":"1.5"}`, u),
		row("survey", nil, 99, 10, nil, 0), // void
		row("survey", nil, 0, 10, nil, 0),
	}), 5)

	v := w.run(t.TempDir()).latest(w)
	if got, want := asked(t, v, `SELECT factor, value, source, things, counted FROM parts.observed ORDER BY ALL`), []string{
		"distance|1.5|survey|20|2", "light|day|cam|0.75|0.75", "light|day|survey|10|1", "light|fog|survey|20|2", "light|low|cam|5.25|5.25",
	}; !slices.Equal(got, want) {
		t.Errorf("observed:\n%q, want\n%q", got, want)
	}

	// A round's requested shares are shown too, regardless of the samples that were generated.
	half, all := loopspace.Marginal{1 << 31, 1 << 32}, loopspace.Marginal{1 << 32, 1 << 32}
	w.add(loop.Change{Round: &loop.DecidedRound{Space: space.Name, Policy: "p", Round: loop.Round{Campaign: "c", Number: 1, SpaceVersion: 1, PolicyVersion: 1,
		Base: []loopspace.Marginal{half, all}, Target: []loopspace.Marginal{half, all}, Components: []loopspace.Component{
			{Domain: loopsample.Train, Over: loopspace.OverBase, Share: 1 << 31, Quota: 1000}, {Domain: loopsample.Train, Number: 1, Over: loopspace.OverBase, Slice: loop.Slice{{Level: 1}}, Share: 1 << 31, Quota: 3000}}}}})
	v.latest(w)

	if got, want := asked(t, v, `SELECT level, requested, made FROM parts.drift ORDER BY ALL`), []string{
		"1.5|0|<nil>", "day|0.875|<nil>", "far|0|<nil>", "fog|0|<nil>", "low|0.125|<nil>", "near|1|<nil>",
	}; !slices.Equal(got, want) {
		t.Errorf("requested:\n%q, want\n%q", got, want)
	}

	later := *space
	later.Version, later.Factors = 2, slices.Clone(space.Factors)
	later.Factors[0].Levels = []loop.Level{{Name: "low", Target: .2}, {Name: "day", Target: .7}, {Name: "fog", Target: .1}}
	w.addSpace(&later)
	v.latest(w)

	if got, want := asked(t, v, `SELECT level, target, round(observed, 2), things FROM parts.drift WHERE factor = 'light'`), []string{
		"low|0.2|0.15|5.25", "day|0.7|0.3|10.75", "fog|0.1|0.56|20",
	}; !slices.Equal(got, want) {
		t.Errorf("drift:\n%q, want\n%q", got, want)
	}

	// The round requested a renamed factor under its old name.
	renamed := later
	renamed.Version, renamed.Factors = 3, slices.Clone(later.Factors)
	renamed.Factors[0].Name, renamed.Factors[0].Was = "lighting", "light"
	renamed.Factors[0].Levels = []loop.Level{{Name: "dark", Was: "low", Target: .2}, {Name: "day", Target: .7}, {Name: "fog", Target: .1}}
	w.addSpace(&renamed)
	v.latest(w)
	if got, want := asked(t, v, `SELECT level, requested FROM parts.drift WHERE factor = 'lighting'`), []string{"dark|0.125", "day|0.875", "fog|0"}; !slices.Equal(got, want) {
		t.Errorf("requested of renamed levels:\n%q, want\n%q", got, want)
	}
}

// Observations that give the hidden fraction of a part, but no direction, imply for unhidden parts that nothing comes
// from the left. That does not make the level left rare.
func TestGapsWhereLittleIsTold(t *testing.T) {
	long.Large(t)
	w := newWorld(t)
	space := &loop.Space{Name: "parts", Version: 1, Factors: []loop.Factor{
		{Name: "hidden", Kind: loopspace.Ordinal, Levels: []loop.Level{{Name: "no", Target: .5}, {Name: "yes", Target: .5}}},
		{Name: "side", Kind: loopspace.Categorical, When: &loopspace.LevelSet{Levels: []int{1}}, Levels: []loop.Level{{Name: "left", Target: .5}, {Name: "right", Target: .5}}},
	}}
	w.addSpace(space)
	var made []loop.SampleRow
	for i, codes := range [][]loop.Code{{0, loopspace.Absent}, {0, loopspace.Absent}, {1, 0}, {1, 1}} {
		made = append(made, sample("c", loop.Name{Round: 1, Index: uint64(i)}, codes...))
	}

	w.addPart(loop.SampleParts, space.Name, w.samples(space, made...))
	row := func(count int64, codes ...loop.Code) []driver.Value {
		return append([]driver.Value{"cam", nil, nil, count, 1.0, int64(1e15), int64(2e15), nil}, factorValues(space, loop.Scenario{Codes: codes, Fractions: []uint32{0, 0}})...)
	}
	columns := append([]string{"source VARCHAR", "example VARCHAR", `"group" VARCHAR`, "_count BIGINT", "_weight DOUBLE", "_observed_from BIGINT", "_observed_until BIGINT", "_new_values VARCHAR"}, factorColumns(space)...)
	v := w.run(t.TempDir())
	for _, c := range []struct {
		row  []driver.Value
		want string
	}{
		{row(1000, 0, loopspace.Absent), "left|0|1000"},
		{row(1000, 1, loopspace.Unknown), "left|0|0"}, // nothing is known of the side by now
		{row(100, 1, 0), "left|100|190.9"},            // a hundred of 1,100 that have one: so as much counts of those that have none
	} {
		w.addPart(loop.ObservationParts, space.Name, w.parquet(columns, [][]driver.Value{c.row}))
		v.latest(w)
		if got := asked(t, v, "SELECT fixed['side'], things, round(_things, 1) FROM parts.gaps WHERE slice = 'side=left'"); !slices.Equal(got, []string{c.want}) {
			t.Errorf("%q, want %s", got, c.want)
		}
	}
}
