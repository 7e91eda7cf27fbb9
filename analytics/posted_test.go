package analytics

import (
	"crypto/sha256"
	"flag"
	"fmt"
	"path/filepath"
	"reflect"
	"testing"

	"hone/internal/lists"
	"hone/loop"
	"hone/loop/correction"
	"hone/loop/evidence"
	"hone/loop/space"
)

// A job was killed after three examples, and started again in another order: the last row
// of each example is the one that stands, also after the parts were merged.
func TestPostedFindsWhatWasPostedAgain(t *testing.T) {
	w := newWorld(t)
	s := shapes()
	w.addSpace(s)
	post := loop.Post{Space: "shapes", ModelLine: "net", Version: "1", EvalSet: "field@1"}
	rows := func(light loop.Code, examples ...int) (all []loop.Outcome) {
		for _, e := range examples {
			all = append(all, loop.Outcome{Example: fmt.Sprint("e", e), Group: "g", Scenario: []loop.Code{light, 0, 0, space.Absent}, Origin: evidence.Real, Source: space.SourceTarget})
		}
		return all
	}
	add := func(post loop.Post, rows []loop.Outcome) uint64 {
		return w.addPart(loop.OutcomeParts, "shapes", w.outcomes(s, post, rows...))
	}
	killed := add(post, rows(0, 1, 2, 3))
	first := add(post, rows(0, 4, 3, 3))
	last := add(post, rows(0, 2, 1, 5))
	other := post
	other.EvalSet = "field@2"
	add(other, rows(0, 1)) // an example of another set
	add(post, rows(1, 1))  // another thing of that name
	other.Version = "2"
	add(other, rows(0, 1, 2, 3))

	v := w.run(t.TempDir())
	posted := func() loop.Posted {
		t.Helper()
		got, err := v.CountPosted(t.Context(), "net", "1", uint64(len(w.changes)), inAnyTable)
		if err != nil {
			t.Fatal(err)
		}
		return got
	}
	want := loop.Posted{
		Sets: []loop.PostedSet{
			{Space: "shapes", EvalSet: "field@1", Rows: 10, Examples: 6},
			{Space: "shapes", EvalSet: "field@2", Rows: 1, Examples: 1},
		},
		Repeated: []loop.Void{{Reference: killed, Rows: []uint32{0, 1, 2}}, {Reference: first, Rows: []uint32{1}}},
	}
	if got := posted(); !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
	merged := w.compact(killed, first, last)
	want.Repeated = []loop.Void{{Reference: merged, Rows: []uint32{0, 1, 2, 4}}}
	if got := posted(); !reflect.DeepEqual(got, want) {
		t.Errorf("merged: got  %+v\nwant %+v", got, want)
	}

	for want, examples := range [][]int{{1, 5, 5}, {1, 6}, {7, 6}} {
		again := loop.PostRows{Post: post, Rows: rows(0, examples...)}
		if n := countNew(t, v, s, &again); n != want {
			t.Errorf("%d of %v were not posted, want %d", n, examples, want)
		}
	}
}

// countNew counts the rows of a post whose examples have no result.
func countNew(t *testing.T, v *running, s *loop.Space, post *loop.PostRows) int {
	t.Helper()
	matches, err := v.Matches(t.Context(), s, post, 0)
	if err != nil {
		t.Fatal(err)
	}
	return lists.Count(matches, func(m correction.Match) bool { return m.Sequence == 0 })
}

var postedRows = flag.Int("posted-rows", 200_000, "examples of BenchmarkPosted")

// BenchmarkPosted scans an evaluation that was killed after 40 % and then posted again.
func BenchmarkPosted(b *testing.B) {
	w := newWorld(b)
	w.addSpace(shapes())
	const part = 1_000_000
	write := func(rows int) {
		for first := 0; first < rows; first += part {
			key := fmt.Sprintf("bench-%d.parquet", w.written)
			w.written++
			n := min(part, rows-first)
			w.must(w.db.Exec(fmt.Sprintf(`COPY (SELECT 'm' AS model_line, '1' AS model_version, '' AS task, 'e' AS eval_set, '' AS run,
				'r1-c0-i' || i AS example, example AS "group", 'sha256:' || sha256(i::VARCHAR) AS sample, 'synthetic' AS origin, 'target' AS source,
				true AS correct, NULL::BIGINT AS loss, 1.0::DOUBLE AS importance_weight, 'null' AS "select", 1.0 AS size, 'small' AS size__level,
				'no' AS glove, 'absent' AS glove_colour FROM range(%d, %d) t(i)) TO %s (FORMAT parquet)`, first, first+n, literal(filepath.Join(w.dir, key)))))
			w.addPart(loop.OutcomeParts, "shapes", loop.Object{Key: key, Digest: sha256.Sum256([]byte(key)), Rows: int64(n)})
		}
	}
	write(*postedRows * 4 / 10)
	write(*postedRows)
	v := w.run(b.TempDir(), func(o *Options) { o.Logger = nil })
	if err := v.Wait(b.Context(), uint64(len(w.changes))); err != nil {
		b.Fatal(err)
	}

	for b.Loop() {
		got, err := v.CountPosted(b.Context(), "m", "1", 0, inAnyTable)
		if err != nil || got.Sets[0].Examples != int64(*postedRows) {
			b.Fatalf("%+v (%v)", got.Sets, err)
		}
	}
}

func inAnyTable(string, loop.PartKind) bool { return true }
