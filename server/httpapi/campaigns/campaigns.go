package campaigns

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/coordinator"
	"hone/coordinator/budget"
	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/internal/wait"
	"hone/loop"
	"hone/loop/decide"
	"hone/server/httpapi/assets"
	"hone/server/httpapi/route"
	"hone/spec"
)

// campaignExample is the document that the page at /docs shows.
const campaignExample = `name: loop
space: parts
policy: follow
generator: render
seed: 7
samples: 6000
rounds: 4
learn_from: [{model_line: detector}]
`

func (c *routes) registerCampaigns(to huma.API) {
	route.Add(to, c, c.createCampaign,
		route.Post("/v1/campaigns", "create-campaign",
			"Create a campaign", "Campaigns", api.RoleTuner))
	route.DescribeDocumentBody(to, "/v1/campaigns", "campaign", campaignExample)

	route.Add(to, c, c.listCampaigns,
		route.Get("/v1/campaigns", "list-campaigns",
			"List campaigns", "Campaigns", api.RoleViewer),
		listDescription)

	route.Add(to, c, c.showCampaign,
		route.Get("/v1/campaigns/{name}", "show-campaign",
			"Get a campaign and its sample counts", "Campaigns", api.RoleViewer))

	c.registerSteering(to)
}

// authoriseCampaign checks that the caller may create a campaign. If the campaign names no owner, it sets the first
// owner that the caller's token acts for. force asks to accept a deadline that cannot be met.
func authoriseCampaign(ctx context.Context, campaign *loop.Campaign, force bool) error {
	if owners := route.Caller(ctx).Owners; campaign.Owner == "" && len(owners) > 0 {
		campaign.Owner = owners[0]
	}
	if err := authoriseTerms(ctx, campaign.Priority, force); err != nil {
		return err
	}
	return route.AccessOf(ctx).RequireOwner(ctx, route.Campaign, campaign.Name, campaign.Owner)
}

// createCampaign creates a campaign that uses the latest versions of its space and policy.
func (c *routes) createCampaign(ctx context.Context, in *campaignDocument) (api.Put, error) {
	command := state.CreateCampaign{Document: string(in.RawBody)}
	var space *loop.Space
	var arms loop.Arms           // the policy and its canary, if any: a newer version that gets a share of each round
	var builtIn *state.PutPolicy // a built-in policy that no campaign has used yet

	// Parse the document against the latest version of its space, and check the caller's rights.
	campaign, err := spec.ParseCampaign(in.RawBody, func(name string) (_ *loop.Space, err error) {
		c.View(ctx, func(s *state.State) {
			v, ok := s.Space(name, 0) // 0 is the latest version
			if !ok {
				err = route.MissingName("space", name, s.Spaces(), func(v state.SpaceVersion) string {
					return v.Space.Name
				})
				return
			}
			space = v.Space
			command.SpaceVersion = v.Space.Version
		})
		return space, err
	})
	if err == nil {
		err = c.checkLearnFrom(ctx, &campaign)
	}
	if err == nil {
		err = authoriseCampaign(ctx, &campaign, in.Force)
	}
	if err != nil {
		return api.Put{}, err
	}

	// Apply the price, and find the policy: a stored one with its canary, or else a built-in one. A campaign that lists
	// its samples (Make) has no policy.
	c.applyPrice(&campaign)
	c.View(ctx, func(s *state.State) {
		err = campaign.Validate(space) // only now is the price known
		if err != nil || len(campaign.Make) > 0 {
			return
		}

		if v, ok := s.Policy(campaign.Policy, 0); ok {
			arms.Stable = v.Policy
			command.PolicyVersion = v.Policy.Version
			if canary, ok := s.Canary(campaign.Policy); ok && campaign.TriesCanaries() {
				arms.Canary = canary.Policy
				arms.Share = canary.Canary
			}
		} else if document, ok := route.BuiltInPolicies[campaign.Policy]; ok {
			builtIn = &state.PutPolicy{Document: document}
			builtIn.Policy, err = spec.ParsePolicy([]byte(document))
			arms.Stable = &builtIn.Policy
			command.PolicyVersion = 1
		} else {
			err = route.MissingName("policy", campaign.Policy, s.Policies(), func(v state.PolicyVersion) string {
				return v.Policy.Name
			})
		}
	})

	// Check that the gates, the assets' licences, the end date and the generator allow the campaign.
	if err == nil {
		err = c.pinGates(ctx, space, &campaign, c.firstReferences(ctx, campaign.Name))
	}
	if err == nil {
		err = assets.CheckLicenses(ctx, c.Server, space, campaign.ForbidLicenses)
	}
	if err == nil {
		err = c.checkEndDate(ctx, &campaign)
	}
	if err == nil {
		err = c.checkGeneratorFits(ctx, &campaign)
	}
	if err != nil {
		return api.Put{}, spec.Locate(in.RawBody, err)
	}

	// Dry-run the first round, which has no previous round and no evidence. If it cannot be decided, the campaign would
	// silently never start. A round's budget is its numbers of samples, not money.
	firstBudget := leader.Budget(&campaign, 1, 0)
	firstBudget.Day = leader.Day(time.Now())
	if _, err := arms.Decide(space, nil, nil, firstBudget, campaign.Seed); err != nil {
		return api.Put{}, err
	}

	if deadline := campaign.Deadline.By(time.Now().UnixMicro()); deadline > 0 && !c.campaignExists(ctx, campaign.Name) {
		if err := c.checkDeadline(&campaign, deadline, in.Force); err != nil {
			return api.Put{}, err
		}
	}

	// Create the campaign, if the spending budgets admit it.
	command.Campaign = campaign
	var event state.Event
	err = c.withinBudgets(ctx, func(b *budget.Ledger) error { return b.CheckCreate(&command.Campaign) },
		func() (err error) {
			event, err = c.Node.Propose(ctx, state.Command{CreateCampaign: &command})

			// A built-in policy must be stored like any other, so that rounds can be replayed from it. Store it only
			// once its absence is the reason for the rejection, so that a failed request leaves no policy behind.
			rejection, ok := invalid.As(err)
			if ok && rejection.Field == "policy" && builtIn != nil {
				builtIn.Next = 1
				builtIn.Reason = "built in"
				_, err = c.Node.Propose(ctx, state.Command{PutPolicy: builtIn})
				if err == nil {
					event, err = c.Node.Propose(ctx, state.Command{CreateCampaign: &command})
				}
			}
			return err
		})
	if err != nil {
		return api.Put{}, route.StaleAsConflict(err)
	}

	created := event.(state.CampaignCreated)
	if gates, ok := c.Gates.(route.ConfigurableGates); ok && created.Created {
		// Let the gates load their reference datasets while the first units are generated.
		const startLoading = true
		gates.Status(space, campaign.Gates, campaign.Gating(), startLoading)
	}

	return api.Put{
		Name:    created.Name,
		Version: created.Version,
		Created: created.Created,
		Warning: steeringWarning(&campaign, arms.Stable),
	}, nil
}

