package campaigns

import (
	"cmp"
	"context"
	"math"

	"hone/api"
	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/decide"
	"hone/loop/evidence"
	"hone/loop/sample"
	loopspace "hone/loop/space"
	"hone/server/photographs"
)

// previewSamples is the number of samples from which level shares are estimated.
const previewSamples = 20_000

// changeSamples is the number of scenarios from which the change of the mixture is estimated.
const changeSamples = 2000

// previewRound returns the proposal that is waiting for approval or, if there is none, a dry run of the next round.
func (c *routes) previewRound(ctx context.Context, in *RoundPath) (api.Preview, error) {
	var campaign state.Campaign
	var previous *state.Round
	var proposal state.Proposal
	var invalidated *loop.Error // why the proposal can no longer be opened, if so
	var described *api.Proposal
	var sincePrevious *loopspace.Translation
	var space state.SpaceVersion
	var policy state.PolicyVersion
	var err error
	notFound := c.viewCampaign(ctx, in.Name, func(s *state.State, current *state.Campaign, _ *loop.Space) {
		campaign = *current
		err = checkPreviewable(s, &campaign, in)
		if err != nil {
			return
		}

		var proposed bool
		proposal, invalidated, proposed = s.Proposed(in.Name)
		if proposed {
			described = new(proposalResponse(s, &campaign, &proposal))
		}

		// Use the version of the space that the round has, or would get.
		if proposal.Open != nil {
			campaign.SpaceVersion = proposal.Open.SpaceVersion
		} else if outlook := leader.SpaceOutlookOf(s, &campaign); outlook.Follows {
			campaign = outlook.Adoption.Campaign
		}
		space = s.CampaignSpace(&campaign)

		sincePrevious = loopspace.NewTranslation(space.Space, space.Space)
		if round, ok := s.Round(in.Name, campaign.Round); ok {
			previous = &round
			sincePrevious = s.TranslationOf(round.Decided, campaign.SpaceVersion)
		}
		policy, _ = s.Policy(campaign.Campaign.Policy, campaign.PolicyVersion)
	})
	if err := cmp.Or(notFound, err); err != nil {
		return api.Preview{}, err
	}

	// The status "imagined" is the API's word for a dry run.
	out := api.Preview{Campaign: in.Name, Round: in.Number, Standing: "imagined", Proposal: described}
	if invalidated != nil {
		out.Void = invalidated.Problem
	}

	// A proposal has the command that would open its round until it is approved or rejected, even if it is invalidated.
	// Without one, decide the round now, and store nothing.
	openCommand := proposal.Open
	if openCommand != nil {
		out.Standing = "proposed"
	} else {
		openCommand, err = c.Coordinator.Decide(ctx, &campaign, previous)
		if err != nil {
			return api.Preview{}, err
		}
	}

	out.Digest = openCommand.Round.Digest()
	out.Sequence = openCommand.Sequence
	out.Decision = api.NewDecision(space.Space, &openCommand.Round)
	out.Decision.Policy = campaign.Campaign.Policy
	out.Decision.Models = newestModels(openCommand.Models)
	out.Decision.Offered = c.offeredGenerators(ctx, campaign.Campaign)
	addEdits(out.Decision, space.Document)
	c.View(ctx, func(s *state.State) {
		addTarget(out.Decision, s, space.Space, &openCommand.Round, openCommand.Budget)
		photographs.Add(out.Decision, s, space.Space, &openCommand.Round, openCommand.Budget)
	})

	if err := compareWithPrevious(&out, sincePrevious, previous, &openCommand.Round); err != nil {
		return api.Preview{}, err
	}
	out.Price = c.estimateRoundCost(ctx, in.Name, &openCommand.Round)

	// Report the policy's limits, unless the campaign lists what to make, or a job chooses it.
	if policy.Policy != nil && len(campaign.Campaign.Make) == 0 && !decide.TakesSubmissions(policy.Policy) {
		amended := policy.Policy
		day := 0
		if openCommand.Budget != nil {
			amended = amended.Amended(*openCommand.Budget) // adds the pins and bans of this round only
			day = openCommand.Budget.Day
		}
		out.Guards = guards(space.Space, amended, &openCommand.Round, day)
	}
	return out, nil
}

// compareWithPrevious fills in how the next round differs from the previous one, which is nil before the first round.
// t leads from the previous round's version of the space to the next round's.
func compareWithPrevious(
	out *api.Preview, t *loopspace.Translation, previous *state.Round, next *loop.Round,
) (err error) {
	var before loop.Round // the zero round has no samples
	if previous != nil {
		before = previous.Decided.Round
	}
	out.Factors, err = factorChanges(t, &before, next)
	if err != nil {
		return err
	}

	out.Slices = sliceChanges(t.To, t.Slices(&before), next)
	if t.IsIdentity() { // densities over different levels are not comparable
		out.Change, err = mixtureChange(t, &before, next)
	}
	return err
}

// checkPreviewable rejects any round but the campaign's next.
func checkPreviewable(s *state.State, campaign *state.Campaign, in *RoundPath) error {
	switch {
	case in.Number <= campaign.Round:
		return loop.Conflict("round", "round %d of campaign %q is decided: show or explain it", in.Number, in.Name)
	case in.Number > campaign.Round+1 && in.Number <= campaign.Campaign.Rounds:
		return loop.NotFound("round", "the next round of campaign %q is %d", in.Name, campaign.Round+1)
	}
	return checkRoundPossible(s, in)
}

