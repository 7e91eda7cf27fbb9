package leader

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"hone/coordinator/state"
	"hone/loop"
	"hone/loop/release"
	"hone/loop/sample"
	"hone/loop/space"
)

// The trial of a release is a campaign in which a new version of a generator repeats the beginning of another campaign's
// first round. It has that campaign's seed, so samples with equal names have equal scenarios and seeds (C5, C54).

// ReleaseTrialName returns the name of the trial of a generator's NAME@VERSION for a campaign.
func ReleaseTrialName(campaign, generator string) string {
	digest := sha256.Sum256([]byte(campaign + "/" + generator))
	return fmt.Sprintf("%.36s.try-%x", campaign, digest[:4])
}

// IsReleaseTrial reports whether a campaign is the trial of a release.
func IsReleaseTrial(c *state.Campaign) bool {
	return c.From != nil && c.Campaign.Name == ReleaseTrialName(c.From.Name, c.Campaign.PinnedGenerator())
}

// ComparesReleases reports whether a campaign compares the versions of its generator. The arms of an experiment do not,
// because they must follow their policies on the same terms.
func ComparesReleases(s *state.State, campaign *state.Campaign) bool {
	c := campaign.Campaign
	return c.GeneratorVersion == "" && len(c.Make) == 0 && !s.IsArm(c.Name) && s.Version() >= state.TryingReleases
}

// RecordedReleases returns the comparisons with which a campaign's latest round was decided.
func RecordedReleases(s *state.State, campaign *state.Campaign) []space.Release {
	round, exists := s.Round(campaign.Campaign.Name, campaign.Round)
	if !exists || round.Decided.Budget == nil {
		return nil
	}
	return round.Decided.Budget.Releases
}

// NewReleaseTrial returns the command that creates a trial, or nil if the campaign's first round cannot be repeated. A
// campaign with a spending limit gets none, because that limit would not cover it.
func NewReleaseTrial(s *state.State, campaign *state.Campaign, generator string) *state.CreateCampaign {
	c := campaign.Campaign
	first, exists := s.Definition(c.Name, 1)
	if !exists || c.Money > 0 || campaign.State == state.Closed {
		return nil
	}
	samples := min(release.Pairs, first.Round.Quota(sample.Train))
	hasSameLevels := first.Space.Version == campaign.SpaceVersion || s.Adoptable(&first.Space, s.CampaignSpace(campaign).Space)
	if samples == 0 || !hasSameLevels || first.Round.Canary != nil || space.HasChosenScenarios(&first.Round) {
		return nil
	}

	_, version, _ := strings.Cut(generator, "@")
	trial := loop.Campaign{
		Name:             ReleaseTrialName(c.Name, generator),
		Owner:            c.Owner,
		Space:            c.Space,
		Policy:           c.Policy,
		Generator:        c.Generator,
		GeneratorVersion: version,
		Settings:         c.Settings,
		SettingsFor:      c.SettingsFor,
		Seed:             c.Seed,
		Draws:            c.Draws,
		Samples:          samples,
		Rounds:           1,
		Gates:            c.Gates,
		GateSetups:       c.GateSetups,
		FalseRejections:  c.FalseRejections,
		ForbidLicenses:   c.ForbidLicenses,
		UnitSize:         c.UnitSize,
		Block:            c.Block,
		MaxAttempts:      c.MaxAttempts,
		Advance:          c.Advance,
		Price:            c.Price,
		Decide:           loop.DecideAuto,
		Canaries:         loop.CanariesNone,
		Priority:         c.Priority,
	}
	const document = "# Hone created this campaign to compare a release with the earlier samples of %s.\n" +
		"name: %q\nspace: %q\npolicy: %q\ngenerator: %q\nsamples: %d\nunit_size: %d\n"
	policy := fmt.Sprint(c.Policy, "@", campaign.PolicyVersion)
	return &state.CreateCampaign{
		Campaign:      trial,
		SpaceVersion:  first.Space.Version,
		PolicyVersion: campaign.PolicyVersion,
		Document:      fmt.Sprintf(document, c.Name, trial.Name, c.Space, policy, generator, samples, c.UnitSize),
		From:          &state.DatasetName{Name: c.Name, Version: 1},

		FastFingerprints: true,
	}
}

// trialRound returns the round of a trial: the training components of first, with fewer samples.
func trialRound(first *loop.Round, policyVersion int, b *space.Budget) loop.Round {
	r := *first
	r.Campaign = b.Campaign
	r.PolicyVersion = policyVersion
	r.Evidence = loop.Digest{}
	r.EvidenceRows = 0
	r.Notes = []string{fmt.Sprintf("The round repeats the scenarios and seeds of %s@1.", first.Campaign)}
	r.CodedNotes = nil
	r.Components = slices.DeleteFunc(slices.Clone(r.Components), func(c space.Component) bool { return c.Domain != sample.Train })

	// Each component keeps its first indices, in proportion to its quota.
	var total, assigned uint64
	for i := range r.Components {
		c := &r.Components[i]
		total += c.Quota
		c.Quota = total*b.Train/first.Quota(sample.Train) - assigned
		assigned += c.Quota
	}
	return r
}

// IsOffered reports whether a worker that may be leased units has a generator's NAME@VERSION.
func (l *Leader) IsOffered(generator string) bool {
	isWanted := func(g loop.Generator) bool { return g.Name+"@"+g.Version == generator }
	for _, s := range l.sessions {
		if !s.steered.Blocks(s.worker.Process) && slices.ContainsFunc(s.worker.Generators, isWanted) {
			return true
		}
	}
	return false
}
