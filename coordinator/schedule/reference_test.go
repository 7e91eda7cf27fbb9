package schedule

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"hone/loop"
)

// twin is the stupid version: it knows of every single index by which lease it
// is in flight, and is told what was leased and what expired.
type twin struct {
	at     map[spot]*grant // nil: pending
	leases map[hold]*grant
	joined map[string]bool
}

type spot struct {
	place   Place
	attempt int
	index   uint64
}

// hold is a unit and who makes it; "" once it is staged.
type hold struct {
	unit   loop.Unit
	worker string
}

type grant struct {
	hold
	staged string // by whom
	// overtakes marks speculative execution: another worker is also generating it.
	overtakes bool
}

// back makes what is left of a lease pending, and reports whether there was any.
func (w *twin) back(g *grant) (any bool) {
	w.each(g.unit, func(p spot) {
		if w.at[p] == g {
			w.at[p], any = nil, true
		}
	})
	delete(w.leases, g.hold)
	return any
}

// of are the leases of a worker, in a fixed order.
func (w *twin) of(worker string) []*grant {
	var all []*grant
	for _, g := range w.leases {
		if g.worker == worker && worker != "" {
			all = append(all, g)
		}
	}
	slices.SortFunc(all, func(a, b *grant) int { return strings.Compare(a.unit.ID(), b.unit.ID()) })
	return all
}

// returned: what a worker has of a unit it has no more.
func (w *twin) returned(u loop.Unit, worker string) (all []*grant) {
	for _, g := range w.of(worker) {
		if PlaceOf(g.unit) == PlaceOf(u) && g.unit.Attempt == u.Attempt && g.unit.First >= u.First && g.unit.First+uint64(g.unit.Count) <= u.First+uint64(u.Count) {
			delete(w.leases, g.hold)
			all = append(all, g)
		}
	}
	return all
}

func (w *twin) each(u loop.Unit, f func(spot)) {
	for i := range u.Count {
		f(spot{PlaceOf(u), u.Attempt, u.First + uint64(i)})
	}
}

// later reports whether the index is known at the attempt or one above.
func (w *twin) later(s spot) bool {
	for a := s.attempt; a <= maxTwinAttempt; a++ {
		if _, ok := w.at[spot{s.place, a, s.index}]; ok {
			return true
		}
	}
	return false
}

const maxTwinAttempt = 2

