package verdicts

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"gonum.org/v1/gonum/stat"

	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
	"hone/tests/long"
)

// These tests simulate experiments whose true gain is known. With -v they print the tables of bench/SIMULATIONS.md.

// simulatedSeeds is the most seeds that a simulated user trains.
const simulatedSeeds = 20

// experiment fills in the result of its first r.Seeds seeds.
type experiment func(r *Result)

// look returns the result after the last of a user's plans, each of which is a number of seeds.
func (e experiment) look(plans ...int) Result {
	r := newResult(plans[len(plans)-1])
	for seed := range r.Sides[1] {
		plan, _ := lists.First(plans, func(seeds int) bool { return seeds > seed })
		r.Sides[1][seed].PlannedSeeds = plan
	}
	e(&r)
	return r
}

// isEverDecided reports whether any look is decided. next gives the next plan after an undecided result.
func (e experiment) isEverDecided(first int, next func(*Result) int) bool {
	for plans := []int{first}; plans[len(plans)-1] <= simulatedSeeds; {
		r := e.look(plans...)
		if r.Conclusion != Undecided {
			return true
		}
		plans = append(plans, max(next(&r), r.Seeds+1))
	}
	return false
}

// users are ways to add seeds until there is a conclusion.
var users = map[string]func(e experiment) bool{
	"adds one seed at a time": func(e experiment) bool {
		return e.isEverDecided(3, func(*Result) int { return 0 })
	},
	"adds four at a time": func(e experiment) bool {
		return e.isEverDecided(4, func(r *Result) int { return r.Seeds + 4 })
	},
	"adds as many as advised": func(e experiment) bool {
		return e.isEverDecided(3, func(r *Result) int { return min(r.Seeds+r.MoreSeeds, simulatedSeeds) })
	},
	"plans all, and stops at any conclusion": func(e experiment) bool {
		return e.isDecidedAtAnySeed(simulatedSeeds)
	},
	"records no plan": func(e experiment) bool { return e.isDecidedAtAnySeed(0) },
}

func (e experiment) isDecidedAtAnySeed(plan int) bool {
	for seeds := minSeeds; seeds <= simulatedSeeds; seeds++ {
		r := newResult(seeds)
		for seed := range seeds {
			r.Sides[1][seed].PlannedSeeds = plan
		}
		e(&r)
		if r.Conclusion != Undecided {
			return true
		}
	}
	return false
}

// runs describes experiments by the figures of their training runs.
type runs struct {
	// control and hone draw a run's figure.
	control, hone func(*rand.Rand) float64
	// exampleError is the standard deviation of the lead that one evaluation set gives to Hone in all seeds.
	exampleError float64
	// wholeSet hides exampleError from the verdict.
	wholeSet bool
}

// normalRun is the accuracy of a training run. The difference of two has a standard deviation of 2 points.
func normalRun(random *rand.Rand) float64 { return .7 + .02*random.NormFloat64()/math.Sqrt2 }

func roundedRun(random *rand.Rand) float64 { return math.Round(100*normalRun(random)) / 100 }

func collapsingRun(random *rand.Rand) float64 {
	collapsed := random.IntN(5) == 0
	if collapsed {
		return normalRun(random) - .1
	}
	return normalRun(random)
}

// skewedRun has the mean of normalRun, three times its standard deviation, and a long tail of poor runs.
func skewedRun(random *rand.Rand) float64 { return .7 + .06*(1-random.ExpFloat64())/math.Sqrt2 }

func (c runs) draw(random *rand.Rand, seeds int, gain float64) experiment {
	lead := gain + c.exampleError*random.NormFloat64()
	values := lists.Tabulate(seeds, func(int) [2]float64 { return [2]float64{c.control(random), c.hone(random) + lead} })
	return func(r *Result) {
		for _, run := range values[:r.Seeds] {
			r.addRun(run)
		}
		if c.wholeSet {
			r.summariseWholeSet()
		} else {
			r.summariseRuns(1.96 * c.exampleError)
		}
	}
}

