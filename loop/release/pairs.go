package release

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"gonum.org/v1/gonum/stat"

	"hone/internal/lists"
	"hone/loop/space"
	"hone/loop/statistics"
)

// Pairs is the number of scenarios on which two versions are compared.
const Pairs = 200

// Sample describes what one version made of a scenario.
type Sample struct {
	// Labels has each field of the label files, as a float64 or a string. It is nil if no sample was made.
	Labels map[string]any
	// Thumbnail has the brightness of the image's cells, from 0 to 1, and Traits some statistics of its pixels by name.
	// Both are nil without an image.
	Thumbnail []float64
	Traits    map[string]float64
	// Rejections counts the attempts that failed, or that a gate rejected.
	Rejections, Millis float64
}

// Pair has the samples that two versions made from one scenario and seed.
type Pair struct {
	Codes    []space.Code
	Old, New Sample
	// Relabelled is set by [ComparePairs] to a field of the labels that has changed without a cause.
	Relabelled string
}

func (p *Pair) codes() []space.Code { return p.Codes }

// Distance ranks pairs by how much they differ: first by their labels and rejections, and then by their pixels.
func (p *Pair) Distance() float64 {
	distance := float64(lists.OneIf(p.Relabelled != "" || p.New.Rejections > p.Old.Rejections))
	for i := range min(len(p.Old.Thumbnail), len(p.New.Thumbnail)) {
		distance += math.Abs(p.New.Thumbnail[i]-p.Old.Thumbnail[i]) / float64(len(p.Old.Thumbnail))
	}
	return distance
}

const (
	// minChanged is the number of changed pairs that makes a finding.
	minChanged = 4
	// Two images show the same scene if, after a change of exposure, no cell differs by more than sameScene of white, or
	// sameSceneOfRange of the image's range.
	sameScene        = 0.04
	sameSceneOfRange = 0.1
	// A numeric label may change by labelTolerance of its standard deviation, as it does by rounding.
	labelTolerance = 0.02
	// The cost has risen if it exceeds costRatio times the old one.
	costRatio = 1.25
)

// ComparePairs returns the differences between two versions in labels, pixels, gates and cost. Changed labels and
// levels that no longer show are faults. A version may draw other random numbers, so the rules do not assume that a
// pair shows the same scene.
func ComparePairs(s *space.Space, pairs []*Pair) []space.ReleaseFinding {
	made := lists.Filter(pairs, func(p *Pair) bool { return p.Old.Labels != nil && p.New.Labels != nil })
	images := lists.Filter(made, func(p *Pair) bool { return p.Old.Traits != nil && p.New.Traits != nil })
	hasOtherPixels := func(p *Pair) bool { return !slices.Equal(p.Old.Thumbnail, p.New.Thumbnail) }

	return slices.Concat(
		asFaults(compareLabels(s, made)),
		asFaults(vanishedLevels(s, images)),
		search(s, Pixels, images, func(rows []*Pair, _ float64) (float64, string) {
			changed := lists.Count(rows, hasOtherPixels)
			return coverage(changed, len(rows)), fmt.Sprintf("%d of %d images have changed", changed, len(rows))
		}),
		search(s, Gates, pairs, riseOf("the rejected attempts per sample rise", 1, func(x *Sample) any { return x.Rejections })),
		search(s, Cost, made, riseOf("the milliseconds per sample rise", costRatio, func(x *Sample) any { return x.Millis })),
	)
}

// coverage scores a slice by its changed pairs. The score is proportional to precision times recall.
func coverage(changed, pairs int) float64 {
	if changed < minChanged {
		return 0
	}
	return float64(changed*changed) / float64(pairs)
}

// shift is the paired change of a number: its two means, and the result of a two-sided sign test.
type shift struct{ from, to, score, p float64 }

