package state

import (
	"fmt"
	"strings"
	"testing"

	"hone/loop"
	"hone/loop/sample"
)

// withIndicesInEveryState returns a state with 10 indices, of which 6 are reserved. Index 1 is committed at its second
// attempt, 2 is abandoned, 3 is committed at its first attempt, and 0, 4 and 5 are open.
func withIndicesInEveryState(t *testing.T) *State {
	t.Helper()
	s := prepared(t, 10, 1, 2)
	mustApply[RoundOpened](t, s, firstRound(10, 6))
	mustApply[Committed](t, s,
		rejectedUnit(unit(1, 2)),
		rejectedUnit(retry(1, 2, 1)),
		delivered(unit(3, 1)),
		delivered(retry(1, 1, 1)),
	)
	return s
}

// C10, I5.
func TestASampleIsClassifiedByItsNameAlone(t *testing.T) {
	s := withIndicesInEveryState(t)

	for _, test := range []struct {
		name   string
		sample loop.Name
		want   Judgement
	}{
		{"open", sampleName(0, 0), JudgedFresh},
		{"open, a future attempt", sampleName(0, 1), JudgedStale},
		{"replaced, the rejected attempt", sampleName(1, 0), JudgedStale},
		{"replaced, the committed attempt", sampleName(1, 1), JudgedDuplicate},
		{"abandoned, the first attempt", sampleName(2, 0), JudgedClosed},
		{"abandoned, the last attempt", sampleName(2, 1), JudgedClosed},
		{"committed", sampleName(3, 0), JudgedDuplicate},
		{"committed, a future attempt", sampleName(3, 1), JudgedStale},
		{"the last reserved index", sampleName(5, 0), JudgedFresh},
		{"not reserved", sampleName(6, 0), JudgedClosed},
		{"beyond the quota", sampleName(10, 0), JudgedClosed},
		{"an unknown component", loop.Name{Round: 1, Component: 1}, JudgedClosed},
		{"a future round", loop.Name{Round: 2}, JudgedClosed},
		{"round 0", loop.Name{}, JudgedClosed},
		{"an unused domain", loop.Name{Round: 1, Domain: sample.Probe}, JudgedClosed},
		{"an index beyond 32 bits", loop.Name{Round: 1, Index: 1 << 32}, JudgedClosed},
	} {
		t.Run(test.name, func(t *testing.T) { wantEqual(t, "class", s.Classify("c", test.sample), test.want) })
	}
	wantEqual(t, "class in an unknown campaign", s.Classify("d", sampleName(0, 0)), JudgedClosed)
}

func TestClassifyUnitCountsTheSamplesOfEachClass(t *testing.T) {
	s := withIndicesInEveryState(t)

	got := s.ClassifyUnit(unit(0, 8))

	wantEqual(t, "status", got, loop.Standing{Fresh: 3, Duplicate: 1, Stale: 1, Closed: 3})
}

// C4.
func TestAnIndexIsAbandonedAfterExactlyMaxAttemptsRejections(t *testing.T) {
	for maxAttempts := 1; maxAttempts <= 4; maxAttempts++ {
		t.Run(fmt.Sprint(maxAttempts), func(t *testing.T) {
			s := withOpenRound(t, 2, maxAttempts)

			for attempt := range maxAttempts {
				wantEqual(t, "abandoned before the last rejection", campaignOf(t, s).Total.Abandoned, 0)
				mustApply[Committed](t, s, rejectedUnit(retry(attempt, 0, 1)))
			}

			want := Counts{Quota: 2, Abandoned: 1, Pending: 1, Rejected: uint64(maxAttempts)}
			wantEqual(t, "counts", campaignOf(t, s).Total, want)

			mustApply[Committed](t, s, delivered(unit(1, 1)))
			wantEqual(t, "state after the other index is committed", campaignOf(t, s).State, DoneShort)
		})
	}
}

// C4: the next worker gets the full number of attempts.
func TestRejectionsOfASuspectWorkersSamplesCostNoAttempt(t *testing.T) {
	s := withHalting(t, 4, 2)
	suspect := rejectedUnit(nextUnit(s))
	suspect.Commit.Deliveries[0].Doubted = true

	mustApply[Committed](t, s, suspect)

	wantSlice(t, "open units", openUnits(s, 1), []loop.Unit{retry(1, 0, 4)})
	wantEqual(t, "counts", campaignOf(t, s).Total, Counts{Quota: 4, Pending: 4, Rejected: 4})

	mustApply[Committed](t, s, rejectedUnit(nextUnit(s)))
	wantSlice(t, "open units after the first attempt that counts", openUnits(s, 1), []loop.Unit{retry(2, 0, 4)})
}

