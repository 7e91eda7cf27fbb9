package state

import (
	"bytes"
	"fmt"
	"iter"
	"math/bits"
	"slices"

	"github.com/RoaringBitmap/roaring/v2"
	"github.com/fxamacker/cbor/v2"

	"hone/internal/fault"
)

// This file has three sets of integers. set is the mutable bitset that the state works on. Indices wraps a set for
// commands and readers, and is encoded as a roaring bitmap. Offsets is a small plain bitset for the samples of one
// unit.

// Indices is an immutable set of indices. The zero value is empty.
type Indices struct{ set set }

// IndicesOf returns the set of the given indices, which must be below sample.MaxQuota.
func IndicesOf(indices ...uint64) (s Indices) {
	for _, i := range indices {
		s.set.add(i)
	}
	return s
}

// IndicesOfRows returns the set of a part's row numbers.
func IndicesOfRows(rows []uint32) (s Indices) {
	for _, row := range rows {
		s.set.add(uint64(row))
	}
	return s
}

// Count is the number of indices.
func (s Indices) Count() uint64 { return s.set.count }

// Contains reports whether index is in the set.
func (s Indices) Contains(index uint64) bool { return s.set.contains(index) }

// Between counts the indices in [from, to).
func (s Indices) Between(from, to uint64) uint64 { return s.set.countBetween(from, to) }

// All iterates over the indices in ascending order.
func (s Indices) All() iter.Seq[uint64] { return s.set.all() }

// Equal reports whether two sets hold the same indices.
func (s Indices) Equal(t Indices) bool { return s.set.equal(&t.set) }

// Without returns the indices that are not in t.
func (s Indices) Without(t Indices) Indices {
	rest := s.set.clone()
	rest.subtract(&t.set)
	return Indices{rest}
}

// MarshalCBOR writes a byte string in the portable roaring format. Equal sets have equal encodings, however they were
// built (I6).
func (s Indices) MarshalCBOR() ([]byte, error) {
	raw, err := s.set.bitmap().ToBytes()
	if err != nil {
		return nil, fmt.Errorf("encode indices: %w", err)
	}
	return encoding.Marshal(raw)
}

// UnmarshalCBOR decodes the output of MarshalCBOR and rejects a malformed set.
func (s *Indices) UnmarshalCBOR(data []byte) error {
	var raw []byte
	if err := decoding.Unmarshal(data, &raw); err != nil {
		return fmt.Errorf("decode indices: %w", err)
	}
	b, err := readBitmap(raw)
	if err != nil {
		return fmt.Errorf("decode indices: %w", err)
	}
	s.set = setOf(b)
	return nil
}

var _ cbor.Unmarshaler = (*Indices)(nil)

func readBitmap(raw []byte) (*roaring.Bitmap, error) {
	b := roaring.New()
	n, err := b.ReadFrom(bytes.NewReader(raw))
	if err != nil {
		return nil, err
	}
	if n != int64(len(raw)) {
		return nil, fmt.Errorf("%d bytes after the bitmap", int64(len(raw))-n)
	}
	if b.IsEmpty() {
		return b, nil // an empty bitmap does not pass Validate
	}
	if err := b.Validate(); err != nil {
		return nil, err
	}
	return b, nil
}

// bitmap converts the set to its smallest roaring representation. A sparse set is added index by index, so that the
// cost does not depend on the gaps.
func (s *set) bitmap() *roaring.Bitmap {
	b := roaring.New()
	if words := len(s.leaves) * leafWords; s.count < uint64(words) {
		for index := range s.all() {
			b.Add(uint32(index))
		}
	} else {
		dense := make([]uint64, words)
		for i, l := range s.leaves {
			if l != nil {
				copy(dense[i*leafWords:], l.words[:])
			}
		}
		b.FromDense(dense, false) // false: without copying
	}

	b.RunOptimize()
	return b
}

// setOf is the inverse of [set.bitmap].
func setOf(b *roaring.Bitmap) (s set) {
	if b.GetCardinality() < b.DenseSize() { // sparse: fewer indices than words
		for it := b.Iterator(); it.HasNext(); {
			s.add(uint64(it.Next()))
		}
		return s
	}

	for words := range slices.Chunk(b.ToDense(), leafWords) {
		l := &leaf{}
		copy(l.words[:], words)
		s.leaves = append(s.leaves, l)
		s.setLeafCount(uint64(len(s.leaves)-1), l.popCount())
	}
	return s
}

