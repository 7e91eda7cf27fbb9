package budget

import (
	"math"
	"math/bits"
	"strings"
	"time"

	"hone/api"
	"hone/coordinator/state"
	"hone/loop"
)

// Status is a budget in its current period. Amounts are in millionths.
type Status struct {
	state.Budget
	// Period is the month, as 2027-03, or the year.
	Period string
	// Spent is what was charged in the period, Reserved what the running campaigns are expected to spend from now on,
	// and Forecast the expected total at the end of the period.
	Spent, Reserved, Forecast uint64
	// Uncounted are the running campaigns that have no price in the budget's currency.
	Uncounted []string
	// Confidential keeps the amounts out of messages (C39). [Read] sets it for a private budget, because the reason for
	// a pause is stored, and may be that of a public campaign.
	Confidential bool
}

// Available returns what is neither spent nor reserved.
func (s *Status) Available() uint64 { return subtract(s.Micros, add(s.Spent, s.Reserved)) }

// Title names the budget in a sentence.
func (s *Status) Title() string {
	if s.Owner == "" {
		return "the installation's budget for " + s.Period
	}
	return "the budget of " + s.Owner + " for " + s.Period
}

// Amount formats millionths of the budget's currency.
func (s *Status) Amount(micros uint64) string { return api.Micros(micros).In(s.Currency) }

// covers reports whether the budget applies to an owner; that of the installation has no Owner, and applies to all. It
// ignores spaces around owners, so that a pasted name does not evade a budget.
func (s *Status) covers(owner string) bool {
	return s.Owner == "" || strings.TrimSpace(s.Owner) == strings.TrimSpace(owner)
}

// appliesTo reports whether a campaign's spending counts towards the budget.
func (s *Status) appliesTo(c *loop.Campaign) bool {
	return s.covers(c.Owner) && c.Price.Known() && s.acceptsCurrency(c.Price.Currency)
}

// acceptsCurrency reports whether amounts in a currency count. A price without a currency is taken to be in the
// budget's.
func (s *Status) acceptsCurrency(currency string) bool {
	return currency == "" || strings.EqualFold(currency, s.Currency)
}

// Ledger is all budgets at one moment, with the campaigns that draw on them.
type Ledger struct {
	// Statuses are sorted by owner, so the installation's budget comes first.
	Statuses []Status

	campaigns []state.Campaign
	queued    func(campaign string) uint64
	// finishedRank is 1 for the campaigns that have published their last round: they run only to replace samples. It is
	// a number so that it can serve as a sort key.
	finishedRank map[string]int
	// history sums the work of all campaigns, by generator and settings.
	history map[string]costHistory
}

// costHistory is the amount spent on a number of samples.
type costHistory struct {
	spent   state.Spent
	samples uint64
}

// Read computes the budgets from the state. queued returns the number of a campaign's samples that are charged but not
// yet committed.
func Read(s *state.State, now time.Time, queued func(campaign string) uint64) *Ledger {
	budgets := s.Budgets()
	if len(budgets) == 0 {
		return &Ledger{queued: queued}
	}

	l := &Ledger{
		campaigns:    s.Campaigns(),
		queued:       queued,
		finishedRank: map[string]int{},
		history:      map[string]costHistory{},
	}

	for i := range l.campaigns {
		c := &l.campaigns[i]
		// Round n publishes version n of the dataset that is named after the campaign.
		if _, ok := s.Dataset(c.Campaign.Name, c.Campaign.Rounds); ok {
			l.finishedRank[c.Campaign.Name] = 1
		}
		if c.Spent.Millis > 0 {
			key := historyKey(c.Campaign)
			sum := l.history[key]
			l.history[key] = costHistory{spent: sum.spent.Plus(c.Spent), samples: sum.samples + l.paid(c)}
		}
	}

	// Yearly budgets need the charges since January, and the forecast needs those of last month.
	month := state.MonthOf(now.UnixMicro())
	january := month - month%12 // months are counted from January of the year 0
	charges := s.Charges(min(month-1, january), month)

	for _, budget := range budgets {
		status := Status{Budget: budget, Confidential: s.PrivateTo(state.BudgetKind, budget.Owner) != ""}
		for i := range l.campaigns {
			c := &l.campaigns[i]
			if c.State != state.Running || !status.covers(c.Campaign.Owner) {
				continue
			}
			if status.appliesTo(c.Campaign) {
				status.Reserved = add(status.Reserved, l.reservation(c))
			} else {
				status.Uncounted = append(status.Uncounted, c.Campaign.Name)
			}
		}

		status.tally(charges, now)
		l.Statuses = append(l.Statuses, status)
	}

	return l
}

