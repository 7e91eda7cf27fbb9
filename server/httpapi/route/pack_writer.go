package route

import (
	"context"
	"io"

	"hone/loop"
	"hone/loop/sample"
)

const (
	// packBytes is the size at which a pack is stored, which bounds the memory of a publication.
	packBytes = 64 << 20
	// tarEndBytes is the size of the two empty blocks that end a tar.
	tarEndBytes = 1024
)

// PackWriter stores samples in new packs, and sets the digests and addresses of their rows.
type PackWriter struct {
	Store Assets
	Epoch uint64
	// entries are the samples that are not stored yet, and pending the indices of their rows.
	entries []byte
	pending []int
}

// Add adds the sample of the last row. Its address is complete after the next flush.
func (w *PackWriter) Add(ctx context.Context, rows []loop.SampleRow, key string, members []loop.Member) (err error) {
	row := &rows[len(rows)-1]
	offset := len(w.entries)
	w.entries, row.Digest, err = sample.AppendSample(w.entries, key, members)
	if err != nil {
		return err
	}
	row.Content = loop.ContentDigest(members)
	row.Address = loop.Address{Offset: int64(offset), Length: int64(len(w.entries) - offset)}
	w.pending = append(w.pending, len(rows)-1)

	if len(w.entries) < packBytes && len(w.pending) < sample.MaxUnit {
		return nil
	}
	return w.Flush(ctx, rows)
}

// Flush stores the pending samples, if there are any.
func (w *PackWriter) Flush(ctx context.Context, rows []loop.SampleRow) error {
	if len(w.pending) == 0 {
		return nil
	}

	pack, err := w.Store.PutPack(ctx, w.Epoch, int64(len(w.pending)), func(out io.Writer) error {
		_, err := out.Write(append(w.entries, make([]byte, tarEndBytes)...))
		return err
	})
	if err != nil {
		return err
	}

	for _, i := range w.pending {
		rows[i].Address.Key = pack.Key
	}
	w.entries = w.entries[:0]
	w.pending = w.pending[:0]
	return nil
}
