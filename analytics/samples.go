package analytics

import (
	"context"
	"database/sql"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"hone/internal/duck"
	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop"
	loopsample "hone/loop/sample"
)

// This file reads the rows of committed samples, for manifests, downloads and audits. A selection is a campaign's
// samples of one split in a range of rounds. DuckDB materializes each result, so Committed reads a selection in pages.

// Committed yields the committed samples of a selection in manifest order (round, component, index), from one snapshot
// that has applied s.AtLeast. A duplicate name ends the iteration with an error (I2). An error is always the last item.
// The loop body must not read from the view. If indices are given, only the samples with those indices are read.
func (v *View) Committed(
	ctx context.Context, s loop.Selection, indices ...uint64,
) iter.Seq2[loop.CommittedSample, error] {
	return func(yield func(loop.CommittedSample, error) bool) {
		_, err := v.readSpace(ctx, s.Space, s.AtLeast, func(ctx context.Context, conn *sql.Conn, l *layout) error {
			pages, err := committedPages(ctx, conn, l, &s, indices, v.pageSize)
			if err != nil {
				return err
			}

			// The samples are sorted, so a duplicate name directly follows its first occurrence.
			last := loop.Name{Round: -1}
			for _, page := range pages {
				query := queries.Text("committed_page", l.schema, page)
				args := []any{s.Campaign, s.Domain.String()}
				err := duck.ReadArrow(ctx, conn, query, args, func(b arrow.RecordBatch) error {
					return eachCommitted(b, s.Domain, func(c loop.CommittedSample) error {
						name := c.Row.Name
						if name.Round == last.Round && name.Component == last.Component && name.Index == last.Index {
							return fmt.Errorf("%s of campaign %q is committed twice, as attempts %d and %d",
								name.Key(), s.Campaign, last.Attempt, name.Attempt)
						}
						last = name
						if !yield(c, nil) {
							return errStopRead
						}
						return nil
					})
				})
				if err != nil {
					return err
				}
			}

			return nil
		})
		if err != nil && !errors.Is(err, errStopRead) {
			yield(loop.CommittedSample{}, fmt.Errorf("committed: %w", err))
		}
	}
}

// committedPages returns SQL conditions that split a selection, in order, into pages of at most size samples. If
// indices are given, it returns a single page, of the samples with those indices.
func committedPages(
	ctx context.Context, conn *sql.Conn, l *layout, s *loop.Selection, indices []uint64, size int,
) (pages []string, err error) {
	if len(indices) > 0 {
		list := strings.Trim(sqlfile.Literal(indices), "[]")
		return []string{
			fmt.Sprintf(`round BETWEEN %d AND %d AND "index" IN (%s)`, s.FirstRound, s.LastRound, list),
		}, nil
	}

	// A block holds the samples of one component whose indices are in [Number*size, (Number+1)*size). A page is a run
	// of consecutive blocks.
	type block struct{ Round, Component, Number, Samples int }
	selected, args := selectionQuery(l, s)
	query := queries.Text("committed_blocks", selected)
	blocks, err := sqlfile.Scan[block](conn.QueryContext(ctx, query, append([]any{size}, args...)...))

	// A page's end is a condition that holds for all samples before the next page. The page is thus the samples that
	// satisfy its own end, but not the previous page's. The first page has no previous end, and the last no end.
	previousEnd := ""
	firstRound := s.FirstRound
	count := 0
	var numbers []int // of the page's blocks
	endPage := func(lastRound int, end string) {
		// The conditions on round and index let DuckDB skip other row groups.
		page := fmt.Sprintf("round BETWEEN %d AND %d", firstRound, lastRound)
		if len(numbers) > 0 {
			page += fmt.Sprintf(` AND "index" >= %d AND "index" < %d`,
				slices.Min(numbers)*size, (slices.Max(numbers)+1)*size)
		}
		if previousEnd != "" {
			page += " AND NOT " + previousEnd
		}
		if end != "" {
			page += " AND " + end
		}
		pages = append(pages, page)
	}

	for _, b := range blocks {
		// If the block does not fit, end the page before the block's first (round, component, index).
		if count > 0 && count+b.Samples > size {
			end := fmt.Sprintf(
				`(round < %[1]d OR round = %[1]d AND (component < %[2]d OR component = %[2]d AND "index" < %[3]d))`,
				b.Round, b.Component, b.Number*size)
			endPage(b.Round, end)
			previousEnd = end
			firstRound = b.Round
			count = 0
			numbers = nil
		}
		count += b.Samples
		numbers = append(numbers, b.Number)
	}
	endPage(s.LastRound, "")
	return pages, err
}

