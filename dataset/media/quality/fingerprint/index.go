package fingerprint

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math/bits"

	"hone/loop/sample"
)

// Index is a set of fingerprints, each with an ID that the caller chooses. The zero value is empty. It is not safe for
// concurrent use.
//
// A fingerprint has a digest of the content and, if Near is set, a similarity hash of four 64-bit words and a [Tone].
// Near duplicates have similar tones, and hashes that differ in at most Fingerprint.Distance bits.
//
// Digests are in a hash table, which finds exact copies. Similarity hashes are in three binary tries, which find near
// duplicates. There is one trie for each block, a third of a hash's first word (see [blocks]): a near duplicate must
// differ from the query in at most one bit of some block. That holds whenever the first words differ in at most five
// bits: at worst those fall 2, 2 and 1 into the blocks.
//
// A trie branches on the bits of its block first, and then on the other bits.
// A search follows the query's own bits to a leaf, and then tries the paths that differ from them in
// one bit, in two, and so on.
//
// Real hashes cluster, so a table of blocks alone would have buckets of any size; a trie keeps dividing them. A node is
// a leaf if and only if at most leafSize hashes have its prefix, so the shape does not depend on the order of
// insertion.
type Index struct {
	// Removed, if not nil, reports whether the fingerprint with an ID no longer counts. It is called only for matches,
	// so removing one costs nothing. A removed fingerprint still counts towards MaxSteps.
	Removed func(id uint64) bool

	entries chunks[entry]
	// digests is an open-addressing table of entry numbers. Entries are numbered from 1, so 0 is a free slot.
	digests []uint32

	roots  [blocks]link
	nodes  chunks[[2]link] // the children for the bits 0 and 1
	leaves chunks[leaf]
	// queue is Search's buffer.
	queue []branch
	// prefetchSink is never read. Adding to it loads leaves into the cache, since Go has no prefetch instruction.
	prefetchSink uint64
}

// entry is a stored fingerprint, with its ID.
type entry struct {
	hash   Hash
	id     uint64
	digest Digest
	tone   Tone
}

// link refers to a node if it is positive, and to a leaf if it is negative. 0 is an empty subtree.
type link int32

// leaf holds entry numbers, followed by zeros, and the last word of each entry's hash. That word alone rules out most
// entries, so a search need not load them: in a large index, each would be a cache miss.
type leaf struct {
	entries [leafSize]uint32
	words   [leafSize]uint64
}

const leafSize = 16

// MaxSteps bounds the nodes and entries that one search visits.
const MaxSteps = 2048

// Len returns the number of fingerprints.
func (x *Index) Len() int { return int(x.entries.count) }

// Add adds a fingerprint, unless the index has its digest and that is not removed.
func (x *Index) Add(f *Fingerprint, id uint64) {
	// Keep the table of digests at most three quarters full.
	if 4*(x.Len()+1) > 3*len(x.digests) {
		x.digests = make([]uint32, max(16, 2*len(x.digests)))
		for n := range x.entries.count {
			*x.slot(&x.entries.at(n + 1).digest) = n + 1
		}
	}

	slot := x.slot(&f.Digest)
	added := entry{hash: f.Hash, id: id, digest: f.Digest, tone: f.Tone}

	// If the digest belongs to a removed fingerprint, the new one takes its place in the table.
	if *slot != 0 {
		old := x.entries.at(*slot)
		if !x.removed(old) {
			return
		}
		if old.hash == f.Hash { // a trie cannot separate equal entries
			*old = added
			return
		}
	}

	*slot = x.entries.add(added)
	if f.Near {
		for trie := range blocks {
			x.insert(&x.roots[trie], trie, 0, *slot)
		}
	}
}

func (x *Index) removed(e *entry) bool { return x.Removed != nil && x.Removed(e.id) }

