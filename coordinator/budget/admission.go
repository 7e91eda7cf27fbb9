package budget

import (
	"cmp"
	"fmt"
	"slices"

	"hone/coordinator/state"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
)

// This file decides whether campaigns may run under the budgets (C36). Each running campaign has a reservation: what it
// is expected to spend from now on, or 0 if that is unknown. It fits a budget if its reservation, those of the other
// campaigns and the money already spent stay within the limit (Micros). Spending, reservations and limits are in
// millionths of the currency. add and subtract saturate.
//
// A budget covers the campaigns of its owner. It applies to those of them that have a price in its currency.

// ApplyPrice gives a campaign a minimum price of generator time. The floor is the price in its owner's budget, or else
// in the installation's:
//
//	the requested price is       a new campaign gets  an existing one gets
//	missing, or below the floor  the floor            at least the price that it was created with
//	at least the floor           the requested price  the requested price
//
// So a repeated request stays a duplicate, even if the budget's price has changed.
func ApplyPrice(s *state.State, c *loop.Campaign) {
	var floor loop.Price
	for _, b := range s.Budgets() { // the installation's comes first
		status := Status{Budget: b}
		if b.GPUHour > 0 && status.covers(c.Owner) && status.acceptsCurrency(c.Price.Currency) {
			floor = loop.Price{GPUHour: b.GPUHour, Currency: b.Currency}
		}
	}

	existing, isRetry := s.CampaignSpec(c.Name)
	if isRetry && (c.Price.GPUHour < floor.GPUHour || !c.Price.Known()) {
		floor = existing.Price
	}
	if !c.Price.Known() {
		c.Price = floor
	}
	c.Price.GPUHour = max(c.Price.GPUHour, floor.GPUHour)
}

// CheckCreate returns an error if a new campaign would exceed a budget (C36). A campaign that exists is admitted: the
// request is a retry.
func (l *Ledger) CheckCreate(c *loop.Campaign) error {
	if l.find(c.Name) != nil {
		return nil
	}
	needed := l.reservation(&state.Campaign{Campaign: c})
	return cmp.Or(l.checkPrice(c), l.admit(c, 0, needed)) // it has reserved nothing yet
}

// CheckExtend returns an error if an extension would exceed a budget. An extension that needs no more money is always
// admitted, and a paused campaign is checked when it is resumed.
func (l *Ledger) CheckExtend(e *state.ExtendCampaign) error {
	c := l.find(e.Campaign)
	if c == nil || c.State == state.Closed {
		return nil
	}

	// Work on a copy of the campaign, as it would be after the extension.
	spec := *c.Campaign
	spec.Samples = e.Samples
	spec.Rounds = e.Rounds
	spec.Money = cmp.Or(e.Money, spec.Money)
	extended := *c
	extended.Campaign = &spec

	grows := spec.Samples > c.Campaign.Samples || spec.Rounds > c.Campaign.Rounds
	if err := l.checkPrice(&spec); err != nil && grows {
		return err
	}

	reserved := uint64(0)
	needed := l.reservation(&extended)
	if c.State == state.Running {
		reserved = l.reservation(c)
	}

	// An extension that adds no samples or rounds needs admission only if it raises a running campaign's reservation.
	raisesReservation := c.State == state.Running && needed > reserved
	needsAdmission := grows || raisesReservation
	staysPaused := c.Steered.To == state.Paused // Steered is what was asked for; State also reflects the progress
	if staysPaused || !needsAdmission {
		return nil
	}
	return l.admit(&spec, reserved, needed)
}

// CheckResume returns an error if a paused campaign would exceed a budget.
func (l *Ledger) CheckResume(name string) error {
	c := l.find(name)
	if c == nil || c.State != state.Paused {
		return nil
	}
	if c.Round == c.Campaign.Rounds && c.Total.Pending == 0 {
		return nil // it has nothing left to generate
	}
	return l.admit(c.Campaign, 0, l.reservation(c))
}

// find returns the campaign with a name, or nil. The campaigns are sorted by name.
func (l *Ledger) find(name string) *state.Campaign {
	i, ok := slices.BinarySearchFunc(l.campaigns, name, func(c state.Campaign, name string) int {
		return cmp.Compare(c.Campaign.Name, name)
	})
	if !ok {
		return nil
	}
	return &l.campaigns[i]
}

// checkPrice rejects a campaign whose cost a budget could not count.
func (l *Ledger) checkPrice(c *loop.Campaign) error {
	for _, s := range l.Statuses {
		if !s.covers(c.Owner) || s.appliesTo(c) {
			continue
		}
		if !c.Price.Known() {
			return invalid.Errorf("price", "the campaign has no price, so %s cannot count it", s.Title()).
				WithRemedy("create it with price: {gpu_hour: 2.50, currency: %s}, or give the budget a default: hone budget set --gpu-hour",
					s.Currency)
		}
		return invalid.Errorf("price.currency",
			"the price is in %s, but %s is in %s", c.Price.Currency, s.Title(), s.Currency).
			WithRemedy("create the campaign with a price in %s", s.Currency)
	}
	return nil
}

