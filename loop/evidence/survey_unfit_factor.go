package evidence

import (
	"fmt"
	"slices"
	"strings"

	"hone/internal/lists"
	"hone/loop/internal/display"
	"hone/loop/space"
	"hone/loop/statistics"
)

// This file screens the columns (factors) of a user's table before slice discovery. A column that was derived from the
// outcome, such as the model's confidence or its prediction, would yield slices that fail by definition and hide the
// real ones. The screen measures how much of the errors' variance each factor, pair and triple explains.

// leakThreshold is the fraction of the error variance above which explaining it counts as target leakage:
// a real condition is not expected to predict failures that well.
const leakThreshold = .9

// alwaysFailsRate is the mean error above which a level counts as always failing. A loss is compared in its own unit.
const alwaysFailsRate = .9

// Leak is a set of factors that explains nearly all of the errors. Either it is the cause
// of the failures, such as a broken camera, or it is derived from the outcome (target
// leakage), such as a score. The rows cannot tell which, so a report must show it.
type Leak struct {
	Factors []int
	// Explained is the share of the variance of the errors that the factors explain.
	Explained float64
}

// Screen returns the factors that a search should exclude, by index, each with the reason. A factor is unfit if it
// leaks the outcome, either alone, like a score, or jointly, like a prediction together with its label. It is also
// unfit if it duplicates another factor or a column that the errors were computed from.
//
// Screen also returns the leaks. A prediction paired with its label is not listed as one, because it cannot be a cause.
func (r *Rows) Screen() (unfit map[int]string, leaks []Leak) {
	unfit, _, leaks = ScreenFactors(r)
	return unfit, leaks
}

// ScreenFactors is [Rows.Screen], and also marks the factors that are unfit only because they duplicate another factor.
func ScreenFactors(r *Rows) (unfit map[int]string, redundant map[int]bool, leaks []Leak) {
	unfit = make(map[int]string)
	redundant = make(map[int]bool)
	for f := range r.Codes {
		if share := r.explained(f); share > leakThreshold {
			leaks = append(leaks, Leak{[]int{f}, share})
			unfit[f] = fmt.Sprintf(
				"it alone explains %.0f%% of the error, as an outcome does and a condition does not", 100*share)
		}
	}

	// Find duplicates: first of the columns that the errors were computed from (r.Told), then of earlier factors.
	for f := range r.Codes {
		for t := 0; r.Told != nil && t < len(r.Told.Codes) && unfit[f] == ""; t++ {
			if r.duplicates(f, r.Told, t) {
				unfit[f] = fmt.Sprintf("it says the same as %s, of which the error is made",
					r.Told.Space.Factors[t].Name)
			}
		}

		for g := range f {
			if unfit[f] == "" && unfit[g] == "" && r.duplicates(f, r, g) {
				unfit[f] = fmt.Sprintf("it says the same as %s", r.Space.Factors[g].Name)
				redundant[f] = true
			}
		}
	}

	return unfit, redundant, append(leaks, r.jointLeaks(unfit)...)
}

// Without returns a copy of the rows without the given factors.
func (r *Rows) Without(factors map[int]string) *Rows {
	space := *r.Space
	space.Factors = nil
	kept := &Rows{Space: &space, Error: r.Error, Group: r.Group}
	for f := range r.Codes {
		if _, excluded := factors[f]; !excluded {
			space.Factors = append(space.Factors, r.Space.Factors[f])
			kept.Codes = append(kept.Codes, r.Codes[f])
		}
	}
	return kept
}

// Where returns a copy of the rows for which keep is set. Groups are renumbered.
func (r *Rows) Where(keep []bool) *Rows {
	subset := &Rows{
		Space: r.Space,
		Each:  r.Each,
		Error: selectValues(r.Error, keep),
		Group: selectValues(r.Group, keep),
		Codes: make([][]space.Code, len(r.Codes)),
	}

	for f, codes := range r.Codes {
		subset.Codes[f] = selectValues(codes, keep)
	}

	numbers := make(map[uint32]uint32)
	for i, group := range subset.Group {
		if _, ok := numbers[group]; !ok {
			numbers[group] = uint32(len(numbers))
		}
		subset.Group[i] = numbers[group]
	}
	return subset
}

