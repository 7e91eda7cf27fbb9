package lake

import (
	linked "container/list"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"hone/internal/fulldisk"
	"hone/loop"
)

// cache is an LRU cache of a bucket's objects in the lake's local directory. Any entry may be evicted, because it can
// be downloaded again.
type cache struct {
	lake *Lake

	mu sync.Mutex
	// bytes is the total size of the cached files.
	bytes int64
	// limit is normally configuredLimit, but lower for a while after diskFullAt.
	limit           int64
	configuredLimit int64
	diskFullAt      time.Time
	entries         map[string]*cacheEntry
	lru             linked.List // of *cacheEntry, most recently used first
	// recentRangeReads is a ring buffer of the range reads of uncached objects; rangeReads counts them.
	recentRangeReads [16]loop.Address
	rangeReads       int
}

// cacheEntry is an object that is cached or about to be.
type cacheEntry struct {
	key     string
	element *linked.Element
	size    int64 // of the cached file; 0 if there is none
	// users is the reference count. An entry in use is never evicted.
	users int
	// sem is a lock, held while the file is downloaded or verified.
	sem chan struct{}
	// verified is set once this process has written the file or checked its digest.
	verified bool
	// evictWhenUnused is set by clear.
	evictWhenUnused bool
}

// newCache indexes the files that an earlier process cached. They were synced before being renamed, but the disk may
// have corrupted them since, so each is verified before its first use. Access times are unknown, so the oldest files
// are evicted first.
func newCache(l *Lake, limit int64) (*cache, error) {
	c := &cache{lake: l, limit: limit, configuredLimit: limit, entries: map[string]*cacheEntry{}}
	found := map[string]fileInfo{}
	for _, kind := range kinds {
		err := directory{l}.walk(context.Background(), kind.folder, func(path string, file fileInfo) bool {
			if _, err := ParseKey(path); err == nil {
				found[path] = file
			}
			return true
		})
		if err != nil {
			return nil, err
		}
	}

	oldestFirst := func(a, b string) int { return found[a].modTime.Compare(found[b].modTime) }
	for _, key := range slices.SortedFunc(maps.Keys(found), oldestFirst) {
		entry := c.pin(key)
		c.setSize(entry, found[key].bytes)
		c.unpin(entry)
	}
	return c, nil
}

// pin returns the entry for key and protects it from eviction until unpin.
func (c *cache) pin(key string) *cacheEntry {
	c.mu.Lock()
	defer c.mu.Unlock()
	entry := c.entries[key]
	if entry == nil {
		entry = &cacheEntry{key: key, sem: make(chan struct{}, 1)}
		entry.element = c.lru.PushFront(entry)
		c.entries[key] = entry
	}

	c.lru.MoveToFront(entry.element)
	entry.users++
	return entry
}

// unpin ends one use of an entry. The last user removes an entry that has no file, or that clear has marked.
func (c *cache) unpin(entry *cacheEntry) {
	c.mu.Lock()
	defer c.mu.Unlock()
	entry.users--
	if entry.users == 0 && (entry.size == 0 || entry.evictWhenUnused) {
		c.drop(entry)
	}
	c.shrink()
}

// diskFullBackoff is how long the cache limit stays reduced after the disk was full.
const diskFullBackoff = 5 * time.Minute

// shrink evicts entries until the cache is within its limit. The caller holds mu.
func (c *cache) shrink() {
	if time.Since(c.diskFullAt) > diskFullBackoff {
		c.limit = c.configuredLimit
	}
	c.evictOldest(func() bool { return c.bytes <= c.limit })
}

// evictUntil evicts entries until a condition holds, or none is unused.
func (c *cache) evictUntil(isEnough func() bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.evictOldest(isEnough)
}

