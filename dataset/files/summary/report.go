package summary

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"hone/internal/lists"
)

// This file recovers each class's successes and failures from a table of classes that has their sizes, such as
// scikit-learn's classification report.

// supportHeadings name a column with the number of a class's examples.
var supportHeadings = []string{"support", "total", "count", "n", "examples", "samples"}

// supportsOf returns the number of each class's examples, or nil if the table has no such column. A cell that is no
// count gives -1.
func (r *Reader) supportsOf(c *classTable) []int64 {
	column := r.column(c.Table[0], supportHeadings...)
	if column < 0 {
		return nil
	}
	return lists.Map(c.cells(column), func(cell string) int64 {
		if count, ok := ParseCount(cell); ok {
			return count
		}
		return -1
	})
}

// readSupports sets the counts of a summary, if the table has each class's size, and its recall or its successes.
func (r *Reader) readSupports(c *classTable, s *Summary) error {
	header := c.Table[0]
	supports := r.supportsOf(c)
	correctColumn := r.column(header, "correct", "hits", "tp")
	recallColumn := r.column(header, append([]string{"recall"}, accuracyNames...)...)
	if len(supports) == 0 || max(correctColumn, recallColumn) < 0 {
		return nil
	}
	if i := slices.Index(supports, -1); i >= 0 {
		return fmt.Errorf("the class %q has no whole number of examples: evaluate without sample weights", c.classes[i])
	}
	if c.totals["samplesavg"] != nil {
		return errors.New("it is a report of several labels for each example, so it has no accuracy: " + TaskRemedy("f1"))
	}

	var successes []float64
	rounding := 0.0
	if correctColumn >= 0 {
		successes = lists.Map(c.cells(correctColumn), countOrNaN)
	} else {
		s.Kind = "a classification report"
		successes, rounding = successesOf(c.cells(recallColumn), supports)
	}

	for i, class := range c.classes {
		if err := s.addClassCounts(class, successes[i], supports[i]); err != nil {
			return err
		}
	}

	if 2*rounding*float64(slices.Max(supports)) > 1 {
		s.Warnf("The recalls are rounded, so the accuracy may be off by up to %.2g points. "+
			"Write more digits, as with digits=4 or output_dict=True in scikit-learn.", 100*rounding)
	}
	if c.totals["microavg"] != nil && c.totals["accuracy"] == nil {
		s.Warnf("The report has no accuracy, so Hone counts the recall of its classes, which ignores false alarms.")
	}
	return c.checkTotals(s, r.column(header, supportHeadings...), rounding)
}

func countOrNaN(cell string) float64 {
	if count, ok := ParseCount(cell); ok {
		return float64(count)
	}
	return math.NaN()
}

// successesOf returns the number of each class's correct examples, and the largest error of a recall, as a fraction.
func successesOf(cells []string, supports []int64) (successes []float64, rounding float64) {
	recalls := lists.Map(cells, numberOf)
	scale := scaleOf(recalls)
	if strings.HasSuffix(cells[0], "%") {
		scale = 100
	}
	for i, recall := range recalls {
		successes = append(successes, math.Round(recall/scale*float64(supports[i])))
	}

	// Trailing zeros show that a figure is more exact than its value suggests.
	rounding = roundingOf(recalls)
	if _, fraction, ok := strings.Cut(cells[0], "."); ok && digits.FindString(fraction) == fraction {
		rounding = min(rounding, 0.5*math.Pow10(-len(fraction)))
	}
	return successes, rounding / scale
}

// addClassCounts adds the failures and successes of a class, unless it has no examples.
func (s *Summary) addClassCounts(class string, successes float64, support int64) error {
	if support == 0 {
		return nil
	}
	if isPossible := successes >= 0 && successes <= float64(support); !isPossible {
		return fmt.Errorf("the class %q would have %v correct examples of %d", class, successes, support)
	}

	s.Counts = append(s.Counts,
		Count{Label: class, Examples: support - int64(successes)},
		Count{Label: class, Examples: int64(successes), Correct: true})
	return nil
}

// checkTotals compares the counts with the totals that a classification report states.
func (c *classTable) checkTotals(s *Summary, supportColumn int, rounding float64) error {
	total, correct := s.examples()
	if row := c.totals["macroavg"]; row != nil {
		if stated, ok := ParseCount(row[supportColumn]); ok && stated != total {
			return fmt.Errorf("its classes have %d examples, but its total is %d: a row is missing or damaged", total, stated)
		}
	}

	// The accuracy is the first number of its row, under whichever heading. It is rounded, as is each recall and each
	// number of successes.
	cell, hasAccuracy := lists.First(c.totals["accuracy"], isNumber)
	stated := []float64{numberOf(cell)}
	tolerance := 2*rounding + roundingOf(stated)/scaleOf(stated)
	accuracy := float64(correct) / float64(total)
	if hasAccuracy && math.Abs(accuracy-stated[0]/scaleOf(stated)) > tolerance+1e-9 {
		return fmt.Errorf("its recalls give an accuracy of %.4g, but it states %s", accuracy, cell)
	}
	return nil
}
