//go:build duckdb_arrow && cgo

package analytics

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"iter"
	"math"
	"math/bits"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"hone/internal/duck"
	"hone/loop"
)

// fingerprintOrder is an SQL expression that ascends in the order of loop.FingerprintQuery.
const fingerprintOrder = `(round::HUGEINT << 96) + ((CASE split WHEN 'evaluation' THEN 0 WHEN 'probe' THEN 1 ELSE 2 END)::HUGEINT << 88) +
	(attempt::HUGEINT << 64) + (component::HUGEINT << 32) + "index"::HUGEINT`

// Fingerprints yields the fingerprints that a query selects, in its order. It reads them a page at a time, each from a
// new snapshot, so a slow consumer holds no transaction open. An error is always the last item.
func (v *View) Fingerprints(ctx context.Context, q loop.FingerprintQuery) iter.Seq2[loop.Fingerprinted, error] {
	return func(yield func(loop.Fingerprinted, error) bool) {
		// read calls f on a new snapshot, with the FROM and WHERE clauses that select the query's samples.
		read := func(f func(ctx context.Context, conn *sql.Conn, from string) error) error {
			_, err := v.readSpace(ctx, q.Space, q.AtLeast, func(ctx context.Context, conn *sql.Conn, l *layout) error {
				return f(ctx, conn, fmt.Sprintf(
					` FROM %s WHERE campaign = %s AND _sequence > %d AND _sequence <= %d AND _fingerprint IS NOT NULL`,
					l.table("samples"), literal(q.Campaign), q.After, q.Through))
			})
			return err
		}

		var pages []string
		err := read(func(ctx context.Context, conn *sql.Conn, from string) (err error) {
			pages, err = fingerprintPages(ctx, conn, from, v.pageSize)
			return err
		})
		var samples []loop.Fingerprinted
		for ; err == nil && len(pages) > 0; pages = pages[1:] {
			err = read(func(ctx context.Context, conn *sql.Conn, from string) error {
				samples = samples[:0]
				return duck.ReadArrow(ctx, conn,
					`SELECT round::BIGINT, split, attempt::BIGINT, component::BIGINT, "index"::BIGINT, _fingerprint, digest`+
						from+` AND `+pages[0]+` ORDER BY `+fingerprintOrder,
					nil, func(b arrow.RecordBatch) (err error) {
						samples, err = appendFingerprints(samples, b)
						return err
					})
			})

			for i := 0; err == nil && i < len(samples); i++ {
				if !yield(samples[i], nil) {
					return
				}
			}
		}

		if err != nil {
			yield(loop.Fingerprinted{}, fmt.Errorf("fingerprints: %w", err))
		}
	}
}

// fingerprintPages returns SQL conditions that split the samples, in order, into pages of at most size.
func fingerprintPages(ctx context.Context, conn *sql.Conn, from string, size int) (pages []string, err error) {
	// Samples are counted by block: a range of fingerprintOrder, whose width is the largest power of two that fits a
	// page, because dividing 128 bits is slow. A page is a run of consecutive blocks.
	block := fmt.Sprintf(`((%s) >> %d)`, fingerprintOrder, bits.Len(uint(size))-1)
	rows, err := conn.QueryContext(ctx, `SELECT min(round), max(round), block::VARCHAR, count(*) FROM (SELECT round, `+
		block+` AS block`+from+`) GROUP BY block ORDER BY block`)
	if err != nil {
		return nil, err
	}
	defer rows.Close()

	var first string

	// As if a page were full, so that the first block opens one.
	firstRound := 0
	count := size
	for rows.Next() {
		var low, high, n int
		var last string
		if err := rows.Scan(&low, &high, &last, &n); err != nil {
			return nil, err
		}

		// Open a new page if this block does not fit. Then extend the last page's condition to cover the block.
		count += n
		if count > size {
			pages = append(pages, "")
			first = last
			firstRound = low
			count = n
		}

		// The condition on round lets DuckDB skip other row groups.
		pages[len(pages)-1] = fmt.Sprintf(`round BETWEEN %d AND %d AND %s BETWEEN %s AND %s`,
			firstRound, high, block, first, last)
	}

	return pages, errors.Join(rows.Err(), rows.Close())
}

func appendFingerprints(samples []loop.Fingerprinted, b arrow.RecordBatch) ([]loop.Fingerprinted, error) {
	round, ok0 := b.Column(0).(*array.Int64)
	split, ok1 := b.Column(1).(*array.String)
	attempt, ok2 := b.Column(2).(*array.Int64)
	component, ok3 := b.Column(3).(*array.Int64)
	index, ok4 := b.Column(4).(*array.Int64)
	fingerprints, ok5 := b.Column(5).(*array.Binary)
	digests, ok6 := b.Column(6).(*array.String)
	if !(ok0 && ok1 && ok2 && ok3 && ok4 && ok5 && ok6) {
		return nil, unexpectedTypes(b)
	}

	for i := range int(b.NumRows()) {
		domain, ok := loop.ParseDomain(split.Value(i))
		if !ok {
			return nil, fmt.Errorf("%q is not a split", split.Value(i))
		}

		digest, err := loop.ParseDigest(digests.Value(i))
		if err != nil {
			return nil, err
		}

		// Clone the bytes: the next batch reuses Arrow's memory.
		samples = append(samples, loop.Fingerprinted{
			Digest:      digest,
			Fingerprint: slices.Clone(fingerprints.Value(i)),
			Name: loop.Name{
				Domain:    domain,
				Round:     int(round.Value(i)),
				Component: int(component.Value(i)),
				Index:     uint64(index.Value(i)),
				Attempt:   int(attempt.Value(i)),
			},
		})
	}

	return samples, nil
}

// SamplesByName returns the rows of a campaign's committed samples by name, at sequence atLeast or later. Names that
// are not committed are omitted.
func (v *View) SamplesByName(
	ctx context.Context, space, campaign string, names []loop.Name, atLeast uint64,
) (map[loop.Name]loop.KeptSample, error) {
	n := len(names)
	rounds := make([]int64, n)
	splits := make([]string, n)
	components := make([]int64, n)

	indices := make([]uint64, n)
	attempts := make([]int64, n)
	first := math.MaxInt32
	last := 0
	for i, name := range names {
		rounds[i] = int64(name.Round)
		splits[i] = name.Domain.String()
		components[i] = int64(name.Component)
		indices[i] = name.Index
		attempts[i] = int64(name.Attempt)
		first = min(first, name.Round)
		last = max(last, name.Round)
	}

	var samples []loop.KeptSample
	_, err := v.readSpace(ctx, space, atLeast, func(ctx context.Context, conn *sql.Conn, l *layout) error {
		return eachRow(ctx, conn,
			selectKept(l)+
				` SEMI JOIN (SELECT unnest(?::BIGINT[]) AS round, unnest(?::VARCHAR[]) AS split, unnest(?::BIGINT[]) AS component,
			unnest(?::UBIGINT[]) AS "index", unnest(?::BIGINT[]) AS attempt) USING (round, split, component, "index", attempt)
			WHERE campaign = ? AND round BETWEEN ? AND ?`, []any{
				rounds, splits, components, indices, attempts, campaign, first, last,
			}, appendKept(&samples))
	})
	if err != nil {
		return nil, fmt.Errorf("find samples by name: %w", err)
	}

	byName := make(map[loop.Name]loop.KeptSample, len(samples))
	for _, k := range samples {
		byName[k.Name] = k
	}
	return byName, nil
}
