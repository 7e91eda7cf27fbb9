package runcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/goccy/go-yaml"

	"hone/api"
	"hone/cli/cmdutil"
	"hone/cli/request"
	"hone/cli/runcmd/project"
	"hone/internal/humanize"
	"hone/loop"
	"hone/loop/arms"
	"hone/server/comparison"
	"hone/spec"
)

// author is the name under which a run changes things on the server. It marks the campaigns that a run has paused, and
// that a later run may therefore resume.
const author = "hone run"

// allCampaigns returns the campaigns of all the run's seeds, in the order in which they are trained.
func (r *run) allCampaigns() (names []string) {
	for seed := range r.seeds {
		names = append(names, r.CampaignsOf(arms.SeedName(r.entry.Name, seed))...)
	}
	return names
}

// documents returns the documents of the campaigns that CampaignsOf names. Each arm learns from the model line of its
// own name, and never from an evaluation set that the project does not name: any other set is held out. seed numbers
// the repetitions of the experiment from 0.
func (r *run) documents(name string, seed int) ([][]byte, error) {
	base := r.BaseCampaign
	base.Seed += uint64(seed)
	text, err := r.commonDocument(name, base.Seed)
	if err != nil {
		return nil, err
	}
	if r.Train == "" {
		text, err = project.WithKeys(text, true /* replace */, r.likeKeys(arms.Hone)...)
		return [][]byte{text}, err
	}

	// Edit a copy of the key learn_from, with one entry if the project has none.
	base.LearnFrom = make([]loop.LearnFrom, max(1, len(r.BaseCampaign.LearnFrom)))
	copy(base.LearnFrom, r.BaseCampaign.LearnFrom)
	for i := range base.LearnFrom {
		from := &base.LearnFrom[i]
		from.ModelLine = name
		from.EvalSet = cmp.Or(from.EvalSet, loop.EvaluationSet(base.Name))
	}

	var documents [][]byte
	for _, arm := range r.ArmNames() {
		keys := r.likeKeys(arm)
		if r.PlansOneTraining(arm) {
			keys = append(keys, yaml.MapItem{Key: "advance", Value: loop.AdvancePublished})
		}
		document, err := project.WithKeys(text, true /* replace */, keys...)
		if err == nil {
			document, err = spec.Arm{Experiment: name, Name: arm, Policy: r.policyOf(arm)}.Document(document, &base)
		}
		if err != nil {
			return nil, err
		}
		documents = append(documents, document)
	}
	return documents, nil
}

// commonDocument returns the project's campaign with the keys that the run sets in all arms.
func (r *run) commonDocument(name string, seed uint64) ([]byte, error) {
	base := &r.BaseCampaign
	keys := []yaml.MapItem{{Key: "name", Value: name}, {Key: "seed", Value: seed}}
	if r.pinnedGenerator != "" {
		keys = append(keys, yaml.MapItem{Key: "generator", Value: r.pinnedGenerator})
	}

	samples := r.entry.firstCount(base.Samples) - base.SearchSamples // the key leaves out those of a search
	if len(r.entry.Counts) > 1 {
		keys = append(keys, yaml.MapItem{Key: "samples", Value: samples})
	}
	rounds, err := r.likeRounds(samples)
	if err != nil {
		return nil, err
	}

	// An average round gets a unit for each slot, unless the project has chosen the size.
	if r.slots > 1 && base.UnitSize == loop.DefaultUnitSize {
		roundCount := base.Rounds
		if rounds != nil {
			roundCount = rounds[0].Value.(int)
		}
		size := min(max(1, samples/uint64(roundCount*r.slots)), loop.DefaultUnitSize)
		keys = append(keys, yaml.MapItem{Key: "unit_size", Value: size})
	}
	return project.WithKeys(r.CampaignFile.Text, true /* replace */, append(keys, rounds...)...)
}

// findCampaign returns a campaign, if it exists. A deleted campaign is an error, because its name cannot be reused.
func (r *run) findCampaign(ctx context.Context, name string) (c api.Campaign, found bool, err error) {
	c, err = r.client.Campaign(ctx, name)
	if errors.Is(err, loop.ErrNotFound) && !cmdutil.IsGone(err) {
		return c, false, nil
	}
	return c, err == nil, err
}

// RunSetup runs the project's setup command, once in a run.
func (r *run) runSetup(ctx context.Context) error {
	if r.Setup == "" || r.setupRan {
		return nil
	}
	r.setupRan = true
	defer r.sources.AfterSetup() // so that the files it wrote count as outputs, not as the user's edits
	return r.trainer.RunSetup(ctx)
}

