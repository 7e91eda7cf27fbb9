package lake

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow/array"

	"hone/loop"
)

// readDirBatch is how many directory entries are read at a time.
const readDirBatch = 1024

// Objects streams the objects of a folder (packs, parts, manifests or evidence) whose epoch is at most last, in no
// particular order. It skips foreign files and objects deleted during the listing. An error is yielded last.
func (l *Lake) Objects(ctx context.Context, folder string, last uint64) iter.Seq2[loop.Object, error] {
	return func(yield func(loop.Object, error) bool) {
		if !slices.ContainsFunc(kinds[:], func(k kindLayout) bool { return k.folder == folder }) {
			yield(loop.Object{}, &loop.Error{Field: "kind", Problem: fmt.Sprintf("there are no objects of kind %q", folder)})
			return
		}
		if err := l.store.list(ctx, folder, last, yield); err != nil && !errors.Is(err, errStopListing) {
			yield(loop.Object{}, fmt.Errorf("lake: list %s: %w", folder, err))
		}
	}
}

// listOne yields a file if it is a lake object.
func listOne(path string, file fs.DirEntry, yield func(loop.Object, error) bool) error {
	k, notAKey := ParseKey(path)
	if notAKey != nil || !file.Type().IsRegular() {
		return nil //nolint:nilerr // a foreign file is skipped
	}
	info, err := file.Info()
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil && !yield(loop.Object{Key: k.String(), Digest: k.Digest, Bytes: info.Size()}, nil) {
		return errStopListing
	}
	return err
}

// errStopListing ends a listing when the consumer breaks out of its loop.
var errStopListing = errors.New("enough")

// forEachEntry calls each for every entry of a directory. A missing directory counts as empty.
func (l *Lake) forEachEntry(ctx context.Context, path string, each func(fs.DirEntry) error) error {
	dir, err := l.root.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer dir.Close()
	for {
		if err := ctx.Err(); err != nil {
			return err
		}
		entries, err := dir.ReadDir(readDirBatch)
		for _, e := range entries {
			if err := each(e); err != nil {
				return err
			}
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
	}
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

// Versioned reports whether deleted objects still use storage, as in a bucket with versioning enabled.
func (l *Lake) Versioned(ctx context.Context) bool { return l.store.versioned(ctx) }

// Packs returns the distinct keys of the packs referenced by an address object or by a part of samples, including its
// void rows. For a delta it also returns the keys of its bases. It verifies the object's digest first, so that corruption cannot hide a reference.
func (l *Lake) Packs(ctx context.Context, key string) (packs []string, err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("lake: packs of %s: %w", key, err)
		}
	}()
	switch k, _ := ParseKey(key); k.Kind {
	case ManifestDelta:
		return l.bases(ctx, key)
	case Addresses, AddressDelta:
		if packs, err = l.addressedPacks(ctx, key); err != nil {
			return nil, err
		}
		bases, err := l.bases(ctx, key)
		return append(packs, bases...), err
	default: // a part
	}
	reader, err := l.openPart(ctx, key)
	if err != nil {
		return nil, err
	}
	defer reader.ParquetReader().Close()
	column := reader.ParquetReader().MetaData().Schema.ColumnIndexByName("pack")
	if column < 0 {
		return nil, &loop.Error{Field: "key", Problem: "it is not a part of samples"}
	}
	batches, err := reader.GetRecordReader(ctx, []int{column}, nil)
	if err != nil {
		return nil, err
	}
	defer batches.Release()
	seen := map[string]bool{}
	for {
		batch, err := batches.Read()
		if errors.Is(err, io.EOF) {
			return packs, nil
		}
		if err != nil {
			return nil, err
		}
		names := batch.Column(0).(*array.String)
		for i := range names.Len() {
			if name := names.Value(i); !seen[name] {
				name = strings.Clone(name) // the next batch reuses this memory
				seen[name] = true
				packs = append(packs, name)
			}
		}
	}
}
