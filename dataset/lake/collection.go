package lake

import (
	"context"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow/array"

	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
)

// This file has what garbage collection needs: listing objects, finding the packs that they refer to, and deleting.
// A delta (delta.go) is a manifest or address object that copies rows from an earlier one, its base, and so needs it.

// Objects streams the objects of a folder (packs, parts, manifests or evidence) whose epoch is at most lastEpoch, in no
// particular order. It skips foreign files and objects deleted during the listing. An error is yielded last.
func (l *Lake) Objects(ctx context.Context, folder string, lastEpoch uint64) iter.Seq2[loop.Object, error] {
	return func(yield func(loop.Object, error) bool) {
		if !slices.ContainsFunc(kinds[:], func(k kindLayout) bool { return k.folder == folder }) {
			yield(loop.Object{}, invalid.Errorf("kind", "there are no objects of kind %q", folder))
			return
		}

		err := l.walk(ctx, folder, func(path string, file fileInfo) bool {
			k, err := ParseKey(path)
			if err != nil || k.Epoch > lastEpoch {
				return true
			}
			return yield(loop.Object{Key: path, Digest: k.Digest, Bytes: file.bytes}, nil)
		})
		if err != nil {
			yield(loop.Object{}, err)
		}
	}
}

// fileInfo describes a file of the directory or the bucket.
type fileInfo struct {
	bytes   int64
	modTime time.Time
}

// walk calls visit for each file below a top-level folder of the directory or bucket, until visit returns false.
func (l *Lake) walk(ctx context.Context, folder string, visit func(path string, file fileInfo) bool) error {
	if err := l.store.walk(ctx, folder, visit); err != nil {
		return fmt.Errorf("lake: list %s: %w", folder, err)
	}
	return ctx.Err()
}

// Delete removes an object; deleting a missing object succeeds. It does not check whether the object is referenced: C18
// defines when it may be called.
func (l *Lake) Delete(ctx context.Context, key string) error {
	if _, err := ParseKey(key); err != nil {
		return err
	}
	if err := l.store.remove(ctx, key); err != nil {
		return fmt.Errorf("lake: delete %s: %w", key, err)
	}
	return nil
}

// Packs returns the distinct keys of the packs referenced by an address object or by a part of samples, including its
// void rows. For a delta it also returns the keys of its bases. It verifies the object's digest first, so that
// corruption cannot hide a reference.
//
// alsoScanned holds the objects whose packs the caller also asks for. Rows that a delta copies from one of them are
// skipped. If version 2 is a delta of version 1, and the caller asks for both, only the new rows of version 2 are read.
//
// expired has the last expired round of some campaigns. A part's rows up to that round are skipped too (C50).
func (l *Lake) Packs(
	ctx context.Context, key string, alsoScanned map[string]bool, expired map[string]int,
) (packs []string, err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("lake: packs of %s: %w", key, err)
		}
	}()

	k, _ := ParseKey(key) // an invalid key fails when the object is opened
	if k.Kind == ManifestDelta || k.Kind == Addresses || k.Kind == AddressDelta {
		packs, err = l.Bases(ctx, key) // none for a full address object
		if err != nil {
			return nil, err
		}
	}

	seen := map[string]bool{}
	err = l.forEachAddress(ctx, key, alsoScanned, func(row addressedRow, a loop.Address) {
		lastExpired, hasExpiredRounds := expired[row.campaign]
		isExpired := hasExpiredRounds && row.round <= lastExpired
		if !seen[a.Key] && !isExpired {
			a.Key = strings.Clone(a.Key) // the string is valid only during this call
			seen[a.Key] = true
			packs = append(packs, a.Key)
		}
	})
	return packs, err
}

// addressedRow identifies a row of a part of samples.
type addressedRow struct {
	number   uint32
	campaign string
	round    int
}

// forEachAddress calls visit for every row of a part of samples, or of an address object. For an address object, row is
// always zero. A manifest's delta has no addresses. The strings are valid only during the call, because
// the next batch reuses their memory. alsoScanned is as for Packs.
func (l *Lake) forEachAddress(
	ctx context.Context, key string, alsoScanned map[string]bool, visit func(row addressedRow, a loop.Address),
) error {
	k, _ := ParseKey(key)
	if k.Kind == ManifestDelta {
		return nil
	}
	if k.Kind == Addresses || k.Kind == AddressDelta {
		for a, err := range l.addressesExcept(ctx, key, 0, alsoScanned) {
			if err != nil {
				return err
			}
			visit(addressedRow{}, a)
		}
		return nil
	}

	// The object is a part. Read only the columns that are needed.
	reader, err := l.openPart(ctx, key)
	if err != nil {
		return err
	}
	defer reader.ParquetReader().Close()

	columnIndex := reader.ParquetReader().MetaData().Schema.ColumnIndexByName
	columns := lists.Map([]string{"campaign", "round", "pack", "offset", "length"}, columnIndex)
	if slices.Contains(columns, -1) {
		return invalid.Errorf("key", "it is not a part of samples")
	}

	batches, err := reader.GetRecordReader(ctx, columns, nil)
	if err != nil {
		return err
	}
	defer batches.Release()

	row := uint32(0)
	for {
		batch, err := batches.Read()
		if err != nil {
			return ignoring(err, io.EOF)
		}

		campaigns := batch.Column(0).(*array.String)
		rounds := batch.Column(1).(*array.Int32)
		packs := batch.Column(2).(*array.String)
		offsets := batch.Column(3).(*array.Int64)
		lengths := batch.Column(4).(*array.Int64)
		for i := range packs.Len() {
			visit(addressedRow{row, campaigns.Value(i), int(rounds.Value(i))}, loop.Address{
				Key:    packs.Value(i),
				Offset: offsets.Value(i),
				Length: lengths.Value(i),
			})
			row++
		}
	}
}
