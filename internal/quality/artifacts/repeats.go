package artifacts

import (
	"math/bits"
	"slices"
)

const (
	// window is the side of the square of L whose signs are a key.
	window = 6
	// minDistance is the shortest offset that counts, along the longer axis.
	minDistance = 8
	// maxWindows bounds the memory: a larger image uses a subset of its windows, chosen by their keys, so that a patch
	// and its copy use the same ones.
	maxWindows = 1 << 20
	// positionBits is the number of low bits of a table entry that hold the window's position. The key is above them.
	positionBits = 64 - window*window
)

// Repeats returns the number of 8 x 8 pixel windows that recur at one and the same offset: up to 81 for a copied patch
// of 16 x 16 pixels. A window's key is the pattern of signs of L. Windows in which half of L is within 1.5 levels of 0
// are skipped, so that flat areas do not match. Tiled textures and instanced objects score high, too.
func (p *Picture) Repeats() float64 {
	width, height := p.width-2, p.height-2
	if width < window || height < window || len(p.luma) >= 1<<positionBits {
		return 0
	}
	windows := (width - window + 1) * (height - window + 1)
	sparsity := uint64(1)<<bits.Len(uint((windows-1)/maxWindows)) - 1
	first := newKeyTable(min(windows, maxWindows))
	weak := int32(1.5 * p.step)
	// For each column, the signs and the strong values of the last rows of a window that ends there.
	row, signs, strong := make([]int32, width), make([]uint64, width), make([]uint64, width)
	var offsets []int32
	for y := range height {
		p.laplacian(row, y)
		var rowSigns, rowStrong uint64
		for x, v := range row {
			const rowMask, keyMask = 1<<window - 1, 1<<(window*window) - 1
			rowSigns = (rowSigns<<1 | uint64(uint32(-v)>>31)) & rowMask
			rowStrong = (rowStrong<<1 | uint64(uint32(weak-abs(v))>>31)) & rowMask
			signs[x], strong[x] = (signs[x]<<window|rowSigns)&keyMask, (strong[x]<<window|rowStrong)&keyMask
			if x < window-1 || y < window-1 || bits.OnesCount64(strong[x]) <= window*window/2 || hash(signs[x])>>24&sparsity != 0 {
				continue
			}
			earlier, found := first.lookupOrAdd(signs[x], y*width+x)
			if !found || len(offsets) == 2*maxWindows {
				continue
			}
			if dx, dy := x-earlier%width, y-earlier/width; max(dx, -dx, dy) >= minDistance {
				offsets = append(offsets, int32(dy*2*width+dx))
			}
		}
	}
	slices.Sort(offsets)
	most, from := 0, 0
	for i := range offsets {
		if offsets[i] != offsets[from] {
			from = i
		}
		most = max(most, i-from+1)
	}
	return float64(most)
}

// hash is Fibonacci hashing: the high bits are the best.
func hash(key uint64) uint64 { return key * 0x9e3779b97f4a7c15 }

// keyTable maps a key to the first position that had it, by open addressing. No window is at position 0, so 0 marks an
// empty entry.
type keyTable struct {
	entries []uint64
	shift   int
	// free is the number of keys that may still be added.
	free int
}

func newKeyTable(keys int) *keyTable {
	size := bits.Len(uint(keys + keys/2))
	return &keyTable{entries: make([]uint64, 1<<size), shift: 64 - size, free: 3 << size / 4}
}

func (t *keyTable) lookupOrAdd(key uint64, position int) (first int, found bool) {
	for i := int(hash(key) >> t.shift); ; i = (i + 1) & (len(t.entries) - 1) {
		switch entry := t.entries[i]; {
		case entry == 0:
			if t.free > 0 {
				t.entries[i], t.free = key<<positionBits|uint64(position), t.free-1
			}
			return 0, false
		case entry>>positionBits == key:
			return int(entry & (1<<positionBits - 1)), true
		}
	}
}
