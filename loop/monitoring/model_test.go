package monitoring

import (
	"fmt"
	"math"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"hone/internal/lists"
)

func paired(examples, before, after, squares float64) Pair {
	return Pair{examples, examples, before, after, before, squares}
}

func TestWhenAVersionIsWorse(t *testing.T) {
	same := paired(1000, 50, 50, 20)
	worse := paired(1000, 50, 100, 70)
	better := paired(1000, 100, 52, 70)
	for name, c := range map[string]struct {
		pairs []Pair
		want  []episode
	}{
		"twice the failures":         {[]Pair{{}, same, worse}, []episode{{2, 2, 0}}},
		"a weak model":               {[]Pair{{}, paired(1000, 800, 900, 150)}, []episode{{1, 1, 0}}},
		"significant, but small":     {[]Pair{{}, paired(1e5, 5000, 5500, 900)}, nil},
		"large, but not significant": {[]Pair{{}, paired(100, 3, 8, 7)}, nil},
		"large, but in one group":    {[]Pair{{}, paired(1000, 50, 100, 2500)}, nil},
		"lasts until it is repaired": {slices.Concat([]Pair{{}, worse}, times(50, same), []Pair{better}), []episode{{1, 1, 52}}},
		"ends without common rows":   {[]Pair{{}, worse, {}}, []episode{{1, 1, 2}}},
		"worse again":                {[]Pair{{}, worse, worse, better}, []episode{{1, 1, 0}, {2, 2, 3}}},
	} {
		if got := findRegressions(Measure{}, c.pairs); !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

func TestAVersionWithALargerErrorIsWorseUntilTheErrorIsBack(t *testing.T) {
	tripled := Pair{Examples: 100, Rows: 100, Before: 100, After: 300, SquaredBefore: 200, Squares: 800}
	restored := Pair{Examples: 100, Rows: 100, Before: 300, After: 100, SquaredBefore: 1800, Squares: 800}
	got := findRegressions(Measure{Metric: "error"}, []Pair{{}, tripled, restored})
	if want := []episode{{1, 1, 2}}; !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}

func TestAnAlertMayEndSoonOnlyWhilePastDaysArrive(t *testing.T) {
	const second = 1_000_000
	mayEndSoon := func(postedAt, now int64) bool {
		history := deployed(steady(10, 50), plain(300))
		history.Dated[10].PostedAt = postedAt
		return alertsOf(history)[0].MayEndSoon(now)
	}
	if !mayEndSoon(atNight(30), atNight(30)+second) {
		t.Error("an import that is 20 days behind is announced at once")
	}
	if mayEndSoon(atNight(30), atNight(30)+60*second) || mayEndSoon(atNight(11), atNight(11)+second) {
		t.Error("late labels, or yesterday's results, are not announced")
	}
}

// onFixedSet returns the records of versions that are evaluated on the same examples.
func onFixedSet(nights []Results) *Records {
	r := retrained(nights)
	for v := 1; v < len(nights); v++ {
		r.Undated[v][0].Known = nights[v]
		r.Undated[v][0].Fresh = Results{}
		pair := paired(max(nights[v-1].Rows, nights[v].Rows), nights[v-1].Loss, nights[v].Loss, nights[v-1].Loss+nights[v].Loss)
		r.Comparisons = append(r.Comparisons, Comparison{Older: r.Sealed[v-1], Newer: r.Sealed[v], Pair: pair})
	}
	return r
}

func TestAWorseVersionIsOneAlertHoweverOldItGetsC49(t *testing.T) {
	usual := lit(200, .02, .02)
	nights := slices.Concat(times(5, usual), times(1, lit(200, .7, .02)), times(100, usual))
	for _, n := range []int{6, 60, 106} {
		wantAlerts(t, alertsOf(onFixedSet(nights[:n])), "Version 6 of model net is worse than version 5: it has 156 failures "+
			"instead of 20 on the same 1000 real examples. With light=dark it fails on 70.0%, up from 2.0%.")
	}
}

func TestTrainingIsBlamedOnlyIfTheDataAllowIt(t *testing.T) {
	changes := func() []CampaignChange { return []CampaignChange{{At: atNight(10), Round: 11, Kind: "policy"}} }
	withOlderResult := retrained(steady(10, 50), plain(300))
	withOlderResult.Comparisons = []Comparison{
		{Older: withOlderResult.Sealed[9], Newer: withOlderResult.Sealed[10], Pair: paired(1000, 295, 300, 40)},
	}

	for wantEnd, history := range map[string]*Records{
		"either the model or the examples have changed. Just before, the policy changed in round 11.": retrained(steady(10, 50), plain(300)),
		"fail about as often on the same examples, so the examples have changed.":                     withOlderResult,
		"so the examples or their labels have.":                                                       deployed(steady(10, 50), plain(300)),
		"That explains the fall in accuracy.":                                                         retrained(times(10, lit(40, .4, .02)), times(1, lit(500, .4, .02))),
	} {
		a := alertsOf(history)[0]
		if text := a.Summary + new(Model).ChangeBefore(&a, changes); !strings.HasSuffix(text, wantEnd) {
			t.Errorf("%q does not end with %q", text, wantEnd)
		}
	}
}

func TestWhenALimitIsBreached(t *testing.T) {
	for name, c := range map[string]struct {
		nights []Results
		want   []episode
	}{
		"the first night":       {plain(200), []episode{{0, 0, 0}}},
		"one night just above":  {plain(45, 56, 45), nil},
		"a clear recovery":      {plain(20, 200, 20), []episode{{1, 1, 2}}},
		"a week just within it": {slices.Concat(plain(20, 90), steady(7, 49)), []episode{{1, 1, 8}}},
		"nights without rows":   {make([]Results, 2), nil},
		"two rows a night":      {times(8, uniform(2, 2)), []episode{{0, 1, 0}}},
		"the same few examples": {times(100, Results{Count: failed(2, 20), Repeated: 20}), nil},
	} {
		got := lists.Map(findBreaches(c.nights, .05), func(b breach) episode { return b.episode })
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

// limited selects all outcomes of each night for a limit.
func limited(nights []Results) []Results {
	return lists.Map(nights, func(r Results) Results {
		r.Selected = []Count{r.Count}
		return r
	})
}

func TestALimitCatchesASlowDeclineThatNoRiseShows(t *testing.T) {
	nights := lists.Tabulate(300, func(i int) Results { return uniform(50+float64(i)/8, 1000) })
	wantAlerts(t, alertsOf(deployed(limited(nights)), Limit{AtMost: .08}), "above the limit of 8.0%")
}

// erratic returns nights in which levels come and go, have from no rows to thousands, and fail at rates that jump.
func erratic(rng *rand.Rand, nights int) []Results {
	var rates, sizes [6]float64
	return limited(lists.Tabulate(nights, func(int) (r Results) {
		r.addCell(failed(0, 1))
		for cell := range rates {
			if rng.IntN(15) == 0 {
				rates[cell] = []float64{0, .01, .1, .5, 1}[rng.IntN(5)]
				sizes[cell] = []float64{0, 1, 30, 30, 2000}[rng.IntN(5)]
			}
			count := failed(math.Round(sizes[cell]*rates[cell]), sizes[cell])
			r.addCell(count, Level{"label", fmt.Sprint(cell % 3)}, Level{"light", fmt.Sprint(cell / 3)})
		}
		return r
	}))
}

var upFrom = regexp.MustCompile(`fails on ([0-9.]+)%[^%]*up from ([0-9.]+)%`)

func wantTrueFigures(t *testing.T, a *ModelAlert) {
	t.Helper()
	for _, match := range upFrom.FindAllStringSubmatch(a.Summary, -1) {
		now, _ := strconv.ParseFloat(match[1], 64)
		usual, _ := strconv.ParseFloat(match[2], 64)
		if now <= usual || now > 100 {
			t.Fatalf("this is no rise: %s", a.Summary)
		}
	}
	if strings.Contains(a.Summary, "NaN") || (!a.IsOpen() && a.Until <= a.Since) {
		t.Fatalf("%+v is malformed", a.Alert)
	}
}

func TestAFurtherNightChangesNoAlertOfThePastC49(t *testing.T) {
	kinds := []func([]Results) *Records{
		func(nights []Results) *Records { return deployed(nights) },
		func(nights []Results) *Records { return retrained(nights) },
		onFixedSet,
	}

	compared := 0
	for seed := range 18 {
		nights := erratic(rand.New(rand.NewPCG(uint64(*firstSeed+seed), 0)), 60)
		var earlier []ModelAlert
		for last := range nights {
			alerts := alertsOf(kinds[seed%3](nights[:last+1]), Limit{AtMost: .2})
			past := lists.Filter(alerts, func(a ModelAlert) bool { return a.Since < atNight(last) })
			if len(past) != len(earlier) {
				t.Fatalf("seed %d, night %d: %d alerts of the past have become %d", seed, last, len(earlier), len(past))
			}

			for _, before := range earlier {
				after, _ := lists.First(past, func(a ModelAlert) bool { return a.Key == before.Key && a.Since == before.Since })
				wasOpenUntilNow := before.IsOpen() && after.Key != "" && (after.IsOpen() || after.Until == atNight(last))
				if after.Alert != before.Alert && !wasOpenUntilNow {
					t.Fatalf("seed %d, night %d: %+v has become %+v", seed, last, before.Alert, after.Alert)
				}
				wantTrueFigures(t, &before)
				compared++
			}
			earlier = alerts
		}
	}
	if compared < 1000 {
		t.Errorf("only %d alerts were compared", compared)
	}
}