// setUp runs the project's setup, and submits its space and policy. It does so once in a run.
func (r *run) setUp(ctx context.Context) error {
	if r.setupDone {
		return nil
	}

	r.setupDone = true
	if err := r.runSetup(ctx); err != nil {
		return err
	}

	if _, err := r.client.PutSpace(ctx, r.SpaceFile.Text); err != nil {
		err = cmdutil.InFile(r.Path(r.SpaceFile.Name), err)
		if _, showErr := r.client.ShowSpace(ctx, r.BaseCampaign.Space, 0); showErr == nil {
			return fmt.Errorf(
				"%w\nThe server has an earlier version of this space. For a change that it refuses, give the space a new name in %s and %s",
				err, r.SpaceFile.Name, r.CampaignFile.Name)
		}
		return err
	}

	if r.PolicyFile.Text != nil {
		if _, err := r.client.PutPolicy(ctx, r.PolicyFile.Text, api.Because{Author: author}); err != nil {
			return cmdutil.InFile(r.Path(r.PolicyFile.Name), err)
		}
	}
	if r.Train == "" {
		return nil
	}
	return r.putArmPolicies(ctx)
}

// createCampaigns creates an arm's campaign for a seed, unless it exists. The control's comes with that of Hone's arm.
func (r *run) createCampaigns(ctx context.Context, seed int, arm string) error {
	name := arms.SeedName(r.entry.Name, seed)
	documents, err := r.documents(name, seed)
	if err != nil {
		return err
	}

	for i, campaign := range slices.Backward(r.CampaignsOf(name)) { // the control last, so that it never runs alone
		other := r.ArmNames()[i]
		if other == arm || (other == arms.Hone && arm == arms.Control) {
			if err := r.createCampaign(ctx, campaign, documents[i]); err != nil {
				return err
			}
		}
	}
	return nil
}

// noteArms lets the worker tell the arms of the experiment's campaigns, including those of seeds that this run omits.
func (r *run) noteArms() {
	byCampaign := map[string]string{}
	for seed := range comparison.MaxSeeds {
		for _, arm := range r.ArmNames() {
			byCampaign[arms.Campaign(r.entry.Name, arm, seed)] = arm
		}
	}
	r.armsByCampaign.Store(&byCampaign)
}

// armOf returns the arm of one of the experiment's campaigns, or "".
func (r *run) armOf(campaign string) string { return (*r.armsByCampaign.Load())[campaign] }

// createCampaign creates a campaign, or resumes it if an earlier run has left it paused.
func (r *run) createCampaign(ctx context.Context, name string, document []byte) error {
	c, found, err := r.findCampaign(ctx, name)
	if err != nil {
		return err
	}
	if err := r.checkGeneratorVersion(name, &c); err != nil {
		return err
	}

	pausedByRun := c.State == api.CampaignPaused && c.Steered != nil && c.Steered.Author == author
	switch {
	case !found:
		if _, err := r.client.CreateCampaign(ctx, document); err != nil {
			return r.explainCreateError(err)
		}
		r.created = true
	case request.Halted(&c), pausedByRun:
		_, err = r.client.ResumeCampaign(ctx, name, api.Steer{Author: author})
	}
	return err
}

// checkGeneratorVersion rejects an unfinished campaign that needs another version of the generator than the project's
// program has. It could never finish on the embedded server, which has no other worker. c is zero if the campaign does
// not exist yet; the version that it will need is then the one in the project's campaign file.
func (r *run) checkGeneratorVersion(name string, c *api.Campaign) error {
	needed := cmp.Or(c.GeneratorVersion, r.BaseCampaign.GeneratorVersion, r.programVersion)
	if r.programVersion != "" && needed != r.programVersion && r.isEmbedded() && !c.Ended() {
		return loop.Conflict("", "campaign %s needs version %s of the generator, but the project's has version %s",
			name, needed, r.programVersion)
	}
	return nil
}

// explainCreateError explains why the server has not created a campaign.
func (r *run) explainCreateError(err error) error {
	err = fmt.Errorf("the server refused %s: %w", r.Path(r.CampaignFile.Name), err)
	if flags := project.Assignments(r.Gates); !r.isEmbedded() && len(flags) > 0 {
		return fmt.Errorf(
			"%w\nWith --server, the server or a gate machine must run the project's gates, as with --gate-cmd %s",
			err, humanize.ShellQuote(flags[0]))
	}
	return err
}
