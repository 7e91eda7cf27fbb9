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

	"hone/loop"
)

// contentHash computes the digest and the size of what is written to it.
type contentHash struct {
	sum  hash.Hash
	size int64
}

func (h *contentHash) Write(p []byte) (int, error) {
	h.size += int64(len(p))
	return h.sum.Write(p)
}

// describe gives a manifest the digest and the size of its content, which may be stored in another form.
func (h *contentHash) describe(manifest *loop.Object) {
	manifest.Digest = loop.Digest(h.sum.Sum(nil))
	manifest.Bytes = h.size
}

// HashManifest returns a manifest with the digest and the size of its expanded content (C26). It reads each file once,
// and verifies it against its key, like those of the address object. If one is missing or damaged, isIntact is false.
func (l *Lake) HashManifest(
	ctx context.Context, manifest loop.Object, addresses string,
) (_ loop.Object, isIntact bool, _ error) {
	files := chain{ctx: ctx, lake: l, verifyLater: true}
	defer files.close()

	content := &contentHash{sum: sha256.New()}
	out := bufio.NewWriterSize(content, 1<<16)
	header, lines, err := files.manifest(manifest.Key, 0)
	if err == nil {
		err = errors.Join(writeHeader(out, header), lines(header.Rows, writeTo(out)), out.Flush())
	}
	if err == nil {
		_, _, err = files.addresses(addresses, 0) // opens all bases
	}

	// Damage may first show as any error in parsing, so verify the files in every case.
	err = errors.Join(err, files.finishVerifying())
	if isDamage(err) {
		return manifest, false, nil
	} else if err != nil {
		return manifest, false, fmt.Errorf("lake: hash %s: %w", manifest.Key, err)
	}

	content.describe(&manifest)
	return manifest, true, nil
}

func isDamage(err error) bool { return errors.Is(err, ErrCorrupt) || errors.Is(err, fs.ErrNotExist) }

func isContextError(err error) bool {
	return errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)
}

// hashedFile is a file of a chain whose bytes are hashed as they are read.
type hashedFile struct {
	key string
	in  io.Reader
	sum hash.Hash
}

// finishVerifying reads the rest of each file, and compares its digest with its key.
func (c *chain) finishVerifying() error {
	for _, f := range c.hashed {
		if _, err := io.Copy(io.Discard, f.in); err != nil {
			return err
		}
		if k, _ := ParseKey(f.key); k.Digest != loop.Digest(f.sum.Sum(nil)) {
			c.lake.store.invalidate(f.key)
			return fmt.Errorf("%s: %w", f.key, ErrCorrupt)
		}
	}
	return nil
}
