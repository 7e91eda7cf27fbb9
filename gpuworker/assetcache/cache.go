package assetcache

import (
	"container/list"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"hone/internal/fulldisk"
	"hone/internal/humanize"
	"hone/internal/wait"
	"hone/loop"
	"hone/loop/sample"
)

// Fetch writes the content of an asset, and returns an error unless it has that digest and size.
type Fetch func(ctx context.Context, digest loop.Digest, size int64, to io.Writer) error

// Cache is a directory of assets. It is safe for concurrent use.
type Cache struct {
	dir    string
	budget int64 // in bytes
	fetch  Fetch

	mu      sync.Mutex
	entries map[string]*entry
	// idle lists the entries without users, least recently used first.
	idle list.List
	// used is the size of all entries, and pinned that of the entries with users.
	used, pinned int64
	// released is closed, and replaced, when an entry loses its last user.
	released chan struct{}
}

// entry is an asset that is on disk, or has room reserved. Its users are the Acquire calls that have not released it;
// while it has any, it is pinned, and cannot be evicted. Its key is DIGEST-SUFFIX, as made by keyOf.
type entry struct {
	key     string
	size    int64
	users   int
	element *list.Element // in idle
	// lock is held while the asset is fetched or verified. It guards the remaining fields while there are users. It is a
	// channel, so that waiting for it can be cancelled.
	lock     chan struct{}
	name     string // of the asset's directory, KEY.HASH; empty until the directory exists
	verified bool
}

// maxParallelFetches is the number of assets that one Acquire downloads at a time.
const maxParallelFetches = 4

// Open opens or creates a cache. It lowers the budget to what the disk can hold.
func Open(dir string, budget int64, fetch Fetch) (*Cache, error) {
	dir, err := filepath.Abs(dir)
	if err == nil {
		err = os.MkdirAll(dir, 0o750)
	}

	var found []os.DirEntry
	if err == nil {
		found, err = os.ReadDir(dir)
	}
	if err != nil {
		return nil, fmt.Errorf("open the asset cache: %w", err)
	}

	c := &Cache{
		dir:      dir,
		budget:   budget,
		fetch:    fetch,
		entries:  map[string]*entry{},
		released: make(chan struct{}),
	}

	// Adopt the assets of an earlier process, and remove everything else. A finished download is named KEY.HASH; an
	// interrupted one has no dot in its name.
	for _, d := range found {
		key, _, complete := strings.Cut(d.Name(), ".")
		path := filepath.Join(dir, d.Name())
		size, err := diskUse(path)
		if !complete || err != nil || c.entries[key] != nil {
			if err := os.RemoveAll(path); err != nil {
				return nil, fmt.Errorf("open the asset cache: %w", err)
			}
			continue
		}

		e := c.add(key, size)
		e.name = d.Name()
		e.element = c.idle.PushBack(e)
	}

	// Use at most 80 % of the spare space, because finished units need space too.
	c.budget = min(budget, max(0, c.used+fulldisk.SpaceOf(dir).Spare())/5*4)
	return c, c.evict()
}

// add creates an entry that has no users and is not yet on the idle list.
func (c *Cache) add(key string, size int64) *entry {
	e := &entry{key: key, size: size, lock: make(chan struct{}, 1)}
	c.entries[key] = e
	c.used += size
	return e
}

// Fit returns how many of the first samples have assets that fit in the cache together: at least one, or an error.
func (c *Cache) Fit(samples [][]loop.ListedAsset) (int, error) {
	counted := map[string]bool{}
	total := int64(0)
	for i, assets := range samples {
		for k := range assets {
			if a := &assets[k].Asset; !counted[keyOf(a)] {
				counted[keyOf(a)] = true
				total += sizeOf(a)
			}
		}

		switch {
		case total <= c.budget:
		case i > 0:
			return i, nil
		default:
			return 0, fmt.Errorf(
				"the assets of one sample, such as %q, need %s, but the worker's disk and --asset-cache allow %s",
				assets[0].Name, humanize.Size(total), humanize.Size(c.budget))
		}
	}

	return len(samples), nil
}

