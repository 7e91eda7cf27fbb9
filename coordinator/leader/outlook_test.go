package leader

import (
	"math"
	"testing"
)

// When a campaign ends that needs an hour of all workers, beside others, and which deadlines it can
// keep. Times are in hours.
func TestForesee(t *testing.T) {
	type other struct {
		team     string
		share    float64 // 0 is all
		priority int
		takes    float64
		due      float64 // 0 is none
	}

	for _, test := range []struct {
		name     string
		others   []other
		share    float64
		priority int
		due      float64
		ends     float64
		limit    Bottleneck
		keeps    DeadlineState
		possible float64
	}{
		{name: "alone", ends: 1, limit: ByWorkers},
		{name: "beside what other workers make", others: []other{{team: "b", takes: 5}}, ends: 1, limit: ByWorkers},
		{name: "behind what is smaller", others: []other{{takes: .5}, {takes: 5}}, ends: 1.5, limit: ByWorkers},
		{name: "behind what is more urgent", others: []other{{priority: 1, takes: 5}}, ends: 6, limit: ByOtherCampaigns},
		{name: "before what is less urgent", others: []other{{takes: .5}}, priority: 1, ends: 1, limit: ByWorkers},
		{name: "behind a deadline that presses", others: []other{{takes: 4, due: 5}}, ends: 5, limit: ByDeadlines},
		{name: "before a deadline that can wait", others: []other{{takes: 4, due: 50}}, ends: 1, limit: ByWorkers},
		{name: "until a deadline presses", others: []other{{takes: 4, due: 4/.75 + .5}}, ends: 5, limit: ByDeadlines},
		{name: "beside those who can make nothing else", others: []other{{priority: 1, share: .5, takes: 1}}, ends: 1.5, limit: ByWorkers},
		{name: "with time enough", due: 1.4, ends: 1, limit: ByWorkers, keeps: DeadlineMet, possible: 1.4},
		{name: "with hardly time enough", due: 1.05, ends: 1, limit: ByWorkers, keeps: DeadlineAtRisk, possible: 1 + lateMargin},
		{name: "too late", due: .5, ends: 1, limit: ByWorkers, keeps: DeadlineMissed, possible: 1 + lateMargin},
		{name: "long ago", due: -100, ends: 1, limit: ByWorkers, keeps: DeadlineMissed, possible: 1 + lateMargin},
		{name: "before others because of its deadline", others: []other{{takes: .5}}, due: 1.32, ends: 1, limit: ByWorkers, keeps: DeadlineMet, possible: 1.32},
		{name: "behind a higher priority", others: []other{{priority: 1, takes: 8}}, due: 2, ends: 9, limit: ByOtherCampaigns, keeps: DeadlineMissed, possible: 9 * (1 + lateMargin)},
		{name: "where another would miss its own", others: []other{{takes: 2, due: 2.3}}, due: 1.4, ends: 1, limit: ByWorkers, keeps: DeadlineMissed, possible: 3 * (1 + lateMargin)},
	} {
		const hour = 3600.
		whole := func(share float64) float64 {
			if share == 0 {
				return 1
			}
			return share
		}

		due := func(hours float64) float64 {
			if hours == 0 {
				return math.Inf(1)
			}
			return hours * hour
		}
		demands := []demand{{campaign: "mine", share: whole(test.share), priority: test.priority, duration: hour, rank: hour, due: due(test.due)}}
		for _, e := range test.others {
			demands = append(demands, demand{campaign: "other", resource: e.team, share: whole(e.share), priority: e.priority, duration: e.takes * hour, rank: e.takes * hour, due: due(e.due)})
		}

		f := simulate(demands, false)[0]
		limit := (&outlook{}).toCompletion(&demands[0], &f).Bottleneck
		if math.Abs(f.at/hour-test.ends) > .01 || limit != test.limit {
			t.Errorf("%s: ends after %.2f hours, limit %d; want %.2f and %d", test.name, f.at/hour, limit, test.ends, test.limit)
		}
		if test.due == 0 {
			continue
		}

		keeps, possible := admit(demands, 0)
		if keeps != test.keeps || math.Abs(possible/hour/test.possible-1) > .02 {
			t.Errorf("%s: keeps its deadline %d, possible after %.2f hours; want %d and %.2f", test.name, keeps, possible/hour, test.keeps, test.possible)
		}

		// The deadline that is reported as possible is admitted.
		if demands[0].due = possible; true {
			if again, _ := admit(demands, 0); again != DeadlineMet {
				t.Errorf("%s: %.2f hours are said to be possible, but keeps %d", test.name, possible/hour, again)
			}
		}
	}
}

// Two campaigns that both want everything by the same moment: the first can have it, the second
// cannot, and hears when it can.
func TestBothWantEverything(t *testing.T) {
	demands := []demand{
		{campaign: "a", share: 1, duration: 3600, rank: 1, due: 1.4 * 3600},
		{campaign: "b", share: 1, duration: 3600, rank: 1, due: 1.4 * 3600},
	}
	if keeps, _ := admit(demands[:1], 0); keeps != DeadlineMet {
		t.Errorf("alone the first keeps %d", keeps)
	}

	keeps, possible := admit(demands, 1)
	if keeps != DeadlineMissed || possible < 2*3600 || possible > 3*3600 {
		t.Errorf("the second keeps %d, possible after %.2f hours", keeps, possible/3600)
	}
}

// Forecasts a thousand campaigns with deadlines; the leader serves no other request during that time.
func BenchmarkForesee(b *testing.B) {
	demands := make([]demand, 1000)
	for i := range demands {
		demands[i] = demand{campaign: string(rune('a' + i)), share: 1, duration: 60, rank: float64(i * 7 % 1000), due: float64(100 * (i * 13 % 1000))}
	}
	for b.Loop() {
		simulate(demands, false)
	}
}