func selectValues[T any](values []T, keep []bool) (selected []T) {
	for i, v := range values {
		if keep[i] {
			selected = append(selected, v)
		}
	}
	return selected
}

// explained returns the adjusted R² of the errors on a factor's levels.
func (r *Rows) explained(factor int) float64 {
	levels := len(r.Space.Factors[factor].Levels)
	rowsByLevel := make([]float64, levels)
	errorsByLevel := make([]float64, levels)
	rows := 0.0
	total := 0.0
	squares := 0.0
	for i, code := range r.Codes[factor] {
		if code.IsLevel() {
			e := r.Error[i]
			rowsByLevel[code]++
			errorsByLevel[code] += e
			rows++
			total += e
			squares += e * e
		}
	}

	totalSumOfSquares := squares - total*total/max(rows, 1)
	if totalSumOfSquares <= 1e-12*squares || rows <= float64(levels) {
		return 0 // the errors are constant up to rounding, or there are too few rows
	}

	// between is the sum of squares between the levels, as in a one-way analysis of variance.
	between := -total * total / rows
	occurring := 0.0
	for l := range rowsByLevel {
		if rowsByLevel[l] > 0 {
			between += errorsByLevel[l] * errorsByLevel[l] / rowsByLevel[l]
			occurring++
		}
	}
	return 1 - (1-between/totalSumOfSquares)*(rows-1)/(rows-occurring)
}

// duplicates reports whether factor a and column b of the same rows determine each other. Levels must match
// one to one, except for one row or 1 % of the rows that have either level. Rows with neither level are
// ignored, so that rare levels that never co-occur are not mistaken for duplicates.
func (r *Rows) duplicates(a int, otherRows *Rows, b int) bool {
	levels := len(r.Space.Factors[a].Levels)
	if levels != len(otherRows.Space.Factors[b].Levels) || levels > 1000 { // the limit bounds the table below
		return false
	}

	table := make([]int, levels*levels)
	rowTotals := make([]int, levels)
	columnTotals := make([]int, levels)
	rows := 0
	for i, code := range r.Codes[a] {
		other := otherRows.Codes[b][i]
		if code.IsLevel() != other.IsLevel() {
			return false
		}
		if code.IsLevel() {
			table[int(code)*levels+int(other)]++
			rowTotals[code]++
			columnTotals[other]++
			rows++
		}
	}

	// Match each level of a with the level of b that it occurs with most. either counts the rows that have one of the
	// two, so either-row[match] counts those that disagree.
	matched := make([]bool, levels)
	for l := range levels {
		if rowTotals[l] == 0 {
			continue
		}
		row := table[l*levels : (l+1)*levels]
		match := slices.Index(row, slices.Max(row))
		either := rowTotals[l] + columnTotals[match] - row[match]
		if matched[match] || row[match] == 0 || either-row[match] > max(1, either/100) {
			return false
		}
		matched[match] = true
	}
	return rows > 0
}

const (
	// minLeakFailures is the minimum number of failing rows needed to test sets of factors for leakage.
	minLeakFailures = 10
	// screenRows is the approximate size of the subsample, of failing and other rows, on which each factor
	// set is screened first. maxScreenWork bounds the total cost of screening.
	screenRows    = 2000
	maxScreenWork = 2e8
)