// slot returns the slot that has a digest's entry, or else the free slot for it.
func (x *Index) slot(d *Digest) *uint32 {
	// Linear probing. The table's size is a power of two, and it is never full.
	// The digest has 12 bytes, so two overlapping words cover it.
	start := sample.Mix64(binary.BigEndian.Uint64(d[:]) ^ binary.BigEndian.Uint64(d[4:])<<1)
	for i := start; ; i++ {
		slot := &x.digests[i&uint64(len(x.digests)-1)]
		if *slot == 0 || x.entries.at(*slot).digest == *d {
			return slot
		}
	}
}

// insert adds entry n to the subtree at a depth.
func (x *Index) insert(subtree *link, trie, depth int, n uint32) {
	// Follow the entry's bits down to a leaf, and create the leaf if the subtree is empty.
	e := x.entries.at(n)
	for ; *subtree > 0; depth++ {
		subtree = &x.nodes.at(uint32(*subtree))[e.bit(trie, depth)]
	}

	if *subtree == 0 {
		*subtree = -link(x.leaves.add(leaf{}))
	}

	l := x.leaves.at(uint32(-*subtree))
	for i := range l.entries {
		if l.entries[i] == 0 {
			l.entries[i] = n
			l.words[i] = e.hash[3]
			return
		}
	}

	// The leaf is full: replace it by a node, and insert its entries again. The emptied leaf is reused as the child on
	// the side of its first entry.
	full := l.entries
	*l = leaf{}
	var children [2]link
	children[x.entries.at(full[0]).bit(trie, depth)] = *subtree
	*subtree = link(x.nodes.add(children))
	for _, m := range full {
		x.insert(subtree, trie, depth, m)
	}
	x.insert(subtree, trie, depth, n)
}

// bit returns the bit on which a trie branches at a depth. The tries take the bits in different orders, so that one
// differing bit does not mislead all three. The digest follows the hash, to separate equal hashes.
func (e *entry) bit(trie, depth int) uint64 {
	switch {
	case depth < 64:
		// The first word, starting at the trie's block and wrapping around.
		return (e.hash[0] >> ((blockStart[trie] + depth) % 64)) & 1
	case depth < HashBits:
		// The words 1 to 3, in an order that is rotated for each trie.
		word := e.hash[1+(depth/64+trie)%3]
		return (word >> (depth % 64)) & 1
	}
	return uint64(e.digest[(depth-HashBits)/8]) >> (depth % 8) & 1
}

// Match is the result of a search.
type Match struct {
	// Found reports whether a fingerprint matches, and ID is that fingerprint's.
	Found bool
	ID    uint64
	// Exact is set if the digests are equal. Otherwise Distance is the Hamming distance.
	Exact    bool
	Distance int
	// Truncated is set if the search ended after MaxSteps without a match, and so may have missed one.
	Truncated bool
}

// branch is a subtree that remains to be searched. Its prefix differs from the query in the given number of bits.
type branch struct {
	subtree          link
	trie             uint8
	depth, differing uint16
	// steps counts the nodes visited for it, which Search charges to MaxSteps.
	steps uint16
}

// Search returns a fingerprint that f matches (see [Fingerprint.Matches]), preferring an exact copy. It visits
// subtrees in the order of how many bits of their prefix differ, so a truncated search has tried the likeliest ones.
func (x *Index) Search(f *Fingerprint) Match {
	if x.Len() == 0 {
		return Match{}
	}
	if n := *x.slot(&f.Digest); n != 0 && !x.removed(x.entries.at(n)) {
		return Match{Found: true, ID: x.entries.at(n).id, Exact: true}
	}
	if !f.Near {
		return Match{}
	}

	// The queue starts with the three roots, and followQuery adds to it.
	query := entry{hash: f.Hash, digest: f.Digest}
	x.queue = x.queue[:0]
	for trie, root := range x.roots {
		x.queue = append(x.queue, branch{subtree: root, trie: uint8(trie)})
	}

	for next, steps := 0, 0; next < len(x.queue); next++ {
		if steps >= MaxSteps {
			return Match{Truncated: true}
		}

		// Once the roots are done, all queued branches differ from the query in exactly one bit. Advancing them
		// together is only an optimisation.
		if rootsJustDone := next == blocks; rootsJustDone {
			x.descend(&query, x.queue[next:])
		}

		b := x.followQuery(&query, uint16(f.Distance), x.queue[next])
		steps += int(b.steps)

		// The branch has ended in an empty subtree, or in a leaf, whose entries are compared with f.
		if b.subtree == 0 {
			continue
		}
		best, compared := x.nearest(f, x.leaves.at(uint32(-b.subtree)))
		if best != nil {
			return Match{Found: true, ID: best.id, Distance: f.Hash.Distance(&best.hash)}
		}
		steps += compared
	}

	return Match{}
}

