package lake

import (
	"context"
	"crypto/sha256"
	"errors"
	"hash/crc32"
	"io"
	"os"

	"hone/loop"
)

// minChecksumBytes is the size from which a manifest's checksum is cached. It limits the cache to about a thousandth
// of the size of the manifests that this process has used.
const minChecksumBytes = 1 << 18

// cacheChecksum records the CRC-32 of an object whose digest is known to match. Only manifests and address objects
// are recorded, because every reader of a version verifies its bases again.
func (l *Lake) cacheChecksum(key Key, size int64, checksum uint32) {
	if kinds[key.Kind].folder == kinds[Manifest].folder && size >= minChecksumBytes {
		l.checksums.Store(key, checksum)
	}
}

// verify reads r to the end and returns ErrCorrupt unless it is the object with that key. If the object's CRC-32 is
// cached, verify compares that instead of the SHA-256: it detects accidental damage too, and is much faster.
func (l *Lake) verify(ctx context.Context, r io.Reader, key string) error {
	k, _ := ParseKey(key)
	if k.Kind == SamplePack {
		return verifySamplePack(&contextReader{ctx, r}, k.Digest)
	}

	digest := sha256.New()
	checksum := crc32.NewIEEE()
	want, cached := l.checksums.Load(k)
	if !cached {
		r = io.TeeReader(r, digest)
	}

	size, err := io.Copy(checksum, &contextReader{ctx, r})
	if err != nil {
		return err
	}

	intact := checksum.Sum32() == want
	if !cached {
		intact = loop.Digest(digest.Sum(nil)) == k.Digest
	}
	if !intact {
		return ErrCorrupt
	}

	l.cacheChecksum(k, size, checksum.Sum32())
	return nil
}

// openVerified checks an object against its key and returns the file, positioned at the start.
func (l *Lake) openVerified(ctx context.Context, key string) (*os.File, error) {
	f, _, err := l.openFile(ctx, key)
	if err != nil {
		return nil, err
	}

	err = l.verify(ctx, f, key)
	if errors.Is(err, ErrCorrupt) {
		l.store.invalidate(key)
	}
	if err == nil {
		_, err = f.Seek(0, io.SeekStart)
	}
	if err != nil {
		_ = f.Close()
		return nil, err
	}
	return f, nil
}
