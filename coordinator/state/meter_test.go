package state

import (
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"hone/loop"
	"hone/tests/long"
)

func reading(connection, campaign string, millis, micros uint64) Meter {
	return Meter{Connection: connection, Campaign: campaign, Millis: millis, Micros: micros}
}

func account(readings ...Meter) Command { return Command{Account: &Account{Meters: readings}} }

func spentBy(t failer, s *State, campaign string) Spent {
	spent, ok := s.Spent(campaign)
	wantEqual(t, "the campaign exists", ok, true)
	return spent
}

// C14.
func TestOnlyTheGreatestReadingOfAConnectionCounts(t *testing.T) {
	const loading = 40
	s := withOpenRound(t, 4, 3)
	commit := delivered(unit(0, 2))
	commit.Commit.Meters = []Meter{reading("a", "c", 100, 10), reading("b", "c", 50, 5)}
	commit.Commit.Meters[0].Loading = loading

	for _, step := range []struct {
		name                   string
		command                Command
		wantMillis, wantMicros uint64
	}{
		{"readings in a commit", commit, 150, 15},
		{"its retry", commit, 150, 15},
		{"a reading on its own", account(reading("a", "c", 130, 13)), 180, 18},
		{"a delayed reading", account(reading("a", "c", 120, 12)), 180, 18},
		{"two readings of one connection", account(reading("b", "c", 60, 6), reading("b", "c", 55, 9)), 190, 22},
		{"a reading for an unknown campaign", account(reading("a", "none", 1000, 1000)), 190, 22},
		{"no readings", account(), 190, 22},
	} {
		apply(t, s, step.command)
		s = restored(t, s)

		want := Spent{Millis: step.wantMillis, Micros: step.wantMicros, Loading: loading}
		wantEqual(t, step.name, spentBy(t, s, "c"), want)
		wantEqual(t, step.name+", as the campaign reports it", campaignOf(t, s).Spent, want)
	}
}

func TestACommandWithAnInvalidReadingIsRejectedAsAWhole(t *testing.T) {
	s := withOpenRound(t, 4, 3)

	for name, bad := range map[string]Meter{
		"no connection":           reading("", "c", 1, 1),
		"too long a connection":   reading(string(make([]byte, maxConnection+1)), "c", 1, 1),
		"too much time":           reading("a", "c", MaxMillis+1, 1),
		"too much cost":           reading("a", "c", 1, MaxMicros+1),
		"more loading than total": {Connection: "a", Campaign: "c", Millis: 1, Loading: 2},
	} {
		t.Run(name, func(t *testing.T) {
			commit := delivered(unit(2, 2))
			commit.Commit.Meters = []Meter{bad}

			wantRefused(t, s, Invalid, account(reading("z", "c", 9, 9), bad))
			wantRefused(t, s, Invalid, commit)
		})
	}
}

func TestReadingsDoNotChangeAnEarlierSnapshot(t *testing.T) {
	s := prepared(t, 4, 1, 3)
	mustApply[Accounted](t, s, account(reading("a", "c", 1, 1)))
	snapshot := s.Snapshot()
	before := snapshot.Digest()

	mustApply[Accounted](t, s, account(reading("a", "c", 2, 2), reading("0", "c", 2, 2)))

	wantEqual(t, "digest of the snapshot", snapshot.Digest(), before)
	wantEqual(t, "the state has changed", s.Digest() != before, true)
}

// There are so few connections that the state forgets none.
func TestMetersAgreeWithTheReferenceModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := newSized("cluster", rememberedKeys)
		s.Apply(Entry{Commands: preparation(testCampaign("c", 4, 1), testCampaign("d", 4, 1))})

		var model modelReadings
		for range drawInt(t, "entries", 1, 40) {
			connection := rapid.StringMatching(`[a-f]`).Draw(t, "connection")
			campaign := drawOne(t, "campaign", "c", "d")
			r := reading(connection, campaign, drawUpTo(t, "millis", 50), drawUpTo(t, "micros", 50))
			applyDirectly(s, account(r))
			model = append(model, r)
		}

		for _, campaign := range []string{"c", "d"} {
			wantEqual(t, "spending of "+campaign, spentBy(t, s, campaign), model.spent(campaign))
		}
	})
}

func TestAConnectionThatReportsRegularlyCountsOnceWhileOthersAreForgotten(t *testing.T) {
	long.Large(t)
	const others = 2*metersPerGeneration + 100
	s := prepared(t, 4, 1, 3)

	var steadyMillis uint64
	for i := range others {
		mustApply[Accounted](t, s, account(reading(fmt.Sprint(i), "c", 1, 1)))
		if i%1000 == 0 {
			steadyMillis = uint64(1 + i)
			mustApply[Accounted](t, s, account(reading("steady", "c", steadyMillis, 0)))
		}
	}

	wantEqual(t, "spending", spentBy(t, restored(t, s), "c"), Spent{Millis: others + steadyMillis, Micros: others})
}

// C14: no worker is forgotten before its next reading.
func TestEveryWorkerOfTheLargestFleetCountsOnce(t *testing.T) {
	const workers = 20_000 // gpuworker's default limit on connections
	const reports = 3
	s := prepared(t, 12, 3, 3)

	for millis := uint64(1); millis <= reports; millis++ {
		var readings []Meter
		for i := range workers {
			readings = append(readings, reading(fmt.Sprintf("run.%05d", i), "c", millis, 0))
		}
		mustApply[Accounted](t, s, account(readings...))
	}

	wantEqual(t, "milliseconds", spentBy(t, s, "c").Millis, workers*reports)
}

// C14.
func TestEachKindOfUsageCountsByItsGreatestReadingAcrossRestores(t *testing.T) {
	var m meters

	for _, r := range []Meter{
		{Connection: "a", Usage: loop.Usage{"tokens": 10}, Micros: 5, UsageMicros: 5},
		{Connection: "a", Usage: loop.Usage{"tokens": 30, "calls": 2}, Micros: 15, UsageMicros: 15},
		{Connection: "b", Usage: loop.Usage{"calls": 1}},
		{Connection: "a", Usage: loop.Usage{"tokens": 10}, Micros: 5, UsageMicros: 5},
	} {
		if r.Exceeds(m.find(r.Connection)) {
			m.record(r)
		}

		stored := m.toRecord()
		m = meters{}
		wantNoError(t, m.restore(stored))
	}

	wantMap(t, "usage", m.usage, loop.Usage{"tokens": 30, "calls": 3})
	wantEqual(t, "spending", m.spent, Spent{Micros: 15, UsageMicros: 15})
}
