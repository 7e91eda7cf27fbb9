package drifting

import (
	"math"

	"hone/loop/space"
)

// minErrors is the number of standard errors by which a shift must exceed the noise of sampling.
const minErrors = 4

// Shift compares the present value of a series with its earlier one.
type Shift struct {
	From, To float64
	// Limit is the largest difference that the usual swings, or the noise of sampling, explain.
	Limit float64
}

// Difference is negative if the value has fallen.
func (s Shift) Difference() float64 { return s.To - s.From }

// noise describes the chance variation of a series.
type noise struct {
	// variance is that of a single item. minStep is assumed if the series has a smaller step.
	variance, minStep float64
	// gross is as in swing.
	gross float64
}

// shift compares the points since firstDay with the earlier ones since referenceDay. Both must exist.
func (s series) shift(referenceDay, firstDay int, n noise) Shift {
	earlier, present := s.split(firstDay)
	_, reference := earlier.split(referenceDay)

	// Both means swing, so their difference swings like the mean of fewer days than either has.
	days := 1 / (1/present.effectiveDays() + 1/reference.effectiveDays())
	standardError := math.Sqrt(n.variance/present.items() + n.variance/reference.items())
	step := max(s.step(firstDay), n.minStep)
	return Shift{
		From:  reference.share(),
		To:    present.share(),
		Limit: max(swing(step, days, n.gross), minErrors*standardError),
	}
}

// Shifts applies the rule of weeks to a factor whose target follows the observations: it compares each level's present
// share with that of the last observed week before. levels is nil unless both weeks have observations.
func (w *Week) Shifts(s *space.Space, factor int) (levels []Shift, hasShifted bool) {
	firstDay := w.LastDay - daysPerWeek + 1
	var differences []float64
	for _, shares := range w.levelSeries(s, factor) {
		earlier, present := shares.split(firstDay)
		if len(earlier) == 0 || len(present) == 0 {
			return nil, false
		}

		referenceDay := earlier[len(earlier)-1].day - daysPerWeek + 1
		_, compared := shares.split(referenceDay)
		pooled := compared.share()
		shift := shares.shift(referenceDay, firstDay, noise{variance: pooled * (1 - pooled), gross: grossDifference})
		levels = append(levels, shift)
		if math.Abs(shift.Difference()) > shift.Limit {
			differences = append(differences, shift.Difference())
		}
	}
	return levels, areLarge(differences)
}