// errStopRead stops a read whose consumer needs no more rows.
var errStopRead = errors.New("enough")

// eachCommitted calls each with every row of a batch of Committed's query.
func eachCommitted(b arrow.RecordBatch, domain loopsample.Domain, each func(loop.CommittedSample) error) error {
	round, ok0 := b.Column(0).(*array.Int64)
	component, ok1 := b.Column(1).(*array.Int64)
	index, ok2 := b.Column(2).(*array.Uint64)
	attempt, ok3 := b.Column(3).(*array.Int64)
	digest, ok4 := b.Column(4).(*array.String)
	weight, ok5 := b.Column(5).(*array.Float64)
	pack, ok6 := b.Column(6).(*array.String)
	offset, ok7 := b.Column(7).(*array.Int64)
	length, ok8 := b.Column(8).(*array.Int64)
	if !(ok0 && ok1 && ok2 && ok3 && ok4 && ok5 && ok6 && ok7 && ok8) {
		return unexpectedTypes(b)
	}

	for i := range int(b.NumRows()) {
		d, err := loopsample.ParseDigest(digest.Value(i))
		if err != nil {
			return err
		}

		// Clone strings: the next batch reuses Arrow's memory.
		sample := loop.CommittedSample{
			Row: loop.ManifestRow{
				Digest: d,
				Weight: weight.Value(i),
				Split:  domain.String(),
				Name: loop.Name{
					Domain:    domain,
					Round:     int(round.Value(i)),
					Component: int(component.Value(i)),
					Index:     index.Value(i),
					Attempt:   int(attempt.Value(i)),
				},
			},
			Address: loop.Address{Key: strings.Clone(pack.Value(i)), Offset: offset.Value(i), Length: length.Value(i)},
		}
		if err := each(sample); err != nil {
			return err
		}
	}

	return nil
}

// ImportedSamples returns up to limit samples of an imported dataset in the order of rounds and indices, from a place
// up to a last round, and the space version whose codes they use. It waits until the view has applied atLeast.
func (v *View) ImportedSamples(
	ctx context.Context, space, set string, from loop.Place, lastRound, limit int, atLeast uint64,
) (current *loop.Space, samples []loop.ImportedSample, err error) {
	_, err = v.readSpace(ctx, space, atLeast, func(ctx context.Context, conn *sql.Conn, l *layout) error {
		current = l.current
		r := newResolver(l)
		query := r.query(queries.Text("imported_page", l.schema), "")
		args := []any{set, from.Round, lastRound, from.Round, from.Index, limit}
		return eachRow(ctx, conn, query, args, func(rows *sql.Rows) error {
			sample, err := r.scan(rows)
			if err != nil {
				return err
			}

			content, _ := loopsample.ParseDigest(r.content) // zero for NULL
			samples = append(samples, loop.ImportedSample{
				Round:    sample.Place.Round,
				Index:    sample.Place.Index,
				Content:  content,
				Digest:   sample.Digest,
				Example:  sample.Example,
				Scenario: sample.Scenario,
				Values:   sample.Values,
			})
			return nil
		})
	})
	if err != nil {
		return nil, nil, fmt.Errorf("imported: %w", err)
	}
	return current, samples, nil
}

