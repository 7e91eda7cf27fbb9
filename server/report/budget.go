package report

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"hone/internal/humanize"
)

// budgetLegend is a row of the legend: a slice's totals over all rounds.
type budgetLegend struct {
	Class, Name string
	Samples     int64
	Share       float64
	Rounds      string
	// Sentence is the explanation from the first round that boosted the slice, and First is that round.
	Sentence string
	First    int
}

// budgetColours is the number of slices that get their own colour, and legendRows the number that get their own legend
// row.
const (
	budgetColours = 8
	legendRows    = 13
)

// isBase reports whether the row is that of the base, which has no boost to explain.
func (l *budgetLegend) isBase() bool { return l.Sentence == "" }

// newLegend totals the samples of each slice over all rounds. It returns the rows, and each slice's CSS class.
func newLegend(rounds []RoundBudget) (legend []budgetLegend, class map[string]string) {
	legendIndex := map[string]int{}
	roundsBySlice := map[string][]int{}
	var total int64
	for _, r := range rounds {
		total += r.Samples
		for _, p := range r.Parts {
			i, ok := legendIndex[p.Name]
			if !ok {
				i = len(legend)
				legendIndex[p.Name] = i
				legend = append(legend, budgetLegend{Name: p.Name, Sentence: p.Sentence, First: r.Round})
			}
			legend[i].Samples += p.Samples
			roundsBySlice[p.Name] = append(roundsBySlice[p.Name], r.Round)
		}
	}

	// Assign the CSS classes: base, then c0, c1, ... for the largest slices, and more for the rest.
	sortLegend(legend)
	class = map[string]string{}
	coloured := 0
	for i := range legend {
		entry := &legend[i]
		entry.Share = float64(entry.Samples) / float64(max(1, total))
		entry.Rounds = formatRanges(roundsBySlice[entry.Name])

		switch {
		case entry.isBase():
			entry.Class = "base"
		case coloured < budgetColours:
			entry.Class = "c" + strconv.Itoa(coloured)
			coloured++
		default:
			entry.Class = "more"
		}
		class[entry.Name] = entry.Class
	}

	// Fold the tail of a long legend into one row.
	if len(legend) > legendRows {
		rest := budgetLegend{Class: "more", Name: fmt.Sprintf("%d more slices", len(legend)-legendRows)}
		for _, l := range legend[legendRows:] {
			rest.Samples += l.Samples
			rest.Share += l.Share
		}
		legend = append(legend[:legendRows:legendRows], rest)
	}

	return legend, class
}

// sortLegend puts the base first, then the slices by descending sample count.
func sortLegend(legend []budgetLegend) {
	slices.SortStableFunc(legend, func(a, b budgetLegend) int {
		if a.isBase() != b.isBase() {
			if a.isBase() {
				return -1
			}
			return 1
		}
		return cmp.Compare(b.Samples, a.Samples)
	})
}

// formatRanges abbreviates the numbers 1, 2, 3 and 5 to "1–3, 5".
func formatRanges(numbers []int) string {
	var out []string
	for i, n := range numbers {
		if i == 0 || n != numbers[i-1]+1 {
			out = append(out, strconv.Itoa(n))
		} else if i+1 == len(numbers) || numbers[i+1] != n+1 {
			out[len(out)-1] += "–" + strconv.Itoa(n)
		}
	}
	return humanize.List(out)
}
