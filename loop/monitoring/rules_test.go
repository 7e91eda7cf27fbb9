package monitoring

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"hone/internal/lists"
)

var (
	dark = Level{"light", "dark"}
	day  = Level{"light", "day"}
	rare = Level{"class", "rare"}
)

// plain returns nights of 1,000 rows with these numbers of failures.
func plain(failures ...float64) []Night {
	return lists.Map(failures, func(k float64) Night { return Night{Count: Count{1000, k}} })
}

func repeated(n int, night Night) []Night { return slices.Repeat([]Night{night}, n) }

// lit returns a night of 1,000 rows, of which some are dark.
func lit(darkRows, darkRate, dayRate float64) Night {
	inDark, byDay := Count{darkRows, darkRows * darkRate}, Count{1000 - darkRows, (1000 - darkRows) * dayRate}
	return Night{Count: inDark.Plus(byDay), Levels: []LevelCount{{dark, inDark}, {day, byDay}}}
}

// withRare returns a night in which a class of 30 rows has some failures, and the other rows have 50.
func withRare(failures float64) Night {
	return Night{Count: Count{1000, 50 + failures}, Levels: []LevelCount{{rare, Count{30, failures}}}}
}

func episodesOf(rises []Rise) []Episode {
	return lists.Map(rises, func(r Rise) Episode { return r.Episode })
}

