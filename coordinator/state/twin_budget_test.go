package state

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// twinBudgets is the reference model of budgets and webhooks.
type twinBudgets struct {
	changes   int
	budgets   map[string]Budget
	endpoints map[string]Endpoint
	announced map[string]map[string]bool
	serials   map[string]int
}

func (w *twinBudgets) apply(c Command) (event Event, refused bool) {
	if w.budgets == nil {
		*w = twinBudgets{0, map[string]Budget{}, map[string]Endpoint{}, map[string]map[string]bool{}, map[string]int{}}
	}

	budgets, endpoints, version := maps.Clone(w.budgets), maps.Clone(w.endpoints), 0
	switch {
	case c.Announce != nil:
		name := c.Announce.Webhook
		if w.endpoints[name].URL == "" || w.serials[name] != c.Announce.Serial {
			return nil, true
		}

		for _, id := range c.Announce.Add {
			w.announced[name][id] = true
		}

		for _, id := range c.Announce.Forget {
			delete(w.announced[name], id)
		}
		w.serials[name]++
		return Configured{}, false
	case c.SetBudget != nil:
		budgets[c.SetBudget.Budget.Owner], version = c.SetBudget.Budget, c.SetBudget.Version
	default:
		endpoints[c.PutWebhook.Endpoint.Name], version = c.PutWebhook.Endpoint, c.PutWebhook.Version
	}

	maps.DeleteFunc(budgets, func(_ string, b Budget) bool { return b.Micros == 0 })
	maps.DeleteFunc(endpoints, func(_ string, e Endpoint) bool { return e.URL == "" })
	currencies := map[string]bool{}
	for _, b := range budgets {
		currencies[b.Currency] = true
	}

	if maps.Equal(budgets, w.budgets) && maps.Equal(endpoints, w.endpoints) {
		return Configured{Duplicate: true}, false
	}
	if version != w.changes || len(currencies) > 1 {
		return nil, true
	}

	for name := range endpoints {
		if w.endpoints[name].URL == "" {
			w.announced[name], w.serials[name] = map[string]bool{}, 0
		}
	}
	w.changes, w.budgets, w.endpoints = w.changes+1, budgets, endpoints
	return Configured{}, false
}

// configure proposes a budget, a webhook or an announcement, after comparing those so far with the twin's.
func (m *machine) configure(t *rapid.T) {
	if m.state.Version() < Budgeting {
		t.Skip("the cluster cannot read it yet")
	}

	want := &m.twin.budgets
	if !maps.Equal(m.replica.budgeting.budgets, want.budgets) || len(m.replica.Webhooks()) != len(want.endpoints) {
		t.Fatalf("%+v, but the twin has %+v", m.replica.budgeting, want)
	}

	for _, w := range m.replica.Webhooks() {
		if w.Endpoint != want.endpoints[w.Name] || !slices.Equal(w.Announced, slices.Sorted(maps.Keys(want.announced[w.Name]))) {
			t.Fatalf("%+v, but the twin has %+v", w, want)
		}
	}

	name, ids := rapid.SampledFrom([]string{"x", "y"}).Draw(t, "name"), rapid.SliceOfN(rapid.SampledFrom([]string{"p", "q", "r"}), 0, 2)
	switch version := m.state.ConfigVersion(); rapid.IntRange(0, 2).Draw(t, "kind") {
	case 0:
		m.propose(Command{SetBudget: &SetBudget{Version: version, Budget: Budget{Owner: name, Micros: rapid.Uint64Range(0, 2).Draw(t, "limit"),
			Currency: rapid.SampledFrom([]string{"USD", "EUR"}).Draw(t, "currency")}}})
	case 1:
		m.propose(Command{PutWebhook: &PutWebhook{Version: version, Endpoint: Endpoint{Name: name, URL: rapid.SampledFrom([]string{"one", "two", ""}).Draw(t, "url")}}})
	default:
		hook, _ := m.state.Webhook(name)
		m.propose(Command{Announce: &Announce{Webhook: name, Serial: hook.Serial, Add: ids.Draw(t, "add"), Forget: ids.Draw(t, "forget")}})
	}
}

func TestStateMachineBudgets(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := newMachine()
		m.enter(t, Entry{Commands: []Command{raise(Budgeting)}})
		t.Repeat(map[string]func(*rapid.T){"": m.check, "configure": m.configure, "entry": m.deliverEntry, "snapshot": m.snapshot})
	})
}

// For any readings, in any order and however often they arrive, the ledger's months sum to the meters. That includes
// spending from before the cluster had a ledger.
func TestLedgerSumsToTheMetersC36(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s, at := New("cluster"), time.Date(2027, 11, 30, 0, 0, 0, 0, time.UTC)
		s.Apply(Entry{At: at.UnixMicro(), Commands: append(preparation(testCampaign("a", 7, 3)), raise(Halting))})

		want, created := map[Month]uint64{}, MonthOf(at.UnixMicro())
		upgrade := rapid.IntRange(0, 9).Draw(t, "upgrade")
		for i := range 10 {
			if i == upgrade {
				s.Apply(Entry{Commands: []Command{raise(Budgeting)}})
			}

			at = at.AddDate(0, 0, rapid.IntRange(0, 20).Draw(t, "days"))
			n := rapid.Uint64Range(1, 1000).Draw(t, "reading")
			before, _ := s.Spent("a")
			s.Apply(Entry{At: at.UnixMicro(), Commands: []Command{{Account: &Account{Meters: []Meter{
				{Connection: fmt.Sprint(rapid.IntRange(0, 2).Draw(t, "connection")), Campaign: "a", Millis: 2 * n, Micros: 3 * n, Loading: n}}}}}})
			after, _ := s.Spent("a")
			month := Month(12*at.Year() + int(at.Month()) - 1)
			if i < upgrade {
				month = created
			}
			want[month] += after.Micros - before.Micros
		}

		maps.DeleteFunc(want, func(_ Month, micros uint64) bool { return micros == 0 })
		got, sum := map[Month]uint64{}, Spent{}
		for _, c := range restored(t, s).Charges(0, 1<<20) {
			got[c.Month], sum = c.Spent.Micros, sum.Plus(c.Spent)
		}
		if spent, _ := s.Spent("a"); sum != spent || !maps.Equal(got, want) {
			t.Fatalf("the ledger has %v and in all %+v; want %v and %+v", got, sum, want, spent)
		}
	})
}

func TestLedgerHasEveryFieldOfSpent(t *testing.T) {
	var all Spent
	for _, field := range reflect.ValueOf(&all).Elem().Fields() {
		field.SetUint(1)
	}
	if got := all.Plus(all).minus(all); got != all {
		t.Errorf("%+v: add the missing field to Spent.Plus and Spent.minus", got)
	}
}
