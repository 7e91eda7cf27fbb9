package projectdraft

import (
	"bytes"
	"context"
	"image"
	"maps"
	"math"
	"slices"
	"strconv"
	"time"

	"hone/dataset/media/annotation"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// interval includes both ends.
type interval struct{ low, high float64 }

// widening is the share of a range's length that is added at each end.
const widening = 0.25

// usualLimits are those of shares, percentages, angles and bytes. A range that respects one does not grow beyond it.
var usualLimits = []float64{1, 100, 180, 255, 360}

// widened keeps the sign of each end, and at least half of its distance from zero.
func (i interval) widened(isInteger bool) interval {
	margin := widening * (i.high - i.low)
	raise := func(end float64) float64 {
		raised := end + margin
		if end <= 0 {
			raised = min(raised, end/2)
		} else if limit, isLimited := lists.First(usualLimits, func(x float64) bool { return end <= x }); isLimited {
			raised = min(raised, limit)
		}
		if isInteger {
			return math.Round(raised)
		}
		return raised
	}
	return interval{-raise(-i.low), raise(i.high)}
}

// around guesses a range for a single value.
func around(value float64, isInteger bool) interval {
	i := interval{value - math.Abs(value)/2, value + math.Abs(value)/2}
	switch {
	case value == 0:
		i.high = 1
	case isInteger:
		i = interval{math.Floor(i.low), math.Ceil(i.high)}
	case value < 1:
		i.high = min(i.high, 1)
	}
	return i
}

// formatNumber drops the errors of rounding, and the sign of zero.
func formatNumber(x float64) string {
	rounded, _ := parseNumber(strconv.FormatFloat(x, 'g', 12, 64))
	if rounded == 0 {
		return "0"
	}
	return humanize.Decimal(rounded)
}

// alternatives returns the forms in which to try a factor, the best first.
func (f *factor) alternatives() (forms []factor) {
	add := func(i interval, lowerEnd, remark string) {
		form := *f
		form.interval = i
		form.lowerEnd = lowerEnd
		form.remark = remark
		if i.low < i.high && (i != f.interval || remark == "") {
			forms = append(forms, form)
		}
	}

	wide := f.widened(f.isInteger)
	add(wide, "", "widened")
	add(interval{f.low, wide.high}, "", "widened upwards only")
	add(interval{wide.low, f.high}, "", "widened downwards only")
	add(f.interval, "", "")

	// NumPy's randint refuses equal ends.
	if f.setsBothEnds() && f.isInteger {
		if wide.high > f.high {
			add(interval{f.low + 1, wide.high}, formatNumber(f.low), "only the upper end, widened")
		}
		add(interval{f.low + 1, f.high}, formatNumber(f.low), "only the upper end")
	}
	return forms
}

// rangeSearch finds the ranges that the generator accepts together.
type rangeSearch struct {
	*drafter
	accepted []factor
	request  request
	deadline time.Time
}

const oneTooMany = "a small run cannot weigh more factors"

// tryRanges gives each factor without a doubt its widest form that works, or a doubt.
func (d *drafter) tryRanges(ctx context.Context) {
	d.confirmPairs(ctx)
	certain := lists.Filter(d.factors, func(f *factor) bool { return f.doubt == "" && f.levels == nil })
	for i, f := range certain {
		if len(d.baseline.samples) == 0 {
			f.doubt = "it cannot be tried without samples"
		} else if i >= maxFactors {
			f.doubt = oneTooMany
		}
	}
	certain = lists.Filter(certain, func(f *factor) bool { return f.doubt == "" })
	if len(certain) == 0 {
		return
	}

	// A fixed value can make a loop endless that draws until something fits.
	s := &rangeSearch{drafter: d, deadline: time.Now().Add(3 * d.Timeout)}
	s.request = request{count: d.count, timeout: d.shortTimeout(d.explored), repetition: 1}
	s.accept(ctx, certain)

	s.deadline = time.Now().Add(3 * d.Timeout)
	s.checkEffects(ctx, lists.Filter(certain, func(f *factor) bool { return f.doubt == "" }))
}

// confirmPairs removes the doubt about each pair of numbers between which the generator draws a random one.
func (d *drafter) confirmPairs(ctx context.Context) {
	for _, f := range d.factors {
		if f.doubt != mayBeNoRange || !d.isPython {
			continue
		}

		d.purpose = "finding the ranges of the random numbers"
		t := d.try(ctx, d.plan, request{count: d.count, explores: true, repetition: 1})
		withEndIncluded := interval{f.low, f.high + 1}
		if slices.Contains(t.draws, f.interval) || slices.Contains(t.draws, withEndIncluded) {
			f.doubt = ""
		}
	}
}

// accept tries some factors at once, and halves them after a failure.
func (s *rangeSearch) accept(ctx context.Context, factors []*factor) {
	attempts := [][]factor{lists.Map(factors, func(f *factor) factor { return f.alternatives()[0] })}
	if len(factors) == 1 {
		attempts = slices.Collect(slices.Chunk(factors[0].alternatives(), 1))
	}

	names := lists.Map(factors, func(f *factor) string { return f.name })
	s.purpose = "trying the range of " + humanize.List(humanize.Abbreviate(names, 4))

	var problem string
	for _, forms := range attempts {
		problem = s.problemOf(ctx, slices.Concat(s.accepted, forms))
		if problem != "" {
			continue
		}
		s.accepted = append(s.accepted, forms...)
		for i, f := range factors {
			*f = forms[i]
		}
		return
	}

	if len(factors) == 1 {
		factors[0].setProblem(problem)
		return
	}
	s.accept(ctx, factors[:len(factors)/2])
	s.accept(ctx, factors[len(factors)/2:])
}

// setProblem makes a factor a suggestion, unless the problem shows that it is no factor.
func (f *factor) setProblem(problem string) {
	f.doubt = problem
	f.isRejected = slices.Contains([]string{fixesLabels, altersLabels, hidesLabels, changesNothing}, problem)
}

// testPoint chooses the value of the n-th factor.
type testPoint func(f *factor, n int) float64

func upperEnd(f *factor, _ int) float64 { return f.high }

// The last of testPoints mixes the ends, and finds a number that must be odd.
var testPoints = []testPoint{
	func(f *factor, _ int) float64 { return f.low },
	upperEnd,
	func(f *factor, n int) float64 {
		step := 1.0
		if !f.isInteger {
			step = (f.high - f.low) / 16
		}
		return []float64{f.low + step, f.high - step}[n%2]
	},
}

// problemOf returns what goes wrong at the ends of some factors, or "".
func (s *rangeSearch) problemOf(ctx context.Context, factors []factor) string {
	for _, point := range testPoints {
		if _, problem := s.tryAt(ctx, factors, point, s.request); problem != "" {
			return problem
		}
	}
	return ""
}

// tryAt calls the generator with a value of each factor, and says what goes wrong.
func (s *rangeSearch) tryAt(ctx context.Context, factors []factor, point testPoint, r request) (*trial, string) {
	if time.Now().After(s.deadline) {
		return &trial{}, "there was no time to try it"
	}
	p := s.plan
	for n, f := range factors {
		p = p.with(f.settings(formatNumber(point(&f, n)))...)
	}

	t := s.try(ctx, p, r)
	usualSizes := s.baseline.imageSizes()
	switch {
	case t.hasTimedOut:
		return t, "the generator did not end with a fixed value"
	case !t.hasDelivered(), 2*len(t.samples) < len(s.baseline.samples):
		return t, "the generator failed with a fixed value"
	case len(usualSizes) == 1 && len(s.baseline.samples) > 1 && !maps.Equal(usualSizes, t.imageSizes()):
		return t, "it changes the size of the images"
	}
	return t, s.labelProblem(t)
}

// checkEffects lowers one accepted factor at a time, while the others stay at their upper ends. One that the generator
// ignores, or that another overrides, then changes nothing.
func (s *rangeSearch) checkEffects(ctx context.Context, factors []*factor) {
	if len(factors) == 0 {
		return
	}
	s.purpose = "checking whether equal calls give equal samples"
	again := s.request
	again.repetition++
	first, _ := s.tryAt(ctx, s.accepted, upperEnd, s.request) // accept has made this call
	second, _ := s.tryAt(ctx, s.accepted, upperEnd, again)    // without its samples, no effect is found
	firstContent := s.contentOf(first)
	secondContent := s.contentOf(second)

	for _, tested := range factors {
		s.purpose = "changing only " + tested.name
		t, problem := s.tryAt(ctx, s.accepted, func(f *factor, _ int) float64 {
			if f.name == tested.name {
				return f.low
			}
			return f.high
		}, s.request)

		switch {
		case problem != "":
			tested.setProblem(problem)
		case switchesLabel(first, t):
			tested.setProblem(fixesLabels)
		case differs(s.contentOf(t), firstContent, secondContent):
		case maps.EqualFunc(firstContent, secondContent, slices.Equal):
			tested.setProblem(changesNothing)
		default:
			tested.setProblem("equal calls differ too, so its effect is unknown")
		}
	}
}

func (t *trial) imageSizes() map[image.Point]bool {
	sizes := map[image.Point]bool{}
	for _, members := range t.samples {
		main, _ := annotation.MainImage(members)
		if config, _, err := image.DecodeConfig(bytes.NewReader(main.Bytes)); err == nil {
			sizes[image.Pt(config.Width, config.Height)] = true
		}
	}
	return sizes
}
