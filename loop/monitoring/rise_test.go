package monitoring

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"hone/internal/lists"
)

var (
	inDark = Level{"light", "dark"}
	byDay  = Level{"light", "day"}
	rare   = Level{"label", "rare"}
	common = Level{"label", "common"}
)

// plain returns nights of 1,000 rows with these numbers of failures.
func plain(failures ...float64) []Results {
	return lists.Map(failures, func(k float64) Results { return uniform(k, 1000) })
}

func steady(nights int, failures float64) []Results { return times(nights, uniform(failures, 1000)) }

// lit returns a night of 1,000 rows, of which some are dark. Three factors say so.
func lit(darkRows, darkRate, dayRate float64) (r Results) {
	r.addCell(failed(darkRows*darkRate, darkRows), inDark, Level{"shift", "night"}, Level{"gain", "high"})
	r.addCell(failed((1000-darkRows)*dayRate, 1000-darkRows), byDay, Level{"shift", "day"}, Level{"gain", "low"})
	return r
}

// withRare returns a night with the failures of a class of 30 rows, and of the other 3,000 rows.
func withRare(failures, others float64) (r Results) {
	r.addCell(failed(failures, 30), rare)
	r.addCell(failed(others, 3000), common)
	return r
}

func episodesOf(alerts []ModelAlert) []episode {
	return lists.Map(alerts, func(a ModelAlert) episode { return a.episode })
}