// shiftOf skips the pairs in which a value is no number.
func shiftOf(pairs []*Pair, value func(*Sample) any) (x shift) {
	var n, up, down float64
	for _, p := range pairs {
		from, hadNumber := value(&p.Old).(float64)
		to, hasNumber := value(&p.New).(float64)
		if hadNumber && hasNumber {
			n++
			x.from += from
			x.to += to
			up += float64(lists.OneIf(to > from))
			down += float64(lists.OneIf(to < from))
		}
	}
	return shift{
		from:  statistics.Ratio(x.from, n),
		to:    statistics.Ratio(x.to, n),
		score: statistics.SignFlipScore(math.Abs(up-down), n),
		p:     2 * statistics.SignTest(max(up, down), min(up, down)),
	}
}

// riseOf tests whether the mean of a value has risen to more than ratio times the old one.
func riseOf(subject string, ratio float64, value func(*Sample) any) sliceTest[*Pair] {
	return func(rows []*Pair, level float64) (float64, string) {
		x := shiftOf(rows, value)
		if x.p > level || x.to <= ratio*x.from {
			return 0, ""
		}
		return x.score, fmt.Sprintf("%s from %.2f to %.2f", subject, x.from, x.to)
	}
}

// labelField is a field of the old version's labels.
type labelField struct {
	name      string
	tolerance float64
	// isDetermined is set if the field's value follows from the level of one factor, as a class often does.
	isDetermined bool
}

func (f *labelField) value(x *Sample) any { return x.Labels[f.name] }

func (f *labelField) differs(p *Pair) bool {
	from, hadNumber := f.value(&p.Old).(float64)
	to, hasNumber := f.value(&p.New).(float64)
	if hadNumber && hasNumber {
		return math.Abs(to-from) > f.tolerance
	}
	return f.value(&p.Old) != f.value(&p.New)
}

// changedFields returns the fields of the old version's labels that differ in some pairs.
func changedFields(s *space.Space, pairs []*Pair) (fields []labelField) {
	numbers := map[string][]float64{}
	for _, p := range pairs {
		for name, value := range p.Old.Labels {
			number, _ := value.(float64)
			numbers[name] = append(numbers[name], number)
		}
	}

	for _, name := range lists.SortedKeys(numbers) {
		mean, deviation := stat.PopMeanStdDev(numbers[name], nil)
		f := labelField{name: name, tolerance: max(labelTolerance*deviation, math.Abs(mean)/1000)}
		if lists.Count(pairs, f.differs) >= minChanged {
			f.isDetermined = slices.ContainsFunc(lists.Indices(len(s.Factors)), func(i int) bool { return f.follows(pairs, i) })
			fields = append(fields, f)
		}
	}
	return fields
}

// follows reports whether the old version gives the field one value for each level of a factor, and several in all.
func (f *labelField) follows(pairs []*Pair, factor int) bool {
	const minPairsPerLevel = 5
	byLevel := map[space.Code]any{}
	distinct := map[any]bool{}
	for _, p := range pairs {
		value := f.value(&p.Old)
		if earlier, isKnown := byLevel[p.Codes[factor]]; isKnown && earlier != value {
			return false
		}
		byLevel[p.Codes[factor]] = value
		distinct[value] = true
	}
	return len(distinct) > 1 && len(pairs) >= minPairsPerLevel*len(byLevel)
}

// compareLabels finds labels that have changed although their scene or their determining factor has not, and numeric
// labels that have moved in one direction.
func compareLabels(s *space.Space, pairs []*Pair) []space.ReleaseFinding {
	fields := changedFields(s, pairs)
	for _, p := range pairs {
		isSame := p.showsSameScene()
		f, _ := lists.First(fields, func(f labelField) bool { return (isSame || f.isDetermined) && f.differs(p) })
		p.Relabelled = f.name
	}

	found := search(s, Labels, pairs, func(rows []*Pair, _ float64) (float64, string) {
		names := lists.Map(rows, func(p *Pair) string { return p.Relabelled })
		changed := lists.Count(names, func(name string) bool { return name != "" })
		return coverage(changed, len(rows)),
			fmt.Sprintf("%d of %d samples have other labels (%s)", changed, len(rows), cmp.Or(names...))
	})

	return append(found, search(s, Labels, outside(s, found, pairs), func(rows []*Pair, level float64) (score float64, text string) {
		for _, f := range fields {
			x := shiftOf(rows, f.value)
			if x.p <= level/float64(len(fields)) && math.Abs(x.to-x.from) > f.tolerance && x.score > score {
				score = x.score
				text = fmt.Sprintf("the label %s moves from %.4g to %.4g on average", f.name, x.from, x.to)
			}
		}
		return score, text
	})...)
}

