package state

import (
	"fmt"
	"maps"
	"reflect"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// Readings arrive in any order and any number of times. Spending from before the cluster had a ledger is charged to the
// month in which the campaign was created.
func TestTheLedgersMonthsSumToTheMetersC36(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := New("cluster")
		now := time.Date(2027, 11, 30, 0, 0, 0, 0, time.UTC)
		s.Apply(Entry{At: now.UnixMicro(), Commands: append(preparation(testCampaign("a", 7, 3)), raise(Halting))})
		created := MonthOf(now.UnixMicro())
		upgradeStep := drawInt(t, "upgrade", 0, 9)

		want := map[Month]uint64{}
		for step := range 10 {
			if step == upgradeStep {
				applyDirectly(s, raise(Budgeting))
			}
			now = now.AddDate(0, 0, drawInt(t, "days", 0, 20))
			n := rapid.Uint64Range(1, 1000).Draw(t, "reading")
			r := reading(fmt.Sprint(drawInt(t, "connection", 0, 2)), "a", 2*n, 3*n)
			r.Loading = n

			before := spentBy(t, s, "a")
			s.Apply(Entry{At: now.UnixMicro(), Commands: []Command{account(r)}})

			month := Month(12*now.Year() + int(now.Month()) - 1)
			if step < upgradeStep {
				month = created
			}
			want[month] += spentBy(t, s, "a").Micros - before.Micros
		}
		maps.DeleteFunc(want, func(_ Month, micros uint64) bool { return micros == 0 })

		got := map[Month]uint64{}
		var sum Spent
		for _, charge := range restored(t, s).Charges(0, 1<<20) {
			got[charge.Month] = charge.Spent.Micros
			sum = sum.Plus(charge.Spent)
		}
		wantMap(t, "cost by month", got, want)
		wantEqual(t, "sum of the ledger", sum, spentBy(t, s, "a"))
	})
}

func TestTheLedgersArithmeticCoversEveryFieldOfSpent(t *testing.T) {
	var ones Spent
	for _, field := range reflect.ValueOf(&ones).Elem().Fields() {
		field.SetUint(1)
	}

	if got := ones.Plus(ones).minus(ones); got != ones {
		t.Errorf("got %+v, want %+v: add the missing field to Spent.Plus and Spent.minus", got, ones)
	}
}
