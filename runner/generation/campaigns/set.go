package campaigns

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/api/spec"
	"hone/api/spec/specfile"
	"hone/internal/humanize"
	"hone/loop"
	"hone/loop/arms"
	"hone/runner/console"
	"hone/runner/generation/request"
	"hone/runner/generation/reuse"
	"hone/runner/project"
	"hone/runner/project/history"
	"hone/runner/userdata/photos"
	"hone/server/experiments"
)

// author is the name under which a run changes things on the server. A secure server records the token's name instead.
const author = "hone run"

// Trainer says how far the training of a campaign has got. trainer.Runner implements it, and documents the methods.
type Trainer interface {
	LiveCampaign(ctx context.Context, name string) (api.Campaign, error)
	SealedModels(ctx context.Context, campaign string) ([]api.Model, error)
	MissingRound(ctx context.Context, campaign string) (int, error)
}

// Set is a run's campaigns on a server.
type Set struct {
	Design
	Client  *api.Client
	Trainer Trainer
	Out     *console.Console
	// Created is set once the run has created a campaign.
	Created bool

	// HasBegun is set by [Set.SettleTerms] if an earlier run has fixed the terms.
	HasBegun bool

	// submittedSpace is the version that the project's document has on the server, or 0 until it is submitted.
	submittedSpace int
	// used has the names of the campaigns that the run has created or continued.
	used sync.Map
}

// SubmitSpace stores the project's space on the server.
func (s *Set) SubmitSpace(ctx context.Context) error {
	put, err := s.Client.UpdateSpace(ctx, s.SpaceFile.Text, api.Because{})
	if err != nil {
		err = specfile.WithPath(s.Path(s.SpaceFile.Name), err)
		if _, showErr := s.Client.ShowSpace(ctx, s.BaseCampaign.Space, 0); showErr == nil {
			return fmt.Errorf(
				"%w\nThe server has an earlier version of this space. For a change that it refuses, give the space a new name in %s and %s",
				err, s.SpaceFile.Name, s.CampaignFile.Name)
		}
		return err
	}
	if put.Warning != "" {
		s.Out.Warnf("%s: %s.", s.SpaceFile.Name, put.Warning)
	}
	if put.Created && put.Campaigns != nil {
		for _, follower := range put.Campaigns.Following {
			s.Out.WarnNow(fmt.Sprintf("This run has stored %s on the server. %s To undo that after the run: hone space rollback %s %d",
				s.SpaceFile.Name, follower.Sentence, put.Name, follower.Version))
		}
	}
	s.submittedSpace = put.Version
	return nil
}

// PinSpace fixes the version of the space for all seeds. It follows [Set.SettleTerms] and any submission.
func (s *Set) PinSpace() {
	if !s.HasBegun {
		s.Entry.SpaceVersion = s.submittedSpace
	}
}

// Submit stores the project's space and policies on the server.
func (s *Set) Submit(ctx context.Context) error {
	if err := s.SubmitSpace(ctx); err != nil {
		return err
	}
	return s.putPolicies(ctx)
}

// Find returns a campaign, if it exists. A deleted campaign is an error, because its name cannot be reused.
func (s *Set) Find(ctx context.Context, name string) (c api.Campaign, found bool, err error) {
	c, err = s.Client.Campaign(ctx, name)
	if errors.Is(err, loop.ErrNotFound) && !request.IsGone(err) {
		return c, false, nil
	}
	return c, err == nil, err
}

// SettleTerms gives the project and its entry the terms of the experiment. They are final once it has a campaign.
func (s *Set) SettleTerms(ctx context.Context) error {
	first := s.Entry.Name
	if s.Train != "" {
		first = arms.Campaign(first, arms.Hone, 0)
	}
	_, hasBegun, err := s.Find(ctx, first)

	switch {
	case err != nil:
	case !hasBegun:
		s.Entry.Terms = s.NewTerms()
	case s.Train != "" && s.Entry.Terms.Before != s.Before:
		err = loop.Conflict("", "the key before has changed, so %s cannot continue: omit --resume", s.Entry.Name)
	}
	s.Terms = s.Entry.Terms
	s.HasBegun = hasBegun
	return err
}

