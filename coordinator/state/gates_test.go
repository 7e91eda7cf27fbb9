package state

import (
	"testing"

	"hone/loop"
)

func changeGates(campaignVersion int, gates ...string) Command {
	return Command{ChangeGates: &ChangeGates{
		Campaign: "c",
		Version:  campaignVersion,
		Gates:    gates,
		Author:   "ann",
		Reason:   "blurred samples passed",
	}}
}

// withChangedGates returns a state whose campaign got the gate "sharp" in version 2.
func withChangedGates(t *testing.T) *State {
	t.Helper()
	s := withHalting(t, 8, 3)
	mustApply[GatesChanged](t, s, changeGates(1, "sharp"))
	return s
}

func TestChangingGatesCreatesOneCampaignVersion(t *testing.T) {
	s := withHalting(t, 8, 3)

	first := mustApply[GatesChanged](t, s, changeGates(1, "sharp"))
	again := mustApply[GatesChanged](t, s, changeGates(1, "sharp"))

	wantEqual(t, "event", first, GatesChanged{Name: "c", Version: 2})
	wantEqual(t, "event of a retry", again, GatesChanged{Name: "c", Version: 2, Duplicate: true})
	for _, s := range andRestored(t, s) {
		c := campaignOf(t, s)
		wantEqual(t, "gate changes", c.GateChanges, 1)
		wantSlice(t, "gates", c.Campaign.Gates, []string{"sharp"})

		amendment := c.Amendments[0]
		wantEqual(t, "author", amendment.Author, "ann")
		wantEqual(t, "reason", amendment.Reason, "blurred samples passed")
		wantEqual(t, "the amendment changes gates", amendment.Gated, true)
		wantEqual(t, "samples", amendment.Samples, 8)
	}
}

// I7.
func TestADeliveryCheckedByEarlierGatesIsNotCommitted(t *testing.T) {
	for _, s := range andRestored(t, withChangedGates(t)) {
		c := delivered(nextUnit(s))

		wantRefused(t, s, Stale, c)
		c.Commit.Deliveries[0].Gates = campaignOf(t, s).GateChanges
		mustApply[Committed](t, s, c)
	}
}

func TestAllGatesCanBeRemoved(t *testing.T) {
	s := withChangedGates(t)

	mustApply[GatesChanged](t, s, changeGates(2))

	c := campaignOf(t, restored(t, s))
	wantSlice(t, "gates", c.Campaign.Gates, nil)
	wantEqual(t, "gate changes", c.GateChanges, 2)
}

func TestAStaleOrInvalidChangeOfGatesIsRejected(t *testing.T) {
	wantAllRefused(t, withChangedGates(t), []badCommand{
		{"an earlier campaign version", Stale, changeGates(1)},
		{"an invalid name", Invalid, changeGates(0, "a b")},
		{"a gate twice", Invalid, changeGates(0, "sharp", "sharp")},
		{"an unknown campaign", NotFound, Command{ChangeGates: &ChangeGates{Campaign: "none"}}},
	})
}

func TestTheGatesOfAClosedCampaignCannotChange(t *testing.T) {
	s := withChangedGates(t)
	mustApply[GatesChanged](t, s, changeGates(2))
	mustApply[CampaignSteered](t, s, steer(Closed, "", ""))

	wantRefused(t, s, Conflict, changeGates(1, "sharp"))
}

func sharpSetups(referenceVersion int) loop.GateSetups {
	reference := loop.Reference{Dataset: "real", Version: referenceVersion, Manifest: loop.Digest{7}}
	return loop.GateSetups{"sharp": {
		Parameters: []byte(`{"least":2}`),
		References: map[string]loop.Reference{"reference": reference},
	}}
}

func configureSharp(referenceVersion int, falseRejections float64) Command {
	c := changeGates(0, "sharp")
	c.ChangeGates.Setups = sharpSetups(referenceVersion)
	c.ChangeGates.FalseRejections = falseRejections
	return c
}