// sliceChanges compares the slice shares of two rounds, and adds each slice's number of samples in the next round.
func sliceChanges(space *loop.Space, before, next *loop.Round) []api.ShareChange {
	// shift and out have an element for each part of the mixture, in the same order. Of tests whether a component
	// belongs to a part.
	shift := before.Shift(next)
	out := append([]api.ShareChange{}, shareChanges(space, shift, api.CurriculumSignal(next, before))...)
	for i := range next.Components {
		c := &next.Components[i]
		for j := range shift {
			if c.Domain == sample.Train && shift[j].Of(c) {
				out[j].Quota += c.Quota
				out[j].Components = append(out[j].Components, c.Number)
			}
		}
	}
	return out
}

// factorChanges compares the level shares of two rounds. The previous share of a new level is 0.
func factorChanges(t *loopspace.Translation, before, next *loop.Round) ([]api.FactorChange, error) {
	space := t.To
	to, err := next.Levels(space, previewSamples)
	if err != nil {
		return nil, err
	}

	from, err := before.Levels(t.From, previewSamples)
	if err != nil {
		return nil, err
	}

	out := []api.FactorChange{}
	for f := range to {
		change := api.FactorChange{Factor: space.Factors[f].Name}
		for l := range to[f] {
			level := api.LevelChange{Level: space.Factors[f].Levels[l].Name, To: to[f][l]}
			change.Levels = append(change.Levels, level)
		}
		out = append(out, change)
	}

	for f := range from {
		for l, share := range from[f] {
			if level := t.Level(f, l); level >= 0 && len(out) > 0 {
				out[t.Factor(f)].Levels[level].From = share
			}
		}
	}
	return out, nil
}

// mixtureChange estimates the total variation distance between the training mixtures of two rounds, which is the mean
// of max(0, 1 - before/next) over draws from next. It returns nil if a round has no training samples, or if the space
// is so large that the probability of a scenario underflows.
func mixtureChange(t *loopspace.Translation, before, next *loop.Round) (*float64, error) {
	if before.Quota(sample.Train) == 0 || next.Quota(sample.Train) == 0 {
		return nil, nil //nolint:nilnil // the figure does not apply
	}

	if before.Strategy == decide.StrategySubmitted || next.Strategy == decide.StrategySubmitted {
		return nil, nil //nolint:nilnil // a job's scenarios have no density
	}

	from, err := loopspace.NewSampler(t.From, before)
	to, nextErr := loopspace.NewSampler(t.To, next)
	if err := cmp.Or(err, nextErr); err != nil {
		return nil, err
	}

	change := 0.0
	for _, c := range next.Components {
		if c.Domain != sample.Train {
			continue
		}

		// Draw from each component in proportion to its share.
		share := float64(c.Quota) / float64(next.Quota(sample.Train))
		n := uint64(math.Ceil(share * changeSamples))
		for index := range n {
			scenario, err := to.Scenario(sample.Train, c.Number, index)
			if err != nil || to.Density(scenario.Codes) == 0 {
				return nil, err // err is nil if the probability has underflowed
			}
			ratio := loopspace.MixtureDensityAt(from, scenario).Div(loopspace.MixtureDensityAt(to, scenario))
			change += share / float64(n) * max(0, 1-ratio)
		}
	}

	if change < 1e-9 { // rounding errors of equal densities
		change = 0
	}
	return &change, nil
}

// estimateRoundCost returns a round's size and its estimated cost, based on the cost per sample so far including
// rejected attempts. If that is unknown, the cost is omitted.
func (c *routes) estimateRoundCost(ctx context.Context, name string, r *loop.Round) api.Price {
	p := api.Price{Training: r.Quota(sample.Train), Evaluation: r.Quota(sample.Evaluation)}
	spent, err := c.readSpending(ctx, name)
	if err != nil {
		c.Logger.Warn("cannot read generation times", "campaign", name, "error", err)
		return p
	}

	p.Measured = lists.SumOf(spent.generationTimes, func(m evidence.Made) int64 { return m.Accepted })
	if p.Measured > 0 && spent.progress.Millis > 0 {
		cost := spent.cost(spent.progress.Millis / float64(p.Measured) * float64(p.Training+p.Evaluation))
		p.GPUSeconds = &cost.GPUSeconds
		p.Money = cost.Money
		p.Currency = cost.Currency
	}
	return p
}

// guards returns the limits that kept a round's mixture close to the target and to the previous round. day is the
// day of the decision.
func guards(space *loop.Space, policy *decide.Policy, r *loop.Round, day int) *api.Guards {
	applies := func(o loopspace.Override) bool { return !o.Expired(day) }
	g := &api.Guards{
		Floor:       policy.Floor,
		MinimumRows: policy.MinimumRows,
		Base:        policy.Shares.Base,
		Boosted:     policy.Shares.Boosted,
		Cap:         policy.Shares.Cap,
		TrustRegion: policy.Shares.TrustRegion,
		KL:          r.KL,
		Step:        r.Step,
		Pins:        lists.Filter(policy.Pins, applies),
		Bans:        lists.Filter(policy.Bans, applies),
	}

	for _, p := range space.Protected {
		g.Protected = append(g.Protected, api.Held{Name: space.Describe(p.Slice), Share: p.Share, Reason: p.Reason})
	}
	return g
}
