package scale

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"strconv"
)

// This file checks the campaign. Each check takes the same memory at any size. The column _digest is a digest's first
// 64 bits, and distinct prefixes imply distinct digests.

// wantedSamples is the size of the campaign; see runExtraRound.
func (r *scaleRun) wantedSamples() int { return r.size + extraSamples*(r.Rounds-scaleRounds) }

// checkCounts checks that the state, the latest version and the view agree on the requested number of samples, and that
// no two samples have the same content.
func (r *scaleRun) checkCounts(ctx context.Context) error {
	if err := r.lookUpLatest(ctx); err != nil {
		return err
	}
	all, err := r.client.Campaigns(ctx)
	if err != nil {
		return err
	}

	// Count in ranges of digests, each of which fits the memory of a query.
	const samplesPerRange = 1_500_000
	ranges := uint64(r.size/samplesPerRange + 1)
	width := math.MaxUint64 / ranges
	var rows, distinct uint64
	for i := range ranges {
		last := (i+1)*width - 1
		if i == ranges-1 {
			last = math.MaxUint64
		}

		counts, err := r.numbers(ctx, fmt.Sprintf(`SELECT count(*)::VARCHAR, count(DISTINCT _digest)::VARCHAR
			FROM s.samples WHERE _digest BETWEEN %d::UBIGINT AND %d::UBIGINT`, i*width, last))
		if err != nil {
			return err
		}
		rows += counts[0]
		distinct += counts[1]
	}

	want := uint64(r.wantedSamples())
	for what, got := range map[string]uint64{
		"requested":   all[0].Requested,
		"committed":   all[0].Committed,
		"published":   uint64(r.Samples),
		"in the view": rows,
		"distinct":    distinct,
	} {
		if got != want {
			err = errors.Join(err, fmt.Errorf("%d samples are %s, not %d", got, what, want))
		}
	}
	if err == nil {
		fmt.Fprintf(r.log, "%d samples: the state, the dataset and SQL have %d distinct samples\n", r.size, want)
	}
	return err
}

// checkPlanted checks that each planted copy was rejected once and replaced, and that nothing else was rejected.
func (r *scaleRun) checkPlanted(ctx context.Context) error {
	isPlanted := fmt.Sprintf(`"index" %% %d = %d AND round <= %d`, plantedEvery, plantedIndex, scaleRounds)
	samples, err := r.numbers(ctx,
		`SELECT count(*)::VARCHAR, (count(*) FILTER (attempt = 0))::VARCHAR FROM s.samples WHERE `+isPlanted)
	if err != nil {
		return err
	}
	verdicts, err := r.numbers(ctx, `SELECT count(*)::VARCHAR,
		(count(DISTINCT (round, component, "index")) FILTER (attempt = 0 AND `+isPlanted+`))::VARCHAR FROM s.verdicts`)
	if err != nil {
		return err
	}

	planted := samples[0]
	kept := samples[1]
	found := verdicts[1]
	others := verdicts[0] - found
	if kept > 0 || found != planted || others > 0 {
		return fmt.Errorf("of %d planted copies, %d were rejected and %d kept; %d other attempts were rejected",
			planted, found, kept, others)
	}
	return r.update(func() { r.Planted = int(planted) })
}

// readManifest reads the latest version's manifest, and checks that it has the same samples as the view: their number
// and the exclusive or of their digests are equal.
func (r *scaleRun) readManifest(ctx context.Context) error {
	name, version := r.latestVersion()
	var rows, combined uint64
	for row, err := range r.client.Manifest(ctx, name, version) {
		if err != nil {
			return err
		}
		rows++
		combined ^= binary.BigEndian.Uint64(row.Digest[:])
	}

	view, err := r.numbers(ctx, "SELECT count(*)::VARCHAR, bit_xor(_digest)::VARCHAR FROM s.samples")
	if err != nil {
		return err
	}
	if rows != view[0] || combined != view[1] {
		return fmt.Errorf("the %d samples of %s@%d are not the %d of the view", rows, name, version, view[0])
	}
	return nil
}

// latestVersion names the dataset version that was published last.
func (r *scaleRun) latestVersion() (name string, version int) {
	lastRound := r.Steps["last-round"]
	if r.Revisions > 0 && (lastRound == nil || !lastRound.Published) {
		return "c.revised", r.Revisions
	}
	return "c", r.Rounds
}

// numbers returns the first row of a query whose columns are whole numbers as text.
func (r *scaleRun) numbers(ctx context.Context, query string) ([]uint64, error) {
	row, err := r.sql(ctx, query)
	numbers := make([]uint64, len(row))
	for i := 0; i < len(row) && err == nil; i++ {
		numbers[i], err = strconv.ParseUint(fmt.Sprint(row[i]), 10, 64)
	}
	return numbers, err
}
