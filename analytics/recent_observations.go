package analytics

import (
	"context"
	"database/sql"
	"fmt"
	"math"
	"time"

	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop"
	"hone/loop/space"
)

// recentPeriod is the time before the newest observation in which others still count.
const recentPeriod = 30 * 24 * time.Hour

// RecentObservations counts the recent observations by the levels of a version of a space, once the view has reached
// atLeast. It returns nil if there are none. Ages count from the newest observation, so the result does not depend on
// the clock. lastUntil is the Until of an earlier result, or 0; it only saves reading older rows.
func (v *View) RecentObservations(
	ctx context.Context, s *loop.Space, lastUntil int64, atLeast uint64,
) (*space.RecentObservations, error) {
	var recent space.RecentObservations
	_, err := v.readSpace(ctx, s.Name, atLeast, func(ctx context.Context, conn *sql.Conn, l *layout) error {
		recent = space.RecentObservations{From: math.MaxInt64}
		newest, err := l.newestObservation(ctx, conn, lastUntil)
		if err == nil && newest == 0 && lastUntil > 0 { // the newest ones were deleted
			newest, err = l.newestObservation(ctx, conn, 0)
		}
		if err != nil || newest == 0 {
			return err
		}

		since := newest - recentPeriod.Microseconds() + 1
		for i := range s.Factors {
			values, err := sqlfile.Scan[recentValue](conn.QueryContext(ctx, l.recentValuesQuery(&s.Factors[i], since)))
			if err != nil {
				return err
			}
			appendCounts(&recent, &s.Factors[i], values)
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("recent observations: %w", err)
	}
	if recent.Until == 0 {
		return nil, nil
	}
	return &recent, nil
}

// newestObservation returns the end of the newest observation, or 0 if none ends at since or later.
func (l *layout) newestObservation(ctx context.Context, conn *sql.Conn, since int64) (newest int64, err error) {
	query := queries.Text("newest_observation",
		l.schema, l.builtinName("observed_until"), l.builtinName("count"), instantSQL(since))
	err = conn.QueryRowContext(ctx, query).Scan(&newest)
	return newest, err
}

func (l *layout) recentValuesQuery(f *loop.Factor, since int64) string {
	return queries.Text("recent_values", l.schema, l.observedValueSQL(f),
		l.builtinName("observed_from"), l.builtinName("observed_until"),
		l.builtinName("weight"), l.builtinName("count"), instantSQL(since))
}

func instantSQL(micros int64) string {
	return literal(time.UnixMicro(micros).UTC().Format(time.RFC3339Nano)) + "::TIMESTAMPTZ"
}

// recentValue is a row of the query recent_values.
type recentValue struct {
	Value            string
	Items            float64
	Earliest, Latest int64
}

// appendCounts adds the next factor's counts. A value without a level, such as a retired one, does not count.
func appendCounts(recent *space.RecentObservations, f *loop.Factor, values []recentValue) {
	counts := make([]float64, len(f.Levels))
	for _, v := range values {
		level := f.Held(v.Value)
		if level < 0 && f.Assets != nil && v.Value != space.AbsentName {
			level = f.Level(space.OtherAssets)
		}
		if level < 0 {
			continue
		}
		counts[level] += v.Items
		recent.From = min(recent.From, v.Earliest)
		recent.Until = max(recent.Until, v.Latest)
	}

	// Rounding hides the order in which DuckDB has summed, so that a preview and its round agree.
	counts = lists.Map(counts, func(count float64) float64 { return float64(float32(count)) })
	if lists.Sum(counts) == 0 {
		counts = nil
	}
	recent.Counts = append(recent.Counts, counts)
}