// C11: the deliveries must account for each row of a part exactly once.
func TestAnInconsistentCommitIsRejected(t *testing.T) {
	s := withOpenRound(t, 10, 3)
	elsewhere := testCampaign("o", 1, 1)
	elsewhere.Space = "other"
	mustApply[CampaignCreated](t, s, putSpace("other", ""), createCampaign(elsewhere))

	for name, edit := range map[string]func(*Commit){
		"a row too many": func(c *Commit) { c.Samples.Rows = 5 },
		"a row too few":  func(c *Commit) { c.Samples.Rows = 3 },
		"a row used twice": func(c *Commit) {
			c.Deliveries[1].FirstRow = 1
			c.Samples.Rows = 3
		},
		"a gap between rows":          func(c *Commit) { c.Deliveries[1].FirstRow = 3 },
		"no part":                     func(c *Commit) { c.Samples = nil },
		"an empty part":               func(c *Commit) { c.Verdicts = new(object("parts", 1, "v", 0)) },
		"an offset beyond the unit":   func(c *Commit) { c.Deliveries[0].Accepted = offsetsOf(1, 2) },
		"a rejection beyond the unit": func(c *Commit) { c.Deliveries[0].Rejected = []Rejected{{Offset: 2}} },
		"both rejected and accepted":  func(c *Commit) { c.Deliveries[0].Rejected = []Rejected{{Offset: 1}} },
		"rejected twice": func(c *Commit) {
			c.Deliveries[0].Accepted = nil
			c.Deliveries[0].Rejected = []Rejected{{Offset: 1}, {Offset: 1}}
		},
		"an empty unit": func(c *Commit) { c.Deliveries[0].Unit.Count = 0 },
		"a staging key": func(c *Commit) {
			c.Packs[0].Key = "staging/1/ab/" + strings.Repeat("ab", 32) + ".tar"
		},
		"a key of another digest": func(c *Commit) { c.Samples.Digest[0]++ },
		"a key in the wrong directory": func(c *Commit) {
			c.Packs[0].Key = strings.Replace(c.Packs[0].Key, "packs/1/", "packs/1/0", 1)
		},
		"a future epoch":              func(c *Commit) { c.Packs[0] = object("packs", 2, "p", 4) },
		"too many rows for an object": func(c *Commit) { c.Packs[0].Rows = 1 << 33 },
		"a campaign of another space": func(c *Commit) { c.Deliveries[1].Unit.Campaign = "o" },
	} {
		t.Run(name, func(t *testing.T) {
			c := delivered(unit(0, 2), unit(2, 2))
			edit(c.Commit)

			wantRefused(t, s, Invalid, c)
		})
	}
}

func offsetsOf(offsets ...int) Offsets {
	var o Offsets
	for _, i := range offsets {
		o.Add(i)
	}
	return o
}

func TestRowsNeedNotBeInTheOrderOfTheDeliveries(t *testing.T) {
	s := withOpenRound(t, 10, 3)
	c := delivered(unit(0, 2), unit(0, 2))
	c.Commit.Deliveries[0].FirstRow = 2
	c.Commit.Deliveries[1].FirstRow = 0

	got := mustApply[Committed](t, s, c)

	wantSlice(t, "void rows, those of the second delivery", partAt(t, s, got.Samples).Void, []uint32{0, 1})
}

func TestADeliveryForAnUnknownCampaignIsClosedRatherThanRejected(t *testing.T) {
	s := withOpenRound(t, 10, 3)
	u := unit(0, 2)
	u.Campaign = "x"

	got := mustApply[Committed](t, s, delivered(u))

	wantEqual(t, "status", got.Deliveries[0], loop.Standing{Closed: 2})
	wantEqual(t, "reference of the part", got.Samples, 0)
}

// BenchmarkCommit reserves and commits 1,000 indices, as 20 units of 50, in a component with 10^8 committed ones.
func BenchmarkCommit(b *testing.B) {
	const committed = 100_000_000
	s := prepared(b, 1<<31, 1, 3)
	mustApply[RoundOpened](b, s, firstRound(1<<31, committed))
	k := s.component("c", 1, sample.Train, 0)
	k.open, k.committed = k.committed, k.open
	b.ReportAllocs()

	next := committed
	for b.Loop() {
		mustApply[Committed](b, s, extension(1, uint64(next+1000)))
		var units []loop.Unit
		for range 20 {
			units = append(units, unit(next, 50))
			next += 50
		}

		got := applyDirectly(s, delivered(units...)).(Committed)
		wantEqual(b, "fresh samples of the last unit", got.Deliveries[19].Fresh, 50)
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/1000, "ns/transition")
}