// CreateArm creates an arm's campaign for a seed, unless it exists. The control's comes with that of Hone's arm.
func (s *Set) CreateArm(ctx context.Context, seed int, arm string) error {
	name := arms.SeedName(s.Entry.Name, seed)
	documents, err := s.Documents(name, seed)
	if err != nil {
		return err
	}

	for i, campaign := range slices.Backward(s.CampaignsOf(name)) { // the control last, so that it never runs alone
		other := s.ArmNames()[i]
		if other == arm || (other == arms.Hone && arm == s.ControlArm()) {
			document := documents[i]
			if seed > 0 {
				document, err = s.withPolicyOf(ctx, s.CampaignsOf(s.Entry.Name)[i], document)
			}
			if err == nil {
				err = s.Create(ctx, campaign, document)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// Create creates a campaign, or resumes it if an earlier run has left it paused.
func (s *Set) Create(ctx context.Context, name string, document []byte) error {
	c, found, err := s.Find(ctx, name)
	if err != nil {
		return err
	}
	if err := s.checkGeneratorVersion(name, &c); err != nil {
		return err
	}

	reasons := []string{experiments.AbandonReason, experiments.StopReason}
	pausedByRun := c.State == api.CampaignPaused && c.Steered != nil &&
		(c.Steered.Author == author || slices.Contains(reasons, c.Steered.Reason))
	s.used.Store(name, true) // first, because a cancelled request may still take effect
	switch {
	case !found:
		if _, err := s.Client.CreateCampaign(ctx, document); err != nil {
			if errors.Is(err, loop.ErrConflict) { // another user has the name
				s.used.Delete(name)
			}
			return s.explainCreateError(err)
		}
		s.Created = true
	case request.Halted(&c), pausedByRun:
		_, err = s.Client.ResumeCampaign(ctx, name, api.Steer{Author: author})
	}
	return err
}

// checkGeneratorVersion rejects an unfinished campaign that needs another version of the generator than the project's
// program has. It could never finish on the embedded server, which has no other worker. c is zero if the campaign does
// not exist yet; the version that it will need is then the one in the project's campaign file.
func (s *Set) checkGeneratorVersion(name string, c *api.Campaign) error {
	needed := cmp.Or(c.GeneratorVersion, s.BaseCampaign.GeneratorVersion, s.ProgramVersion)
	if s.ProgramVersion != "" && needed != s.ProgramVersion && !s.IsShared && !c.Ended() {
		return loop.Conflict("", "campaign %s needs version %s of the generator, but the project's has version %s",
			name, needed, s.ProgramVersion)
	}
	return nil
}

// explainCreateError explains why the server has not created a campaign.
func (s *Set) explainCreateError(err error) error {
	err = fmt.Errorf("the server refused %s: %w", s.Path(s.CampaignFile.Name), err)
	if flags := project.Assignments(s.Gates); s.IsShared && len(flags) > 0 {
		return fmt.Errorf(
			"%w\nWith --server, the server or a gate machine must run the project's gates, as with --gate-cmd %s",
			err, humanize.ShellQuote(flags[0]))
	}
	return err
}

// CanTakeOver reports whether each campaign of an entry is missing, or has no samples and is what this run
// would create. The first seed suffices: a later one starts only after the first has samples.
func (s *Set) CanTakeOver(ctx context.Context, previous *history.Entry) (bool, error) {
	name := previous.Name
	if name != s.BaseCampaign.Name && !strings.HasPrefix(name, s.BaseCampaign.Name+"-") { // the user has chosen another
		return false, nil
	}
	documents, err := s.Documents(name, 0) // of the first seed, in the order of CampaignsOf
	if err != nil {
		return false, err
	}
	isUnchanged := func(d project.Document) bool { return previous.Files[d.Name] == s.Entry.Files[d.Name] }

	for i, campaign := range s.CampaignsOf(name) {
		c, found, err := s.Find(ctx, campaign)
		if request.IsGone(err) {
			return false, nil
		}
		if err != nil {
			return false, err
		}

		isSame := c.Document == string(documents[i]) && isUnchanged(s.SpaceFile) && isUnchanged(s.PolicyFile) &&
			isUnchanged(s.Arms[s.ArmNames()[i]].PolicyFile) && previous.Terms.Before == s.Before
		isEmpty := c.Committed+c.Abandoned == 0 && !c.Ended()
		if found && (!isSame || !isEmpty) {
			return false, nil
		}

		// A deleted campaign is missing too, but leaves its models.
		models, err := s.Trainer.SealedModels(ctx, campaign)
		if err != nil || (!found && len(models) > 0) {
			return false, err
		}
	}
	return true, nil
}

// Pause pauses the running campaigns of an entry that a run replaces.
func (s *Set) Pause(ctx context.Context, entry *history.Entry) error {
	return s.pause(ctx, experiments.AbandonReason, s.membershipTest(entry))
}

// HasAny reports whether the run has begun or continued any campaign.
func (s *Set) HasAny() bool {
	for range s.used.Range {
		return true
	}
	return s.HasBegun
}

// PauseOwn pauses the run's campaigns. Until its experiment has begun, another user may take that name, so only those
// count that the run has used.
func (s *Set) PauseOwn(ctx context.Context) error {
	isOfEntry := s.membershipTest(s.Entry)
	return s.pause(ctx, experiments.StopReason, func(c *api.CampaignSummary) bool {
		_, isUsed := s.used.Load(c.Name)
		return isUsed || (s.HasBegun && isOfEntry(c))
	})
}

// membershipTest recognises the campaigns of an entry: those of its experiment, its checks, and the camera's renders.
func (s *Set) membershipTest(entry *history.Entry) func(*api.CampaignSummary) bool {
	// The names also find the campaigns that the server records for no experiment.
	names := append(reuse.CheckNames(entry.Suffix), photos.RendersName(s.BaseCampaign.Space, entry.Suffix))
	for seed := range verdicts.MaxSeeds {
		names = append(names, s.CampaignsOf(arms.SeedName(entry.Name, seed))...)
	}
	return func(c *api.CampaignSummary) bool {
		return c.Membership.Experiment == entry.Name || slices.Contains(names, c.Name)
	}
}

func (s *Set) pause(ctx context.Context, reason string, selects func(*api.CampaignSummary) bool) error {
	campaigns, err := s.Client.Campaigns(ctx)
	if err != nil {
		return err
	}

	for _, c := range campaigns {
		if !selects(&c) || c.State != api.CampaignRunning {
			continue
		}
		_, err := s.Client.PauseCampaign(ctx, c.Name, api.Steer{Author: author, Reason: reason})
		if err != nil && !request.IsGone(err) && !errors.Is(err, loop.ErrConflict) { // it may just have ended
			return err
		}
	}
	return nil
}

// IsTaken reports whether the server has a campaign that a run of that name would create. A deleted one counts, because
// its name cannot be used again.
func (s *Set) IsTaken(ctx context.Context, name string) (bool, error) {
	for _, campaign := range s.CampaignsOf(name) {
		_, found, err := s.Find(ctx, campaign)
		if found || request.IsGone(err) {
			return true, nil
		}
		if err != nil {
			return false, err
		}
	}
	return false, nil
}

// Remaining returns the numbers of samples and trainings that some seeds still need.
func (s *Set) Remaining(ctx context.Context, seeds int) (samples uint64, trainings int, _ error) {
	documents, err := s.Documents(s.Entry.Name, 0)
	if err != nil {
		return 0, 0, err
	}

	for i, name := range s.Names(seeds) {
		planned, err := spec.ParseCampaign(documents[i%len(documents)], func(string) (*loop.Space, error) {
			return &s.Space, nil
		})
		if err != nil {
			return 0, 0, s.explainCreateError(err)
		}
		c, _, err := s.Find(ctx, name) // zero for a campaign that does not exist yet
		if err != nil {
			return 0, 0, err
		}
		models, err := s.Trainer.SealedModels(ctx, name)
		if err != nil {
			return 0, 0, err
		}

		usesSamples := s.TrainsOnCampaign(s.ArmNames()[i%len(documents)])
		if usesSamples && (!c.Ended() || s.nextCount(&c) > 0) {
			wanted := s.BaseCampaign.Samples + planned.Evaluation.Samples()*uint64(planned.Rounds)
			samples += wanted - min(wanted, c.Committed)
		}
		if planned.Advance == loop.AdvancePublished {
			planned.Rounds = 1
		}
		trainings += max(0, planned.Rounds-len(models))
	}
	return samples, trainings, nil
}

// CheckNotDeleted returns an error if a campaign of some seeds was trained, and then deleted.
func (s *Set) CheckNotDeleted(ctx context.Context, seeds int) error {
	if len(s.Entry.Invocations) == 0 {
		return nil
	}

	names := s.Names(seeds)
	deletions, _ := s.Client.Deletions(ctx) // without the list, creating the campaign fails
	for _, d := range deletions {
		if d.Kind == "campaign" && slices.Contains(names, d.Name) {
			return loop.Conflict("", "campaign %s was deleted, and cannot be created again. For the verdict of the "+
				"others, if any: hone experiment show %s. To run a new experiment, pass --fresh", d.Name, s.Entry.Name)
		}
	}
	return nil
}
