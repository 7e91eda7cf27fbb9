package analytics

import (
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"strconv"
	"testing"

	"hone/loop"
	"hone/loop/space"
	"hone/tests/long"
)

// Bulk inserts are written once. Small inserts are merged, or they would be slow to read.
func TestRowGroups(t *testing.T) {
	long.Large(t)
	t.Parallel()
	w := newWorld(t)
	s := &loop.Space{Name: "groups", Version: 1, Factors: []loop.Factor{{Name: "f", Kind: space.Categorical, Levels: []loop.Level{{Name: "a", Target: 1}}}}}
	w.addSpace(s)
	st, _, err := openStore(t.Context(), filepath.Join(t.TempDir(), "x.duckdb"), "threads=1&storage_compatibility_version=latest&max_vacuum_tasks="+strconv.Itoa(maxVacuumTasks), "test")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = st.close() }()

	groups := func(parts, rows int) (n int) {
		t.Helper()
		for range parts {
			key := fmt.Sprintf("part-%d.parquet", w.written)
			w.written++
			w.must(w.db.Exec(fmt.Sprintf(`COPY (SELECT 'm' AS model_line, '1' AS model_version, '' AS task, '' AS eval_set, '' AS run, 'e' AS example, 'e' AS "group",
				'real' AS origin, true AS correct, 'a' AS f FROM range(%d)) TO %s (FORMAT parquet)`, rows, literal(filepath.Join(w.dir, key)))))
			w.addPart(loop.OutcomeParts, s.Name, loop.Object{Key: key, Digest: sha256.Sum256([]byte(key)), Rows: int64(rows)})
			if err := st.apply(t.Context(), w, nil, w.changes[st.sequence:]); err != nil {
				t.Fatal(err)
			}
			if _, err := st.db.Exec("CHECKPOINT"); err != nil {
				t.Fatal(err)
			}
		}

		if err := st.db.QueryRow("SELECT count(DISTINCT row_group_id) FROM pragma_storage_info('groups.outcomes')").Scan(&n); err != nil {
			t.Fatal(err)
		}
		return n
	}
	if n := groups(2, rowGroup+10_000); n != 4 {
		t.Errorf("%d groups, where two transactions have each left a full one and a rest", n)
	}
	if n := groups(20, 10); n > 12 {
		t.Errorf("%d groups after twenty small transactions", n)
	}
}