// steeringWarning says why outcomes may not steer a new campaign, or returns "". policy may be nil.
func steeringWarning(c *loop.Campaign, policy *loop.Policy) string {
	if policy == nil || c.Rounds < 2 || policy.Strategy != loop.StrategyHone ||
		policy.Curriculum.Schedule == decide.ScheduleEasyToHard {
		return ""
	}
	if policy.Objective != "" {
		if len(c.LearnFrom) != 1 {
			return "An objective learns only from the first entry of learn_from, and needs one."
		}
		return ""
	}

	// A policy needs MinimumRows outcomes to steer. Warn if the campaign's own samples are its only source of outcomes,
	// and are too few. Training samples count only until a model has trained on them, so one round's at a time, but
	// evaluation samples accumulate.
	evaluated := c.Evaluation.Target + c.Evaluation.Mixture + c.Evaluation.Probe
	maxOutcomes := leader.Budget(c, 1, 0).Train + evaluated*uint64(c.Rounds-1)
	ownSamples := len(c.LearnFrom) > 0 &&
		!slices.ContainsFunc(c.LearnFrom, func(l loop.LearnFrom) bool { return l.EvalSet != "" })
	if !ownSamples || c.FirstSamples > 0 || maxOutcomes >= uint64(policy.MinimumRows) {
		return ""
	}
	return fmt.Sprintf(
		"Its samples give a model at most %d outcomes, but minimum_rows is %d: only scores or other examples can steer it. "+
			"Lower that key, or use the policy tail or reward.", maxOutcomes, policy.MinimumRows)
}

// withinBudgets makes a change if the budgets admit it. Such changes are serialised, so two cannot reserve the same
// money (C36).
func (c *routes) withinBudgets(ctx context.Context, admit func(*budget.Ledger) error, change func() error) (err error) {
	if !wait.Send(ctx, c.admitting, struct{}{}) {
		return ctx.Err()
	}
	defer func() { <-c.admitting }()
	c.Coordinator.Budgets(ctx, func(ledger *budget.Ledger) { err = admit(ledger) })
	if err != nil {
		return err
	}
	return change()
}

