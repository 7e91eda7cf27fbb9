package datasets

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop"
	"hone/loop/sample"
	"hone/loop/space"
	"hone/server/history"
	"hone/server/httpapi/route"
)

// why returns a sample's lineage: the round that requested it, and the models trained on it. Only the location of
// its row comes from the view; the rest comes from the decisions in the state.
func (c *routes) why(ctx context.Context, in *route.DigestPath) (out api.Why, err error) {
	digest, err := sample.ParseDigest(in.Digest)
	if err != nil {
		return out, err
	}

	samples, err := c.Samples.SamplesByDigest(ctx, []loop.Digest{digest}, c.Node.Sequence())
	if err != nil {
		return out, err
	}

	traced := c.trace(ctx, samples, digest)
	if len(traced) == 0 {
		return out, notCommitted("digest", digest)
	}

	for i := range traced {
		lineage, err := c.describeLineage(ctx, traced[i])
		if err != nil {
			return out, err
		}
		out.Made = append(out.Made, lineage)
	}

	out.Scores, err = c.scoresOf(ctx, traced[0].Campaign, digest)
	return out, err
}

// tracedSample is a sample with what users have done to it.
type tracedSample struct {
	loop.KeptSample
	committed  bool
	review     *state.Review
	withdrawal *state.Withdrawal
	// since is when the previous attempt of its index was withdrawn, if that is recorded.
	since int64
}

// trace returns the samples with a digest: first the committed ones, and then those that are known only from a verdict
// or a withdrawal.
func (c *routes) trace(ctx context.Context, committed []loop.KeptSample, digest loop.Digest) []*tracedSample {
	all := lists.Map(committed, func(k loop.KeptSample) *tracedSample {
		return &tracedSample{KeptSample: k, committed: true}
	})
	findOrAdd := func(campaign string, name loop.Name) *tracedSample {
		found, ok := lists.First(all, func(t *tracedSample) bool { return t.Campaign == campaign && t.Name == name })
		if !ok {
			found = &tracedSample{KeptSample: loop.KeptSample{Digest: digest, Campaign: campaign, Name: name}}
			all = append(all, found)
		}
		return found
	}

	c.View(ctx, func(s *state.State) {
		for campaign, reviews := range s.AllReviews() {
			for i := range reviews {
				if reviews[i].Sample.Digest == digest {
					findOrAdd(campaign, reviews[i].Sample.Name).review = &reviews[i]
				}
			}

			withdrawals := s.Withdrawals(campaign)
			for i := range withdrawals {
				if withdrawals[i].Digest == digest {
					findOrAdd(campaign, withdrawals[i].Name).setWithdrawal(&withdrawals[i], withdrawals)
				}
			}
		}
	})
	lists.SortBy(all[len(committed):], func(t *tracedSample) string { return sampleName(t.Campaign, t.Name) })
	return all
}

// setWithdrawal records the sample's withdrawal, which is one of all in its campaign.
func (t *tracedSample) setWithdrawal(own *state.Withdrawal, all []state.Withdrawal) {
	t.withdrawal = own
	t.Generator = own.Provenance.Generator
	t.Gates = own.Provenance.Gates
	for i := range all {
		other := all[i].Name
		isEarlier := other.Attempt < t.Name.Attempt
		other.Attempt = t.Name.Attempt
		if isEarlier && other == t.Name {
			t.since = max(t.since, all[i].At)
		}
	}
}

// isIn reports whether a version that was published at some time has the sample.
//
// Selections and advisories list indices, not attempts. Suppose that loop@1 was published with attempt 0 of index 7,
// which was then withdrawn. loop@1 selects index 7, and its advisory lists it too. So it has attempt 0, and not the
// committed attempt 1. If that is withdrawn too, only the time of publication tells the two apart.
func (t *tracedSample) isIn(selection, advisory []state.Selected, publishedAt int64) bool {
	switch {
	case !contains(selection, t.Name):
		return false
	case t.Imported: // it is never replaced
		return true
	case t.committed:
		return !contains(advisory, t.Name)
	}
	wasCommitted := t.withdrawal != nil && t.since <= publishedAt && publishedAt <= t.withdrawal.At
	return wasCommitted && contains(advisory, t.Name)
}

// describeUserChanges adds the sample's verdict and withdrawal to its lineage.
func (t *tracedSample) describeUserChanges(out *api.Made) {
	if t.review != nil {
		out.Review = route.Review(t.review)
		out.RejectedBy = t.review.Sample.RejectedBy
	}
	if t.withdrawal != nil {
		out.Withdrawal = route.Withdrawal(t.withdrawal)
	}
	if !t.committed && out.RejectedBy == "" {
		out.Withdrawn = cmp.Or(out.Withdrawal.String(), "yes") + "; versions that were published with it have an advisory"
	}
}

