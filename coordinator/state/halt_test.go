package state

import (
	"strings"
	"testing"

	"hone/loop"
)

// onTrial is a campaign of one round with a quota, all of it reserved, in a cluster that
// halts campaigns.
func onTrial(t *testing.T, quota uint64, maxAttempts int) *State {
	t.Helper()
	s := prepared(t, quota, 1, maxAttempts)
	answer[VersionRaised](t, s, raise(Halting))
	answer[RoundOpened](t, s, openRound(testRound("c", 1, quota), nil, []uint64{quota}))
	return s
}

// rejectUntilHalted rejects the open samples, unit by unit, until the campaign is halted.
func rejectUntilHalted(t *testing.T, s *State) (attempts int, halted Halted) {
	t.Helper()
	for range 1000 {
		u := s.OpenRuns("c", 1, loop.Train, 0, 0, 1)[0]
		attempts += u.Count
		if e := answer[Committed](t, s, rejectedUnit(u)); len(e.Halted) > 0 {
			return attempts, e.Halted[0]
		}
	}
	t.Fatal("the campaign is never halted")
	return 0, Halted{}
}

// The reason for a halt is replicated, so its wording changes only with the cluster's version (C25).
func TestHaltReasonByVersion(t *testing.T) {
	for version, verb := range map[int]string{RewordedHalts - 1: "sent back", RewordedHalts: "rejected"} {
		for quota, rest := range map[uint64]string{200: " all of the first 64 samples", 10: " 10, at every attempt"} {
			s := onTrial(t, quota, 2)
			answer[VersionRaised](t, s, raise(version))
			if _, halted := rejectUntilHalted(t, s); !strings.Contains(halted.Reason, "gate blank "+verb+rest) {
				t.Errorf("version %d, quota %d: %q", version, quota, halted.Reason)
			}
		}
	}
}

// A campaign is paused if none of its samples pass its gates. Neither those rejections nor the units in flight cost an
// attempt (C4, I3).
func TestHalt(t *testing.T) {
	for name, c := range map[string]struct {
		quota       uint64
		maxAttempts int
		attempts    int
		says        string
	}{
		"the first samples":                {200, 3, 64, "gate blank sent back all of the first 64 samples: one colour (one of them is r1-t0-i0-a0)"},
		"abandoned at their first attempt": {200, 1, 64, "gate blank sent back all of the first 64 samples"},
		"fewer than that in all":           {10, 2, 20, "no train sample of round 1 has passed: gate blank sent back 10, at every attempt: one colour"},
	} {
		t.Run(name, func(t *testing.T) {
			s := onTrial(t, c.quota, c.maxAttempts)
			late := s.OpenRuns("c", 1, loop.Train, 0, c.quota-4, 1)[0]
			for range 2 { // and once more after it was resumed in vain
				attempts, halted := rejectUntilHalted(t, s)
				if attempts != c.attempts || halted.Campaign != "c" || !strings.Contains(halted.Reason, strings.SplitN(c.says, " (", 2)[0]) {
					t.Errorf("halted after %d attempts: %+v", attempts, halted)
				}

				for _, s := range []*State{s, restored(t, s)} {
					if c := campaignOf(t, s); c.State != Paused || c.Total.Abandoned > 0 || !c.Steered.Halt || c.Steered.Author != SystemAuthor || c.Steered.Reason != halted.Reason {
						t.Errorf("%s by %+v: %+v", c.State, c.Steered, c.Total)
					}
				}
				if s.ClassifyUnit(late).Fresh == late.Count {
					answer[Committed](t, s, rejectedUnit(late))
				}
				answer[CampaignSteered](t, s, steer(Running, "ann", "mended"))
			}

			// After the fix, each sample has all its attempts: all but the last fail.
			names := map[loop.Name]bool{}
			for n := range c.maxAttempts {
				if n == 0 && c.maxAttempts > 1 { // one that passes ends the trial
					answer[Committed](t, s, delivered(s.OpenRuns("c", 1, loop.Train, 0, 0, 1)[0]))
				}

				for _, u := range s.OpenRuns("c", 1, loop.Train, 0, 0, 1000) {
					for i := range u.Count {
						if names[u.Name(i)] {
							t.Fatalf("%v is made twice (C5)", u.Name(i))
						}
						names[u.Name(i)] = true
					}

					if n == c.maxAttempts-1 {
						answer[Committed](t, s, delivered(u))
					} else {
						answer[Committed](t, s, rejectedUnit(u))
					}
				}
			}

			if c := campaignOf(t, s); c.State != Done || c.Total.Committed != c.Total.Quota {
				t.Errorf("%s: %+v", c.State, c.Total)
			}
		})
	}
}

// A campaign with an accepted sample is never halted, however many are rejected. No campaign is halted until all nodes
// support halts (C25).
func TestNoHalt(t *testing.T) {
	s := onTrial(t, 200, 3)
	answer[Committed](t, s, delivered(s.OpenRuns("c", 1, loop.Train, 0, 0, 1)[0]))
	old := prepared(t, 200, 1, 3)
	answer[RoundOpened](t, old, openRound(testRound("c", 1, 200), nil, []uint64{200}))

	for _, s := range []*State{s, old} {
		for _, u := range s.OpenRuns("c", 1, loop.Train, 0, 0, 1000) {
			answer[Committed](t, s, rejectedUnit(u))
		}
		if c := campaignOf(t, s); c.State != Running || c.Total.Rejected < 100 {
			t.Errorf("%s after %d rejections", c.State, c.Total.Rejected)
		}
	}
}

