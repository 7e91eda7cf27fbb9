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
	"hone/internal/humanize"
	"hone/loop"
	"hone/server/comparison"
	"hone/spec"
)

// author is the name under which a run changes things on the server. It marks the campaigns that a run has paused, and
// that a later run may therefore resume.
const author = "hone run"

// campaignsOf returns the campaigns of an experiment: the control, and then the arm that Hone steers. Without a
// training command (Train) there is nothing to compare, and so only one campaign.
func (p *project) campaignsOf(experiment string) []string {
	if p.Train == "" {
		return []string{experiment}
	}
	pair := comparison.SeedPair(experiment, 0) // the name has its seed's suffix already, and 0 adds none
	return []string{pair.Control, pair.Campaign}
}

// documents returns the documents of the campaigns that campaignsOf names. Each arm learns from the model line of its
// own name, and never from an evaluation set that the project does not name: any other set is held out. seed numbers
// the repetitions of the experiment from 0.
func (r *run) documents(name string, seed int) ([][]byte, error) {
	base := r.baseCampaign
	base.Seed += uint64(seed)
	keys := []yaml.MapItem{{Key: "name", Value: name}, {Key: "seed", Value: base.Seed}}
	if r.pinnedGenerator != "" {
		keys = append(keys, yaml.MapItem{Key: "generator", Value: r.pinnedGenerator})
	}

	const replaceExisting = true
	text, err := withKeys(r.campaignFile.text, replaceExisting, keys...)
	if err != nil || r.Train == "" {
		return [][]byte{text}, err
	}

	// Edit a copy of the key learn_from, with one entry if the project has none.
	base.LearnFrom = make([]loop.LearnFrom, max(1, len(r.baseCampaign.LearnFrom)))
	copy(base.LearnFrom, r.baseCampaign.LearnFrom)
	for i := range base.LearnFrom {
		from := &base.LearnFrom[i]
		from.ModelLine = name
		from.EvalSet = cmp.Or(from.EvalSet, loop.EvaluationSet(base.Name))
	}

	controlArm := spec.Arm{Experiment: name, Name: comparison.ArmControl, Policy: r.controlPolicy()}
	control, err := controlArm.Document(text, &base)
	if err != nil {
		return nil, err
	}

	honeArm := spec.Arm{Experiment: name, Name: comparison.ArmHone, Policy: r.honePolicy()}
	treatment, err := honeArm.Document(text, &base)
	return [][]byte{control, treatment}, err
}

// findCampaign returns a campaign, if it exists. A deleted campaign is an error, because its name cannot be reused.
func (r *run) findCampaign(ctx context.Context, name string) (c api.Campaign, found bool, err error) {
	c, err = r.client.Campaign(ctx, name)
	if errors.Is(err, loop.ErrNotFound) && !cmdutil.IsGone(err) {
		return c, false, nil
	}
	return c, err == nil, err
}

// setUp runs the project's setup, and submits its space and policy. It does so once in a run.
func (r *run) setUp(ctx context.Context) error {
	if r.setupDone {
		return nil
	}

	r.setupDone = true
	if r.Setup != "" {
		err := runCommand(ctx, "the setup", r.Setup, r.jobEnvironment(), r.stderr)
		r.sources.afterSetup() // so that the files it wrote count as outputs, not as the user's edits
		if err != nil {
			return err
		}
	}

	if _, err := r.client.PutSpace(ctx, r.space.text); err != nil {
		err = cmdutil.InFile(r.path(r.space.name), err)
		if _, showErr := r.client.ShowSpace(ctx, r.baseCampaign.Space, 0); showErr == nil {
			return fmt.Errorf(
				"%w\nThe server has an earlier version of this space. For a change that it refuses, give the space a new name in %s and %s",
				err, r.space.name, r.campaignFile.name)
		}
		return err
	}

	if r.policy.text != nil {
		if _, err := r.client.PutPolicy(ctx, r.policy.text, api.Because{Author: author}); err != nil {
			return cmdutil.InFile(r.path(r.policy.name), err)
		}
	}
	if r.Train == "" {
		return nil
	}
	return r.putArmPolicies(ctx)
}

// createCampaigns creates the campaigns of one seed, and resumes those that an earlier run has left paused.
func (r *run) createCampaigns(ctx context.Context, name string, seed int) error {
	documents, err := r.documents(name, seed)
	if err != nil {
		return err
	}

	for i, campaign := range slices.Backward(r.campaignsOf(name)) { // the control last, so that it never runs alone
		c, found, err := r.findCampaign(ctx, campaign)
		if err != nil {
			return err
		}

		if err := r.checkGeneratorVersion(campaign, &c); err != nil {
			return err
		}

		pausedByRun := c.State == api.CampaignPaused && c.Steered != nil && c.Steered.Author == author
		switch {
		case !found:
			if err := r.setUp(ctx); err != nil {
				return err
			}
			if _, err := r.client.CreateCampaign(ctx, documents[i]); err != nil {
				return r.explainCreateError(err)
			}
			r.created = true
		case request.Halted(&c), pausedByRun:
			if _, err := r.client.ResumeCampaign(ctx, campaign, api.Steer{Author: author}); err != nil {
				return err
			}
		}
	}

	return nil
}

// checkGeneratorVersion rejects an unfinished campaign that needs another version of the generator than the project's
// program has. It could never finish on the embedded server, which has no other worker. c is zero if the campaign does
// not exist yet; the version that it will need is then the one in the project's campaign file.
func (r *run) checkGeneratorVersion(name string, c *api.Campaign) error {
	needed := cmp.Or(c.GeneratorVersion, r.baseCampaign.GeneratorVersion, r.programVersion)
	if r.programVersion != "" && needed != r.programVersion && r.isEmbedded() && !c.Ended() {
		return loop.Conflict("", "campaign %s needs version %s of the generator, but the project's has version %s",
			name, needed, r.programVersion)
	}
	return nil
}

// explainCreateError explains why the server has not created a campaign.
func (r *run) explainCreateError(err error) error {
	err = fmt.Errorf("the server refused %s: %w", r.path(r.campaignFile.name), err)
	if flags := r.gateFlags(); !r.isEmbedded() && len(flags) > 0 {
		return fmt.Errorf(
			"%w\nWith --server, the server or a gate machine must run the project's gates, as with --gate-cmd %s",
			err, humanize.ShellQuote(flags[0]))
	}
	return err
}
