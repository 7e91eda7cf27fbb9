package description

import (
	"sync"

	"hone/internal/annotation"
	"hone/internal/quality/neighbours"
	"hone/loop"
)

// maxCacheBytes bounds a describer's cache. Views take 5 KB, so at least the latest 5,000 samples stay cached.
const maxCacheBytes = 64 << 20

// key names a result, by everything that it depends on.
type key struct {
	digest loop.Digest
	kind   kind
	// white is the level to which a 16-bit image was stretched.
	white   int
	framing neighbours.Framing
}

type kind int

const (
	kindWhite   kind = iota // the value is an int
	kindViews               // a *neighbours.Views
	kindSummary             // an annotation.Summary
)

// cache approximates an LRU cache with two generations. An entry that is used moves to the young one. When that has
// half of maxCacheBytes, it replaces the old one. The zero value is empty.
type cache struct {
	mu         sync.Mutex
	young, old map[key]any
	youngBytes int
}

func (c *cache) get(k key) (value any, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if value, ok := c.young[k]; ok {
		return value, true
	}

	value, ok = c.old[k]
	if ok {
		c.insert(k, value)
	}
	return value, ok
}

func (c *cache) put(k key, value any) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.insert(k, value)
}

func (c *cache) insert(k key, value any) {
	size := sizeOf(value)
	if c.young == nil || c.youngBytes+size > maxCacheBytes/2 {
		c.old = c.young
		c.young = map[key]any{}
		c.youngBytes = 0
	}
	c.young[k] = value
	c.youngBytes += size
}

func (c *cache) clear() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.young = nil
	c.old = nil
}

// sizeOf estimates the bytes of an entry.
func sizeOf(value any) int {
	size := 400 // the key, the value's header, and the map's unused room
	switch value := value.(type) {
	case annotation.Summary:
		size += len(value.Class)
	case *neighbours.Views:
		for i := 0; value != nil && i < len(value); i++ {
			size += 4 * cap(value[i])
		}
	}
	return size
}