// Offsets is a set of offsets in a unit, as a bitset: offset i is bit i%8 of
// byte i/8.
type Offsets []byte

// FirstOffsets is the set 0..n-1.
func FirstOffsets(n int) Offsets {
	var o Offsets
	for i := range n {
		o.Add(i)
	}
	return o
}

// Add adds an offset to the set.
func (o *Offsets) Add(i int) {
	for len(*o) <= i/8 {
		*o = append(*o, 0)
	}
	(*o)[i/8] |= 1 << (i % 8)
}

// Has reports whether offset i is in the set.
func (o Offsets) Has(i int) bool { return i >= 0 && i/8 < len(o) && o[i/8]&(1<<(i%8)) != 0 }

// Count is the number of offsets.
func (o Offsets) Count() int {
	n := 0
	for _, b := range o {
		n += bits.OnesCount8(b)
	}
	return n
}

// All iterates over the offsets in ascending order.
func (o Offsets) All() iter.Seq[int] {
	return func(yield func(int) bool) {
		for i := range len(o) * 8 {
			if o.Has(i) && !yield(i) {
				return
			}
		}
	}
}

// within reports whether every offset is below n.
func (o Offsets) within(n int) bool {
	for i := len(o)*8 - 1; i >= n; i-- {
		if o.Has(i) {
			return false
		}
	}
	return true
}

// set is a copy-on-write bitset of indices. A snapshot copies one pointer per leaf, and a later write copies one leaf,
// so Apply never waits for millions of bits to be copied (C23). Roaring's own copy-on-write is unsuitable: copying
// writes to the original, which a reader must not do. The zero value is empty.
//
// Index i is in leaf i/leafBits, in word i%leafBits/64 of that leaf, at bit i%64.
type set struct {
	// generation is the owner's generation. Leaves of other generations may be shared.
	generation uint64
	// leaves hold leafBits indices each; nil is an empty leaf and fullLeaf a complete one.
	leaves []*leaf
	count  uint64
}

// leaf holds the bits of leafBits consecutive indices, of which count are set. Only a set of the same generation may
// modify it.
type leaf struct {
	generation uint64
	count      int
	words      [leafWords]uint64
}

const (
	leafBits  = 2048
	leafWords = leafBits / 64
)

// fullLeaf is the shared leaf with all bits set. No set has its generation, so it is never modified.
var fullLeaf = func() *leaf {
	l := &leaf{generation: ^uint64(0), count: leafBits}
	for w := range l.words {
		l.words[w] = ^uint64(0)
	}
	return l
}()

// cowCopy returns a copy-on-write copy for a new generation. s must not be modified while the copy exists.
func (s *set) cowCopy(generation uint64) set {
	return set{generation, slices.Clone(s.leaves), s.count}
}

// clone returns a deep copy.
func (s *set) clone() set {
	c := s.cowCopy(s.generation)
	for i, l := range c.leaves {
		if l != nil && l != fullLeaf {
			copied := *l
			c.leaves[i] = &copied
		}
	}
	return c
}

func (s *set) contains(index uint64) bool {
	i := index / leafBits
	if i >= uint64(len(s.leaves)) || s.leaves[i] == nil {
		return false
	}
	word := s.leaves[i].words[index%leafBits/64]
	return word&(1<<(index%64)) != 0
}

// add adds an index and reports whether it was absent.
func (s *set) add(index uint64) bool {
	if s.contains(index) {
		return false
	}
	l := s.mutableLeaf(index / leafBits)
	l.words[index%leafBits/64] |= 1 << (index % 64)
	s.setLeafCount(index/leafBits, l.count+1)
	return true
}

// remove removes an index and reports whether it was present.
func (s *set) remove(index uint64) bool {
	if !s.contains(index) {
		return false
	}
	l := s.mutableLeaf(index / leafBits)
	l.words[index%leafBits/64] &^= 1 << (index % 64)
	s.setLeafCount(index/leafBits, l.count-1)
	return true
}

