package spec

import (
	"fmt"
	"slices"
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
		if script[firstChange].sign == kept {
			firstChange++
			continue
		}

		// A hunk ends at a run of equal lines as long as the context of two hunks.
		lastChange := firstChange
		for i := firstChange; i < len(script) && i <= lastChange+2*unifiedContext; i++ {
			if script[i].sign != kept {
				lastChange = i
			}
		}

		first := max(0, firstChange-unifiedContext)
		end := min(len(script), lastChange+1+unifiedContext)

		writeHunk(&out, script[first:end])
		firstChange = end
	}

	return out.String()
}

// writeHunk writes a part of an edit script, under a header with its ranges in a and in b.
func writeHunk(out *strings.Builder, hunk []diffLine) {
	var linesA, linesB int
	for _, l := range hunk {
		if l.sign != inserted {
			linesA++
		}
		if l.sign != deleted {
			linesB++
		}
	}

	fmt.Fprintf(out, "@@ -%s +%s @@\n", hunkRange(hunk[0].a, linesA), hunkRange(hunk[0].b, linesB))
	for _, l := range hunk {
		out.WriteByte(l.sign)
		out.WriteString(l.text)
		if !strings.HasSuffix(l.text, "\n") {
			out.WriteString("\n\\ No newline at end of file\n")
		}
	}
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

// The signs of the lines of an edit script, which turns a into b.
const (
	kept     = ' '
	deleted  = '-'
	inserted = '+'
)

// diffLine is one line of an edit script. a and b count the preceding lines of each text.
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
		if sign != inserted {
			i++
		}
		if sign != deleted {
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
		add(kept, a[i])
	}

	// Follow the table through the region. Without a table, lines of a are deleted until one matches.
	startA := i
	startB := j
	var lcs [][]int32
	hasTable := (endA-startA)*(endB-startB) <= unifiedLimit
	if hasTable {
		lcs = commonLengths(a[startA:endA], b[startB:endB])
	}
	for i < endA && j < endB {
		x := i - startA
		y := j - startB
		switch {
		case a[i] == b[j]:
			add(kept, a[i])
		case !hasTable || lcs[x+1][y] >= lcs[x][y+1]:
			add(deleted, a[i])
		default:
			add(inserted, b[j])
		}
	}

	// What remains of the region in either text, and then the common suffix.
	for i < endA {
		add(deleted, a[i])
	}
	for j < endB {
		add(inserted, b[j])
	}
	for i < len(a) {
		add(kept, a[i])
	}
	return script
}

// commonLengths returns a table in which [x][y] is the length of the longest common subsequence of a[x:] and b[y:].
func commonLengths(a, b []string) [][]int32 {
	width := len(b) + 1
	lcs := slices.Collect(slices.Chunk(make([]int32, (len(a)+1)*width), width))
	for x := len(a) - 1; x >= 0; x-- {
		for y := len(b) - 1; y >= 0; y-- {
			if a[x] == b[y] {
				lcs[x][y] = lcs[x+1][y+1] + 1
			} else {
				lcs[x][y] = max(lcs[x+1][y], lcs[x][y+1])
			}
		}
	}
	return lcs
}