// Acquire returns the assets of each sample, by factor. They stay on disk until release is called. The samples must
// [Cache.Fit]. Acquire waits while other callers use too much of the budget, and takes all of its room at once, so that
// callers cannot deadlock.
func (c *Cache) Acquire(
	ctx context.Context, samples [][]loop.ListedAsset,
) (local []map[string]loop.LocalAsset, release func(), err error) {
	if n, err := c.Fit(samples); n < len(samples) {
		return nil, nil, errors.Join(err,
			fmt.Errorf("the assets of %d samples do not fit in %s", len(samples), humanize.Size(c.budget)))
	}

	// Samples often share assets: reserve and load each asset once.
	wanted := map[string]*loop.Asset{}
	for _, assets := range samples {
		for k := range assets {
			wanted[keyOf(&assets[k].Asset)] = &assets[k].Asset
		}
	}

	pinned, err := c.pin(ctx, wanted)
	release = sync.OnceFunc(func() { c.unpin(pinned) })
	if err == nil {
		group, ctx := errgroup.WithContext(ctx)
		group.SetLimit(maxParallelFetches)
		for key, e := range pinned {
			group.Go(func() error { return c.load(ctx, e, wanted[key]) })
		}
		err = group.Wait()
	}

	if err != nil {
		release()
		return nil, nil, err
	}

	// Give each sample the local paths of its assets.
	local = make([]map[string]loop.LocalAsset, len(samples))
	for i, assets := range samples {
		local[i] = make(map[string]loop.LocalAsset, len(assets))
		for _, a := range assets {
			if a.Attributes == nil {
				a.Attributes = map[string]string{}
			}
			local[i][a.Factor] = loop.LocalAsset{
				Name:       a.Name,
				Digest:     a.Digest,
				Attributes: a.Attributes,
				Path:       filepath.Join(c.dir, pinned[keyOf(&a.Asset)].name, filepath.FromSlash(a.File)),
			}
		}
	}

	return local, release, nil
}

// pin reserves room for assets. The entries that it returns must be unpinned, even with an error.
func (c *Cache) pin(ctx context.Context, wanted map[string]*loop.Asset) (map[string]*entry, error) {
	c.mu.Lock()
	defer c.mu.Unlock()

	// Wait until the budget has space for all wanted assets at once. Those that are already pinned need none.
	for {
		needed := int64(0)
		for key, a := range wanted {
			if e := c.entries[key]; e == nil || e.users == 0 {
				needed += sizeOf(a)
			}
		}

		if c.pinned+needed <= c.budget {
			break
		}

		released := c.released
		c.mu.Unlock()
		wait.For(ctx, released)
		c.mu.Lock()
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
	}

	pinned := make(map[string]*entry, len(wanted))
	for key, a := range wanted {
		e := c.entries[key]
		if e == nil {
			e = c.add(key, 0) // its size is set below
		}

		// The first user takes the entry off the idle list, and accounts for it at its declared size.
		e.users++
		if e.users == 1 {
			if e.element != nil {
				c.idle.Remove(e.element)
			}
			c.used += sizeOf(a) - e.size
			e.size = sizeOf(a)
			e.element = nil
			c.pinned += e.size
		}
		pinned[key] = e
	}

	return pinned, c.evict()
}

// unpin gives up one use of each entry, and wakes the callers that wait for room.
func (c *Cache) unpin(pinned map[string]*entry) {
	c.mu.Lock()
	defer c.mu.Unlock()

	for _, e := range pinned {
		e.users--
		if e.users == 0 {
			c.pinned -= e.size
			e.element = c.idle.PushBack(e)
		}
	}

	close(c.released)
	c.released = make(chan struct{})
}

// evict removes idle assets until the rest is within the budget. The caller holds the lock.
func (c *Cache) evict() error {
	for c.used > c.budget && c.idle.Len() > 0 {
		if err := c.remove(c.idle.Front().Value.(*entry)); err != nil {
			return fmt.Errorf("evict an asset: %w", err)
		}
	}
	return nil
}

// remove removes an idle asset. The caller holds the lock.
func (c *Cache) remove(e *entry) error {
	c.idle.Remove(e.element)
	delete(c.entries, e.key)
	c.used -= e.size
	if e.name == "" {
		return nil
	}
	return os.RemoveAll(filepath.Join(c.dir, e.name))
}

// Drop removes the assets with these digests, except those that are in use.
func (c *Cache) Drop(digests map[loop.Digest]bool) (err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for key, e := range c.entries {
		text, _, _ := strings.Cut(key, "-")
		if digest, _ := sample.ParseDigest("sha256:" + text); digests[digest] && e.users == 0 {
			err = errors.Join(err, c.remove(e))
		}
	}
	return err
}

// load makes sure that a pinned asset is on disk and intact.
func (c *Cache) load(ctx context.Context, e *entry, a *loop.Asset) (err error) {
	if !wait.Send(ctx, e.lock, struct{}{}) {
		return context.Cause(ctx)
	}
	defer func() { <-e.lock }()

	if e.verified {
		return nil
	}

	// The asset was left by an earlier process. Keep it if its files still have the hash in its name.
	if e.name != "" {
		old := filepath.Join(c.dir, e.name)
		if sum, err := hashFiles(old); err == nil && e.name == e.key+"."+sum {
			e.verified = true
			return nil
		}
		if err := os.RemoveAll(old); err != nil {
			return fmt.Errorf("remove the damaged asset %q: %w", a.Name, err)
		}
	}

	e.name, err = c.download(ctx, e.key, a)
	if err != nil {
		return fmt.Errorf("fetch asset %q: %w", a.Name, err)
	}
	e.verified = true
	return nil
}