// addRange adds from..to-1.
func (s *set) addRange(from, to uint64) {
	for from < to {
		i := from / leafBits
		end := min(to, (i+1)*leafBits)

		// A range that covers the whole leaf needs no memory of its own.
		if end-from == leafBits {
			s.grow(i)
			if old := s.leaves[i]; old != nil {
				s.count -= uint64(old.count)
			}
			s.leaves[i] = fullLeaf
			s.count += leafBits
			from = end
			continue
		}

		l := s.mutableLeaf(i)
		for from < end {
			n := min(end, (from/64+1)*64) - from // the bits within one word
			lowBits := ^uint64(0) >> (64 - n)
			l.words[from%leafBits/64] |= lowBits << (from % 64)
			from += n
		}
		s.setLeafCount(i, l.popCount())
	}
}

// merge adds the indices of t.
func (s *set) merge(t *set) {
	for i, l := range t.leaves {
		if l != nil {
			s.combine(uint64(i), l, func(a, b uint64) uint64 { return a | b })
		}
	}
}

// subtract removes the indices of t.
func (s *set) subtract(t *set) {
	for i, l := range t.leaves {
		if l != nil && i < len(s.leaves) && s.leaves[i] != nil {
			s.combine(uint64(i), l, func(a, b uint64) uint64 { return a &^ b })
		}
	}
}

// combine replaces each word of leaf i by the result of op on that word and the corresponding word of other.
func (s *set) combine(i uint64, other *leaf, op func(a, b uint64) uint64) {
	l := s.mutableLeaf(i)
	for w := range l.words {
		l.words[w] = op(l.words[w], other.words[w])
	}
	s.setLeafCount(i, l.popCount())
}

// intersectionCount returns the size of the intersection of s and t.
func (s *set) intersectionCount(t *set) (n uint64) {
	for i := range min(len(s.leaves), len(t.leaves)) {
		a := s.leaves[i]
		b := t.leaves[i]
		switch {
		case a == nil || b == nil:
		case a == fullLeaf:
			n += uint64(b.count)
		case b == fullLeaf:
			n += uint64(a.count)
		default:
			for w := range a.words {
				n += uint64(bits.OnesCount64(a.words[w] & b.words[w]))
			}
		}
	}

	return n
}

// countBetween counts the indices in [from, to).
func (s *set) countBetween(from, to uint64) (n uint64) {
	to = min(to, uint64(len(s.leaves))*leafBits)
	for from < to {
		end := min(to, (from/64+1)*64) // count one word at a time
		if l := s.leaves[from/leafBits]; l != nil {
			// The two shifts discard the word's bits below from, and those from end on.
			word := l.words[from%leafBits/64] >> (from % 64)
			word <<= 64 - (end - from)
			n += uint64(bits.OnesCount64(word))
		}
		from = end
	}
	return n
}

// next returns the smallest index that is at least from. It advances from to the start of each further word and leaf,
// so that only the first word is read in part.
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
		for index, ok := s.next(0); ok; index, ok = s.next(index + 1) {
			if !yield(index) {
				return
			}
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
	return s.count == t.count && s.intersectionCount(t) == s.count
}

// mutableLeaf returns leaf i for modification (copy-on-write). The caller must then call setLeafCount.
func (s *set) mutableLeaf(i uint64) *leaf {
	s.grow(i)
	l := s.leaves[i]
	switch {
	case l == nil:
		l = &leaf{generation: s.generation}
	case l.generation != s.generation && (l == fullLeaf || !fault.Planted("change what a snapshot shares")):
		copied := *l
		l = &copied
		l.generation = s.generation
	default:
		return l
	}

	s.leaves[i] = l
	return l
}

// grow extends leaves so that it has position i.
func (s *set) grow(i uint64) {
	if missing := int(i) + 1 - len(s.leaves); missing > 0 {
		s.leaves = append(s.leaves, make([]*leaf, missing)...)
	}
}

// setLeafCount updates the counts after the mutable leaf i was modified, and replaces an empty or full leaf.
func (s *set) setLeafCount(i uint64, count int) {
	l := s.leaves[i]
	s.count += uint64(count) - uint64(l.count) // wraps around to a subtraction if the leaf has shrunk
	l.count = count
	switch count {
	case 0:
		s.leaves[i] = nil
	case leafBits:
		s.leaves[i] = fullLeaf
	}
}

func (l *leaf) popCount() (n int) {
	for _, w := range l.words {
		n += bits.OnesCount64(w)
	}
	return n
}