// scoresOf lists the latest scores of a sample of a campaign or imported dataset.
func (c *routes) scoresOf(ctx context.Context, campaign string, digest loop.Digest) ([]api.SampleScore, error) {
	var space *loop.Space
	c.View(ctx, func(s *state.State) {
		scored := func(v state.ModelVersion) bool { return v.Scores > 0 }
		hasScores := func(l state.ModelLine) bool { return slices.ContainsFunc(slices.Concat(l.Sealed, l.Open), scored) }
		if !slices.ContainsFunc(s.ModelLines(), hasScores) {
			return // skip the query, which would dominate the request's latency
		}

		name := ""
		if definition, ok := s.CampaignSpec(campaign); ok {
			name = definition.Space
		} else if d, ok := s.Dataset(campaign, 0); ok && d.Import != nil {
			name = d.Import.Space
		}
		v, _ := s.Space(name, 0)
		space = v.Space
	})
	if space == nil {
		return nil, nil
	}

	sequence := c.Node.Sequence()
	schema, err := api.Schema(ctx, c.Queries.Query, space.Name, sequence)
	if err != nil {
		return nil, err
	}

	column := sqlfile.FreeName("score", space.HasColumn)

	// The first 64 bits of the digest are the lookup column _digest, which is faster to search than the whole text.
	query := queries.Text("scores", schema, column, binary.BigEndian.Uint64(digest[:]), digest.String())
	return route.Select[api.SampleScore](ctx, c.Queries, query, sequence)
}

// notCommitted returns the error for a digest that no committed sample has.
func notCommitted(field string, digest loop.Digest) error {
	return loop.NotFound(field,
		"there is no committed sample %s; if it was withdrawn or erased, hone dataset show gives the reason", digest)
}

// describeLineage returns one sample's lineage: the datasets and models that have it and, if it was generated, its
// scenario and the decision that asked for it.
//
// An imported sample has its dataset's name and version in place of a campaign and a round.
func (c *routes) describeLineage(ctx context.Context, sample *tracedSample) (out api.Made, err error) {
	out = api.Made{Campaign: sample.Campaign, Round: sample.Name.Round, Sample: sampleName(sample.Campaign, sample.Name)}
	sample.describeUserChanges(&out)
	answered, err := c.answeredCopies(ctx, &sample.KeptSample)
	if err != nil {
		return out, err
	}
	c.View(ctx, func(s *state.State) {
		out.Datasets = versionsContaining(s, sample)
		for i := range answered {
			for _, version := range versionsContaining(s, &tracedSample{KeptSample: answered[i], committed: true}) {
				out.Datasets = lists.AppendUnique(out.Datasets, version)
			}
		}
		out.Models, out.NamedAfter = history.TrainedOn(s, out.Datasets)
		out.Expired = s.HasExpired(sample.Campaign, sample.Name)
		// An imported sample was withdrawn if its dataset version's advisory lists it.
		if d, ok := s.ImportedVersionWith(sample.Campaign, sample.Name); ok && d.IsWithdrawn(sample.Name) {
			out.Withdrawn = "yes"
			if len(d.Withdrawn) > 0 {
				out.Withdrawn = "for this reason: " + strings.Join(d.Withdrawn, "; or: ")
			}
		}
	})

	if sample.Imported {
		out.AskedFor = fmt.Sprintf("no campaign: it was imported into %s@%d", sample.Campaign, sample.Name.Round)
		return out, nil
	}

	// Recompute the scenario and the assets from the sample's name.
	expanded, err := c.newCampaignExpansion(ctx, sample.Campaign)
	if err != nil {
		return out, err
	}

	scenario, err := expanded.scenarios.AsGenerated(sample.Name)
	if err != nil {
		return out, err
	}

	own := expanded.scenarios.Translation.From
	var terms []string
	for f, code := range scenario.Codes {
		if code != space.Absent {
			terms = append(terms, own.Factors[f].Name+"="+own.Factors[f].Levels[code].Name)
		}
	}

	out.Shows = strings.Join(terms, " ∧ ")
	drawn, err := expanded.assetsOf(ctx, scenario, sample.Name)
	if err != nil {
		return out, err
	}

	for factor, id := range drawn {
		out.Assets = append(out.Assets, factor+"="+id.name)
	}

	slices.Sort(out.Assets)

	// Add how the round generated it, and why its component was in the mixture.
	c.View(ctx, func(s *state.State) {
		round, ok := s.Round(sample.Campaign, sample.Name.Round)
		if !ok {
			return
		}

		campaign, _ := s.Campaign(sample.Campaign)
		decided := round.Decided
		out.Generator = campaign.Campaign.Generator
		out.Settings = decided.SettingsFor.Of(decided.Settings, sample.Name.Domain, scenario.Codes).String()
		_, out.GeneratorVersion, _ = strings.Cut(sample.Generator, "@")
		out.Gates = sample.Gates
		out.GateSetups = addSetups(nil, s, sample.Campaign, sample.Gates)
		out.Policy = policyOf(decided, sample.Name.Domain, sample.Name.Component)
		out.AskedFor = fmt.Sprintf("round %d of %s", sample.Name.Round, sample.Campaign)
		out.Rows = decided.Round.EvidenceRows

		for _, m := range decided.Models {
			out.LearnedFrom = lists.AppendUnique(out.LearnedFrom, m.ModelLine+"@"+m.Version)
		}

		explainComponent(&out, own, &decided.Round, sample.Name)
	})

	return out, nil
}

