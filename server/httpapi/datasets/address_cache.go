package datasets

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/invalid"
	"hone/internal/wait"
	"hone/loop"
	"hone/server/httpapi/route"
)

// A training job reads a dataset version, which may have millions of samples, in random order. The view needs a
// second to find the 512 samples of one request among ten million. So the addresses of a version's samples are
// cached in memory while it is being read, at 16 bytes per sample. An address is a byte range in a pack, which is a
// file of samples in the lake. Each version has an address object there, with one address per row.
const (
	// A version is evicted after it has been idle for addressTTL. If the cache holds more than maxCachedAddresses rows,
	// it is evicted after crowdedTTL, and at four times that size immediately.
	addressTTL         = 10 * time.Minute
	maxCachedAddresses = 1 << 25
	crowdedTTL         = time.Minute
)

// addressCache is an LRU cache of the sample addresses of dataset versions.
type addressCache struct {
	objects route.Objects
	// prefixOf is [routes.prefixOf]. It returns an earlier version that the predicate accepts and whose rows are the
	// first rows of the given one, or else the zero version.
	prefixOf func(context.Context, *state.DatasetVersion, func(*state.DatasetVersion) bool) state.DatasetVersion

	mu sync.Mutex
	// entries lists the cached versions, most recently used first.
	entries []*addressEntry
}

// addressEntry is the cache entry of one dataset version.
type addressEntry struct {
	key  string // of the address object
	size uint64 // in rows
	// lastUsed is the time of the last use. The timer idle evicts the entry addressTTL later.
	lastUsed time.Time
	idle     *time.Timer
	// loading is a lock that is held while the address object is read. Once loaded, packs and rows are immutable.
	loading chan struct{}
	loaded  atomic.Bool
	packs   []string
	rows    []rowAddress
}

// rowAddress is a compact [loop.Address]. pack is an index into addressEntry.packs.
type rowAddress struct {
	offset       int64
	length, pack uint32
}

// lookup returns the addresses of the given rows of a version.
func (a *addressCache) lookup(ctx context.Context, d *state.DatasetVersion, rows []int64) ([]loop.Address, error) {
	for _, row := range rows {
		if row < 0 || uint64(row) >= d.Samples {
			return nil, invalid.Errorf("rows", "%s@%d has no row %d", d.Name, d.Version, row).
				WithRemedy("it has %d, counted from 0", d.Samples)
		}
		if e := d.ErasureOf(uint64(row)); e != nil {
			return nil, api.NewProblem(http.StatusGone,
				fmt.Sprintf("row %d of %s@%d was erased: %s (open the version again to skip its erased rows, with a client of this release)",
					row, d.Name, d.Version, e.Reason))
		}
	}

	entry := a.touch(d)
	if !wait.Send(ctx, entry.loading, struct{}{}) {
		return nil, ctx.Err()
	}

	err := a.load(ctx, entry, d)
	<-entry.loading
	if err != nil {
		return nil, fmt.Errorf("%s@%d: %w", d.Name, d.Version, err)
	}

	out := make([]loop.Address, len(rows))
	for i, row := range rows {
		r := &entry.rows[row]
		out[i] = loop.Address{Key: entry.packs[r.pack], Offset: r.offset, Length: int64(r.length)}
	}
	return out, nil
}

// touch returns a version's entry, moves it to the front, and evicts other entries while the cache is too large.
func (a *addressCache) touch(d *state.DatasetVersion) *addressEntry {
	a.mu.Lock()
	defer a.mu.Unlock()

	index := slices.IndexFunc(a.entries, func(entry *addressEntry) bool { return entry.key == d.Addresses.Key })
	if index < 0 {
		entry := &addressEntry{key: d.Addresses.Key, size: d.Samples, loading: make(chan struct{}, 1)}
		entry.idle = time.AfterFunc(addressTTL, func() { a.evict(entry) })
		index = len(a.entries)
		a.entries = append(a.entries, entry)
	}

	entry := a.entries[index]
	entry.idle.Reset(addressTTL)
	entry.lastUsed = time.Now()
	copy(a.entries[1:], a.entries[:index])
	a.entries[0] = entry

	// Visit the other entries from the most recent. keptRows is the size of those that stay, and of the one in use.
	keptRows := entry.size
	for i := 1; i < len(a.entries); {
		other := a.entries[i]
		rows := keptRows + other.size
		crowdedOut := rows > maxCachedAddresses && time.Since(other.lastUsed) > crowdedTTL
		if crowdedOut || rows > 4*maxCachedAddresses {
			other.idle.Stop()
			a.entries = slices.Delete(a.entries, i, i+1)
		} else {
			keptRows = rows
			i++
		}
	}
	return entry
}

// evict removes an entry. A lookup that already has the entry can still use it.
func (a *addressCache) evict(entry *addressEntry) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.entries = slices.DeleteFunc(a.entries, func(other *addressEntry) bool { return other == entry })
}

// find returns a version's entry if it is loaded, or nil.
func (a *addressCache) find(d *state.DatasetVersion) *addressEntry {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, entry := range a.entries {
		if entry.key == d.Addresses.Key && entry.loaded.Load() {
			return entry
		}
	}
	return nil
}

// load fills a version's entry unless it is loaded. It reads only the addresses that a cached earlier version lacks.
// The caller holds entry.loading.
func (a *addressCache) load(ctx context.Context, entry *addressEntry, d *state.DatasetVersion) error {
	if entry.loaded.Load() {
		return nil
	}

	var packs []string
	rows := make([]rowAddress, 0, entry.size)
	prefix := a.prefixOf(ctx, d, func(v *state.DatasetVersion) bool { return a.find(v) != nil })
	if base := a.find(&prefix); base != nil {
		rows = append(rows, base.rows...)
		packs = slices.Clone(base.packs)
	}

	packNumbers := map[string]uint32{}
	for address, err := range a.objects.AddressesFrom(ctx, entry.key, int64(len(rows))) {
		if err != nil {
			return err
		}
		pack, ok := packNumbers[address.Key]
		if !ok {
			pack = uint32(len(packs))
			packs = append(packs, address.Key)
			packNumbers[address.Key] = pack
		}
		rows = append(rows, rowAddress{offset: address.Offset, length: uint32(address.Length), pack: pack})
	}
	if uint64(len(rows)) != entry.size {
		return fmt.Errorf("%s has the addresses of %d samples, not of %d", entry.key, len(rows), entry.size)
	}
	entry.packs = packs
	entry.rows = rows
	entry.loaded.Store(true)
	return nil
}
