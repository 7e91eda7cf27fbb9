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

var (
	runs      = flag.Int("runs", 8, "the number of simulated years of each kind")
	firstSeed = flag.Int("first-seed", 0, "the seed of the first")
)

// days describes how failure rates and shares swing: the standard deviation of a day's effect on their logarithms, and
// its correlation with that of the day before.
type days struct {
	name                      string
	rates, shares, persistent float64
	heavyTails                bool
}

var (
	usualDays = days{"usual", .1, .2, .3, false}
	roughDays = days{"rough", .2, .35, .6, true}
)

// world simulates ten classes in three kinds of light, which is known for 80 % of the rows. About 5 % fail, and thrice
// as many in the dark as by day.
type world struct {
	days
	rows    float64
	rng     *rand.Rand
	effects map[string]float64
}

func newWorld(d days, rows float64, seed int) *world {
	return &world{d, rows, rand.New(rand.NewPCG(uint64(*firstSeed+seed), uint64(rows))), map[string]float64{}}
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
	return Count{failures + w.poisson(rows*(1-rate)), failures}
}

// change is what differs from the usual night. The zero value changes nothing.
type change struct {
	name string
	// factor multiplies all failure rates.
	factor float64
	// oneClass fails in 30 % of a class with 6 % of the rows. darker has 50 % of the rows in the dark, and not 20 %.
	oneClass, darker bool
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

	n := Night{Levels: make([]LevelCount, 13)}
	for class := range classes {
		for light, rate := range []float64{.1, .045, .033} {
			rate *= .5 * math.Pow(3.6, float64((class*7+4)%10)/9) * everywhere * byClass[class] * byLight[light]
			if c.oneClass && class == 8 {
				rate = .3
			}

			rows := w.rows * classes[class] * lights[light]
			known := w.count(.8*rows, rate)
			all := known.Plus(w.count(.2*rows, rate))
			n.Count = n.Plus(all)
			n.Levels[class] = LevelCount{Level{"class", fmt.Sprint(class)}, n.Levels[class].Plus(all)}
			n.Levels[10+light] = LevelCount{Level{"light", fmt.Sprint(light)}, n.Levels[10+light].Plus(known)}
		}
	}
	n.Levels = lists.Filter(n.Levels, func(l LevelCount) bool { return l.Rows > 0 })
	return n
}

func (w *world) nights(n int, c change) []Night {
	return lists.Tabulate(n, func(int) Night { return w.night(c) })
}

// pair compares two models on one night's rows. Retraining changes a third of the failures, and their number by 5 %.
func (w *world) pair(factor float64) Pair {
	failures := .05 * w.rows * w.swings("pairs", 1, 2*w.rates)[0]
	own := func() float64 { return failures * (math.Exp(.05*w.rng.NormFloat64()) - .67) }
	both := w.poisson(.67 * failures)
	before := w.poisson(own())
	after := w.poisson(own() + failures*(factor-1))
	return Pair{Examples: w.rows, Before: both + before, After: both + after, Squares: before + after}
}

// falseAlerts returns each rule's mean number of episodes in the nights from first to last. The limit is twice the
// usual failure rate.
func falseAlerts(d days, rows float64, first, last int) (rises, regressions, breaches float64) {
	share := func(e Episode) float64 {
		if e.Found < first {
			return 0
		}
		return 1 / float64(*runs)
	}
	for seed := range *runs {
		w := newWorld(d, rows, seed)
		nights := w.nights(last, change{})
		rises += lists.SumOf(Rises(nights), func(r Rise) float64 { return share(r.Episode) })
		regressions += lists.SumOf(Regressions(lists.Tabulate(last, func(int) Pair { return w.pair(1) })), share)
		breaches += lists.SumOf(Breaches(nights, .1), func(b Breach) float64 { return share(b.Episode) })
	}
	return rises, regressions, breaches
}

// delay returns the median night of a change on which Rises finds it, and the share of runs that do within three weeks.
func delay(d days, rows float64, history int, c change) (median int, found float64) {
	const never = 99
	delays := lists.Tabulate(*runs, func(seed int) int {
		w := newWorld(d, rows, seed)
		for _, r := range Rises(slices.Concat(w.nights(history, change{}), w.nights(21, c))) {
			if r.Found >= history {
				found += 1 / float64(*runs)
				return r.Found - history + 1
			}
		}
		return never
	})
	slices.Sort(delays)
	return delays[len(delays)/2], found
}

// The figures of bench/SIMULATIONS.md are this test's log.
func TestFalseAlertsAndDelay(t *testing.T) {
	long.Medium(t)
	doubled := change{name: "doubled", factor: 2}
	darker := change{name: "darker", darker: true}
	for _, d := range []days{usualDays, roughDays} {
		for _, rows := range []float64{20, 200, 1000, 5000} {
			rises, regressions, breaches := falseAlerts(d, rows, 70, 70+365)
			a, b, c := falseAlerts(d, rows, 0, 30)
			line := fmt.Sprintf("%s, %v rows: false alerts a year %.2f + %.2f + %.2f, in the first month %.2f;",
				d.name, rows, rises, regressions, breaches, a+b+c)
			for _, c := range []change{doubled, {name: "by half", factor: 1.5}, {name: "one class", oneClass: true}, darker} {
				median, found := delay(d, rows, 70, c)
				line += fmt.Sprintf(" %s %d (%.0f%%),", c.name, median, 100*found)
			}
			median, found := delay(d, rows, 7, doubled)
			t.Logf("%s doubled in week 2 %d (%.0f%%)", line, median, 100*found)
		}
	}

	if rises, regressions, breaches := falseAlerts(usualDays, 1000, 70, 70+365); rises+regressions+breaches > 3 {
		t.Errorf("false alerts a year: %.2f + %.2f + %.2f", rises, regressions, breaches)
	}
	if median, _ := delay(usualDays, 1000, 70, doubled); median > 3 {
		t.Errorf("doubled failures are found on night %d", median)
	}
	if _, found := delay(usualDays, 1000, 70, darker); found > .25 {
		t.Errorf("a harder mixture is taken for a worse model in %.0f%% of the runs", 100*found)
	}
}
