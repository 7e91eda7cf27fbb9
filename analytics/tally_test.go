package analytics

import (
	"slices"
	"testing"

	"hone/loop"
	"hone/loop/space"
	"hone/tests/long"
)

// The tallies equal the sums over the rows after each kind of change, also in a view that has missed a compaction.
func TestTalliesFollowTheRows(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	w, s := newWorld(t), shapes()
	w.addSpace(s)
	add := func(campaign string, round int) uint64 {
		return w.addPart(loop.SampleParts, s.Name, w.samples(s, sample(campaign, loop.Name{Round: round}, 0, 0, 0, space.Absent),
			sample(campaign, loop.Name{Round: round, Index: 1}, 0, 0, 0, space.Absent), sample(campaign, loop.Name{Round: round, Component: 1}, 0, 0, 0, space.Absent)))
	}
	check := func(what string, v *running) {
		t.Helper()
		equalLines(t, what, v.latest(w).table(`SELECT campaign, round, component, committed_at, sum(n), sum(micros) FROM _tallies WHERE kind = 'samples' GROUP BY ALL HAVING sum(n) <> 0 ORDER BY ALL`),
			v.table(`SELECT campaign, round, component, committed_at, count(*), 2500 * count(*) FROM shapes.samples GROUP BY ALL ORDER BY ALL`))
	}

	a, b, dir := add("c", 1), add("c", 2), t.TempDir()
	w.run(dir).latest(w).stop()
	v := w.run(t.TempDir())
	check("parts", v)
	for range 2 {
		w.add(loop.Change{Void: &loop.Void{Reference: a, Rows: []uint32{1, 2}}})
		check("a void", v)
	}

	merged := w.compact(a, b)
	check("a compaction", v)
	w.add(loop.Change{Void: &loop.Void{Reference: merged, Rows: []uint32{1}}})
	other := add("d", 1)
	check("a void of a merged part", v)
	w.add(loop.Change{Deleted: &loop.Deleted{Space: s.Name, Kind: loop.SampleParts, First: other, Last: other}})
	check("a deletion", v)
	check("a view that was behind", w.run(dir))
}

// A lookup of one sample reads no other rows than those that decide its position in the queue.
func TestReviewOfOneSampleReadsLittle(t *testing.T) {
	t.Parallel()
	w, s := newWorld(t), shapes()
	w.addSpace(s)

	var rows []loop.SampleRow
	for _, campaign := range []string{"flagged", "clean"} {
		for index := range uint64(50) {
			rows = append(rows, sample(campaign, loop.Name{Round: 1, Index: index}, 0, 0, 0, space.Absent))
		}
	}

	object := w.samples(s, rows...)
	path := literal(w.dir + "/" + object.Key)
	w.must(w.db.Exec(`CREATE TABLE scored AS SELECT * REPLACE (if(campaign = 'flagged' AND "index" % 2 = 0, '{"g.review":1}', '{"g.review":0}') AS scores) FROM ` + path + `; COPY scored TO ` + path))
	last := w.addPart(loop.SampleParts, s.Name, object)
	v := w.run(t.TempDir())
	if got, err := v.MayBeFlagged(t.Context(), last); err != nil || !slices.Equal(got, []string{"flagged"}) {
		t.Errorf("flagged are %v: %v", got, err)
	}

	for _, c := range []struct {
		index uint64
		only  bool
		want  int
	}{{4, false, 1 + 25}, {4, true, 1 + 3}, {41, true, 1}} {
		found, err := v.ReviewRows(t.Context(), loop.ReviewQuery{Space: s.Name, Campaign: "flagged", Places: []loop.Name{{Round: 1, Index: c.index}}, Only: c.only, Rejected: true,
			Flags: []loop.ReviewFlag{{Score: "g.review", PerStratum: 100, Total: 100}}})
		if err != nil || len(found) != c.want {
			t.Errorf("%+v: %d rows: %v", c, len(found), err)
		}
	}
}
