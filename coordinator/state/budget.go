package state

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"hone/internal/lists"
	"hone/loop"
)

// Budget limits what one owner's campaigns, or all campaigns, may spend in each calendar month or year (C36).
type Budget struct {
	// Owner is empty for the budget of the whole installation.
	Owner string `cbor:"1,keyasint,omitempty"`
	// Micros is the limit, in millionths of Price.Currency.
	Micros uint64 `cbor:"2,keyasint,omitempty"`
	Yearly bool   `cbor:"3,keyasint,omitempty"`
	// Currency is the same for all budgets. GPUHour, if not 0, is the minimum price of new campaigns.
	Currency string  `cbor:"4,keyasint,omitempty"`
	GPUHour  float64 `cbor:"5,keyasint,omitempty"`
	// Resume lets the campaigns that it covers resume by themselves after a budget has paused them.
	Resume bool `cbor:"6,keyasint,omitempty"`
}

// SetBudget stores or replaces a budget, or removes it if Micros is 0. The command is idempotent. Result: Configured.
type SetBudget struct {
	Budget Budget `cbor:"1,keyasint"`
	// Version is the [State.ConfigVersion] that the proposer saw, so that a delayed command (C10) cannot undo a newer
	// one.
	Version int    `cbor:"2,keyasint,omitempty"`
	Author  string `cbor:"3,keyasint,omitempty"`
	Reason  string `cbor:"4,keyasint,omitempty"`
}

// Configured is the result of the commands that change budgets and webhooks.
type Configured struct{ Duplicate bool }

func (Configured) event() {}

// Month is a calendar month in UTC, counted from January of the year 0.
type Month int

// MonthOf returns the month of a time in Unix microseconds.
func MonthOf(at int64) Month {
	year, month, _ := time.UnixMicro(at).UTC().Date()
	return Month(12*year + int(month) - 1)
}

// Start returns the first moment of the month.
func (m Month) Start() time.Time {
	return time.Date(int(m)/12, time.Month(m%12+1), 1, 0, 0, 0, 0, time.UTC)
}

// ChargeKey identifies one campaign in one month. It stays in the ledger when the campaign is deleted.
type ChargeKey struct {
	Month    Month  `cbor:"1,keyasint"`
	Campaign string `cbor:"2,keyasint"`
	// Created tells apart campaigns that had the same name, in Unix microseconds.
	Created  int64  `cbor:"3,keyasint"`
	Owner    string `cbor:"4,keyasint,omitempty"`
	Currency string `cbor:"5,keyasint,omitempty"`
}

// Charge is an entry of the ledger: what one campaign spent in one month.
type Charge struct {
	ChargeKey `cbor:"1,keyasint"`
	Spent     Spent `cbor:"2,keyasint"`
}

// budgeting holds the budgets, the ledger and the webhooks. Its maps hold values, so a snapshot clones them shallowly.
type budgeting struct {
	// version counts the changes of budgets and webhooks.
	version  int
	budgets  map[string]Budget
	ledger   map[ChargeKey]Spent
	webhooks map[string]Webhook
}

func newBudgeting() budgeting {
	return budgeting{budgets: map[string]Budget{}, ledger: map[ChargeKey]Spent{}, webhooks: map[string]Webhook{}}
}

func (b budgeting) clone() budgeting {
	return budgeting{b.version, maps.Clone(b.budgets), maps.Clone(b.ledger), maps.Clone(b.webhooks)}
}

// Limits of budgets.
const (
	maxBudgets     = 1 << 12
	maxOwnerLength = 128
	// MaxBudgetMicros is loop.MaxMoney in millionths.
	MaxBudgetMicros = uint64(loop.MaxMoney * 1e6)
)

// setBudget stores, replaces or removes a budget. A command that changes nothing is a duplicate, whatever its version.
func (s *State) setBudget(c *SetBudget) Event {
	next := c.Budget
	if r := cmp.Or(checkAuthorAndReason(c.Author, c.Reason), s.checkBudget(&next)); r != nil {
		return *r
	}

	old, exists := s.budgeting.budgets[next.Owner]
	switch {
	case old == next, !exists && next.Micros == 0:
		return Configured{Duplicate: true}
	case c.Version != s.budgeting.version:
		return *refused(Stale, "version", "budgets or webhooks were changed since")
	case next.Micros == 0:
		s.beginWrite()
		delete(s.budgeting.budgets, next.Owner)
	default:
		s.beginWrite()
		s.budgeting.budgets[next.Owner] = next
	}

	s.budgeting.version++
	return Configured{}
}

