package lake

import (
	"bufio"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"

	"hone/internal/fault"
	"hone/loop"
)

// draft is a temporary file that becomes an object: it is written under tmp/ and hashed on the way, then synced and
// renamed, and its directory is synced (C17). Exactly one of commit and discard must be called.
type draft struct {
	lake *Lake
	ctx  context.Context
	path string
	file file
	sum  hash.Hash   // nil if the SHA-256 of the bytes is not needed
	crc  hash.Hash32 // nil unless the object's CRC-32 is to be cached, for cheap verification later
	out  *bufio.Writer
	size int64
	// compressed is set if what is written is a Zstandard file.
	compressed bool
}

// draft creates an empty draft. Writes to it fail once ctx has ended.
func (l *Lake) draft(ctx context.Context) (*draft, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}

	d := &draft{lake: l, ctx: ctx, path: l.draftPath(), sum: sha256.New()}
	var err error
	d.file, err = l.disk.create(d.path)

	// An external clean-up job may have removed the folder while it was empty.
	if errors.Is(err, fs.ErrNotExist) && l.root.MkdirAll("tmp", 0o755) == nil {
		d.file, err = l.disk.create(d.path)
	}
	if err != nil {
		return nil, err
	}

	d.out = bufio.NewWriterSize(d.file, 1<<16)
	return d, nil
}

func (d *draft) Write(p []byte) (int, error) {
	if err := d.ctx.Err(); err != nil {
		return 0, err
	}
	n, err := d.out.Write(p)
	if d.sum != nil {
		d.sum.Write(p[:n])
	}
	if d.crc != nil {
		d.crc.Write(p[:n])
	}
	d.size += int64(n)
	return n, err
}

// discard deletes the draft. If that fails, the file only wastes space until it is swept as stale.
func (d *draft) discard() {
	_ = d.file.Close()
	_ = d.lake.disk.remove(d.path)
}

// finish makes the draft's bytes durable and closes it.
func (d *draft) finish() error {
	err := d.out.Flush()
	if err == nil && !fault.Planted("forget a sync") {
		err = d.file.Sync()
	}
	return errors.Join(err, d.file.Close())
}

// commit stores the draft under its final key.
func (d *draft) commit(kind Kind, epoch uint64, rows int64) (loop.Object, error) {
	key := Key{Kind: kind, Epoch: epoch, Digest: loop.Digest(d.sum.Sum(nil)), Compressed: d.compressed}
	return d.commitAs(key, rows)
}

// commitAs is commit for a caller that knows the key.
func (d *draft) commitAs(key Key, rows int64) (loop.Object, error) {
	if err := d.store(key); err != nil {
		_ = d.lake.disk.remove(d.path)
		return loop.Object{}, err
	}
	fault.Point("object-named")
	if d.crc != nil {
		d.lake.cacheChecksum(key, d.size, d.crc.Sum32())
	}
	return loop.Object{Key: key.String(), Digest: key.Digest, Bytes: d.size, Rows: rows}, nil
}

// store makes the draft durable, and hands it to the lake's store under key.
func (d *draft) store(key Key) error {
	if err := d.finish(); err != nil {
		return err
	}
	fault.Point("object-written")
	if err := d.ctx.Err(); err != nil {
		return err
	}
	return d.lake.store.put(d.ctx, d.path, key, d.size)
}

// Put durably writes one content-addressed object. rows is recorded in the returned reference. The write callback may
// write in chunks of any size; if it fails, nothing is stored.
func (l *Lake) Put(
	ctx context.Context, kind Kind, epoch uint64, rows int64, write func(io.Writer) error,
) (loop.Object, error) {
	d, err := l.draft(ctx)
	if err != nil {
		return loop.Object{}, fmt.Errorf("lake: put: %w", err)
	}
	if err := write(d); err != nil {
		d.discard()
		return loop.Object{}, fmt.Errorf("lake: put: %w", err)
	}

	object, err := d.commit(kind, epoch, rows)
	if err != nil {
		return loop.Object{}, fmt.Errorf("lake: put: %w", err)
	}
	return object, nil
}

// PutPack puts any tar as a plain pack. An address's offset counts from the first byte written. [Lake.PutSamples] is
// cheaper for verified samples.
func (l *Lake) PutPack(
	ctx context.Context, epoch uint64, samples int64, write func(io.Writer) error,
) (loop.Object, error) {
	return l.Put(ctx, Pack, epoch, samples, write)
}

// PutList puts a list of assets, as lines of JSON.
func (l *Lake) PutList(
	ctx context.Context, epoch uint64, lines int64, write func(io.Writer) error,
) (loop.Object, error) {
	return l.Put(ctx, Manifest, epoch, lines, write)
}

// PutRun puts a run of the index of duplicates (C28).
func (l *Lake) PutRun(
	ctx context.Context, epoch uint64, samples int64, write func(io.Writer) error,
) (loop.Object, error) {
	return l.Put(ctx, Run, epoch, samples, write)
}

// PutEvidence stores the encoded evidence from which a round is decided. The round records the object's digest (I4).
func (l *Lake) PutEvidence(ctx context.Context, epoch uint64, lines int64, encoded []byte) (loop.Object, error) {
	return l.Put(ctx, Evidence, epoch, lines, func(w io.Writer) error {
		_, err := w.Write(encoded)
		return err
	})
}
