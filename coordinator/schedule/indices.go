package schedule

import "math/bits"

// The layout of an indexSet. Words and pages are both numbered from index 0, so word i lies in page i/wordsPerPage.
const (
	indicesPerWord = 64
	wordsPerPage   = 64
	indicesPerPage = indicesPerWord * wordsPerPage
)

// indexSet is a sparse bit set of indices below 2^32, which stores only the pages with members. The zero value is
// empty.
type indexSet struct {
	pages map[uint64]*page
	// recent caches the last even and the last odd page: leasing moves on to the next page while deliveries for the
	// previous one still arrive.
	recent [2]recent
	// n counts the members.
	n uint64
	// sharedCount, if not nil, is a member count shared by several sets.
	sharedCount *uint64
	// spare is an emptied page, kept for reuse.
	spare *page
}

// recent caches a page lookup. number is the page number plus 1, so that the zero value matches no page; p is nil if
// the page does not exist.
type recent struct {
	number uint64
	p      *page
}

// page holds the membership bits of 4096 consecutive indices; n counts the members.
type page struct {
	words [wordsPerPage]uint64
	n     int
	// owners records the lease under which each member is in flight, because an index that was settled and reopened
	// may lie within two leases. The low 32 bits of the lease number suffice to tell neighbours apart. Entries of
	// non-members are never read.
	owners *[indicesPerPage]uint32
}

// page returns the page with the given number; nil if it has no members.
func (s *indexSet) page(number uint64) *page {
	if r := &s.recent[number%2]; r.number == number+1 {
		return r.p
	}
	return s.find(number)
}

// find looks a page up in the map and caches the result.
func (s *indexSet) find(number uint64) *page {
	p := s.pages[number]
	s.recent[number%2] = recent{number + 1, p}
	return p
}

// word returns the membership bits of the 64 indices starting at 64*i.
func (s *indexSet) word(i uint64) uint64 {
	p := s.page(i / wordsPerPage)
	if p == nil {
		return 0
	}
	return p.words[i%wordsPerPage]
}

// set replaces word i. It creates the page if needed, and deletes it once it is empty.
func (s *indexSet) set(i, word uint64) {
	number := i / wordsPerPage
	p := s.page(number)
	if p == nil {
		if word == 0 {
			return
		}
		if s.pages == nil {
			s.pages = make(map[uint64]*page)
		}

		p = s.spare
		s.spare = nil
		if p == nil {
			p = new(page)
		}
		s.pages[number] = p
		s.recent[number%2] = recent{number + 1, p}
	}

	added := bits.OnesCount64(word) - bits.OnesCount64(p.words[i%wordsPerPage])
	p.words[i%wordsPerPage] = word
	p.n += added
	s.n += uint64(added) // a negative value wraps around, and so subtracts
	if s.sharedCount != nil {
		*s.sharedCount += uint64(added)
	}

	if p.n == 0 {
		delete(s.pages, number)
		s.recent[number%2].p = nil
		s.spare = p
	}
}

// add inserts the range [first, end).
func (s *indexSet) add(first, end uint64) {
	for i := first / indicesPerWord; i*indicesPerWord < end; i++ {
		s.set(i, s.word(i)|rangeMask(i, first, end))
	}
}

// remove deletes the range [first, end).
func (s *indexSet) remove(first, end uint64) {
	if s.n == 0 {
		return
	}
	for i := first / indicesPerWord; i*indicesPerWord < end; i++ {
		w := s.word(i)
		mask := rangeMask(i, first, end)
		if w&mask != 0 {
			s.set(i, w&^mask)
		}
	}
}

// nextRun finds the first run of members within [first, end), of at most limit
// indices; ok is false if there is no member.
func (s *indexSet) nextRun(first, end, limit uint64) (from, to uint64, ok bool) {
	for i := first; i < end; {
		p := s.page(i / indicesPerPage)
		if p == nil {
			i = (i/indicesPerPage + 1) * indicesPerPage // the start of the next page
			continue
		}

		// rest has the bits of i's word from i on, with index i in bit 0.
		wordNumber := i / indicesPerWord
		rest := p.words[wordNumber%wordsPerPage] >> (i % indicesPerWord)
		if rest == 0 {
			i = (wordNumber + 1) * indicesPerWord // the start of the next word
			continue
		}

		// The run starts at the word's first member, and extends over consecutive set bits, a word at a time.
		from = i + uint64(bits.TrailingZeros64(rest))
		if from >= end {
			return 0, 0, false
		}

		end = min(end, from+limit)
		for to = from; to < end; {
			// The trailing zeros of the complement are the consecutive members from index to on.
			bit := to % indicesPerWord
			ones := uint64(bits.TrailingZeros64(^(s.word(to/indicesPerWord) >> bit)))
			if ones == 0 {
				break
			}
			to += min(ones, indicesPerWord-bit)
		}
		return from, min(to, end), true
	}

	return 0, 0, false
}

// rangeMask returns the mask of the range [first, end) in word i, which must overlap the range.
func rangeMask(i, first, end uint64) uint64 {
	wordStart := i * indicesPerWord
	mask := ^uint64(0)
	if wordStart < first {
		mask <<= first % indicesPerWord // the range starts inside this word
	}
	if end-wordStart < indicesPerWord {
		mask &= (1 << (end % indicesPerWord)) - 1 // the range ends inside this word
	}
	return mask
}

// eachRun calls f for every maximal run of indices in [first, end) whose bits are set in the bit set that word reads.
// f may modify the underlying sets within the run that it is given.
func eachRun(first, end uint64, word func(i uint64) uint64, f func(from, to uint64)) {
	from := uint64(0)
	inRun := false
	for i := first / indicesPerWord; i*indicesPerWord < end; i++ {
		members := word(i) & rangeMask(i, first, end)

		// Alternately skip the ones of the current run and the zeros before the next. A run that reaches the end of the
		// word continues in the next word.
		for bit := uint64(0); bit < indicesPerWord; {
			if inRun {
				ones := uint64(bits.TrailingZeros64(^(members >> bit)))
				bit += ones
				if bit >= indicesPerWord {
					break
				}
				f(from, i*indicesPerWord+bit)
				inRun = false
			}

			if members>>bit == 0 {
				break
			}
			bit += uint64(bits.TrailingZeros64(members >> bit))
			from = i*indicesPerWord + bit
			inRun = true
		}
	}

	if inRun {
		f(from, end)
	}
}

// setOwner records lease as the owner of the indices in [first, end), which must all be members.
func (s *indexSet) setOwner(first, end, lease uint64) {
	for first < end {
		p := s.page(first / indicesPerPage)
		if p.owners == nil {
			p.owners = new([indicesPerPage]uint32)
		}

		// Fill the part of the range that lies in this page.
		stop := min(end, (first/indicesPerPage+1)*indicesPerPage)
		offset := first % indicesPerPage
		owners := p.owners[offset : offset+stop-first]
		for i := range owners {
			owners[i] = uint32(lease)
		}
		first = stop
	}
}
