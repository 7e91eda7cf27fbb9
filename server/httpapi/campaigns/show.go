package campaigns

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"hone/api"
	"hone/coordinator"
	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
	"hone/server/history"
	"hone/server/httpapi/route"
)

// formatDeadline formats a deadline, or returns "" if there is none.
func formatDeadline(deadline int64) string {
	if deadline == 0 {
		return ""
	}
	return route.RFC3339(deadline)
}

// countedDomain returns the domain that a campaign's counts refer to: training, or evaluation if it has no training
// samples.
func countedDomain(c *loop.Campaign) sample.Domain {
	if c.Samples == 0 {
		return sample.Evaluation
	}
	return sample.Train
}

// describeInSpace fills in the fields of a campaign that name factors and levels of its space.
func describeInSpace(out *api.Campaign, definition *loop.Campaign, space *loop.Space) {
	out.SettingsFor = definition.SettingsFor.Describe(space)
	if len(definition.Hold) > 0 {
		out.Hold = space.Describe(definition.Hold)
	}
	if by := space.Factor(definition.QuotaBy); by >= 0 {
		out.Classes = lists.Map(space.Factors[by].Levels, func(l loop.Level) string { return l.Name })
	}
}

// showCampaign describes a campaign from the replicated state and from l, which has what only the leader knows: the
// samples in flight, the obstacles and the ETA.
func (c *routes) showCampaign(ctx context.Context, in *route.Named) (out api.Campaign, err error) {
	c.Coordinator.ViewAs(ctx, func(s *state.State, l *coordinator.Leadership) {
		campaign, ok := s.Campaign(in.Name)
		if !ok {
			err = *s.CampaignNotFound(in.Name)
			return
		}

		definition := campaign.Campaign
		out = api.Campaign{
			Name:             in.Name,
			State:            coordinator.StateOf(s, &campaign),
			Round:            campaign.Round,
			Rounds:           campaign.LastRound(),
			SamplesPerRound:  definition.SamplesPerRound,
			FollowDeployment: definition.FollowDeployment,
			RetiredSamples:   definition.RetiredSamples,
			Weights:          definition.Weights,
			KeepRounds:       definition.KeepRounds,
			ExpiredRounds:    s.LastExpiredRound(in.Name),
			NewerSpace:       leader.SpaceOutlookOf(s, &campaign).Sentence,
			FirstSamples:     definition.FirstSamples,
			SearchSamples:    definition.SearchSamples,
			SearchRounds:     definition.SearchRounds,
			Space:            humanize.Versioned(definition.Space, campaign.SpaceVersion),
			Generator:        definition.Generator,
			GeneratorVersion: definition.GeneratorVersion,
			Settings:         definition.Settings,
			Gates:            definition.Gates,
			Owner:            definition.Owner,
			Seed:             definition.Seed,
			Document:         campaign.Document,
			From:             repeatedDataset(&campaign),
			Membership:       api.Membership(s.MembershipOf(in.Name)),
			Sequence:         s.Sequence(),
			Version:          campaign.Version,
			Samples:          definition.Samples,
			Money:            definition.Money,
			Spent:            float64(campaign.Spent.Millis) / 1000, // seconds of generator time
			Loading:          float64(campaign.Spent.Loading) / 1000,
			Usage:            usageOf(&campaign),
			Priority:         definition.Priority.String(),
			Deadline:         formatDeadline(campaign.Deadline),
			Completion:       completion(l.Completion(s, &campaign)),
		}

		for _, entry := range definition.LearnFrom {
			out.ModelLines = append(out.ModelLines, entry.ModelLine)
		}

		if space, ok := s.Space(definition.Space, campaign.SpaceVersion); ok {
			describeInSpace(&out, definition, space.Space)
		}

		out.Unsealed = describeUnsealed(s, &campaign)
		describeDeadlines(&out, s, l, &campaign)
		describeUserChanges(&out, &campaign)
		if campaign.PolicyVersion > 0 {
			out.Policy = humanize.Versioned(definition.Policy, campaign.PolicyVersion)
			out.Canary = canaryOf(s, &campaign)
		}

		out.Stopped = describeStop(&campaign)
		out.SignOffBans = leader.SignOffBans(s, &campaign)
		out.Proposal = latestProposal(s, in.Name)
		out.Verdicts = len(s.Reviews(in.Name))
		models := c.Coordinator.KnownModels(in.Name)
		out.Partial = describePartialEvaluation(s, definition, models)
		if spent := campaign.Spent; spent.Millis+spent.Micros > 0 {
			out.Cost = new(metered(definition, spent))
		}

		// What it waits for, and its sample counts. inFlight is indexed by domain: training, evaluation or probe.
		var inFlight [3]uint64
		obstacles := l.Obstacles(s, definition)
		out.Halt = l.Stalled(s, &campaign)

		if obstacles != nil {
			inFlight = obstacles.InFlight
			if staging := api.Staging(obstacles.Staging); staging.Staged+staging.Leased > 0 {
				out.Staging = &staging
			}
			out.Waiting, out.Wait = waiting(s, &campaign, obstacles, &models)
		}

		describeSampleCounts(&out, &campaign, inFlight)
	})

	if err == nil {
		c.addGateStatus(ctx, &out)
	}
	return out, err
}

// describeUnsealed names the versions of a running campaign's model lines that no round can use yet.
func describeUnsealed(s *state.State, c *state.Campaign) string {
	if c.State != state.Running {
		return ""
	}

	var notes []string
	for _, entry := range c.Campaign.LearnFrom {
		for _, line := range history.LinesNamed(s, entry.ModelLine) {
			if line.Space.Name == c.Campaign.Space && len(line.Unsealed) > 0 {
				notes = lists.AppendUnique(notes, line.UnsealedNote())
			}
		}
	}
	return strings.Join(notes, " ")
}