// tally sets the period, the amount spent and the forecast. The forecast extrapolates the rate of this month and the
// last.
func (s *Status) tally(charges []state.Charge, now time.Time) {
	month := state.MonthOf(now.UnixMicro())
	first := month
	end := month + 1
	s.Period = month.Start().Format("2006-01")
	if s.Yearly {
		first = month - month%12
		end = first + 12
		s.Period = month.Start().Format("2006")
	}

	// recent is the spending of this month and the last. It began with last month or, if later, with the first campaign
	// that was charged.
	recent := uint64(0)
	began := now.UnixMicro()
	for _, c := range charges {
		if !s.covers(c.Owner) || !s.acceptsCurrency(c.Currency) || c.Spent.Micros == 0 {
			continue
		}
		if c.Month >= first {
			s.Spent = add(s.Spent, c.Spent.Micros)
		}
		began = min(began, c.Created)
		if c.Month >= month-1 {
			recent = add(recent, c.Spent.Micros)
		}
	}

	began = max(began, (month - 1).Start().UnixMicro())
	elapsed := max(now.Sub(time.UnixMicro(began)), minRateWindow)
	timeLeft := end.Start().Sub(now)
	extrapolated := scale(recent, uint64(timeLeft), uint64(elapsed))
	s.Forecast = add(s.Spent, max(s.Reserved, extrapolated))
}

// minRateWindow is the shortest time over which a spending rate is measured, so that a first busy hour is not
// extrapolated to a year.
const minRateWindow = 7 * 24 * time.Hour

// minSamples is how many samples must have been generated before their cost predicts that of others.
const minSamples = 20

// historyKey identifies the campaigns whose samples should cost about the same: by generator and settings.
func historyKey(c *loop.Campaign) string {
	return c.Generator + " " + c.SettingsFor.Overall(c.Settings).String()
}

// paid counts the samples that a campaign has paid for, without rejected attempts.
func (l *Ledger) paid(c *state.Campaign) uint64 { return c.Total.Committed + l.queued(c.Campaign.Name) }

// reservation returns what a campaign is expected to spend from now on: the rest of its own limit if it has one, and
// otherwise its remaining samples at its own cost per sample, or at that of other campaigns with its generator and
// settings. It is 0 if the cost is unknown.
func (l *Ledger) reservation(c *state.Campaign) uint64 {
	spec := c.Campaign
	paid := l.paid(c)
	if spec.Money > 0 { // the campaign's own cost limit
		return subtract(toMicros(spec.Money), c.Spent.Micros)
	}

	// Loading a model is a one-off cost, so it is left out of the cost per sample.
	total := spec.Samples + uint64(spec.Rounds)*spec.Evaluation.Samples()
	remaining := subtract(total, paid+c.Total.Abandoned)
	if paid >= minSamples {
		loading := toMicros(spec.Price.Of(float64(c.Spent.Loading)))
		return scale(subtract(c.Spent.Micros, loading), remaining, paid)
	}

	history := l.history[historyKey(spec)]
	if history.samples < minSamples {
		return 0
	}

	// Other campaigns may have other prices, so their time is scaled, and then priced at this campaign's rate.
	millis := scale(subtract(history.spent.Millis, history.spent.Loading), remaining, history.samples)
	cost := toMicros(spec.Price.Of(float64(millis)))
	if spec.Price.PerMillion != nil { // it pays for usage too, such as tokens
		cost = add(cost, scale(history.spent.UsageMicros, remaining, history.samples))
	}
	return cost
}

// toMicros converts an amount to millionths.
func toMicros(money float64) uint64 { return uint64(min(math.Round(money*1e6), state.MaxMicros)) }

// add is saturating addition.
func add(a, b uint64) uint64 { return a + min(b, math.MaxUint64-a) }

// subtract is saturating subtraction: a-b, or 0 if b is greater.
func subtract(a, b uint64) uint64 { return a - min(a, b) }

// scale returns x*numerator/denominator, rounded down and saturating.
func scale(x, numerator, denominator uint64) uint64 {
	high, low := bits.Mul64(x, numerator)
	if high >= denominator { // the quotient exceeds 64 bits, or the denominator is 0
		return math.MaxUint64
	}
	quotient, _ := bits.Div64(high, low, denominator)
	return quotient
}