// campaignDocument is the request to create a campaign.
type campaignDocument struct {
	route.Document
	Force bool `query:"force" doc:"Create the campaign even if its deadline cannot be met"`
}

// checkLearnFrom rejects a model line or evaluation set that the caller may not see. Neither has to exist yet.
func (c *routes) checkLearnFrom(ctx context.Context, campaign *loop.Campaign) error {
	for _, from := range campaign.LearnFrom {
		set, _, _ := strings.Cut(from.EvalSet, "@")
		if c.Hidden(ctx, route.Model, from.ModelLine) || c.Hidden(ctx, route.Dataset, set) {
			return route.Forbidden(
				"learn_from: the model line %s or its evaluation set has the name of a private one; choose another",
				from.ModelLine)
		}
	}
	return nil
}

// applyPrice gives a campaign the price of its owner's budget, even if the caller may not see that budget.
func (c *routes) applyPrice(campaign *loop.Campaign) {
	c.Node.View(func(s *state.State) { budget.ApplyPrice(s, campaign) })
}

// campaignExists reports whether the campaign exists. A request to create it is then a retry, which skips the admission
// checks.
func (c *routes) campaignExists(ctx context.Context, name string) (exists bool) {
	c.View(ctx, func(s *state.State) { _, exists = s.CampaignSpec(name) })
	return exists
}

// checkEndDate rejects a campaign whose end date has passed. If the campaign exists, the request is a retry and is
// accepted on any date.
func (c *routes) checkEndDate(ctx context.Context, campaign *loop.Campaign) error {
	if c.campaignExists(ctx, campaign.Name) {
		return nil
	}

	now := time.Now().UTC()
	for i, u := range campaign.Until {
		if u.Over(leader.Day(now)) {
			return invalid.Errorf(fmt.Sprintf("until[%d].date", i),
				"%s is in the past: the server's date is %s (UTC)", u.Date, now.Format(time.DateOnly)).
				WithRemedy("the last day on which a round is to be decided")
		}
	}
	return nil
}

// formatDeadline formats a deadline, or returns "" if there is none.
func formatDeadline(deadline int64) string {
	if deadline == 0 {
		return ""
	}
	return route.RFC3339(deadline)
}

// countedDomain returns the domain that a campaign's counts refer to: training, or evaluation if it has no training
// samples.
func countedDomain(c *loop.Campaign) loop.Domain {
	if c.Samples == 0 {
		return loop.Evaluation
	}
	return loop.Train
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
			Rounds:           definition.Rounds,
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

		// The effect on other campaigns' deadlines and, if its own is at risk, the earliest one that is feasible.
		if names := l.Endangers(s, &campaign); len(names) > 0 {
			out.Completion = cmp.Or(out.Completion, new(api.Completion))
			out.Completion.Endangers = strings.Join(names, ",")
		}
		eta := out.Completion
		mayBeLate := eta != nil && (eta.Deadline == api.DeadlineAtRisk || eta.Deadline == api.DeadlineMissed)
		if mayBeLate && campaign.State != state.Done {
			eta.Possible = route.ToSecond(l.EarliestDeadline(definition, time.UnixMicro(campaign.Deadline)))
		}

		describeUserChanges(&out, &campaign)
		if campaign.PolicyVersion > 0 {
			out.Policy = humanize.Versioned(definition.Policy, campaign.PolicyVersion)
			if arms := leader.ArmsOf(s, &campaign); arms.Canary != nil {
				out.Canary = &api.Canary{
					Policy: humanize.Versioned(arms.Canary.Name, arms.Canary.Version),
					Share:  fromMillionths(arms.Share),
				}
			}
		}

		out.Proposal = latestProposal(s, in.Name)
		out.Verdicts = len(s.Reviews(in.Name))
		out.Partial = describePartialEvaluation(s, definition, c.Coordinator.KnownModels(definition.Name))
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
			models := c.Coordinator.KnownModels(in.Name)
			out.Waiting = waiting(s, &campaign, obstacles, &models)
		}

		describeSampleCounts(&out, &campaign, inFlight)
	})

	if err == nil {
		c.addGateStatus(ctx, &out)
	}
	return out, err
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
	if domain == loop.Train && campaign.Requested[loop.Evaluation]+campaign.GivenUp[loop.Evaluation] > 0 {
		evaluation := accounting(campaign.Requested[loop.Evaluation],
			campaign.Domains[loop.Evaluation], inFlight[loop.Evaluation])
		evaluation.GivenUp = campaign.GivenUp[loop.Evaluation]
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
		Pending:   requested - min(requested, settled+inFlight),
	}
}
