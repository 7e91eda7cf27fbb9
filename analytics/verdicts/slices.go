package verdicts

import (
	"cmp"
	"context"
	"math"
	"slices"

	"hone/api"
	"hone/internal/lists"
	"hone/loop/evidence"
	"hone/loop/statistics"
)

// MinGroups is the number of independent examples that each side needs before a difference in a slice is shown.
const MinGroups = 30

// Measure is like [Request.Compare] for a request with only the second side. Both sides of the result are that side.
func (r *Request) Measure(ctx context.Context) (Result, error) {
	sets, err := r.sets(ctx)
	if err != nil {
		return Result{}, err
	}
	return r.MeasureOn(ctx, sets...)
}

// MeasureOn is [Request.Measure] for sets that the same request has already found.
func (r *Request) MeasureOn(ctx context.Context, sets ...Set) (Result, error) {
	mirrored := *r
	mirrored.Sides[0] = r.Sides[1]
	return mirrored.compare(ctx, sets)
}

// BySlice compares the sides overall, and in each of the request's slices that has enough examples. The slices with a
// significant difference come first, and then the larger differences.
func (r *Request) BySlice(result *Result) (overall api.ImpactSlice, bySlice []api.ImpactSlice) {
	names, differences, correctedAlpha := r.testedSlices(result)
	bySlice = lists.Tabulate(len(differences), func(i int) api.ImpactSlice {
		return sliceImpact(names[i], &differences[i], correctedAlpha)
	})
	slices.SortStableFunc(bySlice, func(a, b api.ImpactSlice) int {
		switch {
		case a.Differs == b.Differs:
			return cmp.Compare(math.Abs(b.Difference.Expected), math.Abs(a.Difference.Expected))
		case a.Differs:
			return -1
		}
		return 1
	})
	return sliceImpact("everything", result.Overall, alpha), bySlice
}

// testedSlices returns the names and sums of the slices that have enough examples, and their significance level.
func (r *Request) testedSlices(result *Result) (names []string, differences []Sums, correctedAlpha float64) {
	tooFew := func(difference *Sums) bool {
		return min(difference.Groups[0], difference.Groups[1]) < MinGroups
	}
	for i, slice := range r.Slices {
		// An evaluation set oversamples narrow slices of interest, and those examples would bias every broad slice that
		// contains them. So they are used only if too few examples were drawn from the target, and only for a narrow
		// slice, unless the overall figure uses them too. Counts[0] is the whole space.
		difference := &result.Counts[1+i].Target
		mayUseAll := len(slice) > 1 || result.Overall == &result.Counts[0].All
		if tooFew(difference) && !r.Unpaired && mayUseAll {
			difference = &result.Counts[1+i].All
		}
		if !tooFew(difference) {
			differences = append(differences, *difference)
			names = append(names, r.Space.Describe(slice))
		}
	}

	// Many slices are tested at once, so the significance level is corrected for multiple comparisons.
	paired := lists.Map(differences, func(s Sums) statistics.Difference { return s.Difference })
	return names, differences, statistics.Discoveries(paired)
}

func sliceImpact(name string, d *Sums, alpha float64) api.ImpactSlice {
	lower, expected, upper := d.Interval(alpha)
	return api.ImpactSlice{
		Name:       name,
		Examples:   int64(min(d.N[0], d.N[1])),
		A:          d.K[0] / d.N[0],
		B:          d.K[1] / d.N[1],
		Difference: evidence.Interval{Lower: lower, Expected: expected, Upper: upper},
		Differs:    lower > 0 || upper < 0,
	}
}
