package evidence

import (
	"cmp"
	"math/bits"
	"slices"
	"sync/atomic"
)

// keyedLine is a line index with the first two words of its key inlined, so that most comparisons avoid a
// cache miss.
type keyedLine struct {
	first, second uint64
	line          uint32
}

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

	var first, second atomic.Uint64 // masks of the key bits that vary between lines
	forEachChunk(n, executor, func(from, to int) {
		reference := k.keyed(0)
		varying := keyedLine{}
		for i := from; i < to; i++ {
			l := k.keyed(i)
			varying.first |= l.first ^ reference.first
			varying.second |= l.second ^ reference.second
		}
		first.Or(varying.first)
		second.Or(varying.second)
	})

	s := lineSorter{keys: k, digits: append(digits(first.Load(), false), digits(second.Load(), true)...)}
	if len(s.digits) == 0 { // all lines agree in the first two words
		s.digits = []keyDigit{{}}
	}

	ends := s.partition(lines, executor)
	scratch := make([]keyedLine, n)
	executor.run(len(ends), func(i int) {
		from := uint32(0)
		if i > 0 {
			from = ends[i-1]
		}
		if to := ends[i]; to > from {
			s.sort(bucket{lines: lines[from:to], scratch: scratch[from:to], depth: 1, inPlace: true})
		}
	})
	return lines
}

// partition is the parallel first radix pass: it distributes the lines into buckets by their first digit and
// returns the end offset of each bucket.
func (s *lineSorter) partition(lines []keyedLine, executor Executor) (ends [256]uint32) {
	n := len(lines)
	digit := s.digits[0]
	chunks := min(16, n/linesPerTask+1) // scattered concurrently, each to its own offsets
	offsets := make([][256]uint32, chunks)
	executor.run(chunks, func(chunk int) {
		counts := &offsets[chunk]
		for i := n * chunk / chunks; i < n*(chunk+1)/chunks; i++ {
			l := s.keys.keyed(i)
			counts[digit.valueOf(&l)]++
		}
	})

	offset := uint32(0)
	for d := range ends {
		for chunk := range offsets {
			offset, offsets[chunk][d] = offset+offsets[chunk][d], offset
		}
		ends[d] = offset
	}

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

// digits returns the digits that cover the set bits of varying, most significant first.
func digits(varying uint64, second bool) (all []keyDigit) {
	for varying != 0 {
		shift := max(0, bits.Len64(varying)-8)
		all = append(all, keyDigit{second, shift})
		varying &= 1<<shift - 1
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
func (s *lineSorter) sort(w bucket) {
	switch {
	case w.depth == len(s.digits) && len(s.keys.words) < 3: // all keys are equal
	case len(w.lines) <= maxInsertionSort:
		for i := 1; i < len(w.lines); i++ {
			l := w.lines[i]
			at := i
			for ; at > 0 && s.keys.compare(&l, &w.lines[at-1]) < 0; at-- {
				w.lines[at] = w.lines[at-1]
			}
			w.lines[at] = l
		}
	case w.depth < len(s.digits):
		s.divide(w, s.sort)
		return
	default:
		slices.SortStableFunc(w.lines, func(a, b keyedLine) int { return s.keys.compare(&a, &b) })
	}

	if !w.inPlace {
		copy(w.scratch, w.lines)
	}
}

// divide distributes w.lines into w.scratch by their next digit and calls sortBucket for every non-empty bucket.
func (s *lineSorter) divide(w bucket, sortBucket func(bucket)) {
	digit := s.digits[w.depth]
	offsets := [256]uint32{}
	for i := range w.lines {
		offsets[digit.valueOf(&w.lines[i])]++
	}

	w.depth++

	// If all lines have the same digit, go on to the next without moving them.
	if offsets[digit.valueOf(&w.lines[0])] == uint32(len(w.lines)) {
		sortBucket(w)
		return
	}

	offset := uint32(0)
	for d, lines := range offsets {
		offsets[d] = offset
		offset += lines
	}

	for i := range w.lines {
		at := &offsets[digit.valueOf(&w.lines[i])]
		w.scratch[*at] = w.lines[i]
		*at++
	}

	from := uint32(0)
	for _, to := range offsets { // offsets now holds each bucket's end
		if to > from {
			sortBucket(bucket{
				lines:   w.scratch[from:to],
				scratch: w.lines[from:to],
				depth:   w.depth,
				inPlace: !w.inPlace,
			})
		}
		from = to
	}
}
