package schedule

import (
	"slices"
	"testing"
	"time"

	"hone/loop"
)

// Of machines that can be had, those are wanted by which all is done in time at the least cost.
func TestAutoscaling(t *testing.T) {
	pool := func(hwType string, most int, price float64) Pool {
		return Pool{Pool: loop.Pool{Name: hwType, Price: price}, Type: hwType, Max: most, Slots: 1}
	}
	spot := func(p Pool, preemptions float64) Pool {
		p.Preemptions = preemptions
		return p
	}
	there := func(p Pool, count int) Pool {
		p.Current = count
		return p
	}

	// A sample takes 1 s on an H100 and 2 s on an L40S; an hour's work is 3600 samples.
	for name, c := range map[string]struct {
		samples  uint64
		deadline time.Duration // 0 without one; then it may take an hour
		pools    []Pool
		want     []int
	}{
		"the cheapest that suffice":             {36_000, 0, []Pool{pool("H100", 50, 3), pool("L40S", 50, 1)}, []int{0, 20}},
		"the fast are cheaper for what is made": {36_000, 0, []Pool{pool("H100", 50, 3), pool("L40S", 50, 2)}, []int{10, 0}},
		"where the cheap are too few, others":   {36_000, 0, []Pool{pool("H100", 50, 3), pool("L40S", 10, 1)}, []int{5, 10}},
		"a deadline needs more of them":         {36_000, 30 * time.Minute, []Pool{pool("H100", 50, 3), pool("L40S", 20, 1)}, []int{18, 20}},
		"more time needs fewer":                 {36_000, 10 * time.Hour, []Pool{pool("H100", 50, 3), pool("L40S", 50, 1)}, []int{0, 3}},
		"all, where none would be enough":       {360_000, 0, []Pool{pool("H100", 5, 3), pool("L40S", 5, 1)}, []int{5, 5}},
		"what costs nothing is as fast as can":  {36_000, 0, []Pool{pool("H100", 50, 0), pool("L40S", 50, 0)}, []int{10, 0}},
		"spot machines that last":               {36_000, 0, []Pool{pool("H100", 50, 3), spot(pool("H100", 50, 1.25), .05)}, []int{0, 10}},
		"spot machines that do not":             {36_000, 0, []Pool{pool("H100", 50, 3), spot(pool("H100", 50, 2.5), 5)}, []int{10, 0}},
		"those that are there, for a little":    {36_000, 0, []Pool{there(pool("H100", 50, 3), 10), pool("H100", 50, 2.9)}, []int{10, 0}},
		"but not for much":                      {36_000, 0, []Pool{there(pool("H100", 50, 3), 10), pool("H100", 50, 2)}, []int{0, 10}},
		"one machine for the last samples":      {20, 0, []Pool{pool("H100", 50, 3), pool("L40S", 50, 1)}, []int{0, 1}},
		"nobody where nothing is to be made":    {0, 0, []Pool{pool("H100", 50, 3)}, []int{0}},
	} {
		s := New(Options{})
		s.rates.observe("H100", "g", 1, 1000, 1)
		s.rates.observe("L40S", "g", 1, 2000, 1)

		if c.samples > 0 {
			r := run("c", 1, 0, c.samples)
			r.Generator = "g"
			s.Offer(r, start)
			terms := Terms{Remaining: c.samples}
			if c.deadline > 0 {
				terms.Deadline = start.Add(c.deadline)
			}
			s.SetTerms("c", terms, start)
		}

		if got := s.AutoscaleProblem(c.pools, time.Hour, start).Solve(); !slices.Equal(got, c.want) {
			t.Errorf("%s: %v machines, want %v", name, got, c.want)
		}
	}
}

// While the time per sample is unknown, one machine of the cheapest pool measures it.
func TestAutoscalingWithUnknownThroughput(t *testing.T) {
	s := New(Options{})
	r := run("c", 1, 0, 1e6)
	r.Generator = "g"
	s.Offer(r, start)
	pools := []Pool{{Pool: loop.Pool{Price: 3}, Type: "H100", Max: 9}, {Pool: loop.Pool{Price: 1}, Type: "L40S", Max: 9}, {Type: "T4"}}
	if got := s.AutoscaleProblem(pools, time.Hour, start).Solve(); !slices.Equal(got, []int{0, 1, 0}) {
		t.Errorf("%v machines", got)
	}
}

// As many machines do for one deadline and a later one, rather than many for the first and few then:
// each that is started costs money before it makes anything.
func TestAutoscalingIsEven(t *testing.T) {
	for _, c := range []struct {
		cheap int
		want  []int
	}{{50, []int{0, 13}}, {12, []int{1, 12}}} {
		s := New(Options{})
		s.rates.observe("H100", "g", 1, 1000, 1)
		for campaign, hours := range map[string]time.Duration{"soon": 1, "later": 10} {
			r := run(campaign, 1, 0, uint64(36_000*hours))
			r.Generator = "g"
			s.Offer(r, start)
			s.SetTerms(campaign, Terms{Remaining: r.Count, Deadline: start.Add(hours * time.Hour)}, start)
		}

		pools := []Pool{{Pool: loop.Pool{Price: 3}, Type: "H100", Max: 50}, {Pool: loop.Pool{Price: 1}, Type: "H100", Max: c.cheap}}
		if got := s.AutoscaleProblem(pools, time.Hour, start).Solve(); !slices.Equal(got, c.want) {
			t.Errorf("with %d cheap machines %v, want %v", c.cheap, got, c.want)
		}
	}
}
