package lake

import (
	linked "container/list"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"syscall"
	"time"
)

// cache is an LRU cache of a bucket's objects in the lake's local directory. Any entry may be evicted, because it can
// be downloaded again.
type cache struct {
	lake  *Lake
	limit int64

	mu    sync.Mutex
	bytes int64
	// full is the configured limit. limit is lower for a while after diskFullAt.
	full       int64
	diskFullAt time.Time
	known      map[string]*cacheEntry
	recent     linked.List // of *cacheEntry, most recently used first
	// sampled holds the keys of the uncached objects that most recently had a range read.
	sampled [16]string
	next    int
}

// cacheEntry is an object that is cached or about to be.
type cacheEntry struct {
	key  string
	at   *linked.Element
	size int64 // of the cached file; 0 if there is none
	// users is the reference count. An entry in use is never evicted.
	users int
	// turn is a lock, held while the file is downloaded or verified.
	turn chan struct{}
	// verified is set once this process has written the file or checked its digest.
	verified bool
	// doomed entries are evicted as soon as they are unused.
	doomed bool
}

// newCache indexes the files that an earlier process cached. They were synced before being renamed, but the disk may
// have corrupted them since, so each is verified before its first use. Access times are unknown, so the oldest files
// are evicted first.
func newCache(l *Lake, limit int64) (*cache, error) {
	c := &cache{lake: l, limit: limit, full: limit, known: map[string]*cacheEntry{}}
	found := map[string]stored{}
	for _, kind := range kinds {
		err := directory{l}.walk(context.Background(), kind.folder, func(path string, file stored) bool {
			if _, foreign := ParseKey(path); foreign == nil {
				found[path] = file
			}
			return true
		})
		if err != nil {
			return nil, err
		}
	}
	for _, key := range slices.SortedFunc(maps.Keys(found), func(a, b string) int { return found[a].at.Compare(found[b].at) }) {
		h := c.pin(key)
		c.sized(h, found[key].bytes)
		c.unpin(h)
	}
	return c, nil
}

// pin returns the entry for key and protects it from eviction until unpin.
func (c *cache) pin(key string) *cacheEntry {
	c.mu.Lock()
	defer c.mu.Unlock()
	h := c.known[key]
	if h == nil {
		h = &cacheEntry{key: key, turn: make(chan struct{}, 1)}
		c.known[key], h.at = h, c.recent.PushFront(h)
	}
	c.recent.MoveToFront(h.at)
	h.users++
	return h
}

func (c *cache) unpin(h *cacheEntry) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if h.users--; h.users == 0 && (h.size == 0 || h.doomed) {
		c.drop(h)
	}
	c.shrink()
}

// diskFullBackoff is how long the cache limit stays reduced after the disk was full.
const diskFullBackoff = 5 * time.Minute

// shrink evicts entries until the cache is within its limit. The caller holds mu.
func (c *cache) shrink() {
	if time.Since(c.diskFullAt) > diskFullBackoff {
		c.limit = c.full
	}
	for at := c.recent.Back(); at != nil && c.bytes > c.limit; {
		oldest := at.Value.(*cacheEntry)
		at = at.Prev()
		if oldest.users == 0 {
			c.drop(oldest)
		}
	}
}

// onDiskFull temporarily halves the cache, whether or not the cache filled the disk. Reports within a second of each
// other count once.
func (c *cache) onDiskFull() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.diskFullAt) < time.Second {
		return
	}
	c.diskFullAt = time.Now()
	c.limit = min(c.limit, c.bytes) / 2
	c.shrink()
}

// evictingDisk is a disk that shrinks the cache when it runs out of space. The failed write is not retried here; that
// is left to the writer.
type evictingDisk struct {
	disk
	cache *cache
}

func (y evictingDisk) checkFull(err error) error {
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		y.cache.onDiskFull()
	}
	return err
}

func (y evictingDisk) create(path string) (file, error) {
	f, err := y.disk.create(path)
	if err != nil {
		return nil, y.checkFull(err)
	}
	return evictingFile{f, y}, nil
}

type evictingFile struct {
	file
	on evictingDisk
}

func (f evictingFile) Write(p []byte) (int, error) {
	n, err := f.file.Write(p)
	return n, f.on.checkFull(err)
}

func (f evictingFile) Sync() error { return f.on.checkFull(f.file.Sync()) }

// drop evicts an unused entry. The caller holds mu. A file that cannot be removed wastes space until the next start
// indexes it.
func (c *cache) drop(h *cacheEntry) {
	if h.size > 0 {
		_ = c.lake.disk.remove(h.key)
	}
	c.bytes -= h.size
	delete(c.known, h.key)
	c.recent.Remove(h.at)
}

// forget evicts an entry unless it is in use.
func (c *cache) forget(key string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if h := c.known[key]; h != nil && h.users == 0 {
		c.drop(h)
	}
}

// clear evicts all entries, those in use when their users are done.
func (c *cache) clear() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, h := range c.known {
		if h.doomed = true; h.users == 0 {
			c.drop(h)
		}
	}
}

func (c *cache) sized(h *cacheEntry, size int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.bytes += size - h.size
	h.size = size
	c.shrink()
}

// wait acquires the entry's lock; done releases it.
func (h *cacheEntry) wait(ctx context.Context) (done func(), err error) {
	select {
	case h.turn <- struct{}{}:
		return func() { <-h.turn }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// place renames a finished draft into the cache. The caller holds the entry's lock. The rename need not survive a power
// loss, and missing directories are recreated.
func (c *cache) place(h *cacheEntry, draft string, key Key, size int64) error {
	err := c.lake.root.MkdirAll(key.folder(), 0o755)
	if err == nil {
		err = c.lake.disk.rename(draft, h.key)
	}
	if err == nil {
		c.sized(h, size)
		h.verified = true
	}
	return err
}

// good reports whether the cached file exists and matches its key. The caller holds the entry's lock.
func (c *cache) good(ctx context.Context, h *cacheEntry) bool {
	f, size, err := c.lake.regular(h.key)
	if err != nil {
		return false // never cached, or deleted externally
	}
	defer f.Close()
	if !h.verified || size != h.size {
		if h.verified = compare(ctx, f, h.key) == nil; h.verified {
			c.sized(h, size)
		}
	}
	return h.verified
}

// useRangeRequest reports whether a range should be read directly rather than by caching the whole object: the object
// is not cached and has had no recent range read. It records the read.
func (c *cache) useRangeRequest(key string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.known[key] != nil || slices.Contains(c.sampled[:], key) {
		return false
	}
	c.sampled[c.next%len(c.sampled)] = key
	c.next++
	return true
}
