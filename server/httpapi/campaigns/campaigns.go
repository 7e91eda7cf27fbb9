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
	"hone/api/spec"
	"hone/coordinator/budget"
	"hone/coordinator/leader"
	"hone/coordinator/replica"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/wait"
	"hone/loop"
	"hone/loop/decide"
	"hone/loop/sample"
	loopspace "hone/loop/space"
	"hone/server/httpapi/assets"
	"hone/server/httpapi/route"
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

// createCampaign creates a campaign that uses the latest versions of its space and policy, unless it pins them.
func (c *routes) createCampaign(ctx context.Context, in *campaignDocument) (api.Put, error) {
	return c.createFrom(ctx, in, nil)
}

// createFrom creates a campaign. from is nil unless its first round repeats the distribution of a dataset.
func (c *routes) createFrom(ctx context.Context, in *campaignDocument, from *state.DatasetName) (api.Put, error) {
	campaign, space, err := c.parseCampaign(ctx, in.RawBody)
	if err == nil {
		err = c.checkLearnFrom(ctx, &campaign)
	}
	if err == nil {
		err = authoriseCampaign(ctx, &campaign, in.Force)
	}
	if err != nil {
		return api.Put{}, err
	}

	c.applyPrice(&campaign)
	c.addMediaGate(ctx, &campaign)

	var policy initialPolicy
	err = campaign.Validate(space)             // only now is the price known
	if err == nil && len(campaign.Make) == 0 { // a campaign that lists its samples has no policy
		c.View(ctx, func(s *state.State) { policy, err = findInitialPolicy(s, &campaign, in.RawBody) })
	}

	// Check that the gates, the assets' licences, the end date and the generator allow the campaign.
	if err == nil {
		err = c.pinGates(ctx, space, &campaign, c.firstReferences(ctx, campaign.Name))
	}
	if err == nil {
		err = assets.CheckLicenses(ctx, c.Server, space, campaign.ForbidLicenses)
	}

	// If the campaign exists, the request is a retry, and is accepted on any date and whatever its generator produces.
	isNew := !c.campaignExists(ctx, campaign.Name)
	if err == nil && isNew {
		err = cmp.Or(checkDraws(&campaign), checkEndDate(&campaign), c.checkCode(ctx, campaign.Generator))
	}
	if err == nil && isNew {
		err = c.Coordinator.Incompatibility(&campaign)
	}
	if err != nil {
		return api.Put{}, spec.Locate(in.RawBody, err)
	}
	if err := c.checkSamePin(ctx, campaign.Name, policy.version, in.RawBody); err != nil {
		return api.Put{}, err
	}

	// Dry-run the first round, which has no previous round and no evidence. If it cannot be decided, the campaign would
	// silently never start.
	firstBudget := leader.NewPlanner(&campaign, space, time.Now()).Next()
	if from == nil {
		_, err = policy.arms.Decide(space, nil, nil, firstBudget, campaign.Seed)
		err = blamePolicy(err, policy.arms.Stable)
	} else {
		err = c.checkRepetition(ctx, *from, &campaign, space, firstBudget)
	}
	if err != nil {
		return api.Put{}, err
	}

	if deadline := campaign.Deadline.By(time.Now().UnixMicro()); deadline > 0 && isNew {
		if err := c.checkDeadline(&campaign, deadline, in.Force); err != nil {
			return api.Put{}, err
		}
	}

	// Create the campaign, if the spending budgets admit it.
	command := state.CreateCampaign{
		Campaign:      campaign,
		Document:      string(in.RawBody),
		SpaceVersion:  space.Version,
		PolicyVersion: policy.version,
		From:          from,

		FastFingerprints: true,
		RejectsCopies:    c.rejectsCopies(ctx, &campaign, policy.arms.Stable),
	}
	var event state.Event
	err = c.withinBudgets(ctx, func(b *budget.Ledger) error { return b.CheckCreate(&command.Campaign) },
		func() (err error) {
			event, err = c.proposeCampaign(ctx, &command, policy.builtIn)
			return err
		})
	if err != nil {
		return api.Put{}, replica.StaleAsConflict(err)
	}

	created := event.(state.CampaignCreated)
	if err := c.createFixedEvaluation(ctx, in, &campaign); err != nil {
		return api.Put{}, fmt.Errorf("campaign %s exists, but lacks its fixed evaluation set: %w", campaign.Name, err)
	}
	if gates, ok := c.Gates.(route.ConfigurableGates); ok && created.Created {
		// Let the gates load their reference datasets while the first units are generated.
		gates.Status(space, campaign.Gates, campaign.Gating(), true /* start loading */)
	}

	// A document may name an earlier version of the space, which a campaign that follows deployment leaves at once.
	warning := steeringWarning(&campaign, policy.arms.Stable)
	c.View(ctx, func(s *state.State) {
		if latest, _ := s.Space(space.Name, 0); campaign.FollowDeployment && latest.Space != nil && latest.Space.Version != space.Version {
			warning = followingWarning(space, latest.Space) + humanize.Optional("; %s", warning)
		}
	})
	return api.Put{
		Name:    created.Name,
		Version: created.Version,
		Created: created.Created,
		Warning: warning,
	}, nil
}

