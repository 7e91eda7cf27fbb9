package evidence

import (
	"cmp"
	"math/bits"
	"slices"
	"sync/atomic"
)

// This file sorts up to tens of millions of evidence lines by their bit-packed keys (see evidenceKeys). It is a
// most-significant-digit radix sort with 8-bit digits, which skips the key bits that are the same in all lines. The
// first pass is parallel, and each of the resulting 256 buckets is then sorted by its own task.

// keyedLine is a line index with the first two words of its key inlined, so that most comparisons avoid a
// cache miss.
type keyedLine struct {
	first, second uint64
	line          uint32
}

// compare orders two lines by their keys. k.words[w][line] is word w of a line's key, the most significant first.
func (k *evidenceKeys) compare(a, b *keyedLine) int {
	if a.first != b.first {
		return cmp.Compare(a.first, b.first)
	}
	if a.second != b.second || len(k.words) < 3 {
		return cmp.Compare(a.second, b.second)
	}

	for _, word := range k.words[2:] {
		if word[a.line] != word[b.line] {
			return cmp.Compare(word[a.line], word[b.line])
		}
	}
	return 0
}

// keyed returns the keyedLine for a line index.
func (k *evidenceKeys) keyed(line int) keyedLine {
	l := keyedLine{first: k.words[0][line], line: uint32(line)}
	if len(k.words) > 1 {
		l.second = k.words[1][line]
	}
	return l
}

// strictlySorted reports whether the keys are strictly increasing: sorted and free of duplicates.
func (k *evidenceKeys) strictlySorted() bool {
	for i := 1; i < len(k.words[0]); i++ {
		a := k.keyed(i - 1)
		b := k.keyed(i)
		if k.compare(&a, &b) >= 0 {
			return false
		}
	}
	return true
}

// sortedLines returns the lines in the order of their keys.
func (k *evidenceKeys) sortedLines(executor Executor) []keyedLine {
	n := len(k.words[0])
	lines := make([]keyedLine, n)
	if n == 0 {
		return lines
	}

	// Find the bits of the first two key words that vary between lines. Only these need to be sorted.
	var varyingFirst, varyingSecond atomic.Uint64
	forEachChunk(n, executor, func(from, to int) {
		reference := k.keyed(0)
		varying := keyedLine{}
		for i := from; i < to; i++ {
			l := k.keyed(i)
			varying.first |= l.first ^ reference.first
			varying.second |= l.second ^ reference.second
		}
		varyingFirst.Or(varying.first)
		varyingSecond.Or(varying.second)
	})

	firstDigits := digits(varyingFirst.Load(), false)
	secondDigits := digits(varyingSecond.Load(), true)
	sorter := lineSorter{keys: k, digits: slices.Concat(firstDigits, secondDigits)}
	if len(sorter.digits) == 0 { // all lines agree in the first two words
		sorter.digits = []keyDigit{{}} // partition needs a digit, and any will do
	}

	// Fill lines by the first digit, and then sort each bucket by the others.
	ends := sorter.partition(lines, executor)
	scratch := make([]keyedLine, n)
	executor.run(len(ends), func(i int) {
		from := uint32(0)
		if i > 0 {
			from = ends[i-1]
		}
		if to := ends[i]; to > from {
			sorter.sort(bucket{lines: lines[from:to], scratch: scratch[from:to], depth: 1, inPlace: true})
		}
	})
	return lines
}

// partition is the parallel first radix pass: it distributes the lines into buckets by their first digit and
// returns the end offset of each bucket.
func (s *lineSorter) partition(lines []keyedLine, executor Executor) (ends [256]uint32) {
	n := len(lines)
	digit := s.digits[0]

	// Each chunk of the input counts its lines per digit.
	chunks := min(16, n/linesPerTask+1)
	offsets := make([][256]uint32, chunks)
	executor.run(chunks, func(chunk int) {
		counts := &offsets[chunk]
		for i := n * chunk / chunks; i < n*(chunk+1)/chunks; i++ {
			l := s.keys.keyed(i)
			counts[digit.valueOf(&l)]++
		}
	})

	// Turn the counts into offsets, so that each chunk has its own part of each bucket and needs no lock.
	offset := uint32(0)
	for d := range ends {
		for chunk := range offsets {
			count := offsets[chunk][d]
			offsets[chunk][d] = offset
			offset += count
		}
		ends[d] = offset
	}

	// Each chunk writes its lines to its parts of the buckets.
	executor.run(chunks, func(chunk int) {
		next := &offsets[chunk]
		for i := n * chunk / chunks; i < n*(chunk+1)/chunks; i++ {
			l := s.keys.keyed(i)
			at := digit.valueOf(&l)
			lines[next[at]] = l
			next[at]++
		}
	})
	return ends
}

