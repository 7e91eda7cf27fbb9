package fingerprint

import (
	"cmp"
	"encoding/binary"
	"iter"
	"math/bits"
	"slices"
	"sort"
)

// A table lists entries in the order of a key, so that the candidates for a match are adjacent. The keys that share
// their first bits form a bucket. There is a table for each block of the similarity hash (see [blocks]), whose buckets
// are the block's values, and one for each of the two digests.

// tableKind is the number of a block, or one of the following.
type tableKind int

const (
	digestTable tableKind = blocks + iota
	contentTable
	tableKinds
)

// slot stands for an entry in a table.
type slot struct {
	// key has the first bits of the digest, or of the hash's first word rotated to begin with the block. Its last
	// positionBits are the position of the entry.
	key uint64
	// folded is the exclusive or of the hash's other words. Two hashes differ in at least as many bits as their folded
	// words do, so most candidates are ruled out without reading their entries. For a digest, it repeats the key's bits.
	folded uint64
}

const positionBits = 20

func (s slot) position() int { return int(s.key & (MaxRun - 1)) }

// leastDistance returns a lower bound of the distance between the hashes or digests of two slots.
func (s slot) leastDistance(o slot) int {
	return bits.OnesCount64((s.key^o.key)>>positionBits) + bits.OnesCount64(s.folded^o.folded)
}

func compareSlots(a, b slot) int {
	if order := cmp.Compare(a.key>>positionBits, b.key>>positionBits); order != 0 {
		return order
	}
	return cmp.Or(cmp.Compare(a.folded, b.folded), cmp.Compare(a.key, b.key))
}

func (k tableKind) isNear() bool { return k < blocks }

// bucketBits returns the number of bits that the keys of a bucket share.
func (k tableKind) bucketBits() int {
	if k.isNear() {
		return blockStart[k+1] - blockStart[k]
	}
	return positionBits
}

// sortedSlots returns the table of some entries.
func (k tableKind) sortedSlots(entries []Entry) []slot {
	slots := make([]slot, 0, len(entries))
	for i := range entries {
		var s slot
		switch e := &entries[i]; {
		case k == digestTable:
			s.key = binary.BigEndian.Uint64(e.Digest[:])
		case k == contentTable:
			s.key = e.Content
		case e.Near:
			// The tables rotate the words differently, so that one differing bit does not separate two hashes in all three.
			s.key = bits.RotateLeft64(e.Hash[0], -blockStart[k+1])
			s.folded = bits.RotateLeft64(e.Hash[1]^e.Hash[2]^e.Hash[3], blockStart[k])
		default:
			continue
		}

		if !k.isNear() {
			s.folded = s.key >> positionBits
		}
		s.key = s.key&^(MaxRun-1) | uint64(i)
		slots = append(slots, s)
	}

	return sortSlots(slots)
}

// sortSlots returns the slots in order. It first distributes them by their first bits, which leaves little to compare.
func sortSlots(slots []slot) []slot {
	shift := 64 - min(16, bits.Len(uint(len(slots))))
	next := make([]int, 1<<(64-shift)+1)
	for _, s := range slots {
		next[s.key>>shift+1]++
	}
	for i := 1; i < len(next); i++ {
		next[i] += next[i-1]
	}

	sorted := make([]slot, len(slots))
	for _, s := range slots {
		sorted[next[s.key>>shift]] = s
		next[s.key>>shift]++
	}

	first := 0
	for _, end := range next {
		slices.SortFunc(sorted[first:end], compareSlots)
		first = end
	}
	return sorted
}

// table searches the slots of one table. It has either all of them, with a directory, or the pages that were needed.
// Its memory is reused for the next table.
type table struct {
	kind tableKind
	// shift turns a key into the number of its bucket.
	shift int
	// slots has room for all slots, and then for padding more.
	slots []slot
	count int

	// directory has the first slot of each bucket, and the end of the last. It is empty if pages are read on demand.
	directory []uint32

	stored   *section
	isLoaded []bool // by page
	buffer   []byte
	found    []int
	// err is the first error in reading a page on demand.
	err error
}

// padding is the number of slots that skip compares.
const padding = 2

// directoryQueries is the number of searches from which a directory is cheaper than bisection.
const directoryQueries = 4096

// reset prepares t for count slots.
func (t *table) reset(kind tableKind, count int) {
	t.kind = kind
	t.shift = 64 - kind.bucketBits()
	t.count = count
	t.slots = slices.Grow(t.slots[:0], count+padding)[:count+padding]
	t.directory = t.directory[:0]
	t.stored = nil
	t.err = nil
}

// use prepares t for searching sorted slots in themselves.
func (t *table) use(kind tableKind, slots []slot) {
	t.reset(kind, len(slots))
	copy(t.slots, slots)
	if len(slots) >= directoryQueries {
		t.buildDirectory()
	}
}

// open prepares t for a number of searches in a table of a run.
func (t *table) open(kind tableKind, stored *section, queries int) error {
	t.reset(kind, stored.records)
	t.stored = stored
	if queries < directoryQueries {
		t.isLoaded = append(t.isLoaded[:0], make([]bool, stored.pages())...)
		return nil
	}

	loaded := 0
	err := stored.scan(func(records []byte) { loaded += t.decode(loaded, records) })
	t.buildDirectory()
	return err
}

