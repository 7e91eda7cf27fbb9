package coordinator

import (
	"context"
	"fmt"
	"slices"
	"time"

	"hone/coordinator/budget"
	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/dataset/media/description"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/release"
	"hone/loop/sample"
	"hone/loop/space"
)

// This file compares the versions of a campaign's generator, which are written NAME@VERSION (C54). The result goes into
// the next round's budget, where the following rounds find it, and excludes outcomes from the evidence.

// GeneratorSamples finds samples and outcomes by their generator's version. Package analytics implements it.
type GeneratorSamples interface {
	GeneratorVersions(ctx context.Context, c *loop.Campaign, atLeast uint64) ([]string, error)
	ReleaseOutcomes(ctx context.Context, q loop.EvidenceQuery, of *space.Release) ([][]*release.Outcomes, error)
	SamplesOfGenerator(
		ctx context.Context, generator string, campaigns []string, through uint64, limit int, atLeast uint64,
	) ([]loop.KeptSample, error)
}

const (
	// Only the latest recentVersions are compared, and their outcomes only for watchedRounds. Faults are kept.
	recentVersions = 3
	watchedRounds  = 5
	// A round waits at most maxTrialWait for a trial. A trial is closed after maxTrialIdle without a worker.
	maxTrialWait = time.Hour
	maxTrialIdle = 10 * time.Minute
)

// SamplesOfGenerator returns as many samples of a version as one command can revoke. It omits those that were committed
// after the sequence through.
func (c *Coordinator) SamplesOfGenerator(
	ctx context.Context, generator string, campaigns []string, through uint64,
) ([]loop.KeptSample, error) {
	if c.options.Generators == nil || len(campaigns) == 0 {
		return nil, nil
	}
	return c.options.Generators.SamplesOfGenerator(ctx, generator, campaigns, through, maxRevokedPerCommand, c.node.Sequence())
}

// IsOffered reports whether a worker has a version of a generator.
func (c *Coordinator) IsOffered(generator string) (isOffered bool) {
	c.ifLeading(func(l *leader.Leader, _ *state.State, _ time.Time) { isOffered = l.IsOffered(generator) })
	return isOffered
}

// generatorVersions returns the versions that a campaign compares, earliest first, and the one that a user trusts.
func (c *Coordinator) generatorVersions(ctx context.Context, campaign *state.Campaign) (versions []string, trusted string, err error) {
	var first state.Round
	compares := false
	c.node.View(func(s *state.State) {
		first, compares = s.Round(campaign.Campaign.Name, 1)
		compares = compares && leader.ComparesReleases(s, campaign)
		trusted = s.KeysAt(campaign.Campaign.Name, campaign.Round+1).Trusted
	})
	if compares && c.options.Generators != nil {
		versions, err = c.options.Generators.GeneratorVersions(ctx, campaign.Campaign, max(first.Sequence, campaign.LastRevoke))
	}
	return versions, trusted, err
}

// tryReleases creates the missing trials of a campaign's new versions, and reports whether a round should wait for one.
func (c *campaignRunner) tryReleases(ctx context.Context, campaign *state.Campaign) (mustWait bool, _ error) {
	versions, trusted, err := c.t.coordinator.generatorVersions(ctx, campaign)
	if err != nil || len(versions) < 2 {
		return false, err
	}

	for _, generator := range versions[max(1, len(versions)-recentVersions):] {
		var command *state.CreateCampaign
		c.t.withLeader(func(l *leader.Leader, s *state.State, now time.Time) {
			trial, exists := s.Campaign(leader.ReleaseTrialName(c.name, generator))
			switch {
			case generator == trusted || !l.IsOffered(generator):
			case exists:
				mustWait = mustWait || (trial.State == state.Running && now.Sub(time.UnixMicro(trial.At)) < maxTrialWait)
			default:
				command = leader.NewReleaseTrial(s, campaign, generator)
			}
		})
		if command == nil {
			continue
		}

		var err error
		c.t.coordinator.Budgets(ctx, func(ledger *budget.Ledger) { err = ledger.CheckCreate(&command.Campaign) })
		if err == nil {
			_, err = c.t.node.Propose(ctx, state.Command{CreateCampaign: command})
		}
		if err != nil { // the campaign continues, and the outcomes are still compared
			c.t.log.Warn("cannot try a release", "campaign", c.name, "generator", generator, "error", err)
		}
		mustWait = mustWait || err == nil
	}
	return mustWait && len(campaign.Campaign.LearnFrom) > 0, nil
}

