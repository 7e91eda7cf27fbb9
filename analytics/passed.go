//go:build duckdb_arrow && cgo

package analytics

import (
	"context"
	"database/sql"
	"errors"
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
			rows, err := conn.QueryContext(ctx, `SELECT campaign, split, round, component, "index", attempt, _reference, _row FROM `+l.table("samples")+`
				WHERE `+ident(l.named("judge"))+` = ? AND epoch_us(committed_at) >= ? AND epoch_us(committed_at) < ? AND attempt < ? LIMIT ?`,
				machine, since.UnixMicro(), until.UnixMicro(), loop.MaxAttempt, limit-len(passed))
			if err != nil {
				return err
			}
			if passed, err = scanPassed(rows, passed); err != nil {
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

func scanPassed(rows *sql.Rows, passed []loop.KeptSample) ([]loop.KeptSample, error) {
	defer rows.Close()
	for rows.Next() {
		var k loop.KeptSample
		var split string
		if err := rows.Scan(&k.Campaign, &split, &k.Name.Round, &k.Name.Component, &k.Name.Index, &k.Name.Attempt, &k.Reference, &k.Row); err != nil {
			return nil, err
		}
		k.Name.Domain, _ = loop.ParseDomain(split)
		passed = append(passed, k)
	}
	return passed, errors.Join(rows.Err(), rows.Close())
}
