package leader

import (
	"fmt"
	"time"

	"hone/coordinator/state"
	"hone/loop"
	"hone/loop/decide"
	"hone/loop/space"
)

// Decision holds the inputs of a round that is being decided, and the command that opens it.
type Decision struct {
	// Query selects the evidence; there is none to read if it names neither models nor a gate's score.
	Query loop.EvidenceQuery
	// Budget limits the round's quotas.
	Budget space.Budget
	Space  *loop.Space
	Arms   decide.Arms
	// FollowsObservations is set if the caller must add the recent observations to the budget.
	FollowsObservations bool
	// Photographs is set if the campaign follows photographs. The caller compares the samples with them, and completes
	// their records in the budget.
	Photographs []PhotographSource
	// Last is the previous round; nil before the first.
	Last *loop.Round
	// Open is the command. It names all inputs of the round, so that the state machine rejects it if any has changed
	// (C3, C15).
	Open *state.OpenRound

	planner  Planner
	unitSize int
	signOffs []NewSlice
}

// Decide begins to decide the round after previous; nil for the first.
func Decide(s *state.State, campaign *state.Campaign, previous *state.Round, models *Models, now time.Time) *Decision {
	planner := PlannerOf(s, campaign, now)
	d := &Decision{
		Space:    planner.space,
		Budget:   planner.Next(),
		planner:  planner,
		unitSize: campaign.Campaign.UnitSize,
	}

	// The arms of an experiment are decided at different times, and must have the same target.
	repeatsDataset := campaign.From != nil && previous == nil
	d.FollowsObservations = campaign.Campaign.FollowDeployment && !s.IsArm(campaign.Campaign.Name) && !repeatsDataset
	d.addPhotographs(s, campaign, previous)

	d.signOffs = signOffs(s, campaign)
	d.SetArms(s, campaign, ArmsOf(s, campaign), models)
	d.Open = &state.OpenRound{
		Previous:        campaign.Round,
		CampaignVersion: campaign.Version,
		SpaceVersion:    campaign.SpaceVersion,
		PolicyVersion:   campaign.PolicyVersion,
		Canary:          campaign.Canary,
		Models:          d.Query.Models,
	}

	if previous != nil {
		d.Last = s.TranslationOf(previous.Decided, campaign.SpaceVersion).Previous(&previous.Decided.Round)

		// The evidence sequence never decreases (C15).
		d.Open.Sequence = previous.Decided.Sequence
		d.Query.AtLeast = max(d.Query.AtLeast, previous.Decided.Sequence)
		for _, p := range previous.Components {
			d.Open.Cuts = append(d.Open.Cuts, p.Reserved)
		}
	}
	return d
}

// SetArms sets the policies that decide, and the query for the evidence that they need.
func (d *Decision) SetArms(s *state.State, campaign *state.Campaign, arms decide.Arms, models *Models) {
	atLeast := d.Query.AtLeast
	d.Arms = arms
	d.Query = EvidenceQuery(s, campaign, CoveringPolicy(arms.Stable, arms.Canary), models)
	d.Query.Scores = true
	d.Query.AtLeast = max(d.Query.AtLeast, atLeast)
}

// Advance moves a simulation on to the budget after the given round, with the same sign-offs and target.
func (d *Decision) Advance(round *loop.Round) {
	last := d.Budget
	d.planner = d.planner.After(round, last)
	d.Budget = d.planner.Next()
	d.Budget.Bans = last.Bans
	d.Budget.Observed = last.Observed
}

// Read records the sequence at which the evidence was read, and rejects a stale one (C15).
func (d *Decision) Read(sequence uint64) error {
	if sequence < d.Query.AtLeast {
		return fmt.Errorf("the view returned evidence at sequence %d, want %d or later", sequence, d.Query.AtLeast)
	}
	d.Open.Sequence = sequence
	return nil
}

// SetRound completes the command with the round that was decided.
func (d *Decision) SetRound(round loop.Round) {
	d.Open.Round = round
	d.Open.Budget = &d.Budget
	d.Open.FirstReserve = FirstReserve(&round, d.unitSize)
}