// policyOf returns the policy that decided a component of a round, as NAME@VERSION. That may be a canary.
func policyOf(decided *loop.DecidedRound, domain sample.Domain, component int) string {
	if decided.Policy == "" { // the campaign lists its samples
		return ""
	}
	version, _ := api.DecidedBy(&decided.Round, decided.Round.Find(domain, component))
	return humanize.Versioned(decided.Policy, version)
}

// policiesOf returns the policies that decided a version's samples, in the order of its rounds.
func policiesOf(s *state.State, d *state.DatasetVersion) (policies []string) {
	var round state.Round
	for _, selected := range d.Selection {
		if round.Decided == nil || round.Decided.Round.Number != selected.Round {
			round, _ = s.Round(d.Campaign, selected.Round)
		}
		if round.Decided == nil || round.Decided.Policy == "" { // the samples were imported, or listed
			return nil
		}
		policies = lists.AppendUnique(policies, policyOf(round.Decided, selected.Domain, selected.Component))
	}
	return policies
}

// answeredCopies returns the samples that are an imported example with a person's label. Their digests include that label.
func (c *routes) answeredCopies(ctx context.Context, imported *loop.KeptSample) ([]loop.KeptSample, error) {
	space := ""
	c.View(ctx, func(s *state.State) { space = s.QueueSpace(imported.Campaign) })
	if !imported.Imported || space == "" {
		return nil, nil
	}

	sequence := c.Node.Sequence()
	schema, err := api.Schema(ctx, c.Queries.Query, space, sequence)
	if err != nil {
		return nil, err
	}
	query := queries.Text("answered_copies", schema, imported.Campaign, imported.Name.Round, imported.Digest.String())
	digests, err := route.Select[loop.Digest](ctx, c.Queries, query, sequence)
	if err != nil || len(digests) == 0 {
		return nil, err
	}
	return c.Samples.SamplesByDigest(ctx, digests, sequence)
}

// explainComponent adds why a round had the component of the named sample. A component is one part of a round: the base
// distribution, or a slice with a quota of its own.
func explainComponent(out *api.Made, space *loop.Space, round *loop.Round, name loop.Name) {
	component := round.Find(name.Domain, name.Component)
	if component == nil {
		return
	}

	// Each more specific explanation replaces the one before it.
	out.Sentence = "deployment shows such scenarios"
	if fixed := component.Fixed(); len(fixed) > 0 {
		out.Slice = space.Describe(fixed)
		out.AskedFor += ", for " + out.Slice
	}
	if t := round.TiltOf(component); t != nil {
		out.Sentence = "the base draws such scenarios, more often those whose samples scored high"
		out.TiltedBy = t.Models
	}
	if component.Reason != nil {
		out.Sentence = component.Reason.Sentence
	}
}

// versionsContaining returns the dataset versions that contain a sample, sorted by name.
func versionsContaining(s *state.State, k *tracedSample) (all []string) {
	for _, name := range s.Datasets() {
		for _, v := range s.DatasetVersions(name) {
			// A selection does not say whose samples it lists, so the origin must match too: the version comes from the
			// sample's campaign, or is an import into the sample's dataset, whose name is then in k.Campaign.
			sameOrigin := v.Campaign == k.Campaign || (v.Import != nil && v.Name == k.Campaign)
			has := sameOrigin && k.isIn(v.Selection, v.Advisory, v.At)

			// A mixed version may have the sample through a source. One without a campaign is matched by dataset name.
			for _, source := range v.Sources {
				origin := cmp.Or(source.Campaign, source.Dataset)
				if origin == k.Campaign && k.isIn(source.Selection, source.Advisory, v.At) {
					has = true
				}
			}
			if has {
				all = append(all, humanize.Versioned(v.Name, v.Version))
			}
		}
	}

	return all
}
