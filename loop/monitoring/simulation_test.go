package monitoring

import (
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"gonum.org/v1/gonum/stat/distuv"

	"hone/internal/lists"
	"hone/tests/long"
)

const defaultRuns = 8

var (
	runs      = flag.Int("runs", defaultRuns, "the number of simulated years of each kind")
	firstSeed = flag.Int("first-seed", 0, "the seed of the first")
)

// days describes how failure rates and shares swing: the standard deviation of a day's effect on their logarithms, and
// its correlation with that of the day before.
type days struct {
	name                      string
	rates, shares, persistent float64
	heavyTails                bool
	// odds multiplies the odds of every failure. With correlated, two further factors mostly agree with the light.
	odds       float64
	correlated bool
}

var (
	usualDays = days{name: "usual", rates: .1, shares: .2, persistent: .3, odds: 1}
	roughDays = days{name: "rough", rates: .2, shares: .35, persistent: .6, heavyTails: true, odds: 1}

	weakModel      = days{name: "30 % fail", rates: .1, shares: .2, persistent: .3, odds: 9}
	veryWeakModel  = days{name: "60 % fail", rates: .1, shares: .2, persistent: .3, odds: 35}
	wildDays       = days{name: "swings of 50 %", rates: .5, shares: .35, persistent: .3, odds: 1}
	correlatedDays = days{name: "correlated", rates: .1, shares: .2, persistent: .3, odds: 1, correlated: true}
)

// world simulates ten classes in three kinds of light, which is known for 80 % of the rows. About 5 % fail, and thrice
// as many in the dark as by day.
type world struct {
	days
	rows    float64
	rng     *rand.Rand
	effects map[string]float64
	version int
}

func newWorld(d days, rows float64, seed int) *world {
	return &world{d, rows, rand.New(rand.NewPCG(uint64(*firstSeed+seed), uint64(rows))), map[string]float64{}, 0}
}

// swings returns the next day's effects on n quantities.
func (w *world) swings(name string, n int, size float64) []float64 {
	return lists.Tabulate(n, func(i int) float64 {
		noise := w.rng.NormFloat64()
		if w.heavyTails {
			noise = distuv.StudentsT{Sigma: math.Sqrt(.6), Nu: 5, Src: w.rng}.Rand()
		}
		key := fmt.Sprint(name, i)
		if before, exists := w.effects[key]; exists {
			noise = w.persistent*before + math.Sqrt(1-w.persistent*w.persistent)*noise
		}
		w.effects[key] = noise
		return math.Exp(size * noise)
	})
}

func (w *world) sharesOf(name string, usual []float64) []float64 {
	shares := w.swings(name, len(usual), w.shares)
	for i := range shares {
		shares[i] *= usual[i]
	}
	sum := lists.Sum(shares)
	return lists.Map(shares, func(x float64) float64 { return x / sum })
}

func (w *world) poisson(mean float64) float64 {
	if mean <= 0 {
		return 0
	}
	return distuv.Poisson{Lambda: mean, Src: w.rng}.Rand()
}

func (w *world) count(rows, rate float64) Count {
	failures := w.poisson(rows * min(1, rate))
	return failed(failures, failures+w.poisson(rows*(1-rate)))
}

// change is what differs from the usual night. The zero value changes nothing.
type change struct {
	name string
	// factor multiplies all failure rates.
	factor float64
	// oneClass fails in 30 % of a class with 6 % of the rows. darker has 50 % of the rows in the dark, and not 20 %.
	oneClass, darker bool
	// With mayNameMixture, an alert that names the mixture as a cause does not count.
	mayNameMixture bool
}

func (w *world) night(c change) Night {
	usualLight := []float64{.2, .25, .55}
	if c.darker {
		usualLight = []float64{.5, .25, .25}
	}
	lights := w.sharesOf("light", usualLight)
	classes := w.sharesOf("class", lists.Tabulate(10, func(i int) float64 { return 1 / float64(i+3) }))
	everywhere := w.swings("rate", 1, w.rates)[0] * max(1, c.factor)
	byClass := w.swings("rate of class", 10, w.rates)
	byLight := w.swings("rate of light", 3, w.rates)

	var n Night
	for class := range classes {
		for light, rate := range []float64{.1, .045, .033} {
			rate *= .5 * math.Pow(3.6, float64((class*7+4)%10)/9) * everywhere * byClass[class] * byLight[light]
			if c.oneClass && class == 8 {
				rate = .3
			}
			rate = w.weakened(rate)

			rows := w.rows * classes[class] * lights[light]
			ofClass := Level{"class", fmt.Sprint(class)}
			ofLight := Level{"light", fmt.Sprint(light)}
			if w.correlated {
				shift := Level{"shift", ofLight.Name}
				n.addCell(w.count(.7*rows, rate), ofClass, ofLight, shift, Level{"gain", ofLight.Name})
				n.addCell(w.count(.1*rows, rate), ofClass, ofLight, shift, Level{"gain", "1"})
			} else {
				n.addCell(w.count(.8*rows, rate), ofClass, ofLight)
			}
			n.addCell(w.count(.2*rows, rate), ofClass)
		}
	}

	w.version++
	n.Version.Name = fmt.Sprint(w.version)
	return n
}

