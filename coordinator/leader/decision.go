package leader

import (
	"cmp"
	"fmt"
	"time"

	"hone/coordinator/state"
	"hone/loop"
	"hone/loop/space"
)

// Decision holds the inputs of a round that is being decided, and the command that opens it.
type Decision struct {
	// Query selects the evidence; there is none to read if it names neither models nor a gate's score.
	Query loop.EvidenceQuery
	// Budget limits the round's quotas.
	Budget loop.Budget
	Space  *loop.Space
	Arms   loop.Arms
	// Last is the previous round; nil before the first.
	Last *loop.Round
	// Open is the command. It names all inputs of the round, so that the state machine rejects it if any has changed
	// (C3, C15).
	Open *state.OpenRound

	unitSize int
	signOffs []NewSlice
}

// Decide begins to decide the round after previous; nil for the first.
func Decide(s *state.State, campaign *state.Campaign, previous *state.Round, models *Models, now time.Time) *Decision {
	c := campaign.Campaign
	stored, _ := s.Space(c.Space, campaign.SpaceVersion)
	d := &Decision{
		Space:    stored.Space,
		Arms:     ArmsOf(s, campaign),
		Budget:   Budget(c, campaign.Round+1, campaign.Domains[loop.Train].Quota),
		unitSize: c.UnitSize,
	}
	d.Budget.Day = Day(now)
	d.Budget.Revision = s.Revision()
	d.Budget.Accumulate = s.Accumulates(c.Name)
	d.Budget.FollowFailures = s.FollowsFailures(c.Name)
	d.Budget.ProtectLabels = s.ProtectsLabels(c.Name)
	d.Budget.CodedNotes = s.Version() >= state.CodedNotes
	d.Budget.KeepZeroShares = s.Version() >= state.KeepingZeroShares
	if s.Version() >= state.Blocks && space.HasStickyFactor(d.Space) {
		d.Budget.Block = cmp.Or(c.Block, 1)
	}
	if s.Version() >= state.BalancedQuotas {
		balanceQuotas(&d.Budget, c, d.Space, func(number int) *loop.DecidedRound {
			round, _ := s.Round(c.Name, number)
			return round.Decided
		})
	}

	d.signOffs = signOffs(s, campaign)
	d.Query = EvidenceQuery(s, campaign, CoveringPolicy(d.Arms.Stable, d.Arms.Canary), models)
	d.Query.Scores = true
	d.Open = &state.OpenRound{
		Previous:        campaign.Round,
		CampaignVersion: campaign.Version,
		SpaceVersion:    campaign.SpaceVersion,
		PolicyVersion:   campaign.PolicyVersion,
		Canary:          campaign.Canary,
		Models:          d.Query.Models,
	}

	if previous != nil {
		d.Last = &previous.Decided.Round
		// A campaign draws as its first round did.
		if start := previous.Decided.BudgetOf(c).KroneckerStart; start > 0 {
			d.Budget.KroneckerStart = start + space.TrainingBlocks(d.Last)
		}

		// The evidence sequence never decreases (C15).
		d.Open.Sequence = previous.Decided.Sequence
		d.Query.AtLeast = max(d.Query.AtLeast, previous.Decided.Sequence)
		for _, p := range previous.Components {
			d.Open.Cuts = append(d.Open.Cuts, p.Reserved)
		}
	}
	return d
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