func TestWhenARiseBeginsAndEnds(t *testing.T) {
	month := steady(30, 50)
	clips := func(failures float64) Results { return Results{Count: failed(failures, 1000), DesignEffect: 50} }
	week := slices.Concat(steady(5, 50), steady(2, 150))
	for name, c := range map[string]struct {
		history *Records
		want    []episode
	}{
		"no nights":                          {retrained(), nil},
		"no failures":                        {retrained(plain(0, 0, 0, 0)), nil},
		"a few failures after none":          {retrained(plain(0, 0, 0, 2, 1, 3)), nil},
		"many failures after none":           {retrained(plain(0, 0, 0, 100)), []episode{{3, 3, 0}}},
		"every row fails":                    {retrained(steady(4, 1000)), nil},
		"a gross regression on night two":    {retrained(plain(20, 200)), []episode{{1, 1, 0}}},
		"one good night ends that":           {retrained(plain(20, 20, 20, 156, 20)), []episode{{3, 3, 4}}},
		"the first rows of today do not":     {deployed(month, steady(3, 200), times(1, uniform(0, 100))), []episode{{30, 30, 0}}},
		"a partial recovery does not":        {retrained(plain(20, 20, 20, 200), steady(40, 70)), []episode{{3, 3, 0}}},
		"a second regression is found too":   {retrained(month, plain(300, 50, 50, 250)), []episode{{30, 30, 31}, {33, 33, 0}}},
		"a further step is a further alert":  {retrained(month, plain(130, 130, 130, 500, 130)), []episode{{30, 30, 0}, {33, 33, 34}}},
		"a swing before it is not its onset": {retrained(month, plain(65, 200)), []episode{{31, 31, 0}}},
		"a rise by a fifth is too small":     {retrained(month, steady(30, 60)), nil},
		"a lasting loss stays open":          {retrained(month, steady(400, 150)), []episode{{30, 30, 0}}},
		"a weak model gets weaker":           {retrained(steady(30, 500), steady(8, 620)), []episode{{30, 30, 0}}},
		"a model that learns":                {retrained(plain(500, 300, 200, 120, 80, 60, 50, 50, 50)), nil},
		"and then relapses":                  {retrained(plain(500, 300, 200, 120, 80), steady(5, 50), plain(200)), []episode{{10, 10, 0}}},
		"one lucky night is not the usual":   {retrained(month, plain(0, 50, 50, 50)), nil},
		"nor are two easy weeks":             {deployed(steady(20, 200), steady(14, 30), steady(10, 200)), nil},
		"but two easy months are":            {deployed(steady(20, 200), steady(60, 30), plain(200)), []episode{{80, 80, 0}}},
		"only the first bad weekend alerts":  {deployed(slices.Repeat(week, 8)), []episode{{5, 5, 7}}},
		"a slightly harder mixture":          {retrained(times(30, lit(200, .12, .02)), times(40, lit(500, .12, .02))), nil},
		"an easier mixture":                  {retrained(times(10, lit(500, .12, .02)), times(10, lit(200, .12, .02))), nil},
		"an easier one hides no regression":  {retrained(times(30, lit(500, .2, .02)), times(1, lit(100, .5, .06))), []episode{{30, 30, 0}}},
		"five labels a night":                {retrained(times(30, uniform(.3, 5)), times(7, uniform(3.6, 5))), []episode{{30, 31, 0}}},
		"one failed clip is one failure":     {retrained(times(3, clips(0)), times(1, clips(50))), nil},
	} {
		if got := episodesOf(alertsOf(c.history)); !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

func TestWhatTheAlertsOfARiseSay(t *testing.T) {
	usual := times(30, withRare(1, 150))
	lost := times(3, withRare(20, 150))
	var onlyCommon Results
	onlyCommon.addCell(failed(150, 3000), common)
	detections := func(spurious float64) Results {
		r := Results{HasFalseDetections: true}
		r.addCell(failed(20, 200), common)
		r.addCell(failed(spurious, spurious), Level{ClassFactor, "none"})
		return r
	}
	combined := func(inPair, others float64) (r Results) {
		r.addCell(failed(50*inPair, 50), rare, inDark)
		r.addCell(failed(400*others, 400), rare, byDay)
		r.addCell(failed(400*others, 400), common, inDark)
		r.addCell(failed(150*others, 150), common, byDay)
		return r
	}

	for name, c := range map[string]struct {
		history *Records
		want    []string
	}{
		"a rare class": {retrained(usual, lost), []string{
			"Since version 31, model net fails on 66.7% (60 of 90) of the real examples with label=rare, up from 3.3%.",
		}},
		"a weak class":                {retrained(times(10, withRare(16, 150)), times(10, withRare(30, 150))), []string{"label=rare, up from 53.3%"}},
		"a relapse":                   {retrained(usual, lost, usual, lost), []string{"label=rare", "label=rare had recovered"}},
		"a new class":                 {retrained(times(20, onlyCommon), lost), []string{"label=rare, which is new; the other examples had 5.0%"}},
		"a new class like the others": {retrained(times(20, onlyCommon), times(30, withRare(2, 150))), nil},
		"a pair, while the rest improves": {retrained(times(20, combined(.02, .08)), times(5, combined(.5, .03))), []string{
			"with label=rare ∧ light=dark, up from 2.0%",
		}},
		"one event in several factors": {retrained(times(30, lit(200, .03, .03)), times(40, lit(200, .6, .03))), []string{
			"up from 3.0%. With light=dark it fails on 60.0%, up from 3.0%. No earlier version",
		}},
		"a class that outlasts a rise of all": {retrained(usual, times(2, withRare(20, 1000)), lost), []string{
			"of the real examples, up", "with label=rare",
		}},
		"a class that is lost during a rise of all": {retrained(usual, times(20, withRare(3, 450)), times(3, withRare(28, 450))), []string{
			"of the real examples, up", "with label=rare",
		}},
		"a much harder mixture": {deployed(times(10, lit(40, .4, .02)), times(3, lit(500, .4, .02))), []string{
			"the share of light=dark has grown from 4.0% to 50.0%. That explains the fall in accuracy.",
		}},
		"a harder mixture and a worse model": {retrained(times(10, lit(200, .12, .02)), times(3, lit(500, .24, .04))), []string{
			"up from 4.0%. The mixture of examples has become harder, which alone would give 7.0%",
		}},
		"a factor that comes with the rise": {retrained(steady(10, 38), times(15, lit(300, .4, .038))), []string{
			"With light=dark, which is new, it fails on 40.0%.",
		}},
		"a weak model with a short history": {deployed(times(4, uniform(100, 200)), times(20, uniform(124, 200))), []string{"up from 50.0%"}},
		"false detections are no mixture":   {deployed(times(20, detections(10)), times(3, detections(80))), []string{"up from 14.3%. The model has not"}},
		"an unchanged model":                {deployed(steady(10, 50), plain(300)), []string{"The model has not changed"}},
	} {
		t.Run(name, func(t *testing.T) { wantAlerts(t, alertsOf(c.history), c.want...) })
	}
}

func TestTheAlertOfAClassThatNoLongerOccursEnds(t *testing.T) {
	alerts := alertsOf(deployed(times(30, withRare(1, 150)), times(3, withRare(20, 150)), times(20, uniform(150, 3000))))
	if got, want := episodesOf(alerts), []episode{{30, 30, 46}}; !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}

func TestTheReturnFromEasyDaysIsRarelyTakenForARise(t *testing.T) {
	alerts := 0
	for seed := range 100 {
		w := newWorld(usualDays, 300, seed)
		rates := slices.Concat(times(20, .2), times(3+seed%10, .03), times(10, .2))
		alerts += len(alertsOf(deployed(lists.Map(rates, func(rate float64) (r Results) {
			r.addCell(w.count(60, rate), inDark)
			r.addCell(w.count(240, rate), byDay)
			return r
		}))))
	}
	if alerts > 5 {
		t.Errorf("%d alerts in 100 histories", alerts)
	}
}

func TestFramesOfOneSceneRaiseFewAlertsWithoutAGroup(t *testing.T) {
	alerts := 0
	for seed := range uint64(20) {
		rng := rand.New(rand.NewPCG(seed, 1))
		alerts += len(alertsOf(retrained(lists.Tabulate(50, func(int) (r Results) {
			for range 20 {
				r.addCell(failed(float64(10*(rng.IntN(4)/3)), 10), Level{"label", fmt.Sprint(rng.IntN(30))})
			}
			return r
		}))))
	}
	if alerts > 5 {
		t.Errorf("%d alerts in 1,000 unchanged nights", alerts)
	}
}

func TestAnExampleCountsOnceHoweverManyNightsHaveIt(t *testing.T) {
	growing := []Evaluation{{Fresh: uniform(80, 800)}}
	for _, fresh := range slices.Concat(times(20, uniform(.5, 5)), times(7, uniform(4, 5))) {
		last := growing[len(growing)-1]
		growing = append(growing, Evaluation{Known: last.Known.Plus(last.Fresh), Fresh: fresh})
	}
	wantAlerts(t, alertsOf(undated(eachAlone(growing))), "80.0% (28 of 35) of the newly added real examples, up from 10.0%")

	fixed := func(failures float64) *Records {
		first := []Evaluation{{Fresh: withRare(1, 150)}}
		later := slices.Concat(times(20, Evaluation{Known: withRare(1, 150)}), times(40, Evaluation{Known: withRare(failures, 150)}))
		return undated(eachAlone(slices.Concat(first, later)))
	}
	wantAlerts(t, alertsOf(fixed(4)))
	wantAlerts(t, alertsOf(fixed(25)), "83.3% (25 of 30) of the real examples with label=rare")
}

func TestTheMeanOfAMetricIsWatched(t *testing.T) {
	for name, c := range map[string]struct {
		Measure
		rows          int
		before, after float64
		noise         func(*rand.Rand) float64
		want          string
	}{
		"Dice":              {Measure{"dice", true, false}, 200, .88, .75, func(r *rand.Rand) float64 { return 1 + .1*r.NormFloat64() }, "down from 0.8"},
		"an absolute error": {Measure{"error", false, false}, 50, 2.5, 5, (*rand.Rand).ExpFloat64, "up from 2."},
		"a trainer's total": {Measure{"map", true, true}, 1, .65, .5, func(r *rand.Rand) float64 { return 1 + .03*r.NormFloat64() }, "down from 0.6"},
	} {
		t.Run(name, func(t *testing.T) {
			rng := rand.New(rand.NewPCG(1, 2))
			history := func(before, after float64) *Records {
				return undated(lists.Map(slices.Concat(times(100, before), times(3, after)), func(mean float64) []Evaluation {
					e := Evaluation{Stream: Stream{Measure: c.Measure}}
					for range c.rows {
						loss := c.value(mean * c.noise(rng))
						e.Fresh.Count = e.Fresh.Count.Plus(Count{1, loss, loss * loss})
					}
					return []Evaluation{e}
				}))
			}
			wantAlerts(t, alertsOf(history(c.before, c.after)), c.want)
			wantAlerts(t, alertsOf(history(c.after, c.before)))
		})
	}
}

// measured returns the records of a deployed version's results in a metric.
func measured(m Measure, days ...[]Results) *Records {
	r := deployed(days...)
	for i := range r.Dated {
		r.Dated[i].Measure = m
	}
	return r
}

func TestOneExtremeValueHidesNoLaterRise(t *testing.T) {
	usual := times(10, Results{Count: Count{100, 100, 200}})
	extreme := times(1, Results{Count: Count{100, 1e4, 1e8}})
	tripled := times(2, Results{Count: Count{100, 300, 1800}})
	wantAlerts(t, alertsOf(measured(Measure{Metric: "error"}, usual, extreme, usual, tripled)), "has 3 as its mean error on the real examples, up from 1.")
}

func TestTheFallOfATotalNamesItsClass(t *testing.T) {
	totals := func(ofRare float64) (r Results) {
		r.addCell(Count{1, -.7, .49}, common)
		r.addCell(Count{1, -ofRare, ofRare * ofRare}, rare)
		r.Cells = nil
		return r
	}
	history := measured(Measure{"map", true, true}, times(10, totals(.7)), times(2, totals(.3)))
	wantAlerts(t, alertsOf(history), "With label=rare the map is 0.3, down from 0.7.")
}

func TestTwoMetricsShareAnAlertOnlyForTheSameExamples(t *testing.T) {
	errors := func(dark, day float64) (r Results) {
		r.addCell(Count{200, 200 * dark, 200 * (dark*dark + 1)}, Level{"light", "dark"})
		r.addCell(Count{200, 200 * day, 200 * (day*day + 1)}, Level{"light", "day"})
		return r
	}
	alertsWith := func(second Results) int {
		r := measured(Measure{Metric: "first"}, times(20, errors(2, 2)), times(5, errors(6, 2)))
		r.Dated = append(r.Dated, measured(Measure{Metric: "second"}, times(21, errors(2, 2)), times(4, second)).Dated...)
		return len(alertsOf(r))
	}
	if same, other := alertsWith(errors(6, 2)), alertsWith(errors(2, 6)); same != 1 || other != 2 {
		t.Errorf("%d alerts for losses in the same examples, and %d for losses in others", same, other)
	}
}