// One worker's rejected samples do not halt a campaign while others are generating their first samples.
func TestNoHaltWhileOthersAreAwaited(t *testing.T) {
	s := onTrial(t, 200, 3)
	for i, u := range s.OpenRuns("c", 1, loop.Train, 0, 0, 20) {
		c := rejectedUnit(u)
		if i < 19 {
			c.Commit.Awaited = []string{"c"}
		}
		if e := answer[Committed](t, s, c); (len(e.Halted) > 0) != (i == 19) {
			t.Errorf("after %d units: %+v", i+1, e.Halted)
		}
	}
}

// I7: what other gates have judged is not committed, and a change of gates says who wanted
// it, and why.
func TestChangeGates(t *testing.T) {
	s := onTrial(t, 8, 3)
	change := Command{ChangeGates: &ChangeGates{Campaign: "c", Version: 1, Gates: []string{"sharp"}, Author: "ann", Reason: "blurred ones came through"}}
	unit := s.OpenRuns("c", 1, loop.Train, 0, 0, 1)[0]
	before := delivered(unit)
	if e := answer[GatesChanged](t, s, change); e != (GatesChanged{Name: "c", Version: 2}) {
		t.Errorf("%+v", e)
	}
	if e := answer[GatesChanged](t, s, change); !e.Duplicate || e.Version != 2 {
		t.Errorf("sent again: %+v", e)
	}

	for _, s := range []*State{s, restored(t, s)} {
		refusedAs(t, s, Stale, before)
		c := campaignOf(t, s)
		if a := c.Amendments[0]; c.GateChanges != 1 || c.Campaign.Gates[0] != "sharp" || a.Author != "ann" || a.Reason != "blurred ones came through" || !a.Gated || a.Samples != 8 {
			t.Errorf("%+v", c)
		}
		again := delivered(unit)
		again.Commit.Deliveries[0].Gates = c.GateChanges
		answer[Committed](t, s, again)
	}

	none := *change.ChangeGates
	none.Gates = nil
	refusedAs(t, s, Stale, Command{ChangeGates: &none}) // of a version that is gone
	none.Version = 2
	answer[GatesChanged](t, s, Command{ChangeGates: &none})
	if c := campaignOf(t, restored(t, s)); len(c.Campaign.Gates) > 0 || c.GateChanges != 2 {
		t.Errorf("%+v", c.Campaign)
	}

	for _, gates := range [][]string{{"a b"}, {"sharp", "sharp"}} {
		refusedAs(t, s, Invalid, Command{ChangeGates: &ChangeGates{Campaign: "c", Gates: gates}})
	}
	answer[CampaignSteered](t, s, steer(Closed, "", ""))
	refusedAs(t, s, Conflict, change)
	refusedAs(t, s, NotFound, Command{ChangeGates: &ChangeGates{Campaign: "nobody"}})
}

// I7: a change of parameters, references or budget is a change of gates.
func TestChangeGateParameters(t *testing.T) {
	s := onTrial(t, 8, 3)
	answer[VersionRaised](t, s, Command{RaiseVersion: &RaiseVersion{To: Calibrating}})

	change := func(version int, budget float64) Command {
		setup := loop.GateSetup{Parameters: []byte(`{"least":2}`), References: map[string]loop.Reference{"reference": {Dataset: "real", Version: version, Manifest: loop.Digest{7}}}}
		return Command{ChangeGates: &ChangeGates{Campaign: "c", Gates: []string{"sharp"}, Setups: loop.GateSetups{"sharp": setup}, FalseRejections: budget}}
	}
	for i, c := range []struct {
		command   Command
		duplicate bool
	}{{change(1, 0), false}, {change(1, 0), true}, {change(1, 0.01), false}, {change(1, 0), true}, {change(2, 0), false}} {
		if e := answer[GatesChanged](t, s, c.command); e.Duplicate != c.duplicate {
			t.Errorf("change %d: %+v", i, e)
		}
	}

	for _, s := range []*State{s, restored(t, s)} {
		gating, history := s.Gating("c"), s.GateSetups("c")
		if _, changes := s.Gates("c"); changes != 3 || gating.FalseRejections != 0.01 || !gating.Setups.Equal(change(2, 0).ChangeGates.Setups) ||
			len(history) != 4 || !history[1].Equal(change(1, 0).ChangeGates.Setups) {
			t.Errorf("%d changes, to %+v, through %+v", changes, gating, history)
		}
	}

	refusedAs(t, s, Invalid, change(1, 2))
	orphan := change(1, 0)
	orphan.ChangeGates.Gates = []string{"blank"}
	refusedAs(t, s, Invalid, orphan)
}

// Rejections from a worker whose samples are mostly rejected cost no attempt (C4): the next worker has the full
// number.
func TestDoubtedWorkersCostNoAttempt(t *testing.T) {
	s := onTrial(t, 4, 2)
	doubted := rejectedUnit(s.OpenRuns("c", 1, loop.Train, 0, 0, 1)[0])
	doubted.Commit.Deliveries[0].Doubted = true
	answer[Committed](t, s, doubted)
	next := s.OpenRuns("c", 1, loop.Train, 0, 0, 1)
	if c := campaignOf(t, s); len(next) != 1 || next[0].Attempt != 1 || next[0].Count != 4 || c.Total.Abandoned > 0 || c.Total.Rejected != 4 {
		t.Fatalf("%+v, %+v", next, c.Total)
	}

	answer[Committed](t, s, rejectedUnit(next[0]))
	if left := s.OpenRuns("c", 1, loop.Train, 0, 0, 1); len(left) != 1 || left[0].Attempt != 2 {
		t.Errorf("after the first attempt that counts: %+v", left)
	}
}