// admit returns an error unless each of a campaign's budgets can cover the needed amount, in place of the amount that
// the campaign has already reserved.
func (l *Ledger) admit(c *loop.Campaign, reserved, needed uint64) error {
	for _, s := range l.Statuses {
		reservedByOthers := subtract(s.Reserved, reserved)
		if s.appliesTo(c) && !s.fits(reservedByOthers, needed) {
			return fmt.Errorf("%w: %w", loop.ErrConflict, &loop.Error{
				Field:   "budget",
				Problem: s.shortfall(reservedByOthers, needed),
				Remedy:  "ask for fewer samples or less money, pause another campaign, or raise the budget: hone budget set",
			})
		}
	}
	return nil
}

// fits reports whether a reservation fits into the budget beside those of other campaigns. A campaign of unknown cost
// needs some money to be left.
func (s *Status) fits(reservedByOthers, needed uint64) bool {
	return add(add(s.Spent, reservedByOthers), max(needed, 1)) <= s.Micros
}

// shortfall explains why a reservation does not fit.
func (s *Status) shortfall(reservedByOthers, needed uint64) string {
	if s.Confidential {
		return "the campaign needs more than " + s.Title() + " has left"
	}

	left := subtract(s.Micros, add(s.Spent, reservedByOthers))
	message := "the campaign needs " + s.Amount(needed) + ", but " + s.Title() + " has " + s.Amount(left) + " left"
	if needed == 0 {
		message = s.Title() + " has nothing left"
	}
	return fmt.Sprintf("%s (limit %s, spent %s, reserved by other campaigns %s)",
		message, s.Amount(s.Micros), s.Amount(s.Spent), s.Amount(reservedByOthers))
}

// PauseCommands returns commands that pause the running campaigns that do not fit their budgets (C36). Money goes to
// campaigns of higher priority first, and then to older ones. A finished campaign that replaces samples gave up its
// reservation, so it comes last.
func (l *Ledger) PauseCommands() (pauses []*state.SteerCampaign) {
	var running []*state.Campaign
	for i := range l.campaigns {
		if l.campaigns[i].State == state.Running {
			running = append(running, &l.campaigns[i])
		}
	}

	slices.SortStableFunc(running, func(x, y *state.Campaign) int {
		return cmp.Or(l.finishedRank[x.Campaign.Name]-l.finishedRank[y.Campaign.Name],
			cmp.Compare(y.Campaign.Priority, x.Campaign.Priority), cmp.Compare(x.At, y.At))
	})

	// granted is, for each budget, the sum of the reservations of the campaigns that have fitted so far.
	granted := make([]uint64, len(l.Statuses))
	for _, c := range running {
		needed := l.reservation(c)
		reason := "" // why the campaign does not fit, if it does not
		for i, s := range l.Statuses {
			// A campaign that needs nothing more is left to finish. But needed is also 0 if the cost is unknown: the
			// campaign has no limit of its own, and too few samples for an estimate. Such a campaign is paused once the
			// budget is spent.
			costIsKnown := c.Campaign.Money > 0 || l.paid(c) >= minSamples
			hasMoneyLeft := s.Spent < s.Micros
			exempt := needed == 0 && (costIsKnown || hasMoneyLeft)
			if s.appliesTo(c.Campaign) && !exempt && !s.fits(granted[i], needed) {
				reason = s.shortfall(granted[i], needed)
			}
		}

		if reason != "" {
			if l.resumes(c.Campaign) {
				reason += "; it resumes by itself when it fits again"
			}
			pauses = append(pauses, &state.SteerCampaign{
				Campaign: c.Campaign.Name,
				To:       state.Paused,
				Author:   state.SystemAuthor,
				Version:  c.Steered.Version(),
				Reason:   reason,

				OverBudget: true,
			})
			continue
		}

		for i := range l.Statuses {
			if l.Statuses[i].appliesTo(c.Campaign) {
				granted[i] = add(granted[i], needed)
			}
		}
	}

	return pauses
}

// resumes reports whether one of a campaign's budgets has the term Resume.
func (l *Ledger) resumes(c *loop.Campaign) bool {
	return slices.ContainsFunc(l.Statuses, func(s Status) bool { return s.Resume && s.appliesTo(c) })
}

// ResumeCommand returns the command that resumes a campaign which a budget has paused and which fits again, or nil. It
// chooses as PauseCommands does: by priority, and then by age. The next ledger counts that campaign's reservation.
func (l *Ledger) ResumeCommand() *state.SteerCampaign {
	fitting := lists.Filter(l.campaigns, func(c state.Campaign) bool {
		isWaiting := c.State == state.Paused && c.Steered.OverBudget && l.resumes(c.Campaign)
		return isWaiting && l.CheckResume(c.Campaign.Name) == nil
	})
	if len(fitting) == 0 {
		return nil
	}

	first := slices.MinFunc(fitting, func(x, y state.Campaign) int {
		return cmp.Or(cmp.Compare(y.Campaign.Priority, x.Campaign.Priority), cmp.Compare(x.At, y.At))
	})
	return &state.SteerCampaign{
		Campaign: first.Campaign.Name,
		To:       state.Running,
		Author:   state.SystemAuthor,
		Version:  first.Steered.Version(),
		Reason:   "it fits its budgets again",
	}
}
