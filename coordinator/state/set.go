package state

import (
	"iter"
	"math/bits"
	"slices"

	"hone/internal/fault"
)

// set is a copy-on-write bitset of indices. A snapshot copies one pointer per leaf, and a later write copies one leaf,
// so Apply never waits for millions of bits to be copied (C23). Roaring's own copy-on-write is unsuitable: copying
// writes to the original, which a reader must not do. The zero value is empty.
type set struct {
	// generation is the owner's generation. Leaves of other generations may be shared.
	generation uint64
	// leaves hold leafBits indices each; nil is an empty leaf and full a complete one.
	leaves []*leaf
	count  uint64
}

type leaf struct {
	generation uint64
	count      int
	words      [leafWords]uint64
}

const (
	leafBits  = 2048
	leafWords = leafBits / 64
)

// full is the shared leaf with all bits set. No set has its generation, so it is never modified.
var full = func() *leaf {
	l := &leaf{generation: ^uint64(0), count: leafBits}
	for w := range l.words {
		l.words[w] = ^uint64(0)
	}
	return l
}()

// share returns a copy-on-write copy for a new generation. s must not be modified while the copy exists.
func (s *set) share(generation uint64) set {
	return set{generation, slices.Clone(s.leaves), s.count}
}

// clone returns a deep copy.
func (s *set) clone() set {
	c := s.share(s.generation)
	for i, l := range c.leaves {
		if l != nil && l != full {
			own := *l
			c.leaves[i] = &own
		}
	}
	return c
}

func (s *set) contains(index uint64) bool {
	i := index / leafBits
	return i < uint64(len(s.leaves)) && s.leaves[i] != nil && s.leaves[i].words[index%leafBits/64]>>(index%64)&1 != 0
}

// add adds an index and reports whether it was absent.
func (s *set) add(index uint64) bool {
	if s.contains(index) {
		return false
	}
	l := s.own(index / leafBits)
	l.words[index%leafBits/64] |= 1 << (index % 64)
	s.setLeafCount(index/leafBits, l.count+1)
	return true
}

// remove removes an index and reports whether it was present.
func (s *set) remove(index uint64) bool {
	if !s.contains(index) {
		return false
	}
	l := s.own(index / leafBits)
	l.words[index%leafBits/64] &^= 1 << (index % 64)
	s.setLeafCount(index/leafBits, l.count-1)
	return true
}

// addRange adds from..to-1.
func (s *set) addRange(from, to uint64) {
	for from < to {
		i := from / leafBits
		end := min(to, (i+1)*leafBits)
		if end-from == leafBits {
			s.grow(i)
			if old := s.leaves[i]; old != nil {
				s.count -= uint64(old.count)
			}
			s.leaves[i] = full
			s.count += leafBits
			from = end
			continue
		}
		l := s.own(i)
		for from < end {
			n := min(end, (from/64+1)*64) - from // the bits within one word
			l.words[from%leafBits/64] |= ^uint64(0) >> (64 - n) << (from % 64)
			from += n
		}
		s.setLeafCount(i, l.ones())
	}
}

// merge adds the indices of t.
func (s *set) merge(t *set) {
	for i, l := range t.leaves {
		if l != nil {
			s.change(uint64(i), l, func(a, b uint64) uint64 { return a | b })
		}
	}
}

// subtract removes the indices of t.
func (s *set) subtract(t *set) {
	for i, l := range t.leaves {
		if l != nil && i < len(s.leaves) && s.leaves[i] != nil {
			s.change(uint64(i), l, func(a, b uint64) uint64 { return a &^ b })
		}
	}
}

func (s *set) change(i uint64, with *leaf, word func(a, b uint64) uint64) {
	l := s.own(i)
	for w := range l.words {
		l.words[w] = word(l.words[w], with.words[w])
	}
	s.setLeafCount(i, l.ones())
}

// common returns the size of the intersection of s and t.
func (s *set) common(t *set) (n uint64) {
	for i := range min(len(s.leaves), len(t.leaves)) {
		switch a, b := s.leaves[i], t.leaves[i]; {
		case a == nil || b == nil:
		case a == full:
			n += uint64(b.count)
		case b == full:
			n += uint64(a.count)
		default:
			for w := range a.words {
				n += uint64(bits.OnesCount64(a.words[w] & b.words[w]))
			}
		}
	}
	return n
}

// between counts the indices in [from, to).
func (s *set) between(from, to uint64) (n uint64) {
	for to = min(to, uint64(len(s.leaves))*leafBits); from < to; {
		end := min(to, (from/64+1)*64)
		if l := s.leaves[from/leafBits]; l != nil {
			n += uint64(bits.OnesCount64(l.words[from%leafBits/64] >> (from % 64) << (64 - (end - from))))
		}
		from = end
	}
	return n
}

// next returns the smallest index that is at least from.
func (s *set) next(from uint64) (index uint64, ok bool) {
	for i := from / leafBits; i < uint64(len(s.leaves)); i++ {
		if l := s.leaves[i]; l != nil {
			for w := from % leafBits / 64; w < leafWords; w++ {
				if rest := l.words[w] >> (from % 64); rest != 0 {
					return from + uint64(bits.TrailingZeros64(rest)), true
				}
				from = (from/64 + 1) * 64
			}
		}
		from = (i + 1) * leafBits
	}
	return 0, false
}

// all iterates over the indices in ascending order.
func (s *set) all() iter.Seq[uint64] {
	return func(yield func(uint64) bool) {
		for index, ok := s.next(0); ok && yield(index); index, ok = s.next(index + 1) {
		}
	}
}

// end returns the greatest index plus one, or 0 for the empty set.
func (s *set) end() uint64 {
	for i := len(s.leaves) - 1; i >= 0; i-- {
		if l := s.leaves[i]; l != nil {
			for w := leafWords - 1; w >= 0; w-- {
				if l.words[w] != 0 {
					return uint64(i)*leafBits + uint64(w)*64 + uint64(bits.Len64(l.words[w]))
				}
			}
		}
	}
	return 0
}

func (s *set) equal(t *set) bool {
	return s.count == t.count && s.common(t) == s.count
}

// own returns leaf i for modification (copy-on-write). The caller must then call setLeafCount.
func (s *set) own(i uint64) *leaf {
	s.grow(i)
	l := s.leaves[i]
	switch {
	case l == nil:
		l = &leaf{generation: s.generation}
	case l.generation != s.generation && (l == full || !fault.Planted("change what a snapshot shares")):
		copied := *l
		l = &copied
		l.generation = s.generation
	default:
		return l
	}
	s.leaves[i] = l
	return l
}

func (s *set) grow(i uint64) {
	if missing := int(i) + 1 - len(s.leaves); missing > 0 {
		s.leaves = append(s.leaves, make([]*leaf, missing)...)
	}
}

// setLeafCount updates the counts after the owned leaf i was modified, and replaces an empty or full leaf.
func (s *set) setLeafCount(i uint64, count int) {
	l := s.leaves[i]
	s.count += uint64(count) - uint64(l.count)
	l.count = count
	switch count {
	case 0:
		s.leaves[i] = nil
	case leafBits:
		s.leaves[i] = full
	}
}

func (l *leaf) ones() (n int) {
	for _, w := range l.words {
		n += bits.OnesCount64(w)
	}
	return n
}
