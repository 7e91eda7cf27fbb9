package schedule

import (
	"cmp"
	"container/heap"
	"slices"
	"time"

	"hone/loop"
)

// Terms are a campaign's scheduling parameters and remaining work.
type Terms struct {
	// Priority: a campaign is served before all of lower priority. 0 is normal.
	Priority int
	// Deadline is when the campaign is due; zero if it has no deadline.
	Deadline time.Time
	// Left is the number of samples remaining in open rounds, and Later the number that future rounds will request.
	Left, Later uint64
}

// claim is a campaign's scheduling state. At equal priority, the campaign that would finish first under equal sharing
// of the workers is served first and exclusively. So no campaign finishes later than under equal sharing, and small
// campaigns do not wait for large ones (the fair sojourn protocol; Friedman and Henderson, 2003).
type claim struct {
	campaign string
	by       *generator // same as in its tracks
	making   string
	settings loop.Settings
	rules    loop.SettingsRules
	terms    Terms
	// held suspends leasing, as does an exhausted budget.
	held       bool
	timeBudget *timeBudget
	// agreed means that Agree has reported the remaining work. Otherwise the offered samples are counted.
	agreed bool
	// since is the virtual time (fairShare.given) at which its work arrived, and size that work in samples.
	since float64
	size  uint64
	// each is the estimated slot time per sample in milliseconds; 0 if unknown.
	each float64
	// finish is the virtual finish time.
	finish float64
	// urgent means that the deadline needs most of the remaining capacity.
	urgent bool
	// planned means that the plan decides which workers serve it.
	planned bool
	due     time.Time // planned finish time
	// left is when its samples were first deferred to faster workers; reset by every grant.
	left time.Time
	// waiting counts its pending samples, and flying its leased or staged ones.
	waiting, flying uint64
	at              int // index in fairShare.open; -1 after its virtual finish time
}

// before is the order in which campaigns are served.
func (c *claim) before(d *claim) bool {
	if c.terms.Priority != d.terms.Priority {
		return c.terms.Priority > d.terms.Priority
	}
	if c.urgent != d.urgent {
		return c.urgent
	}
	if by := c.terms.Deadline.Compare(d.terms.Deadline); c.urgent && by != 0 {
		return by < 0
	}
	return cmp.Or(cmp.Compare(c.finish, d.finish), cmp.Compare(c.campaign, d.campaign)) < 0
}

// Rank sorts campaigns into scheduling order. Campaigns without work come last.
func (s *Schedule) Rank(campaigns []string) {
	slices.SortFunc(campaigns, func(a, b string) int {
		c, d := s.claims[a], s.claims[b]
		switch {
		case a == b:
			return 0
		case c == nil && d == nil:
			return cmp.Compare(a, b)
		case d == nil || c != nil && c.before(d):
			return -1
		}
		return 1
	})
}

// fairShare simulates processor sharing: all campaigns with work get equal shares of the slots.
type fairShare struct {
	// given is the virtual time: the slot milliseconds that an always active campaign would have received.
	given float64
	// open holds the claims that are unfinished in the simulation, earliest finish first.
	open heapOf[*claim]
}

// pass advances the simulation by d with the given number of slots.
func (s *fairShare) pass(d time.Duration, slots int) {
	capacity := float64(d) / float64(time.Millisecond) * float64(slots)
	for capacity > 0 && len(s.open) > 0 {
		each := capacity / float64(len(s.open))
		next := s.open[0].finish - s.given
		if each < next {
			s.given += each
			return
		}
		s.given += next
		capacity -= next * float64(len(s.open))
		heap.Pop(&s.open)
	}
}

// claim returns a campaign's claim, creating it if needed.
func (s *Schedule) claim(campaign string) *claim {
	c := s.claims[campaign]
	if c == nil {
		c = &claim{campaign: campaign, since: s.fairShare.given, finish: s.fairShare.given, at: -1, held: s.held[campaign] != 0, timeBudget: s.timeBudgets[campaign]}
		s.claims[campaign] = c
	}
	return c
}