// decode stores records from the slot first on, and returns their number.
func (t *table) decode(first int, records []byte) int {
	size := t.stored.recordBytes
	slots := t.slots[first:][:len(records)/size]
	for i := range slots {
		key := binary.LittleEndian.Uint64(records[i*size:])
		slots[i] = slot{key: key, folded: key >> positionBits}
		if t.kind.isNear() {
			slots[i].folded = binary.LittleEndian.Uint64(records[i*size+8:])
		}
	}
	return len(slots)
}

// buildDirectory counts the slots of each bucket, and sums the counts.
func (t *table) buildDirectory() {
	buckets := 1 << (64 - t.shift)
	t.directory = append(t.directory, make([]uint32, buckets+1)...)
	for _, s := range t.slots[:t.count] {
		t.directory[s.key>>t.shift+1]++
	}

	sum := uint32(0)
	for i, count := range t.directory {
		sum += count
		t.directory[i] = sum
	}
}

// at returns a slot, and reads its page if necessary.
func (t *table) at(i int) slot {
	page := i / slotsPerPage
	isOnDemand := t.stored != nil && len(t.directory) == 0
	if isOnDemand && !t.isLoaded[page] && t.err == nil {
		t.buffer, t.err = t.stored.read(t.buffer, page, 1)
		t.decode(page*slotsPerPage, t.buffer)
		t.isLoaded[page] = true
	}
	return t.slots[i]
}

// neighbours returns the slots in the bucket of a query. Of a larger bucket than 2*side, it returns that many around
// the query's own place, which share the most further bits with it, and isWhole is false.
func (t *table) neighbours(query slot, side int) (_ []slot, isWhole bool) {
	bucket := query.key >> t.shift
	var first, end int
	if len(t.directory) > 0 {
		first = int(t.directory[bucket])
		end = int(t.directory[bucket+1])
	} else {
		first = sort.Search(t.count, func(i int) bool { return t.at(i).key>>t.shift >= bucket })

		// Most buckets are small, so double a bound of the size before bisecting.
		isBeyond := func(size int) bool { return first+size >= t.count || t.at(first+size).key>>t.shift > bucket }
		bound := 1
		for !isBeyond(bound) {
			bound *= 2
		}
		end = first + sort.Search(bound, isBeyond)
	}

	isWhole = end-first <= 2*side
	if !isWhole {
		place := first + sort.Search(end-first, func(i int) bool { return compareSlots(t.at(first+i), query) >= 0 })
		first = min(max(first, place-side), end-2*side)
		end = first + 2*side
	}

	for page := first / slotsPerPage; page*slotsPerPage < end; page++ {
		t.at(page * slotsPerPage)
	}
	if t.err != nil {
		return nil, true
	}
	return t.slots[first:end], isWhole
}

// reach is the number of slots on each side of a query that it is compared with: in its own bucket, and in one that
// differs in a bit. It bounds the time of a search in a dense cluster. bench/GATES.md has the recall.
type reach struct{ own, other int }

// reachAmong returns the reach in each run of an index. It shrinks as the runs multiply, so that they share the time.
func reachAmong(entries int) reach {
	shares := min(max(1, entries/(2*MaxRun)), 16)
	return reach{own: 1024 / shares, other: 64 / min(shares, 8)}
}

// probe is a search in one bucket: that of the query, or one that differs from it in the bit flip.
type probe struct {
	query slot
	flip  uint64
}

// probes yields the probes of sorted queries, except some that can have no slot within maxDistance. A query has one for
// its own bucket and, in a table of similarity hashes, one for each bit of the block.
func (t *table) probes(queries []slot, maxDistance int) iter.Seq[probe] {
	flips := []uint64{0}
	for bit := t.shift; bit < 64 && t.kind.isNear(); bit++ {
		flips = append(flips, 1<<bit)
	}

	// Adjacent queries have adjacent buckets under every flip, so a few of them at a time stay within the cache.
	const together = 512
	return func(yield func(probe) bool) {
		for chunk := range slices.Chunk(queries, together) {
			for _, flip := range flips {
				for i := t.skip(chunk, flip, maxDistance); i < len(chunk); i++ {
					if !yield(probe{chunk[i], flip}) {
						return
					}
					i += t.skip(chunk[i+1:], flip, maxDistance)
				}
			}
		}
	}
}

// skip returns the number of queries before the first that may have a candidate. It only saves time. It always
// compares two slots, which may be of the next buckets, so that the processor can predict its branches.
func (t *table) skip(queries []slot, flip uint64, maxDistance int) int {
	directory := t.directory
	if len(directory) == 0 {
		return 0
	}

	slots := t.slots
	shift := t.shift & 63
	for i, query := range queries {
		bucket := (query.key ^ flip) >> shift
		first := int(directory[bucket])
		pair := slots[first : first+padding]
		isSmall := int(directory[bucket+1])-first <= padding
		distance := min(bits.OnesCount64(pair[0].folded^query.folded), bits.OnesCount64(pair[1].folded^query.folded))
		if !isSmall || distance <= maxDistance {
			return i
		}
	}
	return len(queries)
}

// candidates returns the positions of the entries whose slots a probe finds within maxDistance of its query. They are
// valid until the next call. isWhole is false if it left out part of the bucket.
func (t *table) candidates(p probe, maxDistance int, r reach) (_ []int, isWhole bool) {
	side := r.other
	if p.flip == 0 {
		side = r.own
	}

	slots, isWhole := t.neighbours(slot{p.query.key ^ p.flip, p.query.folded}, side)
	t.found = t.found[:0]
	for _, s := range slots {
		if s.leastDistance(p.query) <= maxDistance {
			t.found = append(t.found, s.position())
		}
	}
	return t.found, isWhole
}