// evictOldest is evictUntil for a caller that holds mu.
func (c *cache) evictOldest(isEnough func() bool) {
	for element := c.lru.Back(); element != nil && !isEnough(); {
		oldest := element.Value.(*cacheEntry)
		element = element.Prev()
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

// checkFull shrinks the cache if err says that the disk or a quota is full, and returns err.
func (d evictingDisk) checkFull(err error) error {
	if fulldisk.Is(err) {
		d.cache.onDiskFull()
	}
	return err
}

func (d evictingDisk) create(path string) (file, error) {
	f, err := d.disk.create(path)
	if err != nil {
		return nil, d.checkFull(err)
	}
	return evictingFile{f, d}, nil
}

type evictingFile struct {
	file
	disk evictingDisk
}

func (f evictingFile) Write(p []byte) (int, error) {
	n, err := f.file.Write(p)
	return n, f.disk.checkFull(err)
}

func (f evictingFile) Sync() error { return f.disk.checkFull(f.file.Sync()) }

// drop evicts an unused entry. The caller holds mu. A file that cannot be removed wastes space until the next start
// indexes it.
func (c *cache) drop(entry *cacheEntry) {
	if entry.size > 0 {
		_ = c.lake.disk.remove(entry.key)
	}
	c.bytes -= entry.size
	delete(c.entries, entry.key)
	c.lru.Remove(entry.element)
}

// evictIfUnused evicts an entry unless it is in use.
func (c *cache) evictIfUnused(key string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if entry := c.entries[key]; entry != nil && entry.users == 0 {
		c.drop(entry)
	}
}

// clear evicts all entries, those in use when their users are done.
func (c *cache) clear() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, entry := range c.entries {
		entry.evictWhenUnused = true
		if entry.users == 0 {
			c.drop(entry)
		}
	}
}

// setSize records the size of an entry's file, and evicts others if the cache is then too large.
func (c *cache) setSize(entry *cacheEntry, size int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.bytes += size - entry.size
	entry.size = size
	c.shrink()

	// The cache leaves as much room as it takes, because the Raft log and the SQL database share its disk.
	c.evictOldest(func() bool { return c.bytes <= c.lake.room.space().Spare() })
}

// lock acquires the entry's lock, or fails when ctx ends.
func (entry *cacheEntry) lock(ctx context.Context) (unlock func(), err error) {
	select {
	case entry.sem <- struct{}{}:
		return func() { <-entry.sem }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// install renames a finished draft (a temporary file) into the cache. The caller holds the entry's lock. The rename
// need not survive a power loss, and missing directories are recreated.
func (c *cache) install(entry *cacheEntry, draft string, key Key, size int64) error {
	err := c.lake.root.MkdirAll(key.folder(), 0o755)
	if err == nil {
		err = c.lake.disk.rename(draft, entry.key)
	}
	if err == nil {
		c.setSize(entry, size)
		entry.verified = true
	}
	return err
}

// isValid reports whether the cached file exists and matches its key. The caller holds the entry's lock.
func (c *cache) isValid(ctx context.Context, entry *cacheEntry) bool {
	f, size, err := c.lake.openRegular(entry.key)
	if err != nil {
		return false // never cached, or deleted externally
	}
	defer f.Close()

	if !entry.verified || size != entry.size {
		entry.verified = c.lake.verify(ctx, f, entry.key) == nil
		if entry.verified {
			c.setSize(entry, size)
		}
	}
	return entry.verified
}

// largeRange is the length from which a range is worth its own request.
const largeRange = 64 << 10

// useRangeRequest reports whether a range should be read directly rather than by caching the whole object, and records
// such a read. It returns false if the object is cached, or if a recent read suggests that more will follow. For a
// small range, that is any read of the object. For a large range, it is two reads that lead up to this one without a
// gap: otherwise, shuffled reads of a dataset that exceeds the cache would download each pack many times. One such read
// is too few, because a shuffle has about as many in each epoch as recentRangeReads has entries.
func (c *cache) useRangeRequest(key string, offset, length int64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()

	// preceding returns the start of a recent read that ends at an offset, or -1.
	preceding := func(end int64) int64 {
		for _, r := range c.recentRangeReads {
			if r.Key == key && (length < largeRange || end == r.Offset+r.Length) {
				return r.Offset
			}
		}
		return -1
	}

	isRepeated := preceding(preceding(offset)) >= 0
	if c.entries[key] != nil || isRepeated {
		return false
	}
	c.recentRangeReads[c.rangeReads%len(c.recentRangeReads)] = loop.Address{Key: key, Offset: offset, Length: length}
	c.rangeReads++
	return true
}