// followQuery follows the query's bits from b down to a leaf or an empty subtree, and returns b as it is there. It
// queues the subtrees that it passes by, if they may hold a match.
func (x *Index) followQuery(query *entry, maxDistance uint16, b branch) branch {
	trie := int(b.trie)
	blockBits := uint16(blockStart[b.trie+1] - blockStart[b.trie])
	for b.subtree > 0 {
		children := x.nodes.at(uint32(b.subtree))
		bit := query.bit(trie, int(b.depth))
		sibling := branch{subtree: children[1-bit], trie: b.trie, depth: b.depth + 1, differing: b.differing + 1}

		// The sibling differs in one more bit. A candidate may differ in one bit of the trie's block, and in
		// maxDistance bits of the whole hash. The bits of the digest, which follow the hash, do not count.
		blockAllows := b.depth >= blockBits || b.differing == 0
		distanceAllows := b.depth >= HashBits || b.differing < maxDistance
		if sibling.subtree != 0 && blockAllows && distanceAllows {
			x.queue = append(x.queue, sibling)
		}

		b.subtree = children[bit]
		b.depth++
		b.steps++
	}
	return b
}

// descend moves branches that differ in one bit down to their leaves, or to the end of their block, before which they
// cannot divide. It advances all of them in turn, so that the processor overlaps their cache misses.
func (x *Index) descend(query *entry, branches []branch) {
	for moved := true; moved; {
		moved = false
		for i := range branches {
			b := &branches[i]
			if bit := blockStart[b.trie] + int(b.depth); b.subtree > 0 && bit < blockStart[b.trie+1] {
				b.subtree = x.nodes.at(uint32(b.subtree))[(query.hash[0]>>bit)&1]
				b.depth++
				b.steps++
				moved = true
			}
		}
	}

	// Prefetch the leaves that were reached.
	for _, b := range branches {
		if b.subtree < 0 {
			l := x.leaves.at(uint32(-b.subtree))
			x.prefetchSink += uint64(l.entries[0]) + l.words[0] + l.words[leafSize/2]
		}
	}
}

// nearest returns the entry of a leaf that matches f best, or nil, and the number of entries. Ties go to the lower
// digest, because the order within a leaf is that of insertion.
func (x *Index) nearest(f *Fingerprint, l *leaf) (best *entry, compared int) {
	for i, n := range &l.entries {
		if n == 0 {
			break
		}

		compared++

		// Test the last word, which the leaf has, before loading the entry.
		if bits.OnesCount64(f.Hash[3]^l.words[i]) > int(f.Distance) {
			continue
		}
		e := x.entries.at(n)
		distance := f.Hash.Distance(&e.hash)
		if distance > int(f.Distance) || !f.near(&e.hash, e.tone) || x.removed(e) {
			continue
		}

		if best == nil || cmp.Or(distance-f.Hash.Distance(&best.hash), bytes.Compare(e.digest[:], best.digest[:])) < 0 {
			best = e
		}
	}

	return best, compared
}

// chunks is an append-only list, numbered from 1. Growing it neither copies nor moves its elements.
type chunks[T any] struct {
	all   []*[chunkSize]T
	count uint32
}

const chunkSize = 1 << 10

func (c *chunks[T]) at(n uint32) *T { return &c.all[n/chunkSize][n%chunkSize] }

func (c *chunks[T]) add(v T) uint32 {
	c.count++
	if int(c.count/chunkSize) == len(c.all) {
		c.all = append(c.all, new([chunkSize]T))
	}
	*c.at(c.count) = v
	return c.count
}
