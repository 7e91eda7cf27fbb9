package schedule

import (
	"math"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// A small campaign does not wait for a large one, whichever came first.
func TestSmallCampaignBeforeLarge(t *testing.T) {
	s := New(Options{})
	s.Join(maker("a", "H100", "g"), at(0))
	s.Offer(run("large", 1, 0, 3000), at(0))
	wantIDs(t, s.Next("a", 1, at(0)), "large.1-t0-0-0-50")
	s.Offer(run("small", 1, 0, 50), at(1))
	wantIDs(t, s.Next("a", 2, at(1)), "small.1-t0-0-0-50", "large.1-t0-0-50-50")
}

// However campaigns come, none is done later than if all had shared the workers equally, but for
// the unit that was being made.
func TestNoneLaterThanByEqualShares(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		const unit = 10 // samples of a second each, by one worker
		n := rapid.IntRange(1, 8).Draw(t, "campaigns")
		left, arrives, equal := make([]int, n), make([]int, n), make([]float64, n)
		for i := range n {
			left[i] = unit * rapid.IntRange(1, 30).Draw(t, "units")
			arrives[i] = rapid.IntRange(0, 600).Draw(t, "arrives")
			equal[i] = float64(left[i])
		}
		done := make([]float64, n) // by equal shares
		for now, open := 0, n; open > 0; now++ {
			there := 0
			for i := range n {
				if arrives[i] <= now && equal[i] > 0 {
					there++
				}
			}

			for i := range n {
				if arrives[i] <= now && equal[i] > 0 {
					if equal[i] -= 1 / float64(there); equal[i] <= 1e-9 {
						equal[i], done[i], open = 0, float64(now+1), open-1
					}
				}
			}
		}

		s := New(Options{})
		s.rates.observe("H100", "g", 1, 1000, 1)
		s.Join(maker("a", "H100", "g"), start)
		come, now := make([]bool, n), 0
		name := func(i int) string { return string(rune('a' + i)) }
		for open := n; open > 0; {
			for i := range n {
				if !come[i] && arrives[i] <= now {
					come[i] = true
					s.SetTerms(name(i), Terms{Remaining: uint64(left[i])}, at(float64(arrives[i])))
					r := run(name(i), 1, 0, uint64(left[i]))
					r.UnitSize = unit
					s.Offer(r, at(float64(now)))
				}
			}

			leases := s.Next("a", 1, at(float64(now)))
			if len(leases) == 0 {
				now++
				continue
			}

			now += unit
			u := leases[0].Unit
			s.Done(u, at(float64(now)))
			i := int(u.Campaign[0] - 'a')
			left[i] -= u.Count
			s.SetTerms(u.Campaign, Terms{Remaining: uint64(left[i])}, at(float64(now)))

			if left[i] == 0 {
				open--
				// A second's play is rounded, and a campaign may come while a unit is made.
				if float64(now) > math.Ceil(done[i])+2*unit {
					t.Fatalf("%s came at %d and is done at %d; by equal shares at %v", u.Campaign, arrives[i], now, done[i])
				}
			}
		}
	})
}

// Campaigns of a higher priority come first, however large.
func TestPriority(t *testing.T) {
	s := New(Options{})
	s.Join(maker("a", "H100", "g"), at(0))
	for i, campaign := range []string{"low", "normal", "high"} {
		s.SetTerms(campaign, Terms{Priority: i - 1, Remaining: uint64(50 + 50*i)}, at(0))
		s.Offer(run(campaign, 1, 0, uint64(50+50*i)), at(0))
	}
	wantIDs(t, s.Next("a", 4, at(0)), "high.1-t0-0-0-50", "high.1-t0-0-50-50", "high.1-t0-0-100-50", "normal.1-t0-0-0-50")
	s.SetTerms("low", Terms{Priority: 2, Remaining: 50}, at(0)) // a user changes the priority
	wantIDs(t, s.Next("a", 2, at(0)), "low.1-t0-0-0-50", "normal.1-t0-0-50-50")
}

// A campaign with a deadline has its share like others, until the deadline needs most of the
// workers; then the earliest comes first.
func TestDeadline(t *testing.T) {
	set := func(first, second time.Duration) *Schedule {
		s := New(Options{})
		s.rates.observe("H100", "g", 1, 1000, 1)
		s.Join(maker("a", "H100", "g"), at(0))
		for campaign, terms := range map[string]Terms{"small": {Remaining: 50},
			"first": {Remaining: 1000, Deadline: start.Add(first)}, "second": {Remaining: 500, Deadline: start.Add(second)}} {
			s.SetTerms(campaign, terms, at(0))
			s.Offer(run(campaign, 1, 0, terms.Remaining), at(0))
		}
		s.review()
		return s
	}

	for _, c := range []struct {
		what          string
		first, second time.Duration
		want          string
	}{
		{"there is time", 4 * time.Hour, 5 * time.Hour, "small"},
		{"the first presses", 1100 * time.Second, 5 * time.Hour, "first"},
		{"both press together", 1500 * time.Second, 1700 * time.Second, "first"},
		{"the second presses", 5 * time.Hour, 600 * time.Second, "second"},
	} {
		if got := set(c.first, c.second).Next("a", 1, at(1))[0].Unit.Campaign; got != c.want {
			t.Errorf("%s: %s is served first, want %s", c.what, got, c.want)
		}
	}

	s := set(4*time.Hour, 5*time.Hour)
	s.Next("a", 1, at(1)) // the small one
	if got := s.Next("a", 1, at(4*3600-1200))[0].Unit.Campaign; got != "first" {
		t.Errorf("%s is served when the first deadline is near", got)
	}
}
