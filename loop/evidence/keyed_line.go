package evidence

import (
	"cmp"
	"slices"
)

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

// sortedLines returns the lines in the order of their keys. Lines with equal keys keep their order, on which a sum
// that saturates can depend.
func (k *evidenceKeys) sortedLines() []keyedLine {
	lines := make([]keyedLine, len(k.words[0]))
	for i := range lines {
		lines[i] = k.keyed(i)
	}

	slices.SortFunc(lines, func(a, b keyedLine) int {
		if order := k.compare(&a, &b); order != 0 {
			return order
		}
		return cmp.Compare(a.line, b.line)
	})
	return lines
}
