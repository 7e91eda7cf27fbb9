package stablepng

import (
	"encoding/binary"
	"math/bits"
)

// This file follows the algorithm of Go 1.26's compress/flate/deflatefast.go. Copyright 2016 The Go Authors; see LICENSE.

const (
	minMatch    = 4
	maxMatch    = 258
	maxDistance = 1 << 15

	// endMargin is the number of bytes at the end of a block in which the search stops.
	endMargin = 15
	hashBits  = 14
)

// match says that the bytes at a position repeat earlier ones.
type match struct{ at, length, distance int }

// matcher finds matches greedily, with one candidate for each hash of four bytes.
type matcher struct {
	data []byte
	// latest has, for each hash, the last position that was looked up, plus 1. Any image that Hone decodes has under 4 GiB.
	latest [1 << hashBits]uint32
}

// lookUp records a position, and returns the distance to an earlier occurrence of its four bytes, or 0.
func (m *matcher) lookUp(at int) (distance int) {
	word := binary.LittleEndian.Uint32(m.data[at:])
	slot := &m.latest[word*0x1e35a7bd>>(32-hashBits)]
	candidate := int(*slot) - 1
	*slot = uint32(at + 1)
	if candidate < 0 || at-candidate > maxDistance || binary.LittleEndian.Uint32(m.data[candidate:]) != word {
		return 0
	}
	return at - candidate
}

// search returns the first position from at on that has a candidate. It takes longer steps the longer it finds none.
// The distance is 0 if a step passes limit.
func (m *matcher) search(at, limit int) (position, distance int) {
	for misses := 32; ; {
		step := misses / 32
		if at+step > limit {
			return at, 0
		}
		if distance := m.lookUp(at); distance > 0 {
			return at, distance
		}
		at += step
		misses += step
	}
}

// appendMatches appends the matches of the block data[start:end]. They may refer to earlier blocks.
func (m *matcher) appendMatches(matches []match, start, end int) []match {
	limit := end - endMargin
	at, distance := m.search(start, limit)
	for distance > 0 {
		length := commonPrefix(m.data[at:min(at+maxMatch, end)], m.data[at-distance:])
		matches = append(matches, match{at, length, distance})
		at += length
		if at >= limit {
			break
		}

		m.lookUp(at - 1)
		distance = m.lookUp(at)
		if distance == 0 {
			at, distance = m.search(at+1, limit)
		}
	}
	return matches
}

// commonPrefix returns the number of equal bytes at the start of a and b. It is at least minMatch, and b is not shorter.
func commonPrefix(a, b []byte) int {
	n := minMatch
	for ; n+8 <= len(a); n += 8 {
		if difference := binary.LittleEndian.Uint64(a[n:]) ^ binary.LittleEndian.Uint64(b[n:]); difference != 0 {
			return n + bits.TrailingZeros64(difference)/8
		}
	}
	for n < len(a) && a[n] == b[n] {
		n++
	}
	return n
}
