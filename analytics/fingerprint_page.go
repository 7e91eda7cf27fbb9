package analytics

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet/file"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"

	"hone/internal/duck"
	"hone/internal/lists"
	"hone/loop"
	loopsample "hone/loop/sample"
)

// fingerprintPage is one page of [View.Fingerprints]. Fingerprints are read about once, and would be two fifths of the
// view and of each copy. So the view says only which rows are live, and their parts supply the rest.
type fingerprintPage struct {
	samples []loop.Fingerprinted
	// rows and parts are by the reference of a part.
	rows  map[uint64][]wantedRow
	parts map[uint64]listedPart
}

// wantedRow is a row of a part that belongs to the page.
type wantedRow struct {
	// position is in the part, and sample in fingerprintPage.samples.
	position, sample uint32
	// digestPrefix is the view's column _digest.
	digestPrefix uint64
}

// readView replaces the page by the names of the samples that a query fingerprint_page selects.
func (p *fingerprintPage) readView(ctx context.Context, conn *sql.Conn, query string) (err error) {
	p.samples = p.samples[:0]
	p.rows = map[uint64][]wantedRow{}
	if err := duck.ReadArrow(ctx, conn, query, nil, p.add); err != nil {
		return err
	}
	p.parts, err = listedParts(ctx, conn, lists.SortedKeys(p.rows))
	return err
}

// add decodes a batch of the query.
func (p *fingerprintPage) add(b arrow.RecordBatch) error {
	round, ok0 := b.Column(0).(*array.Int64)
	split, ok1 := b.Column(1).(*array.String)
	attempt, ok2 := b.Column(2).(*array.Int64)
	component, ok3 := b.Column(3).(*array.Int64)
	index, ok4 := b.Column(4).(*array.Int64)
	prefix, ok5 := b.Column(5).(*array.Uint64)
	reference, ok6 := b.Column(6).(*array.Uint64)
	position, ok7 := b.Column(7).(*array.Uint32)
	if !(ok0 && ok1 && ok2 && ok3 && ok4 && ok5 && ok6 && ok7) {
		return unexpectedTypes(b)
	}

	for i := range int(b.NumRows()) {
		domain, ok := loopsample.ParseDomain(split.Value(i))
		if !ok {
			return fmt.Errorf("%q is not a split", split.Value(i))
		}

		row := wantedRow{position: position.Value(i), sample: uint32(len(p.samples)), digestPrefix: prefix.Value(i)}
		p.rows[reference.Value(i)] = append(p.rows[reference.Value(i)], row)
		p.samples = append(p.samples, loop.Fingerprinted{Name: loop.Name{
			Domain:    domain,
			Round:     int(round.Value(i)),
			Component: int(component.Value(i)),
			Index:     uint64(index.Value(i)),
			Attempt:   int(attempt.Value(i)),
		}})
	}
	return nil
}

// readParts adds the digest and the fingerprint to each sample that has a fingerprint. If a part was merged and
// collected since the snapshot, it fails, and a later read finds the replacement.
func (p *fingerprintPage) readParts(ctx context.Context, parts Parts) error {
	for _, reference := range lists.SortedKeys(p.rows) {
		key := p.parts[reference].Key
		path, done, err := parts.Path(ctx, key)
		if err == nil {
			err = p.readPart(ctx, path, p.rows[reference])
			done()
		}
		if err != nil {
			return fmt.Errorf("part %s: %w", key, err)
		}
	}
	return nil
}

// readPart completes the samples of one part.
func (p *fingerprintPage) readPart(ctx context.Context, path string, wanted []wantedRow) (err error) {
	defer recoverFromDamagedPart(&err)

	f, err := file.OpenParquetFile(path, false)
	if err != nil {
		return err
	}
	defer f.Close()

	schema := f.MetaData().Schema
	columns := []int{schema.ColumnIndexByName("digest"), schema.ColumnIndexByName("_fingerprint")}
	if columns[1] < 0 {
		return nil
	}

	reader, err := pqarrow.NewFileReader(f, pqarrow.ArrowReadProperties{BatchSize: chunkRows}, memory.DefaultAllocator)
	if err != nil {
		return err
	}
	batches, err := reader.GetRecordReader(ctx, columns, nil)
	if err != nil {
		return err
	}
	defer batches.Release()

	// first is the position of the batch's first row.
	slices.SortFunc(wanted, func(a, b wantedRow) int { return cmp.Compare(a.position, b.position) })
	for first := uint32(0); len(wanted) > 0; {
		batch, err := batches.Read()
		if err != nil {
			return fmt.Errorf("row %d: %w", wanted[0].position, err)
		}

		end := first + uint32(batch.NumRows())
		for ; len(wanted) > 0 && wanted[0].position < end; wanted = wanted[1:] {
			if err := p.complete(wanted[0], batch, int(wanted[0].position-first)); err != nil {
				return err
			}
		}
		first = end
	}
	return nil
}

// complete copies the digest and the fingerprint of a batch's row i to its sample.
func (p *fingerprintPage) complete(row wantedRow, b arrow.RecordBatch, i int) (err error) {
	digests, ok0 := b.Column(0).(*array.String)
	fingerprints, ok1 := b.Column(1).(*array.Binary)
	if !(ok0 && ok1) {
		return unexpectedTypes(b)
	}

	sample := &p.samples[row.sample]
	sample.Digest, err = loopsample.ParseDigest(digests.Value(i))
	if err != nil {
		return err
	}
	if binary.BigEndian.Uint64(sample.Digest[:]) != row.digestPrefix {
		return fmt.Errorf("row %d is not the sample %s: %w", row.position, sample.Name.Key(), errPart)
	}

	if fingerprints.IsValid(i) {
		sample.Fingerprint = slices.Clone(fingerprints.Value(i)) // the next batch reuses Arrow's memory
	}
	return nil
}