// Agree sets a campaign's terms. The caller calls it again whenever the terms or the remaining work change.
func (s *Schedule) Agree(campaign string, t Terms, now time.Time) {
	s.advance(now)
	c := s.claim(campaign)
	switch {
	case !c.agreed || c.terms.Left == 0:
		c.since, c.size = s.fairShare.given, t.Left
	case t.Left > c.terms.Left:
		c.size += t.Left - c.terms.Left
	}
	changed := !c.agreed || c.terms.Priority != t.Priority || !c.terms.Deadline.Equal(t.Deadline)
	c.agreed, c.terms = true, t
	s.estimate(c)
	if changed {
		s.reorder(c)
		s.markUrgent()
		s.replan()
	}
}

// offered adds offered samples to the size of a campaign for which Agree was never called.
func (s *Schedule) offered(c *claim, count uint64) {
	if !c.agreed {
		c.size += count
		s.estimate(c)
	}
}

// estimate recomputes a claim's virtual finish time from the generator's estimated throughput.
func (s *Schedule) estimate(c *claim) {
	finish := c.since + float64(c.size)*cmp.Or(c.each, unknownEach)
	if finish == c.finish {
		return
	}
	c.finish = finish
	switch open := finish > s.fairShare.given; {
	case open && c.at < 0:
		heap.Push(&s.fairShare.open, c)
	case open:
		heap.Fix(&s.fairShare.open, c.at)
	case c.at >= 0:
		heap.Remove(&s.fairShare.open, c.at)
	}
	s.reorder(c)
}

const (
	// unknownEach is the assumed time per sample, in milliseconds, without an estimate.
	unknownEach = 1000
	// reviewEvery is how often claims are reordered using the latest estimates.
	reviewEvery = 5 * time.Second
	// relaxed is the fraction of capacity that deadlines may need before they become urgent.
	relaxed = 0.75
)

// review reorders all claims using the current rate estimates.
func (s *Schedule) review() {
	if s.reviewed = s.now; len(s.claims) < 2 {
		return
	}
	s.ending = false
	for _, c := range s.claims {
		s.ending = s.ending || c.waiting == 0 && c.flying > 0
		if each, ok := s.rates.mean(c.making); ok && each != c.each {
			c.each = each
			s.estimate(c)
		}
	}
	s.markUrgent()
}

// markUrgent finds the deadlines that need most of the remaining capacity, either of the fleet or of the slots planned
// for their generator. These are served earliest deadline first, ahead of the campaigns that can wait. Until it is
// urgent, a campaign with a deadline gets its fair share like any other.
func (s *Schedule) markUrgent() {
	var due []*claim
	for _, c := range s.claims {
		if !c.terms.Deadline.IsZero() && c.terms.Left+c.terms.Later > 0 {
			due = append(due, c)
		} else if c.urgent {
			c.urgent = false
			s.reorder(c)
		}
	}
	slices.SortFunc(due, func(a, b *claim) int {
		return cmp.Or(a.terms.Deadline.Compare(b.terms.Deadline), cmp.Compare(a.campaign, b.campaign))
	})
	work := 0.0                        // cumulative, up to each deadline
	of := make(map[*generator]float64) // likewise, by generator
	last := -1                         // index of the last urgent claim
	lasts := make(map[*generator]int)
	for i, c := range due {
		takes := float64(c.terms.Left+c.terms.Later) * cmp.Or(c.each, unknownEach)
		left := relaxed * float64(c.terms.Deadline.Sub(s.now).Milliseconds())
		if work += takes; work > float64(s.slots)*left {
			last = i
		}
		if !c.planned {
			continue
		}
		if of[c.by] += takes; of[c.by] > float64(c.by.planned())*left {
			lasts[c.by] = i + 1
		}
	}
	for i, c := range due {
		if urgent := i <= last || c.planned && i < lasts[c.by]; urgent != c.urgent {
			c.urgent = urgent
			s.reorder(c)
		}
	}
}

// precedes orders claims by virtual finish time.
func (c *claim) precedes(other *claim) bool {
	return cmp.Or(cmp.Compare(c.finish, other.finish), cmp.Compare(c.campaign, other.campaign)) < 0
}

func (c *claim) moved(to int) { c.at = to }
