package state

import (
	"fmt"
	"testing"

	"hone/loop"
	"hone/loop/sample"
)

// withHalting is withOpenRound in a cluster that halts campaigns.
func withHalting(t *testing.T, samples uint64, maxAttempts int) *State {
	t.Helper()
	s := prepared(t, samples, 1, maxAttempts)
	mustApply[VersionRaised](t, s, raise(Halting))
	mustApply[RoundOpened](t, s, firstRound(samples, samples))
	return s
}

// rejectUntilHalted rejects the open samples, unit by unit, until the campaign is halted.
func rejectUntilHalted(t *testing.T, s *State) (rejections int, halted Halted) {
	t.Helper()
	for range 1000 {
		u := nextUnit(s)
		rejections += u.Count
		event := mustApply[Committed](t, s, rejectedUnit(u))
		if len(event.Halted) > 0 {
			return rejections, event.Halted[0]
		}
	}
	t.Fatal("the campaign was never halted")
	return 0, Halted{}
}

// haltCases are campaigns whose gates reject everything.
var haltCases = []struct {
	name           string
	samples        uint64
	maxAttempts    int
	wantRejections int
	wantReason     string
}{
	{
		name:           "many samples",
		samples:        200,
		maxAttempts:    3,
		wantRejections: 64,
		wantReason:     "gate blank sent back all of the first 64 samples: one colour",
	},
	{
		name:           "many samples with one attempt each",
		samples:        200,
		maxAttempts:    1,
		wantRejections: 64,
		wantReason:     "gate blank sent back all of the first 64 samples",
	},
	{
		name:           "fewer than 64 attempts in total",
		samples:        10,
		maxAttempts:    2,
		wantRejections: 20,
		wantReason:     "no train sample of round 1 has passed: gate blank sent back 10, at every attempt: one colour",
	},
}

// haltTwice halts and resumes the campaign twice, and calls check during each halt. A unit that was in flight is
// rejected while the campaign is halted.
func haltTwice(t *testing.T, s *State, samples uint64, check func(rejections int, halted Halted)) {
	t.Helper()
	inFlight := s.OpenRuns("c", 1, sample.Train, 0, samples-4, 1)[0]
	for range 2 {
		check(rejectUntilHalted(t, s))

		if s.ClassifyUnit(inFlight).Fresh == inFlight.Count {
			mustApply[Committed](t, s, rejectedUnit(inFlight))
		}
		mustApply[CampaignSteered](t, s, steer(Running, "ann", "fixed"))
	}
}

// C4, I3. A campaign that is resumed without a fix is halted again.
func TestACampaignIsHaltedIfNoneOfItsSamplesPassTheGates(t *testing.T) {
	for _, test := range haltCases {
		t.Run(test.name, func(t *testing.T) {
			s := withHalting(t, test.samples, test.maxAttempts)

			haltTwice(t, s, test.samples, func(rejections int, halted Halted) {
				wantEqual(t, "rejections before the halt", rejections, test.wantRejections)
				wantEqual(t, "halted campaign", halted.Campaign, "c")
				wantContains(t, halted.Reason, test.wantReason)

				for _, s := range andRestored(t, s) {
					c := campaignOf(t, s)
					wantEqual(t, "state", c.State, Paused)
					wantEqual(t, "abandoned indices", c.Total.Abandoned, 0)
					wantEqual(t, "paused by a halt", c.Steered.Halt, true)
					wantEqual(t, "author", c.Steered.Author, SystemAuthor)
					wantEqual(t, "reason", c.Steered.Reason, halted.Reason)
				}
			})
		})
	}
}

// C4, C5, I3: neither the rejections that caused a halt nor the units in flight cost an attempt.
func TestAfterAHaltEverySampleHasAllItsAttempts(t *testing.T) {
	for _, test := range haltCases {
		t.Run(test.name, func(t *testing.T) {
			s := withHalting(t, test.samples, test.maxAttempts)
			haltTwice(t, s, test.samples, func(int, Halted) {})
			if test.maxAttempts > 1 {
				mustApply[Committed](t, s, delivered(nextUnit(s))) // prevents further halts
			}

			leased := map[loop.Name]bool{}
			for attempt := 1; attempt <= test.maxAttempts; attempt++ {
				for _, u := range openUnits(s, 1000) {
					for i := range u.Count {
						wantEqual(t, "a sample is generated twice (C5)", leased[u.Name(i)], false)
						leased[u.Name(i)] = true
					}

					if attempt < test.maxAttempts {
						mustApply[Committed](t, s, rejectedUnit(u))
					} else {
						mustApply[Committed](t, s, delivered(u))
					}
				}
			}

			c := campaignOf(t, s)
			wantEqual(t, "state", c.State, Done)
			wantEqual(t, "committed samples", c.Total.Committed, c.Total.Quota)
		})
	}
}

// C25: the reason is replicated.
func TestTheWordingOfAHaltChangesOnlyWithTheEncodingVersion(t *testing.T) {
	for _, test := range []struct {
		version int
		samples uint64
		want    string
	}{
		{RewordedHalts - 1, 200, "gate blank sent back all of the first 64 samples"},
		{RewordedHalts - 1, 10, "gate blank sent back 10, at every attempt"},
		{RewordedHalts, 200, "gate blank rejected all of the first 64 samples"},
		{RewordedHalts, 10, "gate blank rejected 10, at every attempt"},
	} {
		t.Run(fmt.Sprintf("version %d, %d samples", test.version, test.samples), func(t *testing.T) {
			s := withHalting(t, test.samples, 2)
			mustApply[VersionRaised](t, s, raise(test.version))

			_, halted := rejectUntilHalted(t, s)

			wantContains(t, halted.Reason, test.want)
		})
	}
}

// wantNoHalt rejects every open sample once, and checks that the campaign keeps running.
func wantNoHalt(t *testing.T, s *State) {
	t.Helper()
	for _, u := range openUnits(s, 1000) {
		mustApply[Committed](t, s, rejectedUnit(u))
	}

	c := campaignOf(t, s)
	wantEqual(t, "state", c.State, Running)
	if c.Total.Rejected < 100 {
		t.Errorf("got %d rejections, want at least 100", c.Total.Rejected)
	}
}

func TestACampaignWithAnAcceptedSampleIsNotHalted(t *testing.T) {
	s := withHalting(t, 200, 3)
	mustApply[Committed](t, s, delivered(nextUnit(s)))

	wantNoHalt(t, s)
}

// C25.
func TestNoCampaignIsHaltedUntilAllNodesSupportHalts(t *testing.T) {
	wantNoHalt(t, withOpenRound(t, 200, 3))
}

func TestAHaltWaitsForTheFirstSamplesOfOtherWorkers(t *testing.T) {
	s := withHalting(t, 200, 3)
	units := openUnits(s, 20)
	for _, u := range units[:19] {
		c := rejectedUnit(u)
		c.Commit.Awaited = []string{"c"}
		wantEqual(t, "halts while other workers are awaited", len(mustApply[Committed](t, s, c).Halted), 0)
	}

	last := mustApply[Committed](t, s, rejectedUnit(units[19]))

	wantEqual(t, "halts once no worker is awaited", len(last.Halted), 1)
}