func (p *Pair) showsSameScene() bool {
	old := p.Old.Thumbnail
	current := p.New.Thumbnail
	if len(old) == 0 || len(old) != len(current) {
		return false
	}

	tolerance := min(sameScene, sameSceneOfRange*(slices.Max(old)-slices.Min(old)))
	offset, gain := stat.LinearRegression(current, old, nil, false /* origin */)
	for i := range old {
		if !(math.Abs(offset+gain*current[i]-old[i]) <= tolerance) { // a blank image has the gain NaN
			return false
		}
	}
	return true
}

// A level shows in a trait if its images differ from the others by minEffect standard deviations, and by minShownScore
// standard errors. It has vanished if at most maxRemaining of that effect is left, and the loss has minLossScore.
// Most other images may change by at most maxSpread as much, because more noise or blur in all images also hides effects.
const (
	minLevelPairs = 8
	minEffect     = 0.8
	minShownScore = 5
	maxRemaining  = 0.3
	minLossScore  = 4
	maxSpread     = 0.25
)

// vanishedLevels finds the levels that the old version's images show and the new version's do not, as if a texture is
// missing or a factor is ignored. A change of all images, such as a tint, keeps the differences between levels.
func vanishedLevels(s *space.Space, pairs []*Pair) (found []space.ReleaseFinding) {
	for _, level := range s.EachLevel() {
		inside := lists.Filter(pairs, func(p *Pair) bool { return level.Matches(p.Codes) })
		others := lists.Filter(pairs, func(p *Pair) bool { return !level.Matches(p.Codes) })
		if min(len(inside), len(others)) < minLevelPairs {
			continue
		}

		trait, isFound := lists.First(lists.SortedKeys(pairs[0].Old.Traits), func(trait string) bool {
			return hasVanished(trait, inside, others)
		})
		if isFound {
			found = append(found, newFinding(s, Pixels, level, "the images no longer differ from the others in their "+trait))
		}
	}
	return lists.Head(found, maxFindings)
}

func hasVanished(trait string, inside, others []*Pair) bool {
	old := func(p *Pair) float64 { return p.Old.Traits[trait] }
	change := func(p *Pair) float64 { return p.New.Traits[trait] - old(p) }

	// contrast returns a value's mean in each group, and the standard error of their difference.
	contrast := func(value func(*Pair) float64) (a, b, standardError float64) {
		a, varianceA := stat.MeanVariance(lists.Map(inside, value), nil)
		b, varianceB := stat.MeanVariance(lists.Map(others, value), nil)
		return a, b, math.Sqrt(varianceA/float64(len(inside)) + varianceB/float64(len(others)))
	}

	oldInside, oldOthers, effectError := contrast(old)
	changeInside, changeOthers, lossError := contrast(change)
	effect := oldInside - oldOthers
	loss := changeOthers - changeInside
	deviation := stat.StdDev(lists.Map(slices.Concat(inside, others), old), nil)

	const roundingError = 1e-6
	wasShown := math.Abs(effect) > max(minEffect*deviation, minShownScore*effectError, roundingError)
	isLost := loss/effect >= 1-maxRemaining && math.Abs(loss) > minLossScore*lossError
	isLocal := math.Abs(median(lists.Map(others, change))) <= maxSpread*math.Abs(changeInside)
	return wasShown && isLost && isLocal
}

// median sorts its argument.
func median(values []float64) float64 {
	slices.Sort(values)
	return values[len(values)/2]
}
