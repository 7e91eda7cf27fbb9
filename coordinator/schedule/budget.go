package schedule

import (
	"math"

	"hone/internal/lists"
	"hone/loop"
)

// timeBudget is a campaign's budget of generator time, in milliseconds. Each lease reserves its maximum expected cost
// while it is in flight (C14).
type timeBudget struct {
	// unspent is the remaining budget, before reservations are subtracted. It applies only if bounded is set: a campaign
	// without a budget has a timeBudget too, to sum its reservations.
	bounded bool
	unspent int64
	// reserved is the sum of the leases' reservations.
	reserved int64
	// usedUp suspends leasing until leases cost less than they reserved or the budget is raised.
	usedUp bool
}

// reservationFactor is the ratio of a lease's reservation to its expected cost, since unit durations vary.
const reservationFactor = 2

// SetBudget sets a campaign's unspent budget in milliseconds of generator time. Leasing stops once the reservations
// reach it. So a campaign overspends by at most its last lease plus the amount by which its staged deliveries exceeded
// their reservations.
func (s *Schedule) SetBudget(campaign string, millis int64) {
	budget := s.timeBudget(campaign)
	budget.bounded = true
	budget.unspent = millis
	s.checkBudget(campaign, budget)
}

// ReservedBy returns the milliseconds reserved for a worker's unit; 0 if the worker does not hold it.
func (s *Schedule) ReservedBy(u loop.Unit, worker string) int64 {
	return lists.SumOf(s.leasesOf(u, worker), func(l *lease) int64 { return l.reservation })
}

// timeBudget returns a campaign's budget, which it creates if necessary. The campaign's state, which may not exist yet,
// caches the pointer.
func (s *Schedule) timeBudget(campaign string) *timeBudget {
	budget := s.timeBudgets[campaign]
	if budget == nil {
		budget = new(timeBudget)
		s.timeBudgets[campaign] = budget
		if c := s.campaigns[campaign]; c != nil {
			c.timeBudget = budget
		}
	}
	return budget
}

// reserve adds millis, which may be negative, to a campaign's reservations.
func (s *Schedule) reserve(c *campaignState, millis int64) {
	budget := c.timeBudget
	if budget == nil {
		budget = s.timeBudget(c.name)
	}

	budget.reserved += millis
	if budget.reserved == 0 && !budget.bounded {
		delete(s.timeBudgets, c.name)
		c.timeBudget = nil
		return
	}
	s.checkBudget(c.name, budget)
}

// checkBudget suspends or resumes leasing according to the budget.
func (s *Schedule) checkBudget(campaign string, budget *timeBudget) {
	exhausted := budget.bounded && budget.reserved >= budget.unspent
	if exhausted != budget.usedUp {
		budget.usedUp = exhausted
		s.placeAll(campaign) // takes its queues out of the backlog, or puts them back
	}
}

// Suspended reports whether leasing is suspended for a campaign, because it is held or throttled, or its budget is
// exhausted.
func (s *Schedule) Suspended(campaign string) bool {
	budget := s.timeBudgets[campaign]
	return s.holds[campaign] != 0 || (budget != nil && budget.usedUp)
}

// suspended is [Schedule.Suspended] for this campaign.
func (c *campaignState) suspended() bool {
	return c.held || (c.timeBudget != nil && c.timeBudget.usedUp)
}

// reservationFor returns the milliseconds to reserve for a unit: twice its expected time, on the slowest hardware type
// if the worker's type has no estimate. Without any estimate the time is FirstLease. Each GPU of the slot counts.
func (s *Schedule) reservationFor(w *worker, t *track, count uint64) int64 {
	p, ok := s.paceOf(w, t.rateKey)
	if !ok {
		p.perSample, ok = s.rates.slowest(t.rateKey)
	}
	if !ok {
		return int64(w.gpusPerSlot) * s.options.FirstLease.Milliseconds()
	}
	return int64(w.gpusPerSlot) * int64(math.Ceil(reservationFactor*p.millis(count)))
}