// describeDeadlines adds the campaigns whose deadlines this one endangers and, if its own is at risk or missed, the
// earliest one that is feasible.
func describeDeadlines(out *api.Campaign, s *state.State, l *coordinator.Leadership, campaign *state.Campaign) {
	if names := l.Endangers(s, campaign); len(names) > 0 {
		out.Completion = cmp.Or(out.Completion, new(api.Completion))
		out.Completion.Endangers = strings.Join(names, ",")
	}
	forecast := out.Completion
	mayBeLate := forecast != nil && (forecast.Deadline == api.DeadlineAtRisk || forecast.Deadline == api.DeadlineMissed)
	if mayBeLate && campaign.State != state.Done {
		forecast.Possible = route.ToSecond(l.EarliestDeadline(campaign.Campaign, time.UnixMicro(campaign.Deadline)))
	}
}

// describeStop says why a campaign has ended early, or returns nil. Hone stops a campaign by shrinking it.
func describeStop(c *state.Campaign) *api.Stopped {
	if c.State != state.Done && c.State != state.DoneShort {
		return nil
	}

	resizes := lists.Filter(c.Amendments, func(a state.Amendment) bool { return a.Resizes() })
	if len(resizes) == 0 || resizes[len(resizes)-1].Author != state.SystemAuthor {
		return nil
	}

	stop := &api.Stopped{Reason: resizes[len(resizes)-1].Reason}
	if c.WantedPerRound > 0 {
		return stop
	}
	if c.Campaign.Samples >= c.Wanted.Samples && c.Campaign.Rounds >= c.Wanted.Rounds { // it has grown again
		return nil
	}
	stop.Rounds = c.Wanted.Rounds
	stop.Samples = c.Wanted.Samples
	return stop
}

// describeUserChanges fills in who last paused, resumed or closed a campaign, and its amendments.
func describeUserChanges(out *api.Campaign, campaign *state.Campaign) {
	if steered := campaign.Steered; steered.To != "" {
		out.Steered = &api.Steered{
			To:       string(steered.To),
			At:       route.RFC3339(steered.At),
			Author:   steered.Author,
			Reason:   steered.Reason,
			Halt:     steered.Halt,
			Withheld: steered.Withheld,
		}
	}

	for i, a := range campaign.Amendments {
		// The campaign as created is version 1, so the first amendment makes version 2.
		out.Amendments = append(out.Amendments, amendmentResponse(&a, 2+i, campaign.Campaign.Space))
	}
}

// describeSampleCounts fills in a campaign's sample counts, and the reasons for its abandoned samples. inFlight is
// indexed by domain.
func describeSampleCounts(out *api.Campaign, campaign *state.Campaign, inFlight [3]uint64) {
	domain := countedDomain(campaign.Campaign)
	out.Counts = accounting(campaign.Requested[domain], campaign.Domains[domain], inFlight[domain])
	out.GivenUp = campaign.GivenUp[domain]
	if domain == sample.Train && campaign.Requested[sample.Evaluation]+campaign.GivenUp[sample.Evaluation] > 0 {
		evaluation := accounting(campaign.Requested[sample.Evaluation],
			campaign.Domains[sample.Evaluation], inFlight[sample.Evaluation])
		evaluation.GivenUp = campaign.GivenUp[sample.Evaluation]
		out.Evaluation = &evaluation
	}

	for _, a := range campaign.Abandoned {
		byGate := humanize.Optional(" by gate %q", a.Gate)
		out.Reasons = append(out.Reasons, fmt.Sprintf("round %d, %s component %d: %d %s abandoned%s: %s",
			a.Round, a.Domain, a.Component, a.Indices.Count(),
			humanize.Plural(a.Indices.Count(), "sample"), byGate, a.Reason))
	}
}

// amendmentResponse converts an amendment to its API form. version is the campaign's version after the amendment.
func amendmentResponse(a *state.Amendment, version int, space string) api.Amendment {
	out := api.Amendment{
		Version: version,
		Samples: a.Samples,
		Rounds:  a.Rounds,
		Money:   a.Money,
		At:      route.RFC3339(a.At),
		Author:  a.Author,
		Reason:  a.Reason,

		SamplesPerRound: a.SamplesPerRound,
	}

	if a.Policy != "" {
		out.Policy = humanize.Versioned(a.Policy, a.PolicyVersion)
	}
	if a.SpaceVersion > 0 {
		out.Space = humanize.Versioned(space, a.SpaceVersion)
	}
	if a.Priority != nil {
		out.Priority = a.Priority.String()
	}
	if a.Deadline != nil {
		out.Deadline = cmp.Or(formatDeadline(*a.Deadline), "none")
	}
	if a.Keys != nil {
		out.Keys = describeKeys(a.Keys.Keys)
	}
	if a.Gated {
		out.Gates = amendedGates(a)
	}
	return out
}

// accounting upholds I3: requested = committed + abandoned + in flight + pending. Samples of future rounds count as
// pending.
func accounting(requested uint64, counts state.Counts, inFlight uint64) api.Counts {
	settled := counts.Committed + counts.Abandoned
	unsettled := requested - min(requested, settled) // min keeps the unsigned difference from wrapping
	inFlight = min(inFlight, unsettled)
	return api.Counts{
		Requested: requested,
		Committed: counts.Committed,
		Rejected:  counts.Rejected,
		Replaced:  counts.Replaced,
		Abandoned: counts.Abandoned,
		InFlight:  inFlight,
		Pending:   unsettled - inFlight,
	}
}
