package schedule

import (
	"fmt"
	"testing"
	"time"

	"hone/loop"
)

// crowd adds workers of two types, each with one GPU that is too small for two models.
func crowd(s *Schedule, count int, generators ...string) (names []string) {
	for i := range count {
		w := maker(fmt.Sprint("w", i), []string{"H100", "L40S"}[i%2], generators...)
		w.Memory, w.Needs = 80, make(map[string]loop.Need)
		for _, g := range generators {
			w.Needs[g] = loop.Need{Memory: 60}
		}
		s.Join(w, start)
		names = append(names, w.Name)
	}
	return names
}

func plan(t *testing.T, s *Schedule, now time.Time) {
	t.Helper()
	p := s.Problem(now)
	if p == nil {
		t.Fatal("there is nothing to plan")
	}
	s.ApplyPlan(p.Solve(), now)
}

// Each worker gets what its hardware is comparatively good at, and stays with the model that it has
// loaded, though another campaign comes first.
func TestPlanSuitsHardware(t *testing.T) {
	s := New(Options{})
	names := crowd(s, 20, "even", "uneven")
	for g, slower := range map[string]int64{"even": 1000, "uneven": 4000} {
		s.rates.observe("H100", g, 1, 1000, 1)
		s.rates.observe("L40S", g, 1, slower, 1)
		s.Loaded(g, 90_000)
		r := run("of "+g, 1, 0, 20_000)
		r.Generator = g
		s.Offer(r, start)
	}

	plan(t, s, start)
	for turn := range 3 {
		for i, name := range names {
			want := []string{"uneven", "even"}[i%2]
			for _, l := range s.Next(name, 1, at(float64(turn))) {
				if l.Generator != want {
					t.Errorf("%s (%s) is leased %s", name, s.workers[name].hwType, l.Generator)
				}
			}
		}
	}
}

// The plan meets the earliest deadline, regardless of the other waiting campaigns.
func TestPlanKeepsDeadlines(t *testing.T) {
	s := New(Options{})
	crowd(s, 20, "g", "h")
	for campaign, due := range map[string]float64{"soon": 1000, "later": 10_000} {
		r := run(campaign, 1, 0, 16_000) // 80 % of what all make until the first is due
		r.Generator = map[string]string{"soon": "g", "later": "h"}[campaign]
		s.Offer(r, start)
		s.SetTerms(campaign, Terms{Remaining: r.Count, Deadline: at(due)}, start)
	}

	plan(t, s, start)
	most := 0
	for _, assignments := range s.assignments {
		most += assignments["g"].target
	}
	if most < 17 {
		t.Errorf("%d of 20 workers are to make what is due soon", most)
	}
}

// A plan that is made again with what has been learned since changes little: else workers would load
// one model after another.
func TestPlanIsSteady(t *testing.T) {
	s := New(Options{})
	names := crowd(s, 40, "a", "b", "c", "d")

	each := map[string]map[string]int64{"H100": {}, "L40S": {}}
	for i, g := range []string{"a", "b", "c", "d"} {
		r := run("of "+g, 1, 0, uint64(10_000*(i+1)))
		r.Generator = g
		s.Offer(r, start)
		s.Loaded(g, 90_000)
		each["H100"][g], each["L40S"][g] = 1000, 2000+100*int64(i)
		for hwType := range each {
			s.rates.observe(hwType, g, 1, each[hwType][g], 1)
		}
	}

	plan(t, s, start)
	moves, now := 0, start
	for turn := range 20 {
		for i, name := range names {
			w := s.workers[name]
			on := w.current
			for _, l := range s.Next(name, 1, now) {
				if on != nil && l.Generator != on.gen.name {
					moves++
				}
				took := each[w.hwType][l.Generator] * int64(l.Unit.Count) * int64(90+(7*turn+3*i)%21) / 100 // more or less
				s.Staged(l.Unit, name, took, now)
				s.Done(l.Unit, now)
			}
		}

		now = now.Add(replanInterval)
		plan(t, s, now)
	}

	if moves > len(names)/4 {
		t.Errorf("%d workers had to load another model though nothing has changed", moves)
	}
}

// Work that is done in a minute is left out of a plan, and does not wait for planned work.
func TestPlanLeavesOutWhatIsSmall(t *testing.T) {
	s := New(Options{})
	names := crowd(s, 20, "g", "h", "i")
	for _, g := range []string{"g", "h"} {
		r := run("of "+g, 1, 0, 20_000)
		r.Generator = g
		s.Offer(r, start)
	}

	plan(t, s, start)
	small := run("small", 1, 0, 50)
	small.Generator = "i"
	s.Offer(small, at(1))
	plan(t, s, start.Add(minReplanInterval))
	if l := s.Next(names[0], 1, start.Add(minReplanInterval)); len(l) != 1 || l[0].Unit.Campaign != "small" {
		t.Errorf("the first who asks is leased %v", l)
	}
}