func TestRises(t *testing.T) {
	month := repeated(30, plain(50)[0])
	for name, c := range map[string]struct {
		nights []Night
		want   []Episode
	}{
		"no nights":                          {nil, nil},
		"no failures":                        {plain(0, 0, 0, 0), nil},
		"a few failures after none":          {plain(0, 0, 0, 2, 1, 3), nil},
		"many failures after none":           {plain(0, 0, 0, 100), []Episode{{3, 3, 0}}},
		"every row fails":                    {plain(1000, 1000, 1000, 1000), nil},
		"a gross regression on night four":   {plain(20, 20, 20, 200), []Episode{{3, 3, 0}}},
		"one good night ends that":           {plain(20, 20, 20, 200, 22), []Episode{{3, 3, 4}}},
		"a partial recovery does not":        {plain(20, 20, 20, 200, 70, 70, 70), []Episode{{3, 3, 0}}},
		"a second regression is found too":   {plain(20, 20, 20, 200, 20, 20, 150), []Episode{{3, 3, 4}, {6, 6, 0}}},
		"so is a further step":               {slices.Concat(month, plain(130, 130, 130, 500)), []Episode{{30, 30, 33}, {33, 33, 0}}},
		"a swing before it is not its onset": {slices.Concat(month, plain(65, 200)), []Episode{{31, 31, 0}}},
		"a rise by a fifth is too small":     {slices.Concat(month, repeated(30, plain(60)[0])), nil},
		"a lasting rise becomes usual":       {slices.Concat(month, repeated(60, plain(150)[0])), []Episode{{30, 30, 58}}},
		"a model that learns":                {plain(500, 300, 200, 120, 80, 60, 50, 50, 50), nil},
		"and then relapses":                  {plain(500, 300, 200, 120, 80, 50, 50, 50, 50, 50, 200), []Episode{{10, 10, 0}}},
		"one lucky night is not the usual":   {slices.Concat(month, plain(0, 50, 50, 50)), nil},
		"a harder mixture":                   {slices.Concat(repeated(30, lit(100, .2, .02)), repeated(30, lit(700, .2, .02))), nil},
		"an easier one hides no regression":  {slices.Concat(repeated(30, lit(500, .2, .02)), repeated(1, lit(100, .6, .12))), []Episode{{30, 30, 0}}},
		"few rows are pooled": {
			slices.Concat(repeated(100, Night{Count: Count{10, 1}}), repeated(10, Night{Count: Count{10, 6}})), []Episode{{100, 109, 0}},
		},
		"one failed clip is one failure": {
			slices.Concat(repeated(3, Night{Count{1000, 0}, 50, nil}), repeated(1, Night{Count{1000, 50}, 50, nil})), nil,
		},
	} {
		if got := episodesOf(Rises(c.nights)); !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

func TestARiseInARareClassIsFoundAndNamed(t *testing.T) {
	rises := Rises(slices.Concat(repeated(30, withRare(1)), repeated(3, withRare(14)), repeated(5, withRare(1)), repeated(3, withRare(14))))
	if len(rises) != 2 || rises[0].Level != rare || rises[0].IsOpen() || rises[0].WasRepaired || !rises[1].WasRepaired {
		t.Fatalf("%+v, want an ended rise of the class, and its relapse", rises)
	}
}

func TestOneEventIsOneRise(t *testing.T) {
	rises := Rises(slices.Concat(repeated(30, lit(200, .03, .03)), repeated(40, lit(200, .6, .03))))
	if len(rises) != 1 || rises[0].Level != (Level{}) || rises[0].Worst == nil || rises[0].Worst.Level != dark {
		t.Fatalf("%+v, want one rise of all examples that names the dark ones", rises)
	}
}

func TestAClassThatOutlastsARiseOfAllExamplesGetsItsOwn(t *testing.T) {
	everything := Night{Count: Count{1000, 400}, Levels: withRare(20).Levels}
	usual := Night{Count: Count{1000, 52}, Levels: withRare(20).Levels}
	rises := Rises(slices.Concat(repeated(30, withRare(1)), repeated(2, everything), repeated(2, usual)))
	if len(rises) != 2 || rises[0].IsOpen() || rises[1].Level != rare || !rises[1].IsOpen() {
		t.Fatalf("%+v", rises)
	}
}

func TestRegressions(t *testing.T) {
	same, worse, better := Pair{1000, 50, 50, 20}, Pair{1000, 50, 100, 70}, Pair{1000, 100, 52, 70}
	for name, c := range map[string]struct {
		pairs []Pair
		want  []Episode
	}{
		"twice the failures":         {[]Pair{{}, same, worse}, []Episode{{2, 2, 0}}},
		"significant, but small":     {[]Pair{{}, {1e5, 5000, 5500, 900}}, nil},
		"large, but not significant": {[]Pair{{}, {100, 3, 8, 7}}, nil},
		"large, but in one group":    {[]Pair{{}, {1000, 50, 100, 2500}}, nil},
		"lasts until it is repaired": {[]Pair{{}, worse, same, same, better}, []Episode{{1, 1, 4}}},
		"ends without common rows":   {[]Pair{{}, worse, {}}, []Episode{{1, 1, 2}}},
		"worse again":                {[]Pair{{}, worse, worse}, []Episode{{1, 1, 2}, {2, 2, 0}}},
	} {
		if got := Regressions(c.pairs); !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

func TestALimitCatchesASlowDeclineThatNoRiseShows(t *testing.T) {
	nights := lists.Tabulate(200, func(i int) Night { return plain(50 + float64(i)/4)[0] })
	breaches := Breaches(nights, .08) // passed on night 120
	if len(breaches) != 1 || breaches[0].Found < 120 || breaches[0].Found > 160 || len(Rises(nights)) > 0 {
		t.Errorf("breaches %+v, rises %+v", breaches, Rises(nights))
	}
}

func TestBreaches(t *testing.T) {
	for name, c := range map[string]struct {
		nights []Night
		want   []Episode
	}{
		"the first night":       {plain(200), []Episode{{0, 0, 0}}},
		"one night just above":  {plain(45, 56, 45), nil},
		"a clear recovery":      {plain(20, 200, 20), []Episode{{1, 1, 2}}},
		"a week just within it": {plain(20, 90, 49, 49, 49, 49, 49, 49, 49), []Episode{{1, 1, 8}}},
		"nights without rows":   {[]Night{{}, {}}, nil},
		"two rows a night":      {repeated(8, Night{Count: Count{2, 2}}), []Episode{{0, 7, 0}}},
	} {
		got := lists.Map(Breaches(c.nights, .05), func(b Breach) Episode { return b.Episode })
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

func TestSinceNightExplainsAHarderMixture(t *testing.T) {
	e := SinceNight(slices.Concat(repeated(10, lit(100, .2, .02)), repeated(3, lit(700, .2, .02))), 10)
	if e.Usual > .3*e.Failures || e.Expected < .95*e.Failures || e.Expected > 1.05*e.Failures {
		t.Errorf("%+v", e)
	}
}

func TestARiseOfAllExamplesReplacesThatOfALevel(t *testing.T) {
	everything := Night{Count: Count{1000, 400}, Levels: withRare(14).Levels}
	rises := Rises(slices.Concat(repeated(30, withRare(1)), repeated(3, withRare(14)), repeated(2, everything)))
	if len(rises) != 2 || rises[0].Level != rare || rises[0].End != 33 || !rises[1].IsOpen() {
		t.Fatalf("%+v", rises)
	}
}

func TestAnEvenRiseBlamesNoLevelAndCountsNoGoodNight(t *testing.T) {
	rises := Rises(slices.Concat(repeated(6, lit(200, .03, .03)), repeated(2, lit(200, .03, .045)), repeated(1, lit(200, .3, .3))))
	if len(rises) != 1 || rises[0].Level != (Level{}) || rises[0].Worst != nil || rises[0].Count != (Count{1000, 300}) {
		t.Fatalf("%+v", rises)
	}
}

func TestANewClassIsComparedWithTheOthers(t *testing.T) {
	common := LevelCount{Level{"class", "common"}, Count{1000, 100}}
	with := func(failures float64) Night {
		return Night{Count: Count{1015, 100 + failures}, Levels: []LevelCount{common, {rare, Count{15, failures}}}}
	}
	before := repeated(20, Night{Count: common.Count, Levels: []LevelCount{common}})

	if rises := Rises(slices.Concat(before, repeated(6, with(15)))); len(rises) != 1 || rises[0].Level != rare || !rises[0].IsNew {
		t.Errorf("a class that always fails: %+v", rises)
	}
	if rises := Rises(slices.Concat(before, repeated(30, with(2)))); len(rises) > 0 {
		t.Errorf("a class like the others: %+v", rises)
	}
}

func TestAnAddedFactor(t *testing.T) {
	before := repeated(10, plain(38)[0])
	if rises := Rises(slices.Concat(before, repeated(3, lit(100, .2, .02)), repeated(10, lit(600, .2, .02)))); len(rises) > 0 {
		t.Errorf("its shares explain a later rise: %+v", rises)
	}

	rises := Rises(slices.Concat(before, repeated(15, lit(300, .4, .038))))
	if len(rises) != 1 || !rises[0].IsOpen() || rises[0].Worst == nil || rises[0].Worst.Level != dark || !rises[0].IsNew {
		t.Errorf("it is named as the cause of a rise that began with it: %+v", rises)
	}
}

func TestARelapseOfALevelIsToldFromThatOfAModelThatHadLearned(t *testing.T) {
	later := slices.Concat(repeated(12, lit(200, .03, .03)), repeated(2, lit(200, .5, .03)))
	for first, want := range map[*Night]bool{new(lit(200, .3, .03)): true, new(lit(200, .3, .3)): false} {
		rises := Rises(slices.Concat(repeated(3, *first), later))
		if len(rises) != 1 || rises[0].WasRepaired != want {
			t.Errorf("after %+v: %+v", first, rises)
		}
	}
}

func TestTheOnsetIsFoundWithinAPool(t *testing.T) {
	rises := Rises(slices.Concat(repeated(54, Night{Count: Count{10, .2}}), repeated(5, Night{Count: Count{10, 8}})))
	if len(rises) != 1 || rises[0].Onset != 54 || rises[0].Count != (Count{50, 40}) {
		t.Errorf("%+v", rises)
	}
}

// Levels come and go, nights have from no rows to thousands, and failure rates jump.
func TestEpisodesOfAnyHistoryAreWellFormed(t *testing.T) {
	for seed := range uint64(300) {
		rng := rand.New(rand.NewPCG(seed, 0))
		rates, sizes := make([]float64, 5), make([]float64, 5)
		nights := lists.Tabulate(rng.IntN(120), func(int) (n Night) {
			for level := range rates {
				if rng.IntN(8) == 0 {
					rates[level] = []float64{0, .01, .1, .5, 1}[rng.IntN(5)]
					sizes[level] = []float64{0, 0, 1, 30, 2000}[rng.IntN(5)]
				}
				if c := (Count{sizes[level], math.Round(sizes[level] * rates[level])}); c.Rows > 0 {
					n.Count = n.Plus(c)
					n.Levels = append(n.Levels, LevelCount{Level{"class", fmt.Sprint(level)}, c})
				}
			}
			return n
		})

		episodes := lists.Map(Breaches(nights, .2), func(b Breach) Episode { return b.Episode })
		for _, r := range Rises(nights) {
			episodes = append(episodes, r.Episode)
			if !(r.Rows > 0 && r.Failures <= r.Rows && r.Expected > 0 && r.Usual >= 0) {
				t.Fatalf("seed %d: %+v", seed, r)
			}
		}
		for _, e := range episodes {
			if e.Onset > e.Found || e.Found >= len(nights) || e.End >= len(nights) || (!e.IsOpen() && e.End <= e.Found) {
				t.Fatalf("seed %d: %+v of %d nights", seed, e, len(nights))
			}
		}
	}
}