// checkBudget rejects a budget that is out of bounds, or in another currency than the others. A removal always passes.
func (s *State) checkBudget(b *Budget) *Refused {
	_, exists := s.budgeting.budgets[b.Owner]
	switch {
	case b.Micros == 0:
		return nil
	case len(b.Owner) > maxOwnerLength:
		return refuseTooLong("owner", b.Owner, maxOwnerLength)
	case b.Micros > MaxBudgetMicros:
		return refused(Invalid, "limit", "the limit exceeds %g", loop.MaxMoney)
	case !exists && len(s.budgeting.budgets) >= maxBudgets:
		return refused(Conflict, "owner", "there are %d budgets already", maxBudgets).remedy("delete one")
	}

	for _, other := range s.Budgets() {
		if other.Owner != b.Owner && !strings.EqualFold(other.Currency, b.Currency) {
			return refused(Conflict, "currency", "the other budgets are in %s, and Hone does not convert currencies",
				other.Currency).
				remedy("use " + other.Currency)
		}
	}
	return nil
}

// ConfigVersion returns the version that a SetBudget or PutWebhook must name in order not to be stale.
func (s *State) ConfigVersion() int { return s.budgeting.version }

// Budgets returns all budgets, sorted by owner: that of the installation comes first.
func (s *State) Budgets() []Budget {
	return lists.SortedValues(s.budgeting.budgets)
}

// charge adds to a month of the ledger what a campaign has spent since its total was before (C36).
func (s *State) charge(c *campaign, before Spent, month Month) {
	if s.version < Budgeting || c.meters.spent == before {
		return
	}

	key := ChargeKey{
		Month:    month,
		Campaign: c.spec.Name,
		Created:  c.createdAt,
		Owner:    c.spec.Owner,
		Currency: c.spec.Price.Currency,
	}
	s.budgeting.ledger[key] = s.budgeting.ledger[key].Plus(c.meters.spent.minus(before))
}

// openLedger charges what was spent before there was a ledger to the month in which each campaign was created.
func (s *State) openLedger() {
	for _, c := range s.campaigns { // each has an entry of its own, so the order does not matter
		s.charge(c, Spent{}, MonthOf(c.createdAt))
	}
}

// Plus returns the saturating sum of two usages.
func (a Spent) Plus(b Spent) Spent {
	return Spent{
		Millis:      saturatingAdd(a.Millis, b.Millis),
		Micros:      saturatingAdd(a.Micros, b.Micros),
		Loading:     saturatingAdd(a.Loading, b.Loading),
		UsageMicros: saturatingAdd(a.UsageMicros, b.UsageMicros),
	}
}

// minus returns a-b. No value of b may exceed that of a.
func (a Spent) minus(b Spent) Spent {
	return Spent{
		Millis:      a.Millis - b.Millis,
		Micros:      a.Micros - b.Micros,
		Loading:     a.Loading - b.Loading,
		UsageMicros: a.UsageMicros - b.UsageMicros,
	}
}

// Charges returns the ledger's entries of the months from first to last, in no particular order.
func (s *State) Charges(first, last Month) (all []Charge) {
	for key, spent := range s.budgeting.ledger {
		if first <= key.Month && key.Month <= last {
			all = append(all, Charge{key, spent})
		}
	}
	return all
}

// budgetingRecord is the stored form of budgeting, with sorted lists in place of its maps.
type budgetingRecord struct {
	Version  int       `cbor:"1,keyasint,omitempty"`
	Budgets  []Budget  `cbor:"2,keyasint,omitempty"`
	Ledger   []Charge  `cbor:"3,keyasint,omitempty"`
	Webhooks []Webhook `cbor:"4,keyasint,omitempty"`
}

// budgeting writes the budgets, the ledger and the webhooks to a snapshot; addBudgeting reads them back.
func (e *emitter) budgeting(s *State) {
	r := &budgetingRecord{Version: s.budgeting.version, Budgets: s.Budgets(), Webhooks: s.Webhooks()}
	for key, spent := range s.budgeting.ledger {
		r.Ledger = append(r.Ledger, Charge{key, spent})
	}

	slices.SortFunc(r.Ledger, func(a, b Charge) int {
		return cmp.Or(
			cmp.Compare(a.Month, b.Month),
			cmp.Compare(a.Campaign, b.Campaign),
			cmp.Compare(a.Created, b.Created),
			cmp.Compare(a.Owner, b.Owner),
			cmp.Compare(a.Currency, b.Currency))
	})

	if r.Version > 0 || len(r.Ledger) > 0 {
		e.put(&record{Budgeting: r})
	}
}

func (b *builder) addBudgeting(r *budgetingRecord) error {
	restored := newBudgeting()
	restored.version = r.Version
	for _, budget := range r.Budgets {
		restored.budgets[budget.Owner] = budget
	}

	for _, c := range r.Ledger {
		restored.ledger[c.ChargeKey] = c.Spent
	}

	for _, w := range r.Webhooks {
		restored.webhooks[w.Name] = w
	}

	// A map is smaller than its list if the list repeats a key.
	if len(restored.budgets) != len(r.Budgets) || len(restored.ledger) != len(r.Ledger) ||
		len(restored.webhooks) != len(r.Webhooks) {
		return errOrder
	}
	b.s.budgeting = restored
	return nil
}
