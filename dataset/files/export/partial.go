package export

import (
	"crypto/sha256"
	"hash"
	"io"
	"os"
	"path/filepath"

	"hone/internal/fsync"
	"hone/loop"
)

// partialFile is a temporary file that is renamed to its final name once it is complete.
type partialFile struct {
	dir, name string
	file      *os.File // nil after commit or discard
	hash      hash.Hash
	bytes     int64
}

func createPartial(dir, name string) (*partialFile, error) {
	p := &partialFile{dir: dir, name: name, hash: sha256.New()}
	var err error
	p.file, err = os.Create(p.path())
	return p, err
}

func (p *partialFile) path() string { return filepath.Join(p.dir, "."+p.name+partialSuffix) }

func (p *partialFile) Write(b []byte) (int, error) {
	n, err := p.file.Write(b)
	p.hash.Write(b[:n])
	p.bytes += int64(n)
	return n, err
}

// commit syncs the file, renames it to its final name and returns its digest.
func (p *partialFile) commit() (loop.Digest, error) {
	if err := p.file.Sync(); err != nil {
		return loop.Digest{}, err
	}

	err := p.file.Close()
	p.file = nil
	if err == nil {
		err = os.Rename(p.path(), filepath.Join(p.dir, p.name))
	}
	if err != nil {
		_ = os.Remove(p.path())
		return loop.Digest{}, err
	}
	return loop.Digest(p.hash.Sum(nil)), fsync.Dir(p.dir)
}

// discard removes the file, unless it is committed.
func (p *partialFile) discard() {
	if p.file != nil {
		_ = p.file.Close()
		_ = os.Remove(p.path())
		p.file = nil
	}
}

func hashFile(path string) (loop.Digest, error) {
	f, err := os.Open(path)
	if err != nil {
		return loop.Digest{}, err
	}
	defer f.Close()
	h := sha256.New()
	if _, err := io.Copy(h, f); err != nil {
		return loop.Digest{}, err
	}
	return loop.Digest(h.Sum(nil)), nil
}