// keyDigit locates one 8-bit radix digit in the first or second key word.
type keyDigit struct {
	second bool
	shift  int
}

func (d keyDigit) valueOf(l *keyedLine) uint8 {
	if d.second {
		return uint8(l.second >> d.shift)
	}
	return uint8(l.first >> d.shift)
}

// digits returns the digits that cover the set bits of varying, most significant first. second tells which key word
// varying describes.
func digits(varying uint64, second bool) (all []keyDigit) {
	for varying != 0 {
		shift := max(0, bits.Len64(varying)-8)
		all = append(all, keyDigit{second, shift})
		varying &= 1<<shift - 1 // keep the bits below this digit
	}
	return all
}

// lineSorter is an MSD radix sort of keyed lines. Starting at the most significant digit quickly yields
// buckets that fit the CPU cache.
type lineSorter struct {
	keys   *evidenceKeys
	digits []keyDigit
}

// bucket is a range of lines that agree in the digits before depth. The sorted result must end up in lines if inPlace
// is set, and otherwise in scratch.
type bucket struct {
	lines, scratch []keyedLine
	depth          int
	inPlace        bool
}

// maxInsertionSort is the largest bucket that is sorted by insertion sort.
const maxInsertionSort = 32

// sort sorts a bucket. Each radix pass moves the lines between the two buffers, so the result may need to be copied.
// The digits cover only the first two key words; comparison sorts handle the rest.
func (s *lineSorter) sort(b bucket) {
	switch {
	case b.depth == len(s.digits) && len(s.keys.words) < 3: // all keys are equal
	case len(b.lines) <= maxInsertionSort:
		for i := 1; i < len(b.lines); i++ {
			l := b.lines[i]
			at := i
			for ; at > 0 && s.keys.compare(&l, &b.lines[at-1]) < 0; at-- {
				b.lines[at] = b.lines[at-1]
			}
			b.lines[at] = l
		}
	case b.depth < len(s.digits):
		s.divide(b, s.sort)
		return
	default: // the digits are used up, but the keys have further words
		slices.SortStableFunc(b.lines, func(x, y keyedLine) int { return s.keys.compare(&x, &y) })
	}

	if !b.inPlace {
		copy(b.scratch, b.lines)
	}
}

// divide distributes b.lines into b.scratch by their next digit and calls sortBucket for every non-empty bucket.
func (s *lineSorter) divide(b bucket, sortBucket func(bucket)) {
	digit := s.digits[b.depth]
	offsets := [256]uint32{}
	for i := range b.lines {
		offsets[digit.valueOf(&b.lines[i])]++
	}

	b.depth++

	// If all lines have the same digit, go on to the next without moving them.
	if offsets[digit.valueOf(&b.lines[0])] == uint32(len(b.lines)) {
		sortBucket(b)
		return
	}

	// Turn the counts into the buckets' start offsets, and move each line to its bucket.
	offset := uint32(0)
	for d, lines := range offsets {
		offsets[d] = offset
		offset += lines
	}

	for i := range b.lines {
		at := &offsets[digit.valueOf(&b.lines[i])]
		b.scratch[*at] = b.lines[i]
		*at++
	}

	// The lines are now in scratch, so the two buffers swap roles.
	from := uint32(0)
	for _, to := range offsets { // offsets now holds each bucket's end
		if to > from {
			sortBucket(bucket{
				lines:   b.scratch[from:to],
				scratch: b.lines[from:to],
				depth:   b.depth,
				inPlace: !b.inPlace,
			})
		}
		from = to
	}
}