// closeAbandonedTrial closes a trial whose version has left the fleet, so that it does not ask for workers forever.
func (c *campaignRunner) closeAbandonedTrial(ctx context.Context, trial *state.Campaign) error {
	generator := trial.Campaign.PinnedGenerator()
	c.waitUntil = time.Now().Add(time.Minute)
	if c.offeredAt.IsZero() || c.t.coordinator.IsOffered(generator) {
		c.offeredAt = time.Now()
	}
	if time.Since(c.offeredAt) < maxTrialIdle {
		return nil
	}

	_, err := c.t.node.Propose(ctx, state.Command{SteerCampaign: &state.SteerCampaign{
		Campaign: c.name,
		To:       state.Closed,
		Author:   state.SystemAuthor,
		Reason:   "no worker has " + generator,
	}})
	return err
}

// Releases compares the versions of a campaign's generator as its next round would. It changes no state.
func (c *Coordinator) Releases(ctx context.Context, campaign *state.Campaign) ([]space.Release, error) {
	models, err := c.Models(ctx, campaign.Campaign.Name)
	if err != nil {
		return nil, err
	}

	var query loop.EvidenceQuery
	c.node.View(func(s *state.State) {
		if _, exists := s.Campaign(campaign.Campaign.Name); exists {
			query = leader.EvidenceQuery(s, campaign, leader.ArmsOf(s, campaign).Stable, &models)
		}
	})
	return c.compareReleases(ctx, campaign, query)
}

// compareReleases compares each recent version with the latest earlier one that has no fault. query selects the models.
func (c *Coordinator) compareReleases(
	ctx context.Context, campaign *state.Campaign, query loop.EvidenceQuery,
) (all []space.Release, _ error) {
	versions, trusted, err := c.generatorVersions(ctx, campaign)
	if err != nil || len(versions) < 2 {
		return nil, err
	}

	var recorded []space.Release
	var current *loop.Space
	c.node.View(func(s *state.State) {
		recorded = leader.RecordedReleases(s, campaign)
		current = s.CampaignSpace(campaign).Space
	})

	previous := versions[0]
	for i, generator := range versions[1:] {
		// A record ends once all samples of either version are withdrawn.
		r, isRecorded := lists.First(recorded, func(r space.Release) bool {
			return r.Generator == generator && slices.Contains(versions, r.Previous)
		})
		if !isRecorded {
			r = space.Release{Generator: generator, Previous: previous, Round: campaign.Round + 1}
		}
		r.Findings = slices.Clone(r.Findings) // the state owns them
		if generator == trusted {
			r.Trusted = true
			r.Findings = nil
		}

		isRecent := i+1 >= len(versions)-recentVersions
		if isRecent && !r.Trusted && campaign.Round+1-r.Round < watchedRounds {
			if err := c.addFindings(ctx, campaign, current, query, &r); err != nil {
				return nil, fmt.Errorf("compare %s with %s: %w", generator, r.Previous, err)
			}
		}

		isFaulty := len(r.Faults()) > 0
		if isRecent || isFaulty {
			all = append(all, r)
		}
		if !isFaulty {
			previous = generator
		}
	}
	return all, nil
}

// addFindings compares the samples of a release, unless its record has all pairs, and then the outcomes on them.
func (c *Coordinator) addFindings(
	ctx context.Context, campaign *state.Campaign, s *loop.Space, query loop.EvidenceQuery, r *space.Release,
) error {
	pairs, err := c.listPairs(ctx, campaign.Campaign, r)
	if err != nil {
		return err
	}
	if len(pairs) > r.Pairs {
		findings, err := c.comparePairs(ctx, campaign.Campaign.Name, s, r, pairs)
		if err != nil {
			return err
		}
		r.Pairs = len(pairs)
		r.Findings = slices.DeleteFunc(r.Findings, func(f space.ReleaseFinding) bool { return f.Kind != release.Failures })
		r.Findings = append(r.Findings, findings...)
	}

	entries, err := c.options.Generators.ReleaseOutcomes(ctx, query, r)
	for _, outcomes := range entries {
		r.Findings = append(r.Findings, release.CompareOutcomes(s, outcomes, r.Faults())...)
	}
	return err
}

// trialSample is a committed sample of a first round.
type trialSample struct {
	loop.KeptSample
	address loop.Address
}

