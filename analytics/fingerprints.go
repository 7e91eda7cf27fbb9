package analytics

import (
	"context"
	"database/sql"
	"fmt"
	"iter"
	"math"
	"math/bits"

	"hone/internal/sqlfile"
	"hone/loop"
)

// This file reads what the gate "duplicates" needs for its index. A fingerprint is a short summary of a sample's
// content, which is similar for near-duplicates. A campaign may have millions, so they are read in pages. A block is a
// fixed range of positions in the order of samples, and a page is a run of consecutive blocks.

// Fingerprints yields the fingerprints that a query selects, in its order. It reads them a page at a time, each from a
// new snapshot, so a slow consumer holds no transaction open. An error is always the last item.
func (v *View) Fingerprints(ctx context.Context, q loop.FingerprintQuery) iter.Seq2[loop.Fingerprinted, error] {
	return func(yield func(loop.Fingerprinted, error) bool) {
		// A sample's position packs its name into 128 bits, which are slow to divide. A block's width is therefore the
		// largest power of two that fits a page, so that a shift gives the block's number.
		blockBits := bits.Len(uint(v.pageSize)) - 1

		// read calls f on a new snapshot, with the SQL that selects the query's samples.
		read := func(f func(ctx context.Context, conn *sql.Conn, selected string) error) error {
			_, err := v.readSpace(ctx, q.Space, q.AtLeast, func(ctx context.Context, conn *sql.Conn, l *layout) error {
				return f(ctx, conn, queries.Text("fingerprinted", blockBits, l.schema, q.Campaign, q.After, q.Through))
			})
			return err
		}

		var pages []string
		err := read(func(ctx context.Context, conn *sql.Conn, selected string) (err error) {
			pages, err = fingerprintPages(ctx, conn, selected, v.pageSize)
			return err
		})

		// Buffer each page, and complete and yield its samples after the snapshot has ended.
		var page fingerprintPage
		for ; err == nil && len(pages) > 0; pages = pages[1:] {
			err = read(func(ctx context.Context, conn *sql.Conn, selected string) error {
				return page.readView(ctx, conn, queries.Text("fingerprint_page", selected, pages[0]))
			})
			if err == nil {
				err = page.readParts(ctx, v.o.Parts)
			}

			for i := 0; err == nil && i < len(page.samples); i++ {
				if page.samples[i].Fingerprint != nil && !yield(page.samples[i], nil) {
					return
				}
			}
		}

		if err != nil {
			yield(loop.Fingerprinted{}, fmt.Errorf("fingerprints: %w", err))
		}
	}
}

// fingerprintPages returns SQL conditions that split the samples, in order, into pages of at most size. A page
// is a run of consecutive blocks.
func fingerprintPages(ctx context.Context, conn *sql.Conn, selected string, size int) (pages []string, err error) {
	type block struct {
		FirstRound, LastRound, Samples int
		FirstIndex, LastIndex          uint64
		Number                         string // has up to 128 bits
	}
	blocks, err := sqlfile.Scan[block](conn.QueryContext(ctx, queries.Text("fingerprint_blocks", selected)))

	var first block
	count := size // as if a page were full, so that the first block opens one
	for _, current := range blocks {
		// Open a new page if this block does not fit. Then extend the last page's condition to cover the block.
		count += current.Samples
		if count > size {
			pages = append(pages, "")
			first = current
			count = current.Samples
		}

		// The conditions on round and index let DuckDB skip other row groups.
		first.FirstIndex = min(first.FirstIndex, current.FirstIndex)
		first.LastIndex = max(first.LastIndex, current.LastIndex)
		pages[len(pages)-1] = fmt.Sprintf(
			`round BETWEEN %d AND %d AND "index" BETWEEN %d AND %d AND _block BETWEEN %s AND %s`,
			first.FirstRound, current.LastRound, first.FirstIndex, first.LastIndex, first.Number, current.Number)
	}
	return pages, err
}

// SamplesByName returns the rows of a campaign's committed samples by name, at sequence atLeast or later. Names that
// are not committed are omitted.
func (v *View) SamplesByName(
	ctx context.Context, space, campaign string, names []loop.Name, atLeast uint64,
) (map[loop.Name]loop.KeptSample, error) {
	// The query takes the names as one list per field, and their range of rounds, which limits the scan.
	n := len(names)
	rounds := make([]int64, n)
	splits := make([]string, n)
	components := make([]int64, n)

	indices := make([]uint64, n)
	attempts := make([]int64, n)
	firstRound := math.MaxInt32
	lastRound := 0
	for i, name := range names {
		rounds[i] = int64(name.Round)
		splits[i] = name.Domain.String()
		components[i] = int64(name.Component)
		indices[i] = name.Index
		attempts[i] = int64(name.Attempt)
		firstRound = min(firstRound, name.Round)
		lastRound = max(lastRound, name.Round)
	}

	var samples []loop.KeptSample
	_, err := v.readSpace(ctx, space, atLeast, func(ctx context.Context, conn *sql.Conn, l *layout) error {
		return appendKept(ctx, conn, &samples, queries.Text("samples_by_name", l.keptQuery()),
			rounds, splits, components, indices, attempts, campaign, firstRound, lastRound)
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