// Every index is pending, in flight or forgotten, as the calls imply; nothing is
// leased twice at a time but after Expire or Leave; and whatever is pending is
// started in the end by an idle worker that has the generator (scheduling.md §3).
func TestAgainstTwin(t *testing.T) {
	planned := 0
	defer func() {
		if planned == 0 {
			t.Error("nothing was planned in any run")
		}
	}()

	rapid.Check(t, func(t *rapid.T) {
		s := New(Options{FirstLease: 90 * time.Second, StagedLease: 5 * time.Minute})
		w := &twin{at: make(map[spot]*grant), leases: make(map[hold]*grant), joined: make(map[string]bool)}
		now := start
		held := make(map[string]bool)
		left := map[string]int64{"c": math.MaxInt64, "d": math.MaxInt64}
		names := rapid.SampledFrom([]string{"a", "b", "c"})
		place := func() Place {
			return Place{Campaign: rapid.SampledFrom([]string{"c", "d"}).Draw(t, "campaign"), Round: rapid.IntRange(1, 2).Draw(t, "round")}
		}
		var seen []loop.Unit // every unit there ever was
		unit := func() (loop.Unit, bool) {
			if len(seen) == 0 {
				return loop.Unit{}, false
			}
			return rapid.SampledFrom(seen).Draw(t, "unit"), true
		}

		next := func(name string, free int) {
			last := make(map[string]int64)
			for _, l := range s.Next(name, free, now) {
				if !w.joined[name] {
					t.Fatalf("%s was leased to %s, who has not joined", l.Unit.ID(), name)
				}
				if err := l.Unit.Validate(); err != nil {
					t.Fatal(err)
				}
				if held[l.Unit.Campaign] {
					t.Fatalf("%s was leased while its campaign is held", l.Unit.ID())
				}

				g := &grant{hold: hold{l.Unit, name}}
				from := s.Straggler(l.Unit, name)
				g.overtakes = from != ""
				w.each(l.Unit, func(p spot) {
					at, ok := w.at[p]
					if ok && at != nil && from == at.worker && from != "" && from != name && !at.overtakes {
						w.at[p] = g // two make it, and no third
						return
					}
					if !ok || at != nil || from != "" {
						t.Fatalf("index %d of %s was leased to %s, but is %+v (known %v)", p.index, l.Unit.ID(), name, at, ok)
					}
					w.at[p] = g
				})

				w.leases[g.hold] = g
				seen = append(seen, l.Unit)
				last[l.Unit.Campaign] = s.ReservedBy(l.Unit, name)
			}

			// Before the last lease, what was in flight could not yet take all that is
			// left (C14).
			for c, reserve := range last {
				if s.Reserved(c)-reserve >= left[c] {
					t.Fatalf("campaign %s has %d ms reserved, the last %d, of %d", c, s.Reserved(c), reserve, left[c])
				}
			}
		}

		expire := func() {
			for _, g := range s.Expire(now) {
				held := w.leases[hold{g.Lease.Unit, g.Worker}]
				if held == nil {
					held = w.leases[hold{unit: g.Lease.Unit}]
				}
				if held == nil || !w.back(held) && held.worker == "" {
					t.Fatalf("%s expired, but nothing of it was in flight", g.Lease.Unit.ID())
				}
			}
		}

		done := func(u loop.Unit, name string) {
			s.Settled(u, name, now)
			delete(w.leases, hold{unit: u})
			w.returned(u, name)
			w.each(u, func(p spot) {
				for a := 0; a <= p.attempt; a++ {
					delete(w.at, spot{p.place, a, p.index})
				}
			})
		}

		offer := func(r Run) {
			s.Offer(r, now)
			for i := r.First; i < r.First+r.Count; i++ {
				for a := range r.Attempt {
					delete(w.at, spot{r.Place, a, i})
				}
				if p := (spot{r.Place, r.Attempt, i}); !w.later(p) {
					w.at[p] = nil
				}
			}
		}

		check := func() {
			flying, pending := make(map[Place]uint64), make(map[Place]uint64)
			for p, at := range w.at {
				if at == nil {
					pending[p.place]++
				} else {
					flying[p.place]++
				}
			}

			for _, c := range []string{"c", "d"} {
				for r := 1; r <= 2; r++ {
					p := Place{Campaign: c, Round: r}
					if f, n := s.InFlight(p); f != flying[p] || n != pending[p] {
						t.Fatalf("%+v: in flight %d, pending %d; want %d, %d (I3)", p, f, n, flying[p], pending[p])
					}
				}
			}
		}

		t.Repeat(map[string]func(*rapid.T){
			"offer": func(t *rapid.T) {
				r := Run{Place: place(), Attempt: rapid.IntRange(0, maxTwinAttempt).Draw(t, "attempt"),
					First: rapid.Uint64Range(0, 200).Draw(t, "first"), Count: rapid.Uint64Range(1, 150).Draw(t, "count"),
					UnitSize: rapid.IntRange(1, 60).Draw(t, "size")}
				r.Generator = generatorOf[r.Campaign]
				if r.Attempt > 0 {
					r.Avoid = names.Draw(t, "avoid")
				}
				offer(r)
			},
			"join": func(t *rapid.T) {
				name := names.Draw(t, "name")
				for _, g := range w.of(name) {
					w.back(g)
				}
				s.Join(fourSlots(name), now)
				w.joined[name] = true
			},
			"leave": func(t *rapid.T) {
				name := names.Draw(t, "name")
				s.Leave(name, now)
				for _, g := range w.of(name) {
					w.back(g)
				}
				delete(w.joined, name)
			},
			"next": func(t *rapid.T) { next(names.Draw(t, "name"), rapid.IntRange(1, 4).Draw(t, "free")) },
			"staged": func(t *rapid.T) {
				u, ok := unit()
				if !ok || len(s.tracks[PlaceOf(u)]) == 0 {
					return // of a place that is not known: see TestHolds
				}

				name := names.Draw(t, "name")
				s.Staged(u, name, 1000, now)
				g := &grant{hold: hold{unit: u}, staged: name}
				delete(w.leases, g.hold)
				w.returned(u, name)
				w.each(u, func(p spot) {
					if _, known := w.at[p]; known || !w.later(p) {
						w.at[p], w.leases[g.hold] = g, g
					}
				})
			},
			"done": func(t *rapid.T) {
				u, ok := unit()
				if !ok {
					return
				}
				done(u, names.Draw(t, "name"))
			},
			"failed": func(t *rapid.T) {
				name := names.Draw(t, "name")
				for _, g := range w.of(name) {
					s.Failed(g.unit, name, now)
					w.back(g)
				}
			},
			"unmade": func(t *rapid.T) {
				name := names.Draw(t, "name")
				for _, g := range w.of(name) {
					s.Returned(g.unit, name, now)
					w.back(g)
				}
			},
			"again": func(t *rapid.T) {
				u, ok := unit()
				if !ok {
					return
				}
				s.Requeue(u, now)
				if g := w.leases[hold{unit: u}]; g != nil {
					w.back(g)
				}
			},
			"keeps": func(t *rapid.T) {
				u, ok := unit()
				if !ok {
					return
				}

				name := names.Draw(t, "name")
				staged := w.leases[hold{unit: u}]
				keeps := staged != nil && staged.staged == name && w.joined[name]
				if s.AwaitRedelivery(u, name, now) != keeps {
					t.Fatalf("%s keeps %s: want %v", name, u.ID(), keeps)
				}
				if !keeps {
					return
				}

				delete(w.leases, staged.hold)
				var run *grant // each is a lease of its own
				var runs []*grant
				w.each(u, func(p spot) {
					if w.at[p] != staged {
						run = nil
						return
					}

					if run == nil {
						run = &grant{hold: hold{u, name}}
						run.unit.First, run.unit.Count = p.index, 0
						runs = append(runs, run)
					}
					run.unit.Count++
					w.at[p] = run
				})

				for _, g := range runs {
					w.leases[g.hold] = g
				}
			},
			"hold": func(t *rapid.T) {
				c := rapid.SampledFrom([]string{"c", "d"}).Draw(t, "campaign")
				if held[c] = !held[c]; held[c] {
					s.Suspend(c)
				} else {
					s.Resume(c)
				}
			},
			"afford": func(t *rapid.T) {
				c := rapid.SampledFrom([]string{"c", "d"}).Draw(t, "campaign")
				left[c] = rapid.Int64Range(-1, 400_000).Draw(t, "left")
				s.SetBudget(c, left[c])
			},
			"loaded": func(t *rapid.T) { s.Loaded("g", rapid.Int64Range(1, 90_000).Draw(t, "loading")) },
			"agree": func(t *rapid.T) {
				terms := Terms{Priority: rapid.IntRange(0, 1).Draw(t, "priority"), Remaining: rapid.Uint64Range(0, 5000).Draw(t, "left")}
				if rapid.Bool().Draw(t, "due") {
					terms.Deadline = now.Add(time.Duration(rapid.IntRange(-100, 5000).Draw(t, "seconds")) * time.Second)
				}
				s.SetTerms(rapid.SampledFrom([]string{"c", "d"}).Draw(t, "campaign"), terms, now)
			},
			"plan": func(*rapid.T) {
				for _, c := range []string{"c", "d"} { // enough for a plan to be worth it
					offer(Run{Place: Place{Campaign: c, Round: 1}, First: 200, Count: 50, Generator: generatorOf[c], UnitSize: 20})
					s.SetTerms(c, Terms{Remaining: 5000}, now)
				}
				if p := s.Problem(now); p != nil {
					planned++
					s.ApplyPlan(p.Solve(), now)
				}
			},
			"time": func(t *rapid.T) {
				now = now.Add(time.Duration(rapid.IntRange(1, 200).Draw(t, "seconds")) * time.Second)
				expire()
			},
			"": func(*rapid.T) { check() },
		})

		for c := range held {
			s.Resume(c)
			delete(held, c)
		}

		for c := range left {
			left[c] = math.MaxInt64
			s.SetBudget(c, left[c])
		}

		// Two idle workers make everything that is pending, once every pause and
		// every avoidance is over; nothing is lost on the way.
		for _, name := range []string{"x", "y"} {
			s.Join(fourSlots(name), now)
			w.joined[name] = true
		}

		for range 12 {
			now = now.Add(61 * time.Second)
			expire()
			for i := range 40 { // the last of a campaign come in small units
				name := []string{"x", "y"}[i%2]
				next(name, 1000)
				for _, g := range w.of(name) {
					s.Staged(g.unit, name, 1000, now)
					done(g.unit, name)
				}
			}
		}

		check()
		for p, at := range w.at {
			if at == nil {
				t.Fatalf("index %d of %v, attempt %d, is pending, but no idle worker gets it", p.index, p.place, p.attempt)
			}
		}
		if err := consistent(s); err != nil {
			t.Fatal(err)
		}
	})
}