// listPairs returns the samples of a release's trial, each after the previous version's sample of its index. That is from
// the previous version's own trial, or else from the campaign. The second is zero if the trial has abandoned the index.
func (c *Coordinator) listPairs(ctx context.Context, campaign *loop.Campaign, r *space.Release) (pairs [][2]trialSample, _ error) {
	name := leader.ReleaseTrialName(campaign.Name, r.Generator)
	baseline := leader.ReleaseTrialName(campaign.Name, r.Previous)
	var trial state.Campaign
	var definition loop.Definition
	isComparable := false
	c.node.View(func(s *state.State) {
		trial, _ = s.Campaign(name)
		definition, isComparable = s.Definition(name, 1)
		if earlier, _ := s.Campaign(baseline); earlier.Round == 0 {
			baseline = campaign.Name
		}
		isComparable = isComparable && leader.IsReleaseTrial(&trial) && s.LastExpiredRound(baseline) == 0
	})
	if !isComparable {
		return nil, nil
	}

	old, err := c.firstSamples(ctx, campaign.Space, baseline)
	if err != nil {
		return nil, err
	}
	made, err := c.firstSamples(ctx, campaign.Space, name)
	for _, x := range old {
		component := definition.Round.Find(sample.Train, x.Name.Component)
		counterpart, isMade := lists.First(made, func(y trialSample) bool {
			return y.Name.Component == x.Name.Component && y.Name.Index == x.Name.Index
		})
		isAbandoned := trial.State == state.DoneShort && component != nil && x.Name.Index < component.Quota
		if x.Generator == r.Previous && (isMade || isAbandoned) {
			pairs = append(pairs, [2]trialSample{x, counterpart})
		}
	}
	return pairs, err
}

// firstSamples returns those training samples of a campaign's first round that a trial may have repeated.
func (c *Coordinator) firstSamples(ctx context.Context, spaceName, campaign string) (samples []trialSample, _ error) {
	selection := loop.Selection{
		Space:      spaceName,
		Campaign:   campaign,
		Domain:     sample.Train,
		FirstRound: 1,
		LastRound:  1,
		AtLeast:    c.node.Sequence(),
	}
	var names []loop.Name
	var addresses []loop.Address
	indices := lists.Tabulate(release.Pairs, func(i int) uint64 { return uint64(i) })
	for committed, err := range c.options.View.Committed(ctx, selection, indices...) {
		if err != nil {
			return nil, err
		}
		if committed.Row.Name.Index < release.Pairs {
			names = append(names, committed.Row.Name)
			addresses = append(addresses, committed.Address)
		}
	}

	rows, err := c.options.View.SamplesByName(ctx, spaceName, campaign, names, selection.AtLeast)
	for i, name := range names {
		if row, exists := rows[name]; exists {
			samples = append(samples, trialSample{row, addresses[i]})
		}
	}
	return samples, err
}

// comparePairs reads the samples of some pairs, and compares them. Previews and alerts ask again, so it caches the result.
func (c *Coordinator) comparePairs(
	ctx context.Context, campaign string, s *loop.Space, r *space.Release, stored [][2]trialSample,
) ([]space.ReleaseFinding, error) {
	key := [...]any{campaign, s.Version, r.Generator, r.Previous, len(stored)}
	if findings, isCached := c.releaseFindings.Load(key); isCached {
		return findings.([]space.ReleaseFinding), nil
	}

	scenarios, err := c.drawScenarios(campaign, s.Version, lists.Map(stored, func(p [2]trialSample) loop.Name { return p[0].Name }))
	if err != nil {
		return nil, err
	}

	// An unreadable sample is left out, because a damaged pack must not stop the campaign.
	describe := func(x *trialSample) (out release.Sample) {
		members, err := c.storedSample(ctx, x.Digest, x.address).Read()
		if err == nil {
			out = description.ForRelease(members)
		}
		out.Rejections = float64(x.Name.Attempt)
		out.Millis = x.Millis
		return out
	}
	pairs := lists.Tabulate(len(stored), func(i int) *release.Pair {
		pair := &release.Pair{Codes: scenarios[i].Codes, Old: describe(&stored[i][0])}
		pair.New.Rejections = pair.Old.Rejections + 1 // at least, if the index was abandoned
		if stored[i][1].Generator != "" {
			pair.New = describe(&stored[i][1])
		}
		return pair
	})
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}

	findings := release.ComparePairs(s, pairs)
	c.releaseFindings.Store(key, findings)
	return findings, nil
}
