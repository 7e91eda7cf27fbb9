package analytics

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"sync"

	"hone/internal/lists"
	"hone/loop"
)

// threads controls the thread count of a DuckDB instance: one, except during large operations. DuckDB wakes all its
// threads for even the smallest statement, and they spin for a while. Following a thousand samples per second cost
// three nodes 87 % of a core with two threads each, and 63 % with one.
type threads struct {
	limit int

	mu    sync.Mutex
	users int // large operations in progress
}

// useAll lets the instance use all its threads until done is called. It ignores errors, which only cost speed.
func (t *threads) useAll(ctx context.Context, instance *sql.DB) (done func()) {
	// set adds delta to the number of users. If that makes it ifUsers, it gives the instance n threads. So the first
	// user raises the thread count to the limit, and the last one to leave lowers it to 1.
	set := func(delta, ifUsers, n int) {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.users += delta
		if t.users == ifUsers && t.limit > 1 {
			_, _ = instance.ExecContext(context.WithoutCancel(ctx), fmt.Sprintf("SET threads = %d", n))
		}
	}
	set(1, 1, t.limit)
	return func() { set(-1, 0, 1) }
}

// hasLargeChange reports whether a change has enough rows to be applied with all threads. DuckDB parallelizes a part by
// row groups of 122,880 rows, and an idle thread costs as much CPU as a busy one.
func hasLargeChange(changes []loop.Change) bool {
	return slices.ContainsFunc(changes, func(c loop.Change) bool { return rowsOf(c) >= 500_000 })
}

// rowsIn returns the total number of rows that the changes add.
func rowsIn(changes []loop.Change) int64 { return lists.SumOf(changes, rowsOf) }

// rowsOf returns the number of rows that a change adds.
func rowsOf(c loop.Change) int64 {
	switch {
	case c.Part != nil:
		return c.Part.Object.Rows
	case c.Replace != nil:
		return c.Replace.Part.Object.Rows
	}
	return 0
}