// jointLeaks finds pairs and triples of factors that leak the outcome only together, and adds them to unfit.
func (r *Rows) jointLeaks(unfit map[int]string) (leaks []Leak) {
	subsample, all := r.screeningRows()
	if subsample == nil {
		return nil
	}

	// isLeak tries the subsample first, which is cheaper, and confirms on all rows.
	isLeak := func(set ...int) bool {
		return !slices.ContainsFunc(set, func(f int) bool { return unfit[f] != "" }) &&
			r.explainedJointly(subsample, set) > leakThreshold && r.explainedJointly(all, set) > leakThreshold
	}

	factors := len(r.Codes)
	canAffordPairs := statistics.Choose(factors, 2)*screenRows <= maxScreenWork
	canAffordTriples := statistics.Choose(factors, 3)*screenRows <= maxScreenWork
	for f := range factors {
		for g := f + 1; g < factors && canAffordPairs; g++ {
			if isLeak(f, g) {
				leaks = append(leaks, r.markLeak(all, []int{f, g}, unfit)...)
			}
		}
	}

	for f := range factors {
		for g := f + 1; g < factors && canAffordTriples; g++ {
			for h := g + 1; h < factors; h++ {
				// If two of the three predict failures, that pair was already reported or is a failing slice.
				if isLeak(f, g, h) && r.explainedJointly(all, []int{f, g}) <= leakThreshold &&
					r.explainedJointly(all, []int{f, h}) <= leakThreshold &&
					r.explainedJointly(all, []int{g, h}) <= leakThreshold {
					leaks = append(leaks, r.markLeak(all, []int{f, g, h}, unfit)...)
				}
			}
		}
	}
	return leaks
}

// screeningRows returns a subsample for screening, half of it failing rows if there are enough, and the full
// list of rows. Both have at most one row per group, because a group's rows may fail together for other
// reasons. A row fails if its error is above the mean. It returns nil if too few rows fail or too few pass.
func (r *Rows) screeningRows() (subsample, all []int) {
	seen := make(map[uint32]bool)
	var failing, others []int
	mean := lists.SumOf(r.Error, func(e float64) float64 { return e / float64(len(r.Error)) })
	for i, e := range r.Error {
		if r.Group != nil {
			if seen[r.Group[i]] {
				continue
			}
			seen[r.Group[i]] = true
		}

		all = append(all, i)
		if e > mean {
			failing = append(failing, i)
		} else {
			others = append(others, i)
		}
	}

	if len(failing) < minLeakFailures || len(others) < minLeakFailures {
		return nil, nil
	}

	for _, rows := range [][]int{failing, others} {
		step := 1 + 2*len(rows)/screenRows // takes at most screenRows/2 of each kind
		for i := 0; i < len(rows); i += step {
			subsample = append(subsample, rows[i])
		}
	}
	return subsample, all
}

// combination sums the errors of rows that have the same levels of some factors.
type combination struct{ n, sum, squares float64 }

// sumByCombination sums errors by combination of levels, over the rows in which all factors in set are known.
// A combination's index has the levels as its digits, in mixed radix. It returns nil if there are too many combinations
// to be informative.
func (r *Rows) sumByCombination(rows, set []int) []combination {
	cells := 1
	for _, f := range set {
		cells *= len(r.Space.Factors[f].Levels)
		if cells > 1<<16 {
			return nil
		}
	}

	out := make([]combination, cells)
next:
	for _, i := range rows {
		at := 0
		for _, f := range set {
			code := r.Codes[f][i]
			if !code.IsLevel() {
				continue next
			}
			at = at*len(r.Space.Factors[f].Levels) + int(code)
		}

		c := &out[at]
		e := r.Error[i]
		c.n++
		c.sum += e
		c.squares += e * e
	}

	return out
}

// explainedJointly returns the leave-one-out R² of the errors on the level combinations of a factor set.
func (r *Rows) explainedJointly(rows, set []int) float64 {
	var all combination
	cells := r.sumByCombination(rows, set)
	for _, c := range cells {
		all.n += c.n
		all.sum += c.sum
		all.squares += c.squares
	}

	mean := all.sum / max(1, all.n)
	variance := all.squares - all.sum*mean
	if variance <= 1e-12*all.squares {
		return 0
	}

	// Predict each row by the mean of the other rows in its combination or, if it is alone, by the overall mean.
	residual := 0.0
	for _, c := range cells {
		if c.n == 1 {
			residual += (c.sum - mean) * (c.sum - mean)
		} else if c.n > 1 {
			residual += c.n * max(0, c.n*c.squares-c.sum*c.sum) / (c.n - 1) / (c.n - 1)
		}
	}
	return 1 - residual/variance
}