// createFixedEvaluation creates the campaign that makes another's fixed evaluation set, if that has one.
func (c *routes) createFixedEvaluation(ctx context.Context, in *campaignDocument, base *loop.Campaign) (err error) {
	if base.FixedEvaluation == 0 {
		return nil
	}
	fixed := *in
	fixed.RawBody, err = spec.FixedEvaluationDocument(in.RawBody, base)
	if err == nil {
		_, err = c.createCampaign(ctx, &fixed)
	}
	return err
}

// parseCampaign parses a campaign's document against its space, and returns both. That is the latest version, unless
// the document names one.
func (c *routes) parseCampaign(ctx context.Context, document []byte) (_ loop.Campaign, space *loop.Space, _ error) {
	campaign, err := spec.ParseCampaign(document, func(text string) (*loop.Space, error) {
		name, version, err := route.SplitVersion("space", text)
		if err != nil {
			return nil, err
		}
		c.View(ctx, func(s *state.State) {
			v, ok := s.Space(name, version)
			if !ok {
				err = route.MissingName("space", text, s.Spaces(), func(v state.SpaceVersion) string {
					return v.Space.Name
				})
				return
			}
			space = v.Space
		})
		return space, err
	})
	if err == nil && spec.IsPolicyFile(campaign.Policy) && !sample.ValidName(campaign.Policy) {
		err = spec.Locate(document, policyFileError(campaign.Policy))
	}
	return campaign, space, err
}

// initialPolicy is the policy with which a campaign starts.
type initialPolicy struct {
	version int
	// arms has the policy and its canary, if any: a newer version that gets a share of each round.
	arms decide.Arms
	// builtIn is the command that stores a built-in policy, if no campaign has used it yet.
	builtIn *state.PutPolicy
}

// findInitialPolicy returns the policy that a campaign's document names: a stored one, or else a built-in one.
func findInitialPolicy(s *state.State, campaign *loop.Campaign, document []byte) (p initialPolicy, err error) {
	name, version, err := route.SplitVersion("policy", spec.PolicyReference(document))
	if err != nil {
		return p, err
	}

	v, builtIn, err := findPolicy(s, name, version)
	switch {
	case err != nil && version > 0:
		return p, invalid.Errorf("policy", "there is no version %d of policy %q", version, name).
			WithRemedy("hone policy history %s lists its versions", name)
	case err != nil && spec.IsPolicyFile(name):
		return p, policyFileError(name)
	case err != nil:
		return p, route.MissingName("policy", name, s.Policies(), func(v state.PolicyVersion) string {
			return v.Policy.Name
		})
	}
	return initialPolicy{v.Policy.Version, armsWith(s, v.Policy, campaign, campaign.Owner), builtIn}, nil
}

// checkSamePin rejects a document that pins another version of the policy than the existing campaign of its name has.
// A campaign's definition has no such version, so the state would take the request for a retry.
func (c *routes) checkSamePin(ctx context.Context, name string, version int, document []byte) (err error) {
	reference := spec.PolicyReference(document)
	c.View(ctx, func(s *state.State) {
		existing, exists := s.Campaign(name)
		if !exists || !strings.Contains(reference, "@") || version == existing.PolicyVersion {
			return
		}
		if spec.PolicyReference([]byte(existing.Document)) != reference {
			err = loop.Conflict("policy",
				"campaign %s exists, with another version of its policy; to switch it: hone campaign policy %[1]s %s",
				name, reference)
		}
	})
	return err
}