func percent(count, trials int) float64 { return 100 * float64(count) / float64(trials) }

func TestEqualArmsAreRarelyCalledDifferent(t *testing.T) {
	long.Large(t)
	const trials = 2000
	for _, c := range []struct {
		name string
		runs
		// The bounds are in per cent: for a planned number of seeds, and for a user who adds seeds.
		plannedBound, addingBound float64
	}{
		{"normal runs", runs{normalRun, normalRun, 0, false}, 5, 10},
		{"a small evaluation set", runs{normalRun, normalRun, .01, false}, 5, 10},
		{"few possible values", runs{roundedRun, roundedRun, 0, false}, 5, 10},
		{"a class collapses in one run of five", runs{collapsingRun, collapsingRun, 0, false}, 5, 10},
		{"whole set", runs{normalRun, normalRun, .005, true}, 5, 10},
		{"whole set, whose error is as assumed", runs{normalRun, normalRun, .012, true}, 5, 10},
		// The remaining cases break an assumption. Their bounds are the documented ones.
		{"whole set, whose error equals the seeds'", runs{normalRun, normalRun, .02, true}, 20, 30},
		{"one arm is noisier and skewed", runs{skewedRun, normalRun, 0, false}, 11, 20},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			random := rand.New(rand.NewPCG(3, 4))
			byPlan := map[int]int{}
			byUser := map[string]int{}
			for range trials {
				e := c.draw(random, simulatedSeeds, 0)
				for _, seeds := range []int{3, 5, 11, simulatedSeeds} {
					if e.look(seeds).Conclusion != Undecided {
						byPlan[seeds]++
					}
				}
				for name, isDecided := range users {
					if isDecided(e) {
						byUser[name]++
					}
				}
			}

			planned := percent(mostOf(byPlan), trials)
			adding := percent(mostOf(byUser), trials)
			t.Logf("%s: %.1f %% as planned, and %.1f %% if seeds are added", c.name, planned, adding)
			if planned > withTolerance(c.plannedBound, trials) || adding > withTolerance(c.addingBound, trials) {
				t.Errorf("the bounds are %v %% and %v %%", c.plannedBound, c.addingBound)
			}
		})
	}
}

// The arms share the control's runs, and its luck with the examples.
func TestNoneOfSeveralEqualArmsIsOftenCalledDifferent(t *testing.T) {
	long.Large(t)
	const trials = 4000
	for _, c := range []struct {
		arms, seeds  int
		exampleError float64
	}{{2, 3, 0}, {4, 5, 0}, {4, 11, .01}, {15, 5, 0}, {15, 20, .02}} {
		random := rand.New(rand.NewPCG(11, 12))
		drawArm := func(int) []float64 {
			luck := c.exampleError * random.NormFloat64() / math.Sqrt2
			return lists.Tabulate(c.seeds, func(int) float64 { return normalRun(random) + luck })
		}

		decided := map[int]int{} // by the number of arms that the verdict allows for
		for range trials {
			control := drawArm(0)
			others := lists.Tabulate(c.arms, drawArm)
			for _, allowed := range []int{1, c.arms} {
				isDecided := func(values []float64) bool {
					e := experiment(func(r *Result) {
						r.arms = allowed
						for seed, value := range values {
							r.addRun([2]float64{control[seed], value})
						}
						r.summariseRuns(1.96 * c.exampleError)
					})
					return e.look(c.seeds).Conclusion != Undecided
				}
				if slices.ContainsFunc(others, isDecided) {
					decided[allowed]++
				}
			}
		}

		rate := percent(decided[c.arms], trials)
		t.Logf("%+v: %.1f %%, and %.1f %% without the correction", c, rate, percent(decided[1], trials))
		if rate > withTolerance(5, trials) {
			t.Fail()
		}
	}
}

// withTolerance adds two standard errors of a simulation to a rate in per cent.
func withTolerance(rate float64, trials int) float64 {
	return rate + 2*math.Sqrt(rate*(100-rate)/float64(trials))
}

