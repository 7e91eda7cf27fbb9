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
		a, b := k.keyed(i-1), k.keyed(i)
		if k.compare(&a, &b) >= 0 {
			return false
		}
	}
	return true
}

// order returns the lines in the order of their keys.
func (k *evidenceKeys) order(each Executor) []keyedLine {
	n := len(k.words[0])
	lines := make([]keyedLine, n)
	if n == 0 {
		return lines
	}
	var first, second atomic.Uint64 // masks of the key bits that vary between lines
	inParts(n, each, func(from, to int) {
		one, differ := k.keyed(0), keyedLine{}
		for i := from; i < to; i++ {
			l := k.keyed(i)
			differ.first |= l.first ^ one.first
			differ.second |= l.second ^ one.second
		}
		first.Or(differ.first)
		second.Or(differ.second)
	})
	s := lineSorter{keys: k, digits: append(digits(first.Load(), false), digits(second.Load(), true)...)}
	if len(s.digits) == 0 { // all lines agree in the first two words
		s.digits = []keyDigit{{}}
	}
	ends, spare := s.partition(lines, each), make([]keyedLine, n)
	each.run(len(ends), func(i int) {
		from := uint32(0)
		if i > 0 {
			from = ends[i-1]
		}
		if to := ends[i]; to > from {
			s.sort(sortWork{lines: lines[from:to], spare: spare[from:to], depth: 1, home: true})
		}
	})
	return lines
}

// partition is the parallel first radix pass: it distributes the lines into buckets by their first digit and
// returns the end offset of each bucket.
func (s *lineSorter) partition(lines []keyedLine, each Executor) (ends [256]uint32) {
	n, digit := len(lines), s.digits[0]
	parts := min(16, n/linesPerTask+1) // scattered concurrently, each to its own offsets
	places := make([][256]uint32, parts)
	each.run(parts, func(part int) {
		counts := &places[part]
		for i := n * part / parts; i < n*(part+1)/parts; i++ {
			l := s.keys.keyed(i)
			counts[digit.of(&l)]++
		}
	})
	place := uint32(0)
	for d := range ends {
		for part := range places {
			place, places[part][d] = place+places[part][d], place
		}
		ends[d] = place
	}
	each.run(parts, func(part int) {
		next := &places[part]
		for i := n * part / parts; i < n*(part+1)/parts; i++ {
			l := s.keys.keyed(i)
			at := digit.of(&l)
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

func (d keyDigit) of(l *keyedLine) uint8 {
	if d.second {
		return uint8(l.second >> d.shift)
	}
	return uint8(l.first >> d.shift)
}

// digits returns the digits that cover the set bits of differ, most significant first.
func digits(differ uint64, second bool) (all []keyDigit) {
	for differ != 0 {
		shift := max(0, bits.Len64(differ)-8)
		all = append(all, keyDigit{second, shift})
		differ &= 1<<shift - 1
	}
	return all
}

// lineSorter is an MSD radix sort of keyed lines. Starting at the most significant digit quickly yields
// buckets that fit the CPU cache.
type lineSorter struct {
	keys   *evidenceKeys
	digits []keyDigit
}

// sortWork is a bucket of lines that agree in the digits before depth. The sorted result must end up in lines
// if home is set, and otherwise in spare.
type sortWork struct {
	lines, spare []keyedLine
	depth        int
	home         bool
}

// maxInsertionSort is the largest bucket that is sorted by insertion sort.
const maxInsertionSort = 32

func (s *lineSorter) sort(w sortWork) {
	switch {
	case w.depth == len(s.digits) && len(s.keys.words) < 3: // all keys are equal
	case len(w.lines) <= maxInsertionSort:
		for i := 1; i < len(w.lines); i++ {
			l, at := w.lines[i], i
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
	if !w.home {
		copy(w.spare, w.lines)
	}
}

// divide distributes w.lines into w.spare by their next digit and calls each for every non-empty bucket.
func (s *lineSorter) divide(w sortWork, each func(sortWork)) {
	digit, places := s.digits[w.depth], [256]uint32{}
	for i := range w.lines {
		places[digit.of(&w.lines[i])]++
	}
	w.depth++
	if places[digit.of(&w.lines[0])] == uint32(len(w.lines)) {
		each(w)
		return
	}
	place := uint32(0)
	for d, lines := range places {
		places[d] = place
		place += lines
	}
	for i := range w.lines {
		at := &places[digit.of(&w.lines[i])]
		w.spare[*at] = w.lines[i]
		*at++
	}
	from := uint32(0)
	for _, to := range places { // places now holds each bucket's end offset
		if to > from {
			each(sortWork{lines: w.spare[from:to], spare: w.lines[from:to], depth: w.depth, home: !w.home})
		}
		from = to
	}
}
