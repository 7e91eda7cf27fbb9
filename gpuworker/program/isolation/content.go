package isolation

import (
	"crypto/sha256"
	"io"
	"os"

	"hone/internal/filetree"
)

// contentIndex finds the copies of a file among others. It reads only those of the same size, and each only once.
type contentIndex struct {
	// unread has the paths by size. A size stays as a key once its files are in byDigest.
	unread   map[int64][]string
	byDigest map[string][]string
}

func newContentIndex(files map[string]string) *contentIndex {
	index := &contentIndex{unread: map[int64][]string{}, byDigest: map[string][]string{}}
	for _, path := range files {
		size := filetree.StampAt(path).Size
		index.unread[size] = append(index.unread[size], path)
	}
	return index
}

// copiesOf returns the files that have the content of a regular file.
func (x *contentIndex) copiesOf(path string) []string {
	info, err := os.Lstat(path)
	if err != nil || !info.Mode().IsRegular() {
		return nil
	}
	unread, hasSize := x.unread[info.Size()]
	if !hasSize {
		return nil
	}

	x.unread[info.Size()] = nil
	for _, other := range unread {
		digest := digestOf(other)
		x.byDigest[digest] = append(x.byDigest[digest], other)
	}
	return x.byDigest[digestOf(path)]
}

// digestOf identifies a file's content. A file that cannot be read equals no other.
func digestOf(path string) string {
	file, err := os.Open(path)
	if err != nil {
		return path
	}
	defer file.Close()

	hash := sha256.New()
	if _, err := io.Copy(hash, file); err != nil {
		return path
	}
	return string(hash.Sum(nil))
}
