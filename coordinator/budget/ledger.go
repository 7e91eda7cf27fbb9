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
	Period                    string
	Spent, Reserved, Forecast uint64
	// Uncounted are the running campaigns that have no price in the budget's currency.
	Uncounted []string
	// Confidential keeps the amounts out of messages (C39). [Read] sets it for a private budget, because the reason for
	// a pause is stored, and may be that of a public campaign.
	Confidential bool
}

// Available returns what is neither spent nor reserved.
func (b *Status) Available() uint64 { return b.Micros - min(b.Micros, add(b.Spent, b.Reserved)) }

// Title names the budget in a sentence.
func (b *Status) Title() string {
	if b.Owner == "" {
		return "the installation's budget for " + b.Period
	}
	return "the budget of " + b.Owner + " for " + b.Period
}

// Amount formats millionths of the budget's currency.
func (b *Status) Amount(micros uint64) string { return api.Micros(micros).In(b.Currency) }

// covers ignores spaces around owners, so that a pasted name does not evade a budget.
func (b *Status) covers(owner string) bool {
	return b.Owner == "" || strings.TrimSpace(b.Owner) == strings.TrimSpace(owner)
}

// appliesTo reports whether a campaign's spending counts towards the budget.
func (b *Status) appliesTo(c *loop.Campaign) bool {
	return b.covers(c.Owner) && c.Price.Known() && b.acceptsCurrency(c.Price.Currency)
}

// acceptsCurrency reports whether amounts in a currency count. A price without a currency is taken to be in the
// budget's.
func (b *Status) acceptsCurrency(currency string) bool {
	return currency == "" || strings.EqualFold(currency, b.Currency)
}

// Ledger is all budgets at one moment, with the campaigns that draw on them.
type Ledger struct {
	// Statuses are sorted by owner, so the installation's budget comes first.
	Statuses []Status

	campaigns []state.Campaign
	queued    func(campaign string) uint64
	// finished is 1 for the campaigns that have published their last round: they run only to replace samples.
	finished map[string]int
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

	b := &Ledger{
		campaigns: s.Campaigns(),
		queued:    queued,
		finished:  map[string]int{},
		history:   map[string]costHistory{},
	}

	for i := range b.campaigns {
		c := &b.campaigns[i]
		if _, ok := s.Dataset(c.Campaign.Name, c.Campaign.Rounds); ok {
			b.finished[c.Campaign.Name] = 1
		}
		if key := historyKey(c.Campaign); c.Spent.Millis > 0 {
			b.history[key] = costHistory{b.history[key].spent.Plus(c.Spent), b.history[key].samples + b.paid(c)}
		}
	}

	month := state.MonthOf(now.UnixMicro())

	// Yearly budgets need the charges since January, and the forecast needs those of last month.
	charges := s.Charges(min(month-1, month-month%12), month)
	for _, budget := range budgets {
		status := Status{Budget: budget, Confidential: s.PrivateTo(state.BudgetKind, budget.Owner) != ""}
		for i := range b.campaigns {
			switch c := &b.campaigns[i]; {
			case c.State != state.Running || !status.covers(c.Campaign.Owner):
			case status.appliesTo(c.Campaign):
				status.Reserved = add(status.Reserved, b.reservation(c))
			default:
				status.Uncounted = append(status.Uncounted, c.Campaign.Name)
			}
		}

		status.tally(charges, now)
		b.Statuses = append(b.Statuses, status)
	}

	return b
}

// tally sets the period, the amount spent and the forecast. The forecast extrapolates the rate of this month and the
// last.
func (b *Status) tally(charges []state.Charge, now time.Time) {
	month := state.MonthOf(now.UnixMicro())
	first := month
	end := month + 1
	b.Period = month.Start().Format("2006-01")
	if b.Yearly {
		first = month - month%12
		end = first + 12
		b.Period = month.Start().Format("2006")
	}

	// recent is the spending of this month and the last. It began with last month or, if later, with the first campaign
	// that was charged.
	recent := uint64(0)
	began := now.UnixMicro()
	for _, c := range charges {
		if !b.covers(c.Owner) || !b.acceptsCurrency(c.Currency) || c.Spent.Micros == 0 {
			continue
		}
		if c.Month >= first {
			b.Spent = add(b.Spent, c.Spent.Micros)
		}
		began = min(began, c.Created)
		if c.Month >= month-1 {
			recent = add(recent, c.Spent.Micros)
		}
	}

	began = max(began, (month - 1).Start().UnixMicro())
	elapsed := max(now.Sub(time.UnixMicro(began)), minRateWindow)
	b.Forecast = add(b.Spent, max(b.Reserved, scale(recent, uint64(end.Start().Sub(now)), uint64(elapsed))))
}

// minRateWindow is the shortest time over which a spending rate is measured, so that a first busy hour is not
// extrapolated to a year.
const minRateWindow = 7 * 24 * time.Hour

// minSamples is how many samples must have been generated before their cost predicts that of others.
const minSamples = 20

func historyKey(c *loop.Campaign) string {
	return c.Generator + " " + c.SettingsFor.Overall(c.Settings).String()
}

// paid counts the samples that a campaign has paid for, without rejected attempts.
func (b *Ledger) paid(c *state.Campaign) uint64 { return c.Total.Committed + b.queued(c.Campaign.Name) }

// reservation returns what a campaign is expected to spend from now on: the rest of its own limit if it has one, and
// otherwise its remaining samples at its own cost per sample, or at that of other campaigns with its generator and
// settings. It is 0 if the cost is unknown.
func (b *Ledger) reservation(c *state.Campaign) uint64 {
	spec := c.Campaign
	paid := b.paid(c)
	if spec.Money > 0 {
		limit := toMicros(spec.Money)
		return limit - min(limit, c.Spent.Micros)
	}

	remaining := spec.Samples + uint64(spec.Rounds)*spec.Evaluation.Samples()
	remaining -= min(remaining, paid+c.Total.Abandoned)
	if paid >= minSamples {
		loading := toMicros(spec.Price.Of(float64(c.Spent.Loading)))
		return scale(c.Spent.Micros-min(c.Spent.Micros, loading), remaining, paid)
	}

	if p := b.history[historyKey(spec)]; p.samples >= minSamples {
		cost := toMicros(
			spec.Price.Of(float64(scale(p.spent.Millis-min(p.spent.Millis, p.spent.Loading), remaining, p.samples))))
		if spec.Price.PerMillion != nil {
			cost = add(cost, scale(p.spent.UsageMicros, remaining, p.samples))
		}
		return cost
	}
	return 0
}

// toMicros converts an amount to millionths.
func toMicros(money float64) uint64 { return uint64(min(math.Round(money*1e6), state.MaxMicros)) }

// add is saturating addition.
func add(a, b uint64) uint64 { return a + min(b, math.MaxUint64-a) }

// scale returns x*numerator/denominator, rounded down and saturating.
func scale(x, numerator, denominator uint64) uint64 {
	high, low := bits.Mul64(x, numerator)
	if high >= denominator {
		return math.MaxUint64
	}
	quotient, _ := bits.Div64(high, low, denominator)
	return quotient
}
