package lake

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"io/fs"
)

// The fingerprints of an erasure are a named file, and no object: garbage collection must never remove them, not even
// that of an earlier release, which could not know a reference to them (C35).

func fingerprintsPath(deletionID string) string {
	return fmt.Sprintf("erasures/%.16x.json", sha256.Sum256([]byte(deletionID)))
}

// PutFingerprints atomically and durably stores the fingerprints of the examples that a deletion erases.
func (l *Lake) PutFingerprints(ctx context.Context, deletionID string, content []byte) error {
	return l.putNamed(ctx, fingerprintsPath(deletionID), func(w io.Writer) error {
		_, err := w.Write(content)
		return err
	})
}

// Fingerprints returns what [Lake.PutFingerprints] has stored, or nil.
func (l *Lake) Fingerprints(ctx context.Context, deletionID string) ([]byte, error) {
	file, err := l.openNamed(ctx, fingerprintsPath(deletionID))
	if err != nil {
		return nil, ignoring(err, fs.ErrNotExist)
	}
	defer file.Close()
	return io.ReadAll(file)
}