func policyFileError(path string) error {
	return invalid.Errorf("policy", "there is no policy %q, and the server cannot read your files", path).
		WithRemedy("use hone campaign create, which sends the file; or store the policy, and write its name")
}

// blamePolicy adds the policy's name to the reason why a campaign's first round cannot be decided.
func blamePolicy(err error, policy *decide.Policy) error {
	rejection, ok := invalid.As(err)
	if !ok || policy == nil {
		return err
	}
	reworded := *rejection
	reworded.Problem = fmt.Sprintf("policy %s@%d cannot decide the first round: %s",
		policy.Name, policy.Version, rejection.Problem)
	return &reworded
}

// proposeCampaign proposes a new campaign. Its built-in policy, if any, must be stored like any other, so that rounds
// can be replayed from it. That happens only once its absence is the reason for a rejection, so that a failed request
// leaves no policy behind.
func (c *routes) proposeCampaign(
	ctx context.Context, command *state.CreateCampaign, builtIn *state.PutPolicy,
) (state.Event, error) {
	event, err := c.Node.Propose(ctx, state.Command{CreateCampaign: command})
	if rejection, ok := invalid.As(err); !ok || rejection.Field != "policy" || builtIn == nil {
		return event, err
	}
	if _, err := c.Node.Propose(ctx, state.Command{PutPolicy: builtIn}); err != nil {
		return nil, err
	}
	return c.Node.Propose(ctx, state.Command{CreateCampaign: command})
}

// followingWarning says that a new campaign will leave the version of its space that its document names.
func followingWarning(named, latest *loop.Space) string {
	text := fmt.Sprintf("with follow_deployment, the campaign uses the latest version of its space, %s@%d", latest.Name, latest.Version)
	if loopspace.HasCamera(named) && !loopspace.HasCamera(latest) {
		text += ", which has no camera"
	}
	return text + fmt.Sprintf("; to make version %d the latest: hone space rollback %s %[1]d", named.Version, named.Name)
}

// steeringWarning says why outcomes may not steer a new campaign, or returns "". policy may be nil.
func steeringWarning(c *loop.Campaign, policy *decide.Policy) string {
	if policy == nil || c.Rounds < 2 || policy.Strategy != decide.StrategyHone ||
		policy.Curriculum.Schedule == decide.ScheduleEasyToHard {
		return ""
	}
	if policy.Objective != "" {
		if len(c.LearnFrom) != 1 { // without an entry it learns nothing, and further entries are ignored
			return "An objective learns only from the first entry of learn_from, and needs one."
		}
		return ""
	}

	if decide.FollowsFailures(policy) { // outcomes on samples then steer in rounds of any size
		return ""
	}

	// Slices need MinimumRows outcomes to steer. Warn if the campaign's own samples are its only source of outcomes,
	// and are too few. Training samples count only until a model has trained on them, so one round's at a time, but
	// evaluation samples accumulate.
	evaluated := c.Evaluation.Target + c.Evaluation.Mixture + c.Evaluation.Probe
	maxOutcomes := c.NextSamples(1, 0) + evaluated*uint64(c.Rounds-1)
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
		set := humanize.Unversioned(from.EvalSet)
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

// checkEndDate rejects a campaign whose end date has passed.
func checkEndDate(campaign *loop.Campaign) error {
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

// checkCode rejects a generator whose code the caller may not see, because its samples would reveal that code (C44).
func (c *routes) checkCode(ctx context.Context, generator string) (err error) {
	c.View(ctx, func(s *state.State) {
		if s.HidesCode(generator) {
			err = route.Forbidden("generator %s belongs to a private space", generator)
		}
	})
	return err
}

// checkDraws rejects the separate draws that only stored campaigns may have.
func checkDraws(campaign *loop.Campaign) error {
	if campaign.Draws != loop.DrawsSeparate {
		return nil
	}
	return invalid.Errorf("draws", "a new campaign cannot have separate draws").
		WithRemedy("remove the key; joint draws cover the factors more evenly")
}
