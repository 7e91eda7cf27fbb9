package summary

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"hone/internal/lists"
)

// This file handles printed tables that other output interrupts, such as a warning between the header and the rows.

// headingsOf returns the headings of a printed line, with or without borders, or nil if it is no header.
func (r *Reader) headingsOf(line string) []string {
	return r.alignedHeader(border.ReplaceAllString(line, " "))
}

// isResultsHeader reports whether headings show by themselves that results by class follow.
func (r *Reader) isResultsHeader(headings []string) bool {
	if len(headings) < 2 {
		return false
	}
	isFigure := func(name string) bool { return r.metricColumn(headings, name) > 0 }
	hasFigure := slices.ContainsFunc(append([]string{"recall", "accuracy", "correct"}, r.Metrics...), isFigure)
	return (headings[0] != "" && hasFigure) || slices.Equal(headings[1:], reportHeader)
}

// resumedRows returns the rows of a table that follow other output, and the number of lines up to the last of them. t
// has the header and the rows so far, and lines are those after them.
func (r *Reader) resumedRows(t Table, lines []string) (rows Table, length int, _ error) {
	endsWithTotal := len(t) > 2 && r.IsTotal(t[len(t)-1][0])
	if endsWithTotal {
		return nil, 0, nil
	}

	// A narrower row, such as "total 35", may be any other line.
	const distinctiveFigures = 3
	figures := len(t[0]) - 1
	isDistinctive := figures >= distinctiveFigures
	awaitsClasses := len(t) == 1 || slices.ContainsFunc(t.cells(0), r.Classes.Has)
	seen := lists.Set(t.cells(0))

	for i, line := range lines {
		words := strings.Fields(border.ReplaceAllString(line, " "))
		row := alignedRow(words, figures)
		if row == nil {
			name := strings.Join(words[:max(0, slices.IndexFunc(words, isNumber))], " ")
			if i == length && len(seen) > 0 && r.Classes.hasWord(name) && !seen[name] {
				return nil, 0, fmt.Errorf("the row of the class %q lacks a figure for each heading; %s",
					name, damageRemedy)
			}
			if r.beginsTable(line) {
				break
			}
			continue
		}

		name := row[0]
		followsRow := rows != nil && i == length
		isExpected := r.Classes.Has(name) || r.IsTotal(name) || (classIndex.MatchString(name) && len(seen) == 0)
		belongs := followsRow || (isExpected && isDistinctive) || (r.Classes.hasWord(name) && awaitsClasses)
		if seen[name] {
			break
		}
		if belongs {
			seen[name] = true
			rows = append(rows, row)
			length = i + 1
		}
	}
	return rows, length, nil
}

// beginsTable reports whether a line may be the header of a table with a row for each class.
func (r *Reader) beginsTable(line string) bool {
	headings := r.headingsOf(line)
	hasClassColumn := len(headings) > 1 && headings[0] != ""
	return hasClassColumn || r.isResultsHeader(headings) || lists.Count(strings.Fields(line), r.Classes.Has) > 1
}

const damageRemedy = "correct the table in that file, or have the script save its results in a file of their own"

// countsArray matches the beginning of a printed matrix of whole numbers.
var countsArray = regexp.MustCompile(`\[\[\s*\d+\.?[\s,]`)

// checkSkipped accounts for the lines first to end, in which a table would have counted in place of the chosen one. A
// table with the same header is an error, and any other that may have results gives a doubt.
func (r *Reader) checkSkipped(chosen printedResult, lines []string, first, end int) error {
	own := r.headingsOf(lines[chosen.first])
	for at := first; at < end; at++ {
		headings := r.headingsOf(lines[at])
		if own != nil && slices.Equal(headings, own) {
			if at < chosen.first && r.isRedrawn(lines[at:]) {
				continue
			}
			return fmt.Errorf("the table at line %d has no rows that Hone can read, and that at line %d may be of "+
				"another set or epoch: %s; or else %s", at+1, chosen.first+1, r.tableRemedy(), damageRemedy)
		}

		t, length := r.tableAt(lines[at:end])
		s, err := r.ReadTable(t)
		isSameResult := s != nil && haveSameAccuracy(s, chosen.summary)
		isMatrix := chosen.isBare && countsArray.MatchString(lines[at])
		if !isSameResult && (s != nil || IsUnusable(err) || isMatrix || r.isResultsHeader(headings)) {
			chosen.summary.Doubtf("Hone cannot use the table at line %d, and that at line %d may be of another set: %s.",
				at+1, chosen.first+1, r.tableRemedy())
		}
		at += max(1, length) - 1
	}
	return nil
}

// haveSameAccuracy allows for the rounded figures of a report.
func haveSameAccuracy(a, b *Summary) bool {
	totalA, correctA := a.examples()
	totalB, correctB := b.examples()
	return totalA == totalB && 100*max(correctA-correctB, correctB-correctA) <= totalA
}

// isRedrawn reports whether the header on the first line belongs to a progress bar that prints it again.
func (r *Reader) isRedrawn(lines []string) bool {
	isUnfinished := progressBar.MatchString(lines[0]) && !strings.Contains(lines[0], "100%")
	next, _ := lists.First(lines[1:], func(line string) bool { return strings.TrimSpace(line) != "" })
	return isUnfinished || slices.Equal(r.headingsOf(next), r.headingsOf(lines[0]))
}
