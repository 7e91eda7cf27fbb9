package release

import (
	"fmt"
	"math"

	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop/space"
	"hone/loop/statistics"
)

// Outcomes sums one model version's outcomes on one sample, or on a group of samples that are not independent.
type Outcomes struct {
	Codes []space.Code
	// IsNew is set if the new version of the generator made the samples.
	IsNew bool
	// Age is 0 for the newest version of the model.
	Age int
	// Weight sums the importance weights of the Rows outcomes, and Failed those of the failures. The weights make rounds
	// with different mixtures comparable.
	Rows, Weight, Failed float64
}

func (o *Outcomes) codes() []space.Code { return o.Codes }

const (
	// A model is compared with itself if it has minOwnGroups on the old version's samples. Otherwise its predecessors
	// supply the missing ones.
	minOwnGroups = 100
	// The failure rate must have risen significantly by more than these margins. Two models differ by themselves.
	sameModelMargin  = 0.02
	otherModelMargin = 0.10
)

// CompareOutcomes returns the slices in which the newest model that was tested on the new version's samples fails more on
// those than on the old version's. It skips the slices of known faults.
func CompareOutcomes(s *space.Space, all []*Outcomes, known []space.ReleaseFinding) []space.ReleaseFinding {
	newest := math.MaxInt
	for _, o := range all {
		if o.IsNew {
			newest = min(newest, o.Age)
		}
	}

	margin := sameModelMargin
	model := "the model fails"
	var baseline []*Outcomes
	for age := newest; age <= math.MaxUint8 && len(baseline) < minOwnGroups; age++ {
		groups := lists.Filter(all, func(o *Outcomes) bool { return !o.IsNew && o.Age == age })
		baseline = append(baseline, groups...)
		if age > newest && len(groups) > 0 {
			margin = otherModelMargin
			model = "successive models fail"
		}
	}

	rows := append(baseline, lists.Filter(all, func(o *Outcomes) bool { return o.IsNew && o.Age == newest })...)
	return asFaults(search(s, Failures, outside(s, known, rows), func(rows []*Outcomes, level float64) (float64, string) {
		d := difference(rows)
		lower, rise, _ := d.Interval(2 * level) // the test is one-sided
		if lower <= margin {
			return 0, ""
		}
		return rise / (rise - lower), fmt.Sprintf("%s on %s of %.0f old samples and on %s of %.0f new ones",
			model, humanize.Percent(d.K[0]/d.N[0]), d.N[0], humanize.Percent(d.K[1]/d.N[1]), d.N[1])
	}))
}

// difference has the old version as its first side. Each side's weights are scaled to add up to its outcomes.
func difference(groups []*Outcomes) (d statistics.Difference) {
	var weights [2]float64
	for _, o := range groups {
		side := lists.OneIf(o.IsNew)
		d.Groups[side]++
		d.N[side] += o.Rows
		weights[side] += o.Weight
	}

	for _, o := range groups {
		side := lists.OneIf(o.IsNew)
		scale := d.N[side] / weights[side]
		counts := [2]float64{scale * o.Weight, scale * o.Failed}
		d.K[side] += counts[1]
		for i, x := range counts {
			for j, y := range counts {
				d.Products[2*side+i][2*side+j] += x * y
			}
		}
	}
	return d
}
