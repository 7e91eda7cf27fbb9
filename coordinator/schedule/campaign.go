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
	// Remaining is the number of samples remaining in open rounds, and Future the number that future rounds will
	// request.
	Remaining, Future uint64
}

// Total returns the number of samples that remain in open and future rounds.
func (t Terms) Total() uint64 { return t.Remaining + t.Future }

// campaignState is a campaign's scheduling state. At equal priority, the campaign that would finish first under equal
// sharing of the workers is served first and exclusively. So no campaign finishes later than under equal sharing, and
// small campaigns do not wait for large ones (the fair sojourn protocol; Friedman and Henderson, 2003).
type campaignState struct {
	name     string
	gen      *generator         // same as in its tracks
	rateKey  string             // key of its rate estimates
	settings loop.Settings      // of the generator
	rules    loop.SettingsRules // settings by split and slice
	terms    Terms
	// sampleBytes is the mean size of its samples; 0 if unknown.
	sampleBytes uint64
	// held suspends leasing, as does an exhausted budget.
	held       bool
	timeBudget *timeBudget
	// hasTerms means that SetTerms has reported the remaining work. Otherwise the offered samples are counted.
	hasTerms bool
	// arrival is the virtual time (see fairShare) at which its work arrived, and size that work in samples.
	arrival float64
	size    uint64
	// perSample is the estimated slot time per sample in milliseconds; 0 if unknown.
	perSample float64
	// finish is the virtual time at which it would finish under equal sharing: arrival + size·perSample.
	finish float64
	// urgent means that the deadline needs most of the remaining capacity.
	urgent bool
	// planned means that the [Plan] decides which workers serve it.
	planned       bool
	plannedFinish time.Time // set if planned
	// deferredAt is when its samples were first deferred to faster workers; reset whenever it is granted a lease.
	deferredAt time.Time
	// pending counts its samples that wait for a lease, and inFlight its leased or staged ones.
	pending, inFlight uint64
	heapIndex         int // index in fairShare.unfinished; -1 after its virtual finish time
	// grants counts its leases so far, and hasDelivery says whether one of them has been delivered.
	grants      uint64
	hasDelivery bool
	running     leaseTotals
	// grownSize is the latest unit size that allows for a start, and sizeLimit bounds it after a failure; 0 for none.
	grownSize, sizeLimit uint64
}

// unleased counts the samples of its open rounds that no worker has, including those that are not reserved yet.
func (c *campaignState) unleased() uint64 {
	return max(c.pending, c.terms.Remaining-min(c.terms.Remaining, c.inFlight))
}

// before is the order in which campaigns are served: by priority, then urgent deadlines, earliest first, and then by
// virtual finish time.
func (c *campaignState) before(other *campaignState) bool {
	if c.terms.Priority != other.terms.Priority {
		return c.terms.Priority > other.terms.Priority
	}
	if c.urgent != other.urgent {
		return c.urgent
	}
	if order := c.terms.Deadline.Compare(other.terms.Deadline); c.urgent && order != 0 {
		return order < 0
	}
	return cmp.Or(cmp.Compare(c.finish, other.finish), cmp.Compare(c.name, other.name)) < 0
}

// Rank sorts campaigns into scheduling order. Campaigns without work come last.
func (s *Schedule) Rank(campaigns []string) {
	slices.SortFunc(campaigns, func(a, b string) int {
		c := s.campaigns[a]
		d := s.campaigns[b]
		switch {
		case a == b:
			return 0
		case c == nil && d == nil:
			return cmp.Compare(a, b)
		case d == nil || (c != nil && c.before(d)):
			return -1
		}
		return 1
	})
}

// fairShare simulates processor sharing: all campaigns with work get equal shares of the slots.
type fairShare struct {
	// virtualTime is the slot milliseconds that an always active campaign would have received.
	virtualTime float64
	// unfinished holds the campaigns that have not finished in the simulation, earliest finish first.
	unfinished heapOf[*campaignState]
}

// advance moves the simulation forward by d with the given number of slots. Their time is divided equally among the
// unfinished campaigns, and whenever one reaches its virtual finish time, the others share what remains.
func (f *fairShare) advance(d time.Duration, slots int) {
	capacity := float64(d) / float64(time.Millisecond) * float64(slots)
	for capacity > 0 && len(f.unfinished) > 0 {
		share := capacity / float64(len(f.unfinished))
		untilNextFinish := f.unfinished[0].finish - f.virtualTime
		if share < untilNextFinish {
			f.virtualTime += share
			return
		}
		f.virtualTime += untilNextFinish
		capacity -= untilNextFinish * float64(len(f.unfinished))
		heap.Pop(&f.unfinished)
	}
}

// campaignState returns a campaign's state, creating it if needed.
func (s *Schedule) campaignState(name string) *campaignState {
	c := s.campaigns[name]
	if c == nil {
		c = &campaignState{
			name:       name,
			arrival:    s.fairShare.virtualTime,
			finish:     s.fairShare.virtualTime,
			heapIndex:  -1,
			held:       s.holds[name] != 0, // there is some reason to suspend leasing
			timeBudget: s.timeBudgets[name],
		}
		s.campaigns[name] = c
	}
	return c
}

