package budget

import (
	"fmt"
	"reflect"
	"testing"
	"time"

	"pgregory.net/rapid"

	"hone/api"
	"hone/coordinator/state"
)

func TestDivide(t *testing.T) {
	got := Apportion(state.Spent{Millis: 1000, Micros: 2080, Loading: 100, UsageMicros: 80},
		[]Work{{"everything", api.CauseTraining, 5, 500}, {"light=low", api.CauseRejected, 3, 300}}, api.CauseLost)
	want := []api.CostRow{{Slice: "everything", Cause: api.CauseTraining, Millis: 500, Cost: 1000}, {Slice: "light=low", Cause: api.CauseRejected, Millis: 300, Cost: 600},
		{Cause: api.CauseLoading, Millis: 100, Cost: 200}, {Cause: api.CauseLost, Millis: 100, Cost: 200},
		{Slice: "everything", Cause: api.CauseUsage, Cost: 50}, {Slice: "light=low", Cause: api.CauseUsage, Cost: 30}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%+v\nwant %+v", got, want)
	}
}

func TestEveryGroupingSumsToTheTotalC36(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var rows []api.CostRow
		var total state.Spent
		for campaign := range rapid.IntRange(1, 4).Draw(t, "campaigns") {
			spent := state.Spent{Millis: rapid.Uint64Range(0, state.MaxMillis).Draw(t, "millis"), Micros: rapid.Uint64Range(1, state.MaxMicros).Draw(t, "micros")}
			spent.Loading = rapid.Uint64Range(0, spent.Millis).Draw(t, "loading")
			spent.UsageMicros = rapid.Uint64Range(0, spent.Micros).Draw(t, "usage")
			var work []Work
			for i, millis := range rapid.SliceOfN(rapid.Uint64Range(0, state.MaxMillis), 0, 6).Draw(t, "work") {
				work = append(work, Work{fmt.Sprint(i / 2), []string{api.CauseTraining, api.CauseRejected}[i%2], 1 + millis%7, millis})
			}

			for _, r := range Apportion(spent, work, api.CauseLost) {
				r.Owner, r.Campaign = fmt.Sprint(campaign%2), fmt.Sprint(campaign)
				rows = append(rows, r)
			}
			total = total.Plus(spent)
		}

		var millis, cost uint64
		for _, r := range Group(rows, rapid.SliceOf(rapid.SampledFrom([]string{api.ByOwner, api.ByCampaign, api.BySlice, api.ByCause})).Draw(t, "by")...) {
			if r.Millis > total.Millis || uint64(r.Cost) > total.Micros {
				t.Fatalf("%+v exceeds the total %+v", r, total)
			}
			millis, cost = millis+r.Millis, cost+uint64(r.Cost)
		}

		if millis != total.Millis || cost != total.Micros {
			t.Fatalf("the rows sum to %d ms and %d millionths, want %+v", millis, cost, total)
		}
	})
}

// An owner has spent 1,000 a day since the start of 2027.
func TestPeriodsAndForecasts(t *testing.T) {
	start := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	now, january := time.Date(2027, 3, 11, 0, 0, 0, 0, time.UTC), state.MonthOf(start.UnixMicro())
	charge := func(month state.Month, owner, currency string, amount uint64) state.Charge {
		return state.Charge{ChargeKey: state.ChargeKey{Month: month, Owner: owner, Currency: currency, Created: start.UnixMicro()}, Spent: state.Spent{Micros: amount * 1e6}}
	}

	charges := []state.Charge{charge(january-1, "ann", "USD", 7), charge(january, "ann", "USD", 31_000), charge(january+1, "ann", "usd", 28_000), charge(january+2, "ann", "", 10_000),
		charge(january+2, "ann", "EUR", 5), charge(january+2, "bob", "USD", 38)}
	for _, c := range []struct {
		status          Status
		period          string
		spent, forecast uint64
	}{
		{Status{Budget: state.Budget{Owner: "ann"}}, "2027-03", 10_000, 31_000},
		{Status{Budget: state.Budget{Owner: "ann"}, Reserved: 50_000e6}, "2027-03", 10_000, 60_000},
		{Status{Budget: state.Budget{Owner: "ann", Yearly: true}}, "2027", 69_000, 365_000},
		{Status{}, "2027-03", 10_038, 31_059},
		{Status{Budget: state.Budget{Owner: "eve"}}, "2027-03", 0, 0},
	} {
		b := c.status
		b.Currency = "USD"
		if b.tally(charges, now); b.Period != c.period || b.Spent != c.spent*1e6 || b.Forecast != c.forecast*1e6 {
			t.Errorf("%+v, want %+v", b, c)
		}
	}
}
