package artifacts

import (
	"math/bits"
	"slices"
)

// This file detects copied patches. Each small window of the image gets a key that describes its fine detail, so a
// patch and its copy have windows with equal keys, all at the same offset from each other. Key and position are packed
// into one integer, an entry, and sorting the entries brings equal keys together. Each pair then votes for its offset.
// Chance matches scatter their votes, whereas a copy concentrates them.

const (
	// window is the side of a square of L, the luma after a 3 x 3 filter that keeps only fine detail: see
	// [Image.laplacian]. L is two pixels narrower and lower than the image, so a window depends on 8 x 8 pixels. The
	// square's signs are its key.
	window = 6
	// minDistance is the shortest offset that counts, along the longer axis.
	minDistance = 8
	// maxWindows bounds the memory: a larger image uses a subset of its windows, chosen by their keys, so that a patch
	// and its copy use the same ones.
	maxWindows = 1 << 20
	// positionBits is the number of low bits of an entry that hold a window's position. Its key is above them.
	positionBits = 64 - window*window
)

// Repeats returns the number of 8 x 8 pixel windows that recur at one and the same offset: up to 81 for a copied patch
// of 16 x 16 pixels. A window's key is the pattern of signs of L. Windows in which half of L is within 1.5 levels of 0
// are skipped, so that flat areas do not match. Tiled textures and instanced objects score high, too.
func (p *Image) Repeats() float64 {
	width := p.width - 2
	if width < window || p.height-2 < window || len(p.luma) >= 1<<positionBits {
		return 0
	}

	entries := withoutUniqueKeys(p.windows())
	slices.Sort(entries)

	// Each window votes for its offset from the first window with its key.
	var offsets []int32
	first := 0 // the index of the first entry with the current key
	for i, entry := range entries {
		if entry>>positionBits != entries[first]>>positionBits {
			first = i
		}

		from := int(entries[first] % (1 << positionBits))
		to := int(entry % (1 << positionBits))
		dx := to%width - from%width
		dy := to/width - from/width
		if max(dx, -dx, dy) >= minDistance {
			offsets = append(offsets, int32(dy*2*width+dx)) // unique, since dx lies between -width and width
		}
	}

	// The score is the number of votes for the most common offset.
	slices.Sort(offsets)
	maxVotes := 0
	runStart := 0
	for i := range offsets {
		if offsets[i] != offsets[runStart] {
			runStart = i
		}
		maxVotes = max(maxVotes, i-runStart+1)
	}
	return float64(maxVotes)
}

// windows returns an entry for each window that is not skipped: its key in the high bits, and its position below.
func (p *Image) windows() []uint64 {
	width := p.width - 2
	height := p.height - 2
	count := (width - window + 1) * (height - window + 1)

	// A window is kept if these bits of its key's hash are 0, which leaves about maxWindows at most.
	sparsity := uint64(1)<<bits.Len(uint((count-1)/maxWindows)) - 1
	entries := make([]uint64, 0, min(count, maxWindows))
	weak := int32(1.5 * p.step) // 1.5 grey levels, in the units of L

	// For each column, two bit sets of the window that ends there: which of its values are positive (signs), and which
	// exceed weak in magnitude (strong).
	row := make([]int32, width)
	signs := make([]uint64, width)
	strong := make([]uint64, width)
	for y := range height {
		p.laplacian(row, y)
		var rowSigns, rowStrong uint64
		for x, v := range row {
			const rowMask = 1<<window - 1
			const keyMask = 1<<(window*window) - 1

			// Shift one bit for v into the window's bottom row, and that row into the window. The sign bit of a
			// difference replaces a branch: -v is negative if v > 0, and weak-|v| if |v| > weak.
			rowSigns = (rowSigns<<1 | uint64(uint32(-v)>>31)) & rowMask
			rowStrong = (rowStrong<<1 | uint64(uint32(weak-abs(v))>>31)) & rowMask
			signs[x] = (signs[x]<<window | rowSigns) & keyMask
			strong[x] = (strong[x]<<window | rowStrong) & keyMask

			// Keep a window that is complete, is in the subset, and has mostly strong values, while there is room.
			// The subset ignores the hash's low 24 bits, which are poorly mixed.
			if x < window-1 || y < window-1 || (hash(signs[x])>>24)&sparsity != 0 {
				continue
			}
			if bits.OnesCount64(strong[x]) > window*window/2 && len(entries) < cap(entries) {
				entries = append(entries, signs[x]<<positionBits|uint64(y*width+x))
			}
		}
	}

	return entries
}

// hash is Fibonacci hashing: the high bits are the best.
func hash(key uint64) uint64 { return key * 0x9e3779b97f4a7c15 }

// withoutUniqueKeys removes most of the entries whose key no other entry has, in place. Its two bit sets fit in the
// processor's cache, which a hash table of all keys does not.
func withoutUniqueKeys(entries []uint64) []uint64 {
	// Each key hashes to one bit. once has the bits that were hit, and twice those that were hit again. A collision
	// only keeps an entry that could have been removed.
	wordBits := bits.Len(uint(len(entries))/8 + 1) // each set has at least eight bits per entry
	words := make([]struct{ once, twice uint64 }, 1<<wordBits)
	locate := func(entry uint64) (word, bit uint64) {
		h := hash(entry>>positionBits) >> (64 - 6 - wordBits) // 6 bits select the bit, and the others the word
		return h / 64, 1 << (h % 64)
	}
	for _, entry := range entries {
		word, bit := locate(entry)
		words[word].twice |= words[word].once & bit
		words[word].once |= bit
	}

	return slices.DeleteFunc(entries, func(entry uint64) bool {
		word, bit := locate(entry)
		return words[word].twice&bit == 0
	})
}