// Locate returns the lake addresses of committed samples, in any space. Unknown digests are omitted from the result.
// Like Resolve, it reads the view at its current sequence. It skips the rows for which hasExpired holds (C50).
func (v *View) Locate(
	ctx context.Context, digests []loop.Digest, hasExpired func(campaign string, name loop.Name) bool,
) (map[loop.Digest]loop.Address, error) {
	located := make(map[loop.Digest]loop.Address, len(digests))
	if len(digests) == 0 {
		return located, nil
	}

	type addressRow struct {
		Digest   loop.Digest
		Campaign string
		loop.Name
		loop.Address
	}
	err := v.readEachSpace(ctx, 0, func(ctx context.Context, conn *sql.Conn, l *layout) error {
		query := queries.Text("addresses", l.schema, hasPrefixSQL(digests))
		args := []any{digestStrings(digests)}

		// For a single digest, as for each thumbnail of a page, planning the join would take longer than the
		// lookup.
		if len(digests) == 1 {
			query = queries.Text("address", l.schema, digestPrefixes(digests), digests[0].String())
			args = nil
		}

		rows, err := sqlfile.Scan[addressRow](conn.QueryContext(ctx, query, args...))
		if err != nil {
			return err
		}
		for _, row := range rows {
			if _, seen := located[row.Digest]; !seen && !hasExpired(row.Campaign, row.Name) {
				located[row.Digest] = row.Address
			}
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("locate: %w", err)
	}
	return located, nil
}

// SamplesByDigest returns the rows of committed samples, in any space, at sequence atLeast or later.
func (v *View) SamplesByDigest(
	ctx context.Context, digests []loop.Digest, atLeast uint64,
) (samples []loop.KeptSample, err error) {
	err = v.readEachSpace(ctx, atLeast, func(ctx context.Context, conn *sql.Conn, l *layout) error {
		query := queries.Text("samples_by_digest", l.keptQuery(), hasPrefixSQL(digests))
		return appendKept(ctx, conn, &samples, query, digestStrings(digests))
	})
	if err != nil {
		return nil, fmt.Errorf("find samples: %w", err)
	}
	return samples, nil
}

// SamplesOfWorker returns the committed samples of a unit that a worker has delivered, at sequence atLeast or later.
func (v *View) SamplesOfWorker(
	ctx context.Context, worker string, u loop.Unit, atLeast uint64,
) (samples []loop.KeptSample, err error) {
	err = v.readEachSpace(ctx, atLeast, func(ctx context.Context, conn *sql.Conn, l *layout) error {
		return appendKept(ctx, conn, &samples, queries.Text("samples_of_worker", l.keptQuery()),
			worker, u.Campaign, u.Domain.String(), u.Round, u.Component, u.Attempt, u.First, u.First+uint64(u.Count))
	})
	if err != nil {
		return nil, fmt.Errorf("find the samples of a worker: %w", err)
	}
	return samples, nil
}

// digestPrefixes returns an SQL list of the digests' first 64 bits, which the column _digest holds. Queries compare
// that column first, so that they need not read the whole digests of other rows.
func digestPrefixes(digests []loop.Digest) string {
	all := lists.Map(digests, func(d loop.Digest) string {
		return strconv.FormatUint(binary.BigEndian.Uint64(d[:]), 10)
	})
	return sqlList(all)
}

// hasPrefixSQL returns the condition that a sample has the prefix of one of the digests.
func hasPrefixSQL(digests []loop.Digest) string {
	return queries.Text("has_prefix", digestPrefixes(digests))
}

// keptQuery returns the SELECT and FROM clauses whose rows appendKept reads. Here, a kept sample is a committed one, as
// in [loop.KeptSample].
func (l *layout) keptQuery() string {
	return queries.Text("kept_samples", l.builtinName("gates"), l.schema)
}

// appendKept appends to samples the rows of a query that starts with keptQuery.
func appendKept(ctx context.Context, conn *sql.Conn, samples *[]loop.KeptSample, query string, args ...any) error {
	type keptRow struct {
		loop.KeptSample
		loop.Name
	}
	rows, err := sqlfile.Scan[keptRow](conn.QueryContext(ctx, query, args...))
	for _, row := range rows {
		row.KeptSample.Name = row.Name
		*samples = append(*samples, row.KeptSample)
	}
	return err
}

func digestStrings(digests []loop.Digest) []string {
	return lists.Map(digests, loop.Digest.String)
}

// PassedBy returns up to limit committed samples, in any space, that a gate machine judged and that were committed from
// since until before until (C29). It omits samples at the last possible attempt, which cannot be withdrawn. The rows
// have only campaigns, names and positions.
func (v *View) PassedBy(
	ctx context.Context, machine string, since, until time.Time, limit int, atLeast uint64,
) (passed []loop.KeptSample, err error) {
	err = v.readEachSpace(ctx, atLeast, func(ctx context.Context, conn *sql.Conn, l *layout) error {
		query := queries.Text("samples_passed_by", l.keptQuery(), l.builtinName("judge"))
		return appendKept(ctx, conn, &passed, query,
			machine, since.UnixMicro(), until.UnixMicro(), loopsample.MaxAttempt, limit-len(passed))
	})
	if err != nil {
		return nil, fmt.Errorf("find the samples of gate machine %s: %w", machine, err)
	}
	return passed, nil
}
