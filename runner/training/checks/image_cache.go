package checks

import (
	"context"
	"crypto/sha256"
	"image"
	"os"
	"sync"

	"hone/dataset/media/quality/neighbours"
	"hone/internal/cachefile"
	"hone/internal/filetree"
	"hone/loop"
	"hone/server/buildinfo"
)

// imageCache saves the checks from decoding or comparing an unchanged file again. The zero value is empty. It is safe for
// concurrent use.
type imageCache struct {
	mu sync.Mutex
	// earlier and used are by the SHA-256 of a file. Only used is saved, so the next process forgets an erased image (C35).
	earlier, used map[loop.Digest]facts
	// hashed has the files that this process has read, by their paths.
	hashed map[string]hashedFile
}

// facts are what the checks have computed of a file so far.
type facts struct {
	Fingerprint loop.Digest
	// Size is set once the image has been decoded for a search for near copies. Only a test image keeps its Record.
	Size    image.Point
	Record  *neighbours.Record
	Nearest *nearest
}

type hashedFile struct {
	stamp   filetree.Stamp
	content loop.Digest
}

func (c *imageCache) load(file string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.earlier = cachefile.Load[map[loop.Digest]facts](file, buildinfo.Version())
}

func (c *imageCache) save(file string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	cachefile.Save(file, buildinfo.Version(), c.used)
}

// update returns the facts of a content, after complete has added those that its caller needs.
func (c *imageCache) update(content loop.Digest, complete func(*facts)) facts {
	c.mu.Lock()
	known, isUsed := c.used[content]
	if !isUsed {
		known = c.earlier[content]
	}
	c.mu.Unlock()

	complete(&known)

	c.mu.Lock()
	defer c.mu.Unlock()
	if c.used == nil {
		c.used = map[loop.Digest]facts{}
	}
	c.used[content] = known
	return known
}

// noteContent notes the SHA-256 of a file that has just been read.
func (c *imageCache) noteContent(path string, content loop.Digest) {
	info, err := os.Stat(path)
	if err != nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.hashed == nil {
		c.hashed = map[string]hashedFile{}
	}
	c.hashed[path] = hashedFile{filetree.StampOf(info), content}
}

// contentOf returns the SHA-256 of a regular file.
func (c *imageCache) contentOf(path string) (_ loop.Digest, ok bool) {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() {
		return loop.Digest{}, false
	}
	c.mu.Lock()
	known, isHashed := c.hashed[path]
	c.mu.Unlock()
	if isHashed && known.stamp == filetree.StampOf(info) {
		return known.content, true
	}

	file, err := os.ReadFile(path)
	if err != nil {
		return loop.Digest{}, false
	}
	content := sha256.Sum256(file)
	c.noteContent(path, content)
	return content, true
}

// fingerprint returns that of a file whose SHA-256 is known.
func (c *imageCache) fingerprint(path string, content loop.Digest) loop.Digest {
	return c.update(content, func(known *facts) {
		if known.Fingerprint == (loop.Digest{}) {
			known.Fingerprint, _ = fingerprintOfFile(path) // an unreadable file is no copy
		}
	}).Fingerprint
}

// contentsOf is the function of that name, for files that may have been read before.
func (c *imageCache) contentsOf(ctx context.Context, paths []string) contents {
	return fingerprintAll(ctx, paths, func(path string) (_ loop.Digest, ok bool) {
		if !isMedia(path) {
			return loop.Digest{}, false
		}
		content, ok := c.contentOf(path)
		if !ok {
			return loop.Digest{}, false
		}
		return c.fingerprint(path, content), true
	})
}
