package drifting

import "math"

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

// Noise describes the chance variation of a series.
type Noise struct {
	// Variance is that of a single item. MinStep is assumed if the series has a smaller step.
	Variance, MinStep float64
	// A difference beyond Gross needs no further steps, however few days show it.
	Gross float64
}

// Shift compares the points since firstDay with the earlier ones since referenceDay. Both must exist.
func (s Series) Shift(referenceDay, firstDay int, n Noise) Shift {
	earlier, present := s.Split(firstDay)
	_, reference := earlier.Split(referenceDay)

	// Both means swing, so their difference swings like the mean of fewer days than either has.
	days := 1 / (1/present.effectiveDays() + 1/reference.effectiveDays())
	standardError := math.Sqrt(n.Variance/present.items() + n.Variance/reference.items())
	step := max(s.step(firstDay), n.MinStep)
	return Shift{
		From:  reference.Share(),
		To:    present.Share(),
		Limit: max(swing(step, days, n.Gross), minErrors*standardError),
	}
}

// ShiftOfShare is [Series.Shift] with the noise of a level's share.
func (s Series) ShiftOfShare(referenceDay, firstDay int) Shift {
	_, compared := s.Split(referenceDay)
	pooled := compared.Share()
	return s.Shift(referenceDay, firstDay, Noise{Variance: pooled * (1 - pooled), Gross: grossDifference})
}
