package decide

import (
	"math"
	"math/rand/v2"

	"hone/internal/lists"
	"hone/loop/outcomemodel"
	"hone/loop/roundnote"
	"hone/loop/space"
)

// This file implements the policy objectives reward and tail. They do not boost slices. Instead, package outcomemodel
// fits a focus to the rewards or losses of training samples: a forest of decision trees that gives each scenario a
// probability of being kept (see [space.Focus]). The round's curriculum then draws scenarios by rejection sampling with
// those probabilities. "Objective" here means Policy.Objective, not a learning objective of the campaign.

// The values of Policy.Objective, besides the empty one, which stands for accuracy.
const (
	ObjectiveReward = "reward"
	ObjectiveTail   = "tail"
)

// focusRules holds the function that fits a focus for each objective. It also returns notes for the round.
var focusRules = map[string]func(*outcomemodel.Problem) (*space.Focus, []roundnote.Note){
	ObjectiveReward: outcomemodel.Reward,
	ObjectiveTail:   outcomemodel.Tail,
}

// SetObjective sets a policy's objective as a document names it, and the defaults that go with it.
func SetObjective(p *Policy, objective string) {
	if objective == "accuracy" {
		return
	}

	// Compared with DefaultPolicy, the base is the plain target and has a smaller share, and more versions count.
	p.Objective = objective
	p.Floor = 0
	p.Memory = 0.7
	p.Window = 8
	p.Shares.Base = 0.1
	if objective == ObjectiveReward {
		p.Memory = 0.5
	}
}

// targetDraws is the number of scenarios over which a focus is scaled and described.
const targetDraws = 2048

// proposeFocus gives all but the base's minimum share to a curriculum that follows the policy's objective.
func (d *decision) proposeFocus(proposal) (proposal, error) {
	rows := d.measuredRows(d.policy.Objective)
	switch {
	case d.previous == nil && len(rows) == 0: // the first round is expected to have no outcomes, so it needs no note
		return proposal{}, nil
	case len(rows) == 0:
		d.note(roundnote.NoObjectiveValues, d.policy.Objective)
		return proposal{}, nil
	}

	draws, err := d.space.Draw(nil, targetDraws, d.round.Seed)
	if err != nil {
		return proposal{}, err
	}
	focus, notes := focusRules[d.policy.Objective](&outcomemodel.Problem{
		Space:     d.space,
		Rows:      rows,
		Draws:     draws,
		Bans:      d.protected.bans,
		Kronecker: d.budget.KroneckerStart > 0 && space.HasKroneckerFactor(d.space),
		Random:    rand.New(rand.NewPCG(d.round.Seed, uint64(d.round.Number))),
	})
	d.round.Focus = focus
	d.record(notes...)
	d.round.EvidenceRows = int64(len(rows))
	if focus == nil {
		return proposal{}, nil
	}

	// The focus does all the steering, so the curriculum's tilt is 1 for every level.
	reason := untestedReason("Drawn where the model has most to learn, by objective " + d.policy.Objective + ".")
	reason.Rows = int64(len(rows))
	return proposal{curriculum: d.scheduleFraction(), tilt: neutralTilt(d.space), reason: reason}, nil
}

// measuredRows returns the evidence for a policy's objective, or for [evidence.UnseenFailures].
func (d *decision) measuredRows(objective string) (rows []outcomemodel.Row) {
	measured := d.signals.Measured
	if measured == nil || measured.Objective != objective {
		return nil
	}

	for i, value := range measured.Values {
		scenario := space.Scenario{
			Codes: lists.Map(measured.Codes, func(codes []space.Code) space.Code { return codes[i] }),
		}
		// The evidence has only the top 8 bits of each position in a bin.
		for _, positions := range measured.Positions {
			scenario.Fractions = append(scenario.Fractions, uint32(positions[i])<<24)
		}

		row := outcomemodel.Row{
			Features: space.Features(d.space, scenario),
			Value:    value,
			Spread:   measured.Spreads[i],
			Weight:   measured.Weights[i],
			Age:      float64(uint8(measured.Ages[i])),
		}
		row.Discount = math.Pow(d.policy.Memory, row.Age)
		if row.Discount > 0 {
			rows = append(rows, row)
		}
	}
	return rows
}