func mostOf[K comparable](counts map[K]int) (most int) {
	for _, count := range counts {
		most = max(most, count)
	}
	return most
}

func TestPowerOfAPlannedNumberOfSeeds(t *testing.T) {
	const trials = 2000
	for _, c := range []struct {
		gain     float64
		seeds    int
		wholeSet bool
		want     string
		least    float64
	}{
		{.02, 11, false, Better, 80},
		{.04, 5, false, Better, 85},
		{-.04, 8, false, Worse, 95},
		{.06, 5, true, Better, 80},
		{.04, 11, true, Better, 75},
	} {
		random := rand.New(rand.NewPCG(5, 6))
		found := 0
		for range trials {
			e := runs{normalRun, normalRun, 0, c.wholeSet}.draw(random, c.seeds, c.gain)
			if e.look(c.seeds).Conclusion == c.want {
				found++
			}
		}

		t.Logf("%+v: the power is %.1f %%", c, percent(found, trials))
		if percent(found, trials) < c.least {
			t.Fail()
		}
	}
}

func TestTheEstimatedSeedsUsuallyDecide(t *testing.T) {
	random := rand.New(rand.NewPCG(7, 8))
	advised := 0
	decided := 0
	for range 500 {
		e := runs{control: normalRun, hone: normalRun}.draw(random, MaxSeeds, .02)
		more := e.look(5).MoreSeeds
		if more == 0 {
			continue
		}
		advised++
		if e.look(5, 5+more).Conclusion == Better {
			decided++
		}
	}

	t.Logf("the advice decides %d of %d comparisons", decided, advised)
	if advised < 200 || percent(decided, advised) < 65 || percent(decided, advised) > 95 {
		t.Fail()
	}
}

// examples describes experiments by the outcomes of single examples. Each example has a difficulty from 0 to 1, which
// one run in ten draws again.
type examples struct {
	criterion         space.Criterion
	classes, perClass int
	// value returns a side's outcome on an example of a class and difficulty.
	value func(side, class int, difficulty float64) float64
}

// accuracies is the value of examples whose classes have the given accuracies. The last of a side's stands for the
// remaining classes.
func accuracies(control, hone []float64) func(side, class int, difficulty float64) float64 {
	return func(side, class int, difficulty float64) float64 {
		ofClass := [2][]float64{control, hone}[side]
		if difficulty < ofClass[min(class, len(ofClass)-1)] {
			return 1
		}
		return 0
	}
}

// exponentialLosses is the value of examples with an exponential loss, of which Hone's model has a share. The models find
// different examples difficult.
func exponentialLosses(share float64) func(side, class int, difficulty float64) float64 {
	return func(side, _ int, difficulty float64) float64 {
		if side == 0 {
			return -math.Log(1 - difficulty)
		}
		return -share * math.Log(1-math.Mod(difficulty+.02, 1))
	}
}

func (c *examples) draw(t *testing.T, random *rand.Rand, seeds int) experiment {
	t.Helper()
	difficulties := lists.Tabulate(c.classes*c.perClass, func(int) float64 { return random.Float64() })
	order := random.Perm(len(difficulties))

	bySeed := lists.Tabulate(seeds, func(int) []cell {
		outcomes := lists.Tabulate(len(difficulties), func(i int) (both [2]float64) {
			for side := range both {
				difficulty := difficulties[i]
				if random.IntN(10) == 0 {
					difficulty = random.Float64()
				}
				both[side] = c.value(side, i/c.perClass, difficulty)
			}
			return both
		})

		if len(c.criterion.WorstOf) == 0 {
			return c.cells(allExamples, outcomes, order)
		}
		cells := []cell{{Slice: allExamples, Omitted: noFold, Groups: len(outcomes)}}
		for first := 0; first < len(outcomes); first += c.perClass {
			end := first + c.perClass
			cells = append(cells, c.cells(fmt.Sprint("label=", first), outcomes[first:end], order[first:end])...)
		}
		return cells
	})

	return func(r *Result) {
		request := Request{Criterion: &c.criterion}
		request.Space = &loop.Space{}
		r.Metric, r.Direction = request.describeFigure()
		if _, err := request.summariseCells(r, bySeed[:r.Seeds]); err != nil {
			t.Fatal(err)
		}
	}
}

