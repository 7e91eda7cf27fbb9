package spec

import (
	"fmt"
	"strings"
)

// unifiedContext is the number of context lines around a change. unifiedLimit bounds the pairs of lines compared;
// beyond it, the differing region counts as entirely replaced.
const (
	unifiedContext = 3
	unifiedLimit   = 4 << 20
)

// Unified returns the unified diff of two texts, or "" if they are equal. It does not use go-udiff, which stops
// searching after 100 edits, and then shows unchanged lines as changed.
func Unified(nameA, nameB, a, b string) string {
	if a == b {
		return ""
	}

	script := compareLines(splitLines(a), splitLines(b))
	var out strings.Builder
	fmt.Fprintf(&out, "--- %s\n+++ %s\n", nameA, nameB)

	for firstChange := 0; firstChange < len(script); {
		if script[firstChange].sign == ' ' {
			firstChange++
			continue
		}

		// A hunk ends at a run of equal lines as long as the context of two hunks.
		lastChange := firstChange
		for i := firstChange; i < len(script) && i <= lastChange+2*unifiedContext; i++ {
			if script[i].sign != ' ' {
				lastChange = i
			}
		}

		first := max(0, firstChange-unifiedContext)
		end := min(len(script), lastChange+1+unifiedContext)

		// The hunk's lengths in a and in b.
		var linesA, linesB int
		for _, l := range script[first:end] {
			if l.sign != '+' {
				linesA++
			}
			if l.sign != '-' {
				linesB++
			}
		}

		fmt.Fprintf(&out, "@@ -%s +%s @@\n", hunkRange(script[first].a, linesA), hunkRange(script[first].b, linesB))
		for _, l := range script[first:end] {
			out.WriteByte(l.sign)
			out.WriteString(l.text)
			if !strings.HasSuffix(l.text, "\n") {
				out.WriteString("\n\\ No newline at end of file\n")
			}
		}
		firstChange = end
	}

	return out.String()
}

// hunkRange formats a hunk's range: its one-based first line and its length. An empty range names the preceding line.
func hunkRange(first, lines int) string {
	if lines > 0 {
		first++
	}
	return fmt.Sprintf("%d,%d", first, lines)
}

func splitLines(text string) []string {
	lines := strings.SplitAfter(text, "\n")
	if lines[len(lines)-1] == "" {
		lines = lines[:len(lines)-1]
	}
	return lines
}

// diffLine is one line of an edit script: ' ' kept, '-' only in a, '+' only in b. a and b count the preceding lines of
// each text.
type diffLine struct {
	sign byte
	text string
	a, b int
}

// compareLines returns a shortest edit script, using the longest common subsequence of the differing region (Wagner and
// Fischer 1974).
func compareLines(a, b []string) []diffLine {
	// i and j are the next lines of a and b. add appends a line to the script, and advances past it.
	var script []diffLine
	i := 0
	j := 0
	add := func(sign byte, text string) {
		script = append(script, diffLine{sign, text, i, j})
		if sign != '+' {
			i++
		}
		if sign != '-' {
			j++
		}
	}

	// Narrow the comparison to the region between the common prefix and the common suffix.
	endA := len(a)
	endB := len(b)
	for endA > 0 && endB > 0 && a[endA-1] == b[endB-1] {
		endA--
		endB--
	}

	for i < endA && j < endB && a[i] == b[j] {
		add(' ', a[i])
	}

	// lcs is a row-major table over the region: the length of the longest common subsequence of a[x:] and b[y:].
	startA := i
	startB := j
	width := endB - startB + 1
	var lcs []int32
	if (endA-startA)*(endB-startB) <= unifiedLimit {
		lcs = make([]int32, (endA-startA+1)*width)
		for x := endA - 1; x >= startA; x-- {
			for y := endB - 1; y >= startB; y-- {
				cell := (x-startA)*width + y - startB
				if a[x] == b[y] {
					lcs[cell] = lcs[cell+width+1] + 1
				} else {
					lcs[cell] = max(lcs[cell+width], lcs[cell+1])
				}
			}
		}
	}

	// Follow the table through the region. Without a table, lines of a are deleted until one matches.
	for i < endA && j < endB {
		cell := (i-startA)*width + j - startB
		switch {
		case a[i] == b[j]:
			add(' ', a[i])
		case lcs == nil || lcs[cell+width] >= lcs[cell+1]:
			add('-', a[i])
		default:
			add('+', b[j])
		}
	}

	// What remains of the region in either text, and then the common suffix.
	for i < endA {
		add('-', a[i])
	}
	for j < endB {
		add('+', b[j])
	}
	for i < len(a) {
		add(' ', a[i])
	}
	return script
}