// weakened converts a failure rate of the usual model to that of the world's model.
func (w *world) weakened(rate float64) float64 {
	rate = min(1, rate)
	return w.odds * rate / (w.odds*rate + 1 - rate)
}

func (w *world) nights(n int, c change) []Night {
	return lists.Tabulate(n, func(int) Night { return w.night(c) })
}

// pair compares two models on one night's rows. Retraining changes a third of the failures of the usual model, and
// their odds by 5 %.
func (w *world) pair() Pair {
	rate := w.weakened(.05 * w.swings("pairs", 1, 2*w.rates)[0])
	unsure := w.rows * rate * (1 - rate) / .95
	own := func() float64 { return unsure * (math.Exp(.05*w.rng.NormFloat64()) - .67) }
	both := w.poisson(w.rows*rate - .33*unsure)
	before := w.poisson(own())
	after := w.poisson(own())
	rows := max(w.rows, both+before+after)
	return Pair{Examples: rows, Rows: rows, Before: both + before, After: both + after, Squares: before + after}
}

// falseAlerts returns each rule's mean number of episodes in the nights from first to last. The limit is twice the
// usual failure rate.
func falseAlerts(d days, rows float64, first, last int) (rises, regressions, breaches float64) {
	share := func(e episode) float64 {
		if e.found < first {
			return 0
		}
		return 1 / float64(*runs)
	}
	for seed := range *runs {
		w := newWorld(d, rows, seed)
		nights := w.nights(last, change{})
		rises += lists.SumOf(findRises(Measure{}, nights), func(r *rise) float64 { return share(r.episode) })
		regressions += lists.SumOf(findRegressions(Measure{}, lists.Tabulate(last, func(int) Pair { return w.pair() })), share)
		breaches += lists.SumOf(findBreaches(resultsOf(nights), w.weakened(.1)), func(b breach) float64 { return share(b.episode) })
	}
	return rises, regressions, breaches
}

// delay returns the median night of a change on which findRises finds it, and the share of runs that do within three weeks.
func delay(d days, rows float64, history int, c change) (median int, found float64) {
	const never = 99
	delays := lists.Tabulate(*runs, func(seed int) int {
		w := newWorld(d, rows, seed)
		for _, r := range findRises(Measure{}, slices.Concat(w.nights(history, change{}), w.nights(21, c))) {
			isExcused := c.mayNameMixture && r.account.harder != nil
			if r.found >= history && !isExcused {
				found += 1 / float64(*runs)
				return r.found - history + 1
			}
		}
		return never
	})
	slices.Sort(delays)
	return delays[len(delays)/2], found
}

// tabulatedDays returns the kinds of days whose figures are logged. That takes minutes, so it needs the flag -runs.
func tabulatedDays() []days {
	if *runs == defaultRuns {
		return nil
	}
	return []days{usualDays, roughDays, weakModel, veryWeakModel, wildDays, correlatedDays}
}

// The figures of bench/SIMULATIONS.md are this test's log.
func TestFalseAlertsAndDelay(t *testing.T) {
	long.Large(t)
	doubled := change{name: "doubled", factor: 2}
	darker := change{name: "darker", darker: true}
	unexplained := change{name: "darker, unexplained", darker: true, mayNameMixture: true}
	for _, d := range tabulatedDays() {
		sizes := []float64{200, 1000}
		if d == usualDays || d == roughDays {
			sizes = []float64{20, 200, 1000, 5000}
		}
		for _, rows := range sizes {
			rises, regressions, breaches := falseAlerts(d, rows, 70, 70+365)
			a, b, c := falseAlerts(d, rows, 0, 30)
			line := fmt.Sprintf("%s, %v rows: false alerts a year %.2f + %.2f + %.2f, in the first month %.2f;",
				d.name, rows, rises, regressions, breaches, a+b+c)
			for _, c := range []change{doubled, {name: "by half", factor: 1.5}, {name: "one class", oneClass: true}, darker, unexplained} {
				median, found := delay(d, rows, 70, c)
				line += fmt.Sprintf(" %s %d (%.0f%%),", c.name, median, 100*found)
			}
			median, found := delay(d, rows, 7, doubled)
			t.Logf("%s doubled in week 2 %d (%.0f%%)", line, median, 100*found)
		}
	}

	for _, d := range []days{usualDays, weakModel, veryWeakModel, correlatedDays} {
		if rises, regressions, breaches := falseAlerts(d, 1000, 70, 70+365); rises+regressions+breaches > 3 {
			t.Errorf("%s: false alerts a year: %.2f + %.2f + %.2f", d.name, rises, regressions, breaches)
		}
		if median, _ := delay(d, 1000, 70, doubled); median > 3 {
			t.Errorf("%s: doubled failures are found on night %d", d.name, median)
		}
		if _, found := delay(d, 1000, 70, unexplained); found > .25 {
			t.Errorf("%s: a harder mixture is taken for a worse model in %.0f%% of the runs", d.name, 100*found)
		}
	}
	if rises, _, _ := falseAlerts(wildDays, 1000, 70, 70+365); rises > 3 {
		t.Errorf("%s: %.2f false rises a year", wildDays.name, rises)
	}
}
