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

	// The committed samples come first. withReviewed appends the reviewed ones that were rejected or withdrawn.
	firstUncommitted := len(samples)
	samples, reviews := c.withReviewed(ctx, samples, digest)
	if len(samples) == 0 {
		return out, notCommitted("digest", digest)
	}

	for i := range samples {
		lineage, err := c.describeLineage(ctx, &samples[i])
		if err != nil {
			return out, err
		}
		if review := reviews[lineage.Sample]; review != nil {
			lineage.Review = route.Review(review)
			lineage.RejectedBy = review.Sample.RejectedBy
		}

		if i >= firstUncommitted {
			// The sample is not committed, so the datasets that describeLineage found contain another attempt.
			lineage.Datasets = nil
			lineage.Models = nil
			lineage.NamedAfter = nil
			if lineage.RejectedBy == "" {
				// Withdrawn is prose, which the CLI prints after the label "withdrawn".
				lineage.Withdrawn = "yes; versions that were published with it have an advisory"
			}
		}
		out.Made = append(out.Made, lineage)
	}

	out.Scores, err = c.scoresOf(ctx, samples[0].Campaign, digest)
	return out, err
}

// withReviewed returns the verdicts on the samples with a digest, by sample name, and appends to samples those of
// them that are not committed: the rejected and the withdrawn.
func (c *routes) withReviewed(
	ctx context.Context, samples []loop.KeptSample, digest loop.Digest,
) ([]loop.KeptSample, map[string]*state.Review) {
	reviews := map[string]*state.Review{}
	firstUncommitted := len(samples)
	c.View(ctx, func(s *state.State) {
		for campaign, all := range s.AllReviews() {
			for i := range all {
				reviewed := &all[i].Sample
				if reviewed.Digest != digest {
					continue
				}

				reviews[sampleName(campaign, reviewed.Name)] = &all[i]
				isReviewed := func(k loop.KeptSample) bool { return k.Campaign == campaign && k.Name == reviewed.Name }
				if !slices.ContainsFunc(samples, isReviewed) {
					samples = append(samples, loop.KeptSample{
						Digest:    digest,
						Campaign:  campaign,
						Name:      reviewed.Name,
						Generator: reviewed.Provenance.Generator,
						Gates:     reviewed.Provenance.Gates,
					})
				}
			}
		}
	})
	lists.SortBy(samples[firstUncommitted:], func(s loop.KeptSample) string { return s.Campaign })
	return samples, reviews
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
func (c *routes) describeLineage(ctx context.Context, sample *loop.KeptSample) (out api.Made, err error) {
	out = api.Made{Campaign: sample.Campaign, Round: sample.Name.Round, Sample: sampleName(sample.Campaign, sample.Name)}
	answered, err := c.answeredCopies(ctx, sample)
	if err != nil {
		return out, err
	}
	c.View(ctx, func(s *state.State) {
		out.Datasets = versionsContaining(s, sample)
		for i := range answered {
			for _, version := range versionsContaining(s, &answered[i]) {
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
func versionsContaining(s *state.State, k *loop.KeptSample) (all []string) {
	for _, name := range s.Datasets() {
		for _, v := range s.DatasetVersions(name) {
			// Selections and advisories list indices, not attempts. Suppose that loop@1 was published with attempt 0
			// of index 7, which was then withdrawn, and k is attempt 1. loop@1 selects index 7, but its advisory lists
			// it too, so it does not hold k. An imported sample is never replaced, and counts either way.
			holds := func(selection, advisory []state.Selected) bool {
				return contains(selection, k.Name) && (k.Imported || !contains(advisory, k.Name))
			}

			// A selection does not say whose samples it lists, so the origin must match too: the version comes from the
			// sample's campaign, or is an import into the sample's dataset, whose name is then in k.Campaign.
			sameOrigin := v.Campaign == k.Campaign || (v.Import != nil && v.Name == k.Campaign)
			has := sameOrigin && holds(v.Selection, v.Advisory)

			// A mixed version may have the sample through a source. One without a campaign is matched by dataset name.
			for _, source := range v.Sources {
				origin := cmp.Or(source.Campaign, source.Dataset)
				if origin == k.Campaign && holds(source.Selection, source.Advisory) {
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
