package analytics

import (
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"testing"

	"hone/loop"
	"hone/loop/space"
	"hone/tests/long"
)

// runRows fills whole row groups, with more than maxVoidedVectors vectors.
const runRows = 5 * rowGroup

// oneFactor returns a space that is cheap to insert into.
func oneFactor(name string) *loop.Space {
	factor := loop.Factor{Name: name, Kind: space.Categorical, Levels: []loop.Level{{Name: "a", Target: 1}}}
	return &loop.Space{Name: "shapes", Version: 1, Factors: []loop.Factor{factor}}
}

// numberedOutcomes adds a part of outcomes to the space shapes. Example n is in row n.
func numberedOutcomes(w *world, rows uint32) (reference uint64) {
	const key = "numbered.parquet"
	w.must(w.db.Exec(fmt.Sprintf(`COPY (
		SELECT 'm' AS model_line, '1' AS model_version, '' AS task, '' AS eval_set, '' AS run, range::VARCHAR AS example,
			'e' AS "group", 'real' AS origin, range %% 3 = 0 AS correct, 'yes' AS glove
		FROM range(%d)
	) TO %s (FORMAT parquet)`, rows, literal(filepath.Join(w.dir, key)))))
	object := loop.Object{Key: key, Digest: sha256.Sum256([]byte(key)), Rows: int64(rows)}
	return w.addPart(loop.OutcomeParts, "shapes", object)
}

// voidEvery voids the rows of a part whose positions are multiples of step.
func voidEvery(w *world, reference uint64, rows, step uint32) {
	void := &loop.Void{Reference: reference}
	for row := uint32(0); row < rows; row += step {
		void.Rows = append(void.Rows, row)
	}
	w.add(loop.Change{Void: void})
}

const (
	outcomesDigest = `SELECT count(*), sum(hash(example, correct, _row)) FROM shapes.outcomes`
	deletedRows    = `SELECT estimated_size - (SELECT count(*) FROM shapes.outcomes)
		FROM duckdb_tables() WHERE table_name = 'outcomes'`
)

func TestMovedRowsKeepEveryColumn(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.addSpace(shapes()) // which has a derived label
	numberedOutcomes(w, 6)
	v := w.run(t.TempDir()).latest(w)
	const all = `FROM shapes.outcomes ORDER BY _row`
	want := v.table(all)

	s := v.follower.store
	if err := s.moveRows(t.Context(), s.spaces["shapes"], loop.OutcomeParts, 1, 3); err != nil {
		t.Fatal(err)
	}
	equalLines(t, "the rows", v.table(all), want)
	equalLines(t, "their places", v.table(`SELECT example FROM shapes.outcomes ORDER BY rowid`), []string{"0", "3", "4", "5", "1", "2"})
}

func TestScatteredVoidsLeaveNoDeletedRows(t *testing.T) {
	long.Large(t)
	t.Parallel()
	w := newWorld(t)
	w.addSpace(oneFactor("f"))
	reference := numberedOutcomes(w, runRows)
	v := w.run(t.TempDir()).latest(w)
	want := v.table(outcomesDigest + " WHERE _row % 1000 != 0")

	voidEvery(w, reference, runRows, 1000)
	equalLines(t, "the remaining rows", v.latest(w).table(outcomesDigest), want)
	equalLines(t, "deleted rows in the file", v.table(deletedRows), []string{"0"})

	// A later void finds its row in the new place, and is too small to cause another rewrite.
	w.add(loop.Change{Void: &loop.Void{Reference: reference, Rows: []uint32{5}}})
	equalLines(t, "the first examples",
		v.latest(w).table(`SELECT example FROM shapes.outcomes WHERE _row < 7 ORDER BY _row`), []string{"1", "2", "3", "4", "6"})
	equalLines(t, "deleted rows after one more void", v.table(deletedRows), []string{"1"})
}

func TestScatteredVoidsWithAFactorNamedRowID(t *testing.T) {
	long.Large(t)
	t.Parallel()
	w := newWorld(t)
	w.addSpace(oneFactor("RowID"))
	reference := numberedOutcomes(w, runRows)
	v := w.run(t.TempDir()).latest(w)
	want := v.table(outcomesDigest + " WHERE _row % 1000 != 0")

	voidEvery(w, reference, runRows, 1000)
	equalLines(t, "the remaining rows", v.latest(w).table(outcomesDigest), want)
}