// cells computes a slice's cells as the query measurement does. An example's place in order gives its fold.
func (c *examples) cells(slice string, outcomes [][2]float64, order []int) (cells []cell) {
	var kept []float64
	for omitted := noFold; omitted < folds; omitted++ {
		var figures [2]float64
		for side := range figures {
			kept = kept[:0]
			for i, both := range outcomes {
				if order[i]%folds != omitted {
					kept = append(kept, both[side])
				}
			}

			figures[side] = stat.Mean(kept, nil)
			if q := c.criterion.Quantile; q != 0 {
				slices.Sort(kept)
				figures[side] = stat.Quantile(q, stat.LinInterp, kept, nil)
			}
		}
		cells = append(cells, cell{
			Slice:   slice,
			Omitted: omitted,
			Control: figures[0],
			Model:   figures[1],
			Groups:  len(kept),
		})
	}
	return cells
}

func TestIntervalsCoverTheGainOfEveryKindOfMetric(t *testing.T) {
	long.Large(t)
	const trials, seeds = 400, 5
	mean := space.Criterion{Metric: loop.MetricLoss}
	tail := space.Criterion{Metric: loop.MetricLoss, Quantile: .9}
	worst := space.Criterion{Metric: space.CriterionCorrect, WorstOf: []string{space.CriterionLabel}}
	weakClass := []float64{.7, .95}
	weakerClass := []float64{.55, .95}
	even := []float64{.7}

	for _, c := range []struct {
		name string
		examples
		gain, maxBias float64
	}{
		{"mean, equal", examples{mean, 1, 300, exponentialLosses(1)}, 0, .01},
		{"mean, a fifth lower", examples{mean, 1, 300, exponentialLosses(.8)}, .2, .01},
		{"p90, equal", examples{tail, 1, 300, exponentialLosses(1)}, 0, .03},
		{"p90, a fifth lower", examples{tail, 1, 300, exponentialLosses(.8)}, .2 * math.Ln10, .03},
		{"worst of 43 x 90, even and better", examples{worst, 43, 90, accuracies(weakerClass, even)}, .15, .03},
		{"worst of 43 x 20, even and better", examples{worst, 43, 20, accuracies(weakerClass, even)}, .15, .07},
		{"worst of 10 x 90, even and equal", examples{worst, 10, 90, accuracies(weakClass, even)}, 0, .04},
		{"worst of 40 x 30, even and equal", examples{worst, 40, 30, accuracies(weakClass, even)}, 0, .06},
		{"worst of 20 x 50, nearly even and equal",
			examples{worst, 20, 50, accuracies(weakClass, []float64{.7, .8})}, 0, .06},
		{"worst of 10 x 100, one weak class in both",
			examples{worst, 10, 100, accuracies(weakClass, []float64{.8, .95})}, .1, .01},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			random := rand.New(rand.NewPCG(9, 10))
			shown := 0.0
			covered := 0
			conclusions := map[string]int{}
			for range trials {
				r := c.draw(t, random, seeds).look(seeds)
				shown += r.Gain / trials
				conclusions[r.Conclusion]++
				if r.Interval[0] <= c.gain && c.gain <= r.Interval[1] {
					covered++
				}
			}

			t.Logf("%s: true gain %+.3f, shown %+.3f; covered in %.1f %%; better in %.1f %%, worse in %.1f %%",
				c.name, c.gain, shown, percent(covered, trials),
				percent(conclusions[Better], trials), percent(conclusions[Worse], trials))
			if percent(trials-covered, trials) > withTolerance(5, trials) || math.Abs(shown-c.gain) > c.maxBias {
				t.Fail()
			}
		})
	}
}