// generatorOf is what makes a campaign.
var generatorOf = map[string]string{"c": "g", "d": "h"}

func fourSlots(name string) loop.Worker {
	hwType := "A100"
	if name == "a" || name == "x" {
		hwType = "H100"
	}
	w := maker(name, hwType, "g", "h")
	w.Slots = 4
	return w
}

// consistent checks the schedule's internal bookkeeping.
func consistent(s *Schedule) error {
	for i, d := range s.deadlines {
		if l := d.lease; l.heapIndex != i || !l.deadline.Equal(d.deadline) {
			return fmt.Errorf("lease %s is at %d and says %d", l.unit.ID(), i, l.heapIndex)
		}
	}

	for name, w := range s.workers {
		for i, l := range w.leases {
			if l.setIndex != i || l.worker != w || s.deadlines[l.heapIndex].lease != l {
				return fmt.Errorf("%s's lease %d, %s, is out of order", name, i, l.unit.ID())
			}
		}
	}

	for u, l := range s.staged {
		if l.unit != u || l.worker != nil || s.deadlines[l.heapIndex].lease != l {
			return fmt.Errorf("lease %s has no deadline", u.ID())
		}
	}

	waiting := make(map[*campaignState]uint64)
	for _, tracks := range s.tracks {
		for _, t := range tracks {
			waiting[t.campaign] += t.pending.n
		}
	}

	for _, c := range s.campaigns {
		if c.suspended() != s.Suspended(c.name) {
			return fmt.Errorf("%s rests: %v", c.name, c.suspended())
		}
		if c.pending != waiting[c] {
			return fmt.Errorf("%d samples of %s wait, not %d", waiting[c], c.name, c.pending)
		}
	}

	reserved := make(map[string]int64)
	for _, d := range s.deadlines {
		reserved[d.lease.unit.Campaign] += d.lease.reservation
	}

	for c, p := range s.timeBudgets {
		if p.reserved != reserved[c] || p.usedUp != (p.bounded && p.reserved >= p.unspent) {
			return fmt.Errorf("campaign %s: %+v, but %d are reserved", c, *p, reserved[c])
		}
		delete(reserved, c)
	}

	if len(reserved) > 0 {
		return fmt.Errorf("%v are reserved without a purse", reserved)
	}

	for name, g := range s.generators {
		if g.name != name || g.backlog != s.backlogs[name] {
			return fmt.Errorf("generator %s has %+v to make, not %+v", name, g.backlog, s.backlogs[name])
		}
	}

	for g, b := range s.backlogs {
		for i, l := range b.lanes {
			if l.heapIndex != i || len(l.groups) == 0 || b.byCampaign[l.campaign.name] != l || s.campaigns[l.campaign.name] != l.campaign {
				return fmt.Errorf("backlog %s: lane %d (%s) is out of order", g, i, l.campaign.name)
			}
			if above := b.lanes[max(0, (i-1)/2)]; i > 0 && l.campaign.before(above.campaign) {
				return fmt.Errorf("backlog %s: %s comes before %s", g, l.campaign.name, above.campaign.name)
			}

			for j, group := range l.groups {
				if group.heapIndex != j || len(group.queues) == 0 || l.byAvoided[group.avoid] != group {
					return fmt.Errorf("lane %s: group %d (%q) is out of order", l.campaign.name, j, group.avoid)
				}
				for k, q := range group.queues {
					if q.heapIndex != k || q.spans.n == 0 || q.avoid != group.avoid || q.lane != l || q.group != group {
						return fmt.Errorf("lane %s, group %q: queue %d is out of order", l.campaign.name, group.avoid, k)
					}
				}
			}
		}
	}

	unplanned := 0
	for _, b := range s.backlogs {
		for _, l := range b.lanes {
			if !l.campaign.planned {
				unplanned++
			}
		}
	}

	if len(s.unplanned) != unplanned {
		return fmt.Errorf("%d lanes are in no plan, and %d are listed as such", unplanned, len(s.unplanned))
	}

	for i, l := range s.unplanned {
		if l.campaign.planned || i > 0 && l.campaign.before(s.unplanned[i-1].campaign) {
			return fmt.Errorf("%s is out of order among what is in no plan", l.campaign.name)
		}
	}

	assignments := make(map[string]map[string]*assignment)
	for _, w := range s.workers {
		by := assignments[w.hwType]
		if by == nil {
			by = make(map[string]*assignment)
			assignments[w.hwType] = by
		}

		for _, g := range w.generators {
			if by[g] == nil {
				by[g] = new(assignment)
			}
			by[g].eligible++
			if w.current == w.assignments[g] {
				by[g].active += w.slots
			}
			if slices.Contains(w.loaded, w.assignments[g]) {
				by[g].warm += w.slots
			}
		}
	}

	for hwType, by := range assignments {
		for g, want := range by {
			if got := *s.assignments[hwType][g]; got.eligible != want.eligible || got.active != want.active || got.warm != want.warm {
				return fmt.Errorf("%s on %s: %+v, want %+v", g, hwType, got, *want)
			}
		}
	}

	for i, c := range s.fairShare.unfinished {
		if c.heapIndex != i || c.finish <= s.fairShare.virtualTime || s.campaigns[c.name] != c {
			return fmt.Errorf("the claim of %s is out of order", c.name)
		}
	}

	for p, tracks := range s.tracks {
		for _, t := range tracks {
			if t.empty() {
				return fmt.Errorf("an empty track of %+v is kept", p)
			}
		}
	}
	return nil
}
