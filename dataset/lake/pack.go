package lake

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"io"
	"slices"

	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
)

// A pack is a tar, and has one of three forms. The last two are the compact forms.
//
//	Pack            any tar, named by the SHA-256 of its bytes
//	CompressedPack  a tar of small samples in zstd frames (pack_compressed.go), named likewise
//	SamplePack      a tar of samples, named by their keys and digests, so that their bytes are not hashed again
//
// A sample has exactly one encoding, so its key and digest determine every byte of its entries. Verification accepts
// only that encoding, and therefore detects any change of a SamplePack.

// tarEnd is the two empty blocks that end a tar.
var tarEnd = sample.AppendEnd(nil)

// SetCompactPacks sets whether new packs may have the compact forms. By default all are plain, as programs that read the
// lake's files expect.
func (l *Lake) SetCompactPacks(allowed bool) { l.compactPacks.Store(allowed) }

// PutSamples puts a pack in the cheapest form that is allowed. samples has the tar entries of each sample, which the
// caller has verified with sample.ReadSample, and digests the results of that. The object's Bytes are those of the tar,
// to which addresses refer, even if it is compressed.
func (l *Lake) PutSamples(
	ctx context.Context, epoch uint64, samples [][]byte, digests []loop.Digest,
) (loop.Object, error) {
	rows := int64(len(samples))
	pieces := append(slices.Clip(samples), tarEnd)
	write := func(out io.Writer) error {
		for _, piece := range pieces {
			if _, err := out.Write(piece); err != nil {
				return err
			}
		}
		return nil
	}
	if !l.compactPacks.Load() {
		return l.PutPack(ctx, epoch, rows, write)
	}

	size := lists.SumOf(pieces, func(piece []byte) int64 { return int64(len(piece)) })
	if size <= min(rows*smallSample, maxCompressedTar) {
		if compressed, halved := compressTar(pieces, true /* onlyIfHalved */); halved {
			return l.putCompressed(ctx, epoch, rows, compressed, size)
		}
	}

	digest, ok := samplePackDigest(samples, digests)
	if !ok {
		return l.PutPack(ctx, epoch, rows, write)
	}
	object, err := l.putUnhashed(ctx, Key{Kind: SamplePack, Epoch: epoch, Digest: digest}, rows, write)
	if err != nil {
		return loop.Object{}, fmt.Errorf("lake: put: %w", err)
	}
	return object, nil
}

// putUnhashed is Put for a caller that knows the key.
func (l *Lake) putUnhashed(ctx context.Context, key Key, rows int64, write func(io.Writer) error) (loop.Object, error) {
	d, err := l.draft(ctx)
	if err != nil {
		return loop.Object{}, err
	}
	d.sum = nil
	if err := write(d); err != nil {
		d.discard()
		return loop.Object{}, err
	}
	return d.commitAs(key, rows)
}

// packHash computes the digest of a SamplePack: SHA-256 over the tag hone/pack/1 and, for each sample in order, the
// length of its key in one byte, the key, and its digest.
type packHash struct{ sum hash.Hash }

func newPackHash() packHash {
	h := packHash{sha256.New()}
	h.sum.Write([]byte("hone/pack/1"))
	return h
}

func (h packHash) add(key string, digest loop.Digest) {
	h.sum.Write(slices.Concat([]byte{byte(len(key))}, []byte(key), digest[:]))
}

func (h packHash) digest() loop.Digest { return loop.Digest(h.sum.Sum(nil)) }

// samplePackDigest returns the digest of a SamplePack. ok is false if the samples cannot be one, because a reader
// would not find where each begins.
func samplePackDigest(samples [][]byte, digests []loop.Digest) (_ loop.Digest, ok bool) {
	h := newPackHash()
	previous := ""
	for i, entries := range samples {
		key, _, err := sample.FirstEntry(entries)
		if err != nil || key == previous {
			return loop.Digest{}, false
		}
		h.add(key, digests[i])
		previous = key
	}
	return h.digest(), true
}

// verifySamplePack reads a SamplePack, one sample at a time, and returns ErrCorrupt unless it has the digest.
func verifySamplePack(r io.Reader, want loop.Digest) error {
	in := bufio.NewReaderSize(r, 1<<16)
	h := newPackHash()
	var entries bytes.Buffer
	for {
		// Every header is followed by the end of the tar at least, so fewer bytes mean that this is the end.
		rest, err := in.Peek(len(tarEnd) + 1)
		if errors.Is(err, io.EOF) {
			if !bytes.Equal(rest, tarEnd) || h.digest() != want {
				return ErrCorrupt
			}
			return nil
		}
		if err != nil {
			return err
		}

		entries.Reset()
		if err := copySample(&entries, in); err != nil {
			return err
		}
		key, _, digest, err := sample.ReadSample(entries.Bytes(), sample.MaxSampleBytes)
		if err != nil {
			return ErrCorrupt
		}
		h.add(key, digest)
	}
}

// copySample copies the next entries that have one key. It stops before anything else.
func copySample(entries *bytes.Buffer, in *bufio.Reader) error {
	for previous := ""; ; {
		header, err := in.Peek(tarBlock)
		if err != nil {
			return ignoring(err, io.EOF) // the caller finds the end of the tar missing
		}

		key, size, err := sample.FirstEntry(header)
		belongs := err == nil && (previous == "" || key == previous)
		if !belongs || entries.Len()+size > sample.MaxSampleBytes {
			return nil //nolint:nilerr // the caller checks what follows
		}
		previous = key

		entries.Grow(size + bytes.MinRead)
		if _, err := io.CopyN(entries, in, int64(size)); err != nil {
			return ignoring(err, io.EOF)
		}
	}
}

// openTar checks a pack of any form against its key, and returns its tar.
func (l *Lake) openTar(ctx context.Context, key string) (io.ReadCloser, error) {
	f, err := l.openVerified(ctx, key)
	if err != nil {
		return nil, err
	}
	if !isCompressedPack(key) {
		return f, nil
	}
	defer f.Close()

	compressed, err := io.ReadAll(f)
	if err != nil {
		return nil, err
	}
	archive, err := frameDecoder().DecodeAll(compressed, nil)
	return io.NopCloser(bytes.NewReader(archive)), err
}