// SetTerms sets a campaign's terms. The caller calls it again whenever the terms or the remaining work change.
func (s *Schedule) SetTerms(campaign string, t Terms, now time.Time) {
	s.advance(now)
	c := s.campaignState(campaign)

	// Work for a campaign that had none arrives now. Work added to a running campaign only makes it larger.
	switch {
	case !c.hasTerms || c.terms.Remaining == 0:
		c.arrival = s.fairShare.virtualTime
		c.size = t.Remaining
	case t.Remaining > c.terms.Remaining:
		c.size += t.Remaining - c.terms.Remaining
	}

	changed := !c.hasTerms || c.terms.Priority != t.Priority || !c.terms.Deadline.Equal(t.Deadline)
	c.hasTerms = true
	c.terms = t
	s.updateFinish(c)

	if changed {
		s.reorder(c)
		s.markUrgent()
		s.replan()
	}
}

// addOffered adds offered samples to the size of a campaign for which SetTerms was never called.
func (s *Schedule) addOffered(c *campaignState, count uint64) {
	if !c.hasTerms {
		c.size += count
		s.updateFinish(c)
	}
}

// updateFinish recomputes a campaign's virtual finish time from the generator's estimated throughput.
func (s *Schedule) updateFinish(c *campaignState) {
	finish := c.arrival + float64(c.size)*cmp.Or(c.perSample, defaultPerSample)
	if finish == c.finish {
		return
	}

	c.finish = finish
	unfinished := finish > s.fairShare.virtualTime
	switch {
	case unfinished && c.heapIndex < 0:
		heap.Push(&s.fairShare.unfinished, c)
	case unfinished:
		heap.Fix(&s.fairShare.unfinished, c.heapIndex)
	case c.heapIndex >= 0:
		heap.Remove(&s.fairShare.unfinished, c.heapIndex)
	}
	s.reorder(c)
}

const (
	// defaultPerSample is the assumed time per sample, in milliseconds, without an estimate.
	defaultPerSample = 1000
	// reviewInterval is how often campaigns are reordered using the latest estimates.
	reviewInterval = 5 * time.Second
	// urgencyThreshold is the fraction of capacity that deadlines may need before they become urgent.
	urgencyThreshold = 0.75
)

// review reorders all campaigns using the current rate estimates.
func (s *Schedule) review() {
	s.reviewedAt = s.now
	if len(s.campaigns) < 2 { // nothing to order
		return
	}

	// A campaign is in its tail when all its remaining samples are in flight.
	s.inTail = false
	for _, c := range s.campaigns {
		s.inTail = s.inTail || (c.pending == 0 && c.inFlight > 0)
		if perSample, ok := s.rates.mean(c.rateKey); ok && perSample != c.perSample {
			c.perSample = perSample
			s.updateFinish(c)
		}
	}
	s.markUrgent()
}

// markUrgent finds the deadlines that need most of the remaining capacity, either of the fleet or of the slots planned
// for their generator. These are served earliest deadline first, ahead of the campaigns that can wait. Until it is
// urgent, a campaign with a deadline gets its fair share like any other.
func (s *Schedule) markUrgent() {
	var withDeadline []*campaignState
	for _, c := range s.campaigns {
		if !c.terms.Deadline.IsZero() && c.terms.Total() > 0 {
			withDeadline = append(withDeadline, c)
		} else if c.urgent {
			c.urgent = false
			s.reorder(c)
		}
	}

	slices.SortFunc(withDeadline, func(a, b *campaignState) int {
		return cmp.Or(a.terms.Deadline.Compare(b.terms.Deadline), cmp.Compare(a.name, b.name))
	})

	// If the work due by a deadline exceeds the threshold, that deadline and all earlier ones are urgent. This is
	// checked for the whole fleet and, for planned campaigns, for each generator's slots.
	work := 0.0                                // in slot milliseconds; cumulative, up to each deadline
	workByGen := make(map[*generator]float64)  // likewise, by generator
	lastUrgent := -1                           // index of the last urgent campaign
	urgentEndByGen := make(map[*generator]int) // by generator, the index after its last urgent campaign
	for i, c := range withDeadline {
		needed := float64(c.terms.Total()) * cmp.Or(c.perSample, defaultPerSample)
		available := urgencyThreshold * float64(c.terms.Deadline.Sub(s.now).Milliseconds())
		work += needed
		if work > float64(s.slots)*available {
			lastUrgent = i
		}
		if !c.planned {
			continue
		}

		workByGen[c.gen] += needed
		if workByGen[c.gen] > float64(c.gen.plannedSlots())*available {
			urgentEndByGen[c.gen] = i + 1
		}
	}

	for i, c := range withDeadline {
		urgent := i <= lastUrgent || (c.planned && i < urgentEndByGen[c.gen])
		if urgent != c.urgent {
			c.urgent = urgent
			s.reorder(c)
		}
	}
}

// precedes orders campaigns by virtual finish time alone, unlike before. With setIndex it implements heapItem, for
// fairShare.unfinished.
func (c *campaignState) precedes(other *campaignState) bool {
	return cmp.Or(cmp.Compare(c.finish, other.finish), cmp.Compare(c.name, other.name)) < 0
}

func (c *campaignState) setIndex(to int) { c.heapIndex = to }
