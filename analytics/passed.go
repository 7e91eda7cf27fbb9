//go:build duckdb_arrow && cgo

package analytics

import (
	"context"
	"database/sql"
	"fmt"
	"time"

	"hone/loop"
)

// PassedBy returns up to limit committed samples, in any space, that a gate machine judged and that were committed from
// since until before until (C29). It omits samples at the last possible attempt, which cannot be withdrawn. The rows
// have only campaigns, names and positions.
func (v *View) PassedBy(ctx context.Context, machine string, since, until time.Time, limit int, atLeast uint64) (passed []loop.KeptSample, err error) {
	_, err = v.read(ctx, atLeast, func(ctx context.Context, conn *sql.Conn, spaces map[string]*layout) error {
		passed = nil
		for _, l := range sorted(spaces) {
			if err := eachRow(ctx, conn, keptColumns(l)+`
				WHERE `+ident(l.named("judge"))+` = ? AND epoch_us(committed_at) >= ? AND epoch_us(committed_at) < ? AND attempt < ? LIMIT ?`,
				[]any{machine, since.UnixMicro(), until.UnixMicro(), loop.MaxAttempt, limit - len(passed)}, appendKept(&passed)); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("find the samples of gate machine %s: %w", machine, err)
	}
	return passed, nil
}