// markLeak takes a set of factors that predicts failures, marks those to exclude as unfit, and returns at most one leak
// to report. The first case that matches applies:
//
//	case           the failing combinations            excluded                                   reported
//	label pair     are those where two names differ    the prediction                             no
//	failing slice  all share a level                   nothing: the search is meant to find it    no
//	leak           share no level                      the likely prediction, and every factor    yes
//	                                                   with a level that always fails
func (r *Rows) markLeak(rows, set []int, unfit map[int]string) []Leak {
	cells := r.sumByCombination(rows, set)
	factors := lists.Map(set, func(f int) *space.Factor { return &r.Space.Factors[f] })
	mean := 0.0
	n := 0.0
	for _, c := range cells {
		mean += c.sum
		n += c.n
	}

	mean /= n

	// Go through the combinations. One fails if its mean error is above the overall mean.
	var sharedLevels []int // per factor, the level that all failing combinations share, or -1
	isLabelPair := len(set) == 2
	numPassing := 0
	byLevel := lists.Map(factors, func(f *space.Factor) []combination { return make([]combination, len(f.Levels)) })
	for at, c := range cells {
		if c.n == 0 {
			continue
		}

		// Decode the combination's index into its levels, and add it to the total of each.
		levels := make([]int, len(set))
		rest := at
		for i := len(set) - 1; i >= 0; i-- {
			levels[i] = rest % len(factors[i].Levels)
			rest /= len(factors[i].Levels)
			sum := &byLevel[i][levels[i]]
			sum.sum += c.sum
			sum.n += c.n
		}

		fails := c.sum/c.n > mean
		namesDiffer := factors[0].Levels[levels[0]].Name != factors[1].Levels[levels[1]].Name
		isLabelPair = isLabelPair && fails == namesDiffer
		if !fails {
			numPassing++
			continue
		}
		if sharedLevels == nil {
			sharedLevels = levels
		}

		for i := range levels {
			if levels[i] != sharedLevels[i] {
				sharedLevels[i] = -1
			}
		}
	}

	isLabelPair = isLabelPair && numPassing > 1 // excludes two flags that are both unset on every passing row

	// If all failing combinations share a level, they are a failing slice and not a leak.
	if !isLabelPair && slices.ContainsFunc(sharedLevels, func(l int) bool { return l >= 0 }) {
		return nil
	}

	// Exclude the prediction. Unless the other factor is its label, also exclude those with a level that always fails.
	prediction := likelyPrediction(factors)
	for i, f := range set {
		alwaysFails := slices.ContainsFunc(byLevel[i], func(l combination) bool {
			return l.n > 1 && l.sum/l.n > alwaysFailsRate
		})
		if i != prediction && (isLabelPair || !alwaysFails) {
			continue
		}

		var others []string
		for j := range set {
			if j != i {
				others = append(others, factors[j].Name)
			}
		}
		unfit[f] = fmt.Sprintf("with %s it explains %.0f%% of the error, as an outcome does and a condition does not",
			display.Join(others), 100*r.explainedJointly(rows, set))
	}

	if isLabelPair {
		return nil
	}
	return []Leak{{set, r.explainedJointly(rows, set)}}
}

// likelyPrediction returns the index of the last factor that is named like a prediction, or else of the last factor.
func likelyPrediction(factors []*space.Factor) int {
	prediction := len(factors) - 1
	for i, f := range factors {
		if strings.Contains(strings.ToLower(f.Name), "pred") {
			prediction = i
		}
	}
	return prediction
}