// I7.
func TestNewParametersReferencesOrBudgetsAreAChangeOfGates(t *testing.T) {
	s := atVersion(t, MinimumVersion)

	for _, step := range []struct {
		name          string
		command       Command
		wantDuplicate bool
	}{
		{"parameters", configureSharp(1, 0), false},
		{"a retry", configureSharp(1, 0), true},
		{"a budget of false rejections", configureSharp(1, 0.01), false},
		{"an omitted budget", configureSharp(1, 0), true},
		{"another reference", configureSharp(2, 0), false},
	} {
		got := mustApply[GatesChanged](t, s, step.command)
		wantEqual(t, step.name+": duplicate", got.Duplicate, step.wantDuplicate)
	}

	for _, s := range andRestored(t, s) {
		_, changes := s.Gates("c")
		wantEqual(t, "gate changes", changes, 3)
		wantEqual(t, "budget", s.Gating("c").FalseRejections, 0.01)
		wantEqual(t, "the last setups apply", s.Gating("c").Setups.Equal(sharpSetups(2)), true)

		history := s.GateSetups("c")
		wantEqual(t, "setups in the history", len(history), 4)
		wantEqual(t, "the history has the first change", history[1].Equal(sharpSetups(1)), true)
	}
}

func TestInvalidGateSetupsAreRejected(t *testing.T) {
	absentGate := configureSharp(1, 0)
	absentGate.ChangeGates.Gates = []string{"blank"}

	wantAllRefused(t, atVersion(t, MinimumVersion), []badCommand{
		{"a budget above 1", Invalid, configureSharp(1, 2)},
		{"the setup of an absent gate", Invalid, absentGate},
	})
}

// C28.
func TestACampaignKeepsItsVersionOfTheGateDuplicates(t *testing.T) {
	for _, fast := range []bool{false, true} {
		s := prepared(t, 8, 1, 3)
		mustApply[VersionRaised](t, s, Command{RaiseVersion: &RaiseVersion{To: LatestVersion}})
		campaign := testCampaign("other", 8, 1)
		campaign.Gates = []string{loop.DuplicatesGate}

		for _, requested := range []bool{fast, !fast} { // the second is a retry, as after an upgrade
			command := createCampaign(campaign)
			command.CreateCampaign.FastFingerprints = requested
			mustApply[CampaignCreated](t, s, command)
		}

		for _, s := range andRestored(t, s) {
			gating := s.Gating("other")
			wantEqual(t, "fast fingerprints", gating != nil && gating.FastFingerprints, fast)
		}
	}
}

func TestOnlyANewCampaignRejectsCopiesUnlessItsGatesDecideC28(t *testing.T) {
	mayRepeat := loop.GateSetups{loop.MediaGate: {Parameters: []byte(`{"may_repeat":true}`)}}
	for name, c := range map[string]struct {
		isNew  bool
		gates  []string
		setups loop.GateSetups
		want   bool
	}{
		"a new campaign":      {true, []string{loop.MediaGate}, nil, true},
		"a stored campaign":   {false, []string{loop.MediaGate}, nil, false},
		"may_repeat":          {true, []string{loop.MediaGate}, mayRepeat, false},
		"the gate duplicates": {true, []string{loop.DuplicatesGate, loop.MediaGate}, nil, false},
	} {
		s := prepared(t, 8, 1, 3)
		mustApply[VersionRaised](t, s, Command{RaiseVersion: &RaiseVersion{To: LatestVersion}})
		campaign := testCampaign("other", 8, 1)
		campaign.Gates = c.gates
		campaign.GateSetups = c.setups
		for _, requested := range []bool{c.isNew, !c.isNew} { // the second is a retry, as after an upgrade
			command := createCampaign(campaign)
			command.CreateCampaign.RejectsCopies = requested
			mustApply[CampaignCreated](t, s, command)
		}

		for _, s := range andRestored(t, s) {
			gating := s.Gating("other")
			wantEqual(t, name, gating != nil && gating.RejectsCopies, c.want)
		}
	}
}
