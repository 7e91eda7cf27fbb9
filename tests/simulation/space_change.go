package simulation

import (
	"fmt"
	"slices"
	"time"

	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/loop"
	"hone/loop/space"
)

// spaceEditor adds factors and levels to the space, retires levels, and moves campaigns to any of its versions (C47).
func spaceEditor(w *world) func(*client) {
	changesLeft := w.random.IntN(2) * w.random.IntN(10)
	return func(c *client) {
		n := w.randomLiveNode()
		if n == nil || changesLeft == 0 || c.pending > 0 || w.faultsStopped() {
			return
		}

		latest, ok := n.state.Space(labSpace.Name, 0)
		if !ok {
			return
		}

		changesLeft--
		version := latest.Space.Version
		if version == 1 || w.chance(0.5) {
			put := &state.PutSpace{Space: w.editedSpace(latest.Space), Document: "name: lab", Next: version + 1}
			c.command("another space", state.Command{PutSpace: put}, func(state.Event) {})
			return
		}

		campaign, _ := n.state.Campaign(pick(w, w.campaigns).Name)
		if adoption, err := leader.Adopt(n.state, &campaign, 1+w.random.IntN(version), ""); err == nil {
			c.command("an adoption", state.Command{AdoptSpace: adoption.Command}, func(state.Event) {})
		}
	}
}

// editedSpace returns the first version with a random choice of changes, which move the indices of its levels.
func (w *world) editedSpace(latest *loop.Space) loop.Space {
	next := labSpace
	next.Description = fmt.Sprint("after version ", latest.Version)
	light := labSpace.Factors[0]
	if w.chance(0.5) {
		light.Levels = []loop.Level{{Name: "dusk", Target: .5}, {Name: "low", Target: .25}, {Name: "high", Target: .25}}
	}

	next.Factors = []loop.Factor{light}
	if w.chance(0.5) {
		levels := []loop.Level{{Name: "clean", Target: .5}, {Name: "smudged", Target: .5}}
		next.Factors = slices.Insert(next.Factors, 0, loop.Factor{Name: "lens", Kind: space.Categorical, Levels: levels})
	}
	if w.chance(0.5) {
		high := space.LevelSet{Factor: next.Factor("light"), Levels: []int{light.Level("high")}}
		next.Constraints = []space.Constraint{{When: []space.LevelSet{high}}}
	}
	return next
}

// continuer takes a campaign's last round away, and gives it one again after some rounds, so that the run ends (C46).
func continuer(w *world) func(*client) {
	const maxRounds = 5
	mayContinue := w.chance(0.3)
	return func(c *client) {
		n := w.randomLiveNode()
		if n == nil || c.pending > 0 {
			return
		}

		campaign, ok := n.state.Campaign(pick(w, w.campaigns).Name)
		if !ok {
			return
		}

		spec := campaign.Campaign
		extension := &state.ExtendCampaign{Campaign: spec.Name, Version: campaign.Version}
		switch {
		case campaign.State == state.Closed || spec.Name == strictCampaign:
			return
		case spec.SamplesPerRound > 0 && (campaign.Round >= maxRounds || w.faultsStopped()):
			extension.Samples = spec.Samples
			extension.Rounds = spec.Rounds
		case mayContinue && !w.faultsStopped():
			mayContinue = false
			extension.SamplesPerRound = uint64(4 + w.random.IntN(8))
		default:
			return
		}
		c.command("another end", state.Command{ExtendCampaign: extension}, func(state.Event) {})
	}
}

// followSpace proposes that a campaign adopts the latest version of its space, and reports whether it has done so.
func (c *campaignDriver) followSpace(campaign *state.Campaign) bool {
	t := c.t
	outlook := leader.SpaceOutlookOf(t.n.state, campaign)
	if outlook.Follows {
		t.w.cover("a campaign follows its space", true)
		t.after(t.w.between(0, time.Second), "follows its space", func() {
			t.n.propose(state.Command{AdoptSpace: outlook.Adoption.Command}, c.afterProposal)
		})
	}
	return outlook.Follows
}

// checkContinuity checks a campaign in which a round has just opened (C46, C47).
func (l *ledger) checkContinuity(r *state.Round) {
	s := l.w.reference
	round := &r.Decided.Round
	campaign, _ := s.Campaign(round.Campaign)
	spec := campaign.Campaign
	l.w.cover("a campaign without a last round opens one", spec.SamplesPerRound > 0)
	if spec.SamplesPerRound > 0 && spec.Rounds != campaign.Round+1 {
		violation("C46: %s plans %d rounds in round %d", spec.Name, spec.Rounds, campaign.Round)
	}

	// Every round must still fit its own version of the space, and the campaign's hold must mean what it did.
	for number := 1; number <= round.Number; number++ {
		d, _ := s.Definition(spec.Name, number)
		fits := func(m space.Marginal, f loop.Factor) bool { return len(m) == len(f.Levels) }
		if !slices.EqualFunc(d.Round.Base, d.Space.Factors, fits) {
			violation("C47: round %d of %s does not fit version %d of its space", number, spec.Name, d.Space.Version)
		}
		l.w.cover("the rounds of a campaign have different factors", len(d.Round.Base) != len(round.Base))
	}

	own, _ := s.Space(spec.Space, round.SpaceVersion)
	if hold := r.Decided.Budget.Hold; spec.FollowDeployment && own.Space.Describe(hold) != "light=low" {
		violation("C47: round %d of %s holds %s", round.Number, spec.Name, own.Space.Describe(hold))
	}
}