// While the first plan is being computed, no worker loads a generator that the plan may not assign to it. If no plan
// is pending, no worker waits.
func TestFirstPlanIsAwaited(t *testing.T) {
	s := New(Options{})
	crowd(s, 20, "g", "h")
	for _, g := range []string{"g", "h"} {
		if s.PlanPending(start) {
			t.Error("a plan is awaited while there is one generator to choose")
		}
		r := run("of "+g, 1, 0, 20_000)
		r.Generator = g
		s.Offer(r, start)
	}

	if !s.PlanPending(start) {
		t.Error("nobody waits for the first plan")
	}

	p := s.Problem(start)
	if !s.PlanPending(start) {
		t.Error("nobody waits while it is made")
	}
	if s.ApplyPlan(p.Solve(), start); s.PlanPending(at(1000)) {
		t.Error("a later plan is awaited, too")
	}
}

// While throughputs are unknown, workers of every type try every generator, in proportion to demand. There is no new
// plan until the first of them have delivered.
func TestPlanTriesEverything(t *testing.T) {
	s := New(Options{})
	names := crowd(s, 40, "g", "h")
	for generator, samples := range map[string]uint64{"g": 30_000, "h": 10_000} {
		r := run("of "+generator, 1, 0, samples)
		r.Generator = generator
		s.Offer(r, start)
		s.SetTerms(r.Campaign, Terms{Remaining: samples, Deadline: at(3000)}, start)
	}

	plan(t, s, start)
	makes := make(map[string]int)
	for _, name := range names {
		for _, l := range s.Next(name, 1, start) {
			makes[s.workers[name].hwType+" "+l.Generator]++
			if l.Unit.Count > 50/untriedDivisor {
				t.Errorf("%s is to make %d samples before anything is known of its type", name, l.Unit.Count)
			}
		}
	}

	for of, want := range map[string]int{"H100 g": 15, "L40S g": 15, "H100 h": 5, "L40S h": 5} {
		if makes[of] != want {
			t.Errorf("%d workers make %s, want %d of %v", makes[of], of, want, makes)
		}
	}

	if p := s.Problem(at(150)); p != nil {
		t.Error("a plan is made by guesses")
	}

	for hwType, each := range map[string]int64{"H100": 500, "L40S": 900} {
		s.rates.observe(hwType, "g", 1, each, 1)
		s.rates.observe(hwType, "h", 1, each, 1)
	}
	if p := s.Problem(at(170)); p == nil {
		t.Error("no plan is made by what is known")
	}
}

// A campaign's last samples, such as rejected ones, are too few to get a slot in the plan. The next free worker
// generates them anyway, although no worker still has their generator loaded.
func TestRemnantsAreMade(t *testing.T) {
	s := New(Options{})
	names := crowd(s, 20, "g", "h", "rare")
	for _, generator := range []string{"g", "h", "rare"} {
		s.Loaded(generator, 90_000)
		for _, hwType := range []string{"H100", "L40S"} {
			s.rates.observe(hwType, generator, 1, 1000, 1)
		}
		r := run("of "+generator, 1, 0, map[string]uint64{"g": 200_000, "h": 200_000, "rare": 12}[generator])
		r.Generator = generator
		s.Offer(r, start)
		s.SetTerms(r.Campaign, Terms{Remaining: r.Count, Deadline: at(30_000)}, start)
	}

	plan(t, s, start)
	for _, name := range names {
		for _, l := range s.Next(name, 1, start) {
			if l.Generator == "rare" {
				return
			}
		}
	}
	t.Error("12 samples wait while all make 400,000 others")
}

// A deadline that the workers of its generator are behind with comes first among what these make, though
// the whole fleet could keep it easily.
func TestLateAmongThoseOfItsGenerator(t *testing.T) {
	s := New(Options{})
	names := crowd(s, 20, "g", "h")
	for campaign, samples := range map[string]uint64{"due": 12_000, "other": 1000, "large": 100_000} {
		r := run(campaign, 1, 0, samples)
		r.Generator = map[string]string{"due": "g", "other": "g", "large": "h"}[campaign]
		s.Loaded(r.Generator, 90_000)
		for _, hwType := range []string{"H100", "L40S"} {
			s.rates.observe(hwType, r.Generator, 1, 1000, 1)
		}

		s.Offer(r, start)
		terms := Terms{Remaining: samples}
		if campaign == "due" {
			terms.Deadline = at(2000)
		}
		s.SetTerms(campaign, terms, start)
	}

	plan(t, s, start)
	first := func(now time.Time) (campaign string) {
		for _, name := range names {
			for _, l := range s.Next(name, 1, now) {
				if s.Failed(l.Unit, name, now); l.Generator == "g" {
					return l.Unit.Campaign
				}
			}
		}
		return ""
	}
	if got := first(start); got != "other" {
		t.Errorf("at first %q is made by g, want the smaller one", got)
	}
	if got := first(at(1000)); got != "due" {
		t.Errorf("when half of the time is over %q is made by g, want what is due", got)
	}
}
