package datasets

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"hone/api"
	"hone/coordinator/state"
	"hone/loop"
	"hone/server/httpapi/route"
)

// why returns a sample's lineage: the round that requested it, and the models trained on it. Only the location of
// its row comes from the view; the rest comes from the decisions in the state.
func (c *routes) why(ctx context.Context, in *digestPath) (out api.Why, err error) {
	digest, err := loop.ParseDigest(in.Digest)
	if err != nil {
		return out, err
	}
	kept, err := c.Samples.SamplesByDigest(ctx, []loop.Digest{digest}, 0)
	if err == nil && len(kept) == 0 { // it may have been committed just now
		kept, err = c.Samples.SamplesByDigest(ctx, []loop.Digest{digest}, c.Node.Sequence())
	}
	if err != nil {
		return out, err
	}
	committed := len(kept)
	kept, reviews := c.withReviewed(ctx, kept, digest)
	if len(kept) == 0 {
		return out, notCommitted("digest", digest)
	}
	for i := range kept {
		made, err := c.describeLineage(ctx, &kept[i])
		if err != nil {
			return out, err
		}
		if review := reviews[made.Sample]; review != nil {
			made.Review, made.RejectedBy = route.Review(review), review.Sample.RejectedBy
		}
		if i >= committed { // the sample is not committed, so the datasets that describeLineage found contain another attempt
			made.Datasets, made.Models, made.NamedAfter = nil, nil, nil
			if made.RejectedBy == "" {
				made.Withdrawn = "yes; versions that were published with it have an advisory"
			}
		}
		out.Made = append(out.Made, made)
	}
	out.Scores, err = c.scoresOf(ctx, kept[0].Campaign, digest)
	return out, err
}

// withReviewed returns the verdicts on the samples with a digest, by sample name, and appends to kept those of them
// that are not committed.
func (c *routes) withReviewed(ctx context.Context, kept []loop.KeptSample, digest loop.Digest) ([]loop.KeptSample, map[string]*state.Review) {
	reviews, committed := map[string]*state.Review{}, len(kept)
	c.View(ctx, func(s *state.State) {
		for campaign, all := range s.AllReviews() {
			for i := range all {
				x := &all[i].Sample
				if x.Digest != digest {
					continue
				}
				reviews[sampleName(campaign, x.Name)] = &all[i]
				if !slices.ContainsFunc(kept, func(k loop.KeptSample) bool { return k.Campaign == campaign && k.Name == x.Name }) {
					kept = append(kept, loop.KeptSample{Digest: digest, Campaign: campaign, Name: x.Name, Generator: x.Provenance.Generator, Gates: x.Provenance.Gates})
				}
			}
		}
	})
	slices.SortStableFunc(kept[committed:], func(a, b loop.KeptSample) int { return strings.Compare(a.Campaign, b.Campaign) })
	return kept, reviews
}

// scoresOf lists the latest scores of a sample of a campaign or imported dataset.
func (c *routes) scoresOf(ctx context.Context, campaign string, digest loop.Digest) (scores []api.SampleScore, err error) {
	var space *loop.Space
	c.View(ctx, func(s *state.State) {
		scored := func(v state.ModelVersion) bool { return v.Scores > 0 }
		if !slices.ContainsFunc(s.ModelLines(), func(l state.ModelLine) bool { return slices.ContainsFunc(slices.Concat(l.Sealed, l.Open), scored) }) {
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
	sequence, column := c.Node.Sequence(), "score"
	schema, err := api.Schema(ctx, c.Queries.Query, space.Name, sequence)
	if err != nil {
		return nil, err
	}
	for n := 2; space.HasColumn(column); n++ { // the column is renamed if a factor or metric has its name
		column = fmt.Sprintf("score_%d", n)
	}
	table, err := c.Queries.Query(ctx, fmt.Sprintf(`SELECT model_line || '@' || model_version, arg_max(%s, (_sequence, _row))::VARCHAR FROM %s.scores
WHERE _digest = '0x%x'::UBIGINT AND sample = '%s' GROUP BY ALL ORDER BY max(_sequence) DESC LIMIT 20`, column, api.SQLName(schema), digest[:8], digest), sequence)
	if err != nil {
		return nil, err
	}
	for _, row := range table.Rows {
		score, err := strconv.ParseFloat(fmt.Sprint(row[1]), 64)
		if err != nil {
			return nil, err
		}
		scores = append(scores, api.SampleScore{Model: fmt.Sprint(row[0]), Score: score})
	}
	return scores, nil
}

// notCommitted returns the error for a digest that no committed sample has.
func notCommitted(field string, digest loop.Digest) error {
	return loop.NotFound(field, "there is no committed sample %s; if it was withdrawn or erased, hone dataset show gives the reason", digest)
}

// describeLineage returns one sample's lineage: the datasets and models that have it and, if it was generated, its
// scenario and the decision that asked for it.
func (c *routes) describeLineage(ctx context.Context, k *loop.KeptSample) (out api.Made, err error) {
	out = api.Made{Campaign: k.Campaign, Round: k.Name.Round, Sample: sampleName(k.Campaign, k.Name)}
	c.View(ctx, func(s *state.State) {
		out.Datasets = versionsContaining(s, k)
		out.Models, out.NamedAfter = trainedOn(s, out.Datasets)
		if d, ok := s.Dataset(k.Campaign, k.Name.Round); ok && k.Imported && contains(d.Advisory, k.Name) {
			out.Withdrawn = "yes"
			if len(d.Withdrawn) > 0 {
				out.Withdrawn = "for this reason: " + strings.Join(d.Withdrawn, "; or: ")
			}
		}
	})
	if k.Imported {
		out.AskedFor = fmt.Sprintf("no campaign: it was imported into %s@%d", k.Campaign, k.Name.Round)
		return out, nil
	}
	// Recompute the scenario and the assets from the sample's name. An expansion needs only the campaign for that.
	d := state.DatasetVersion{Name: k.Campaign, Campaign: k.Campaign}
	x, err := c.newExpansion(ctx, &d)
	if err != nil {
		return out, err
	}
	scenario, err := x.scenario(k.Name)
	if err != nil {
		return out, err
	}
	var all []string
	for f, code := range scenario.Codes {
		if code != loop.Absent {
			all = append(all, x.space.Factors[f].Name+"="+x.space.Factors[f].Levels[code].Name)
		}
	}
	out.Shows = strings.Join(all, " ∧ ")
	drawn, err := x.assetsOf(ctx, scenario, k.Name)
	if err != nil {
		return out, err
	}
	for factor, id := range drawn {
		out.Assets = append(out.Assets, factor+"="+id.name)
	}
	slices.Sort(out.Assets)
	// Add how the round generated it, and why its component was in the mixture.
	c.View(ctx, func(s *state.State) {
		round, ok := s.Round(k.Campaign, k.Name.Round)
		if !ok {
			return
		}
		campaign, _ := s.Campaign(k.Campaign)
		decided := round.Decided
		out.Generator, out.Settings = campaign.Campaign.Generator, decided.SettingsFor.Of(decided.Settings, k.Name.Domain, scenario.Codes).String()
		_, out.GeneratorVersion, _ = strings.Cut(k.Generator, "@")
		out.Gates, out.GateSetups = k.Gates, addSetups(nil, s, k.Campaign, k.Gates)
		out.Policy = fmt.Sprintf("%s@%d", decided.Policy, decided.Round.PolicyVersion)
		out.AskedFor = fmt.Sprintf("round %d of %s", k.Name.Round, k.Campaign)
		out.Rows = decided.Round.EvidenceRows
		for _, m := range decided.Models {
			if name := m.ModelLine + "@" + m.Version; !slices.Contains(out.LearnedFrom, name) {
				out.LearnedFrom = append(out.LearnedFrom, name)
			}
		}
		for i := range decided.Round.Components {
			component := &decided.Round.Components[i]
			if component.Domain != k.Name.Domain || component.Number != k.Name.Component {
				continue
			}
			out.Sentence = "deployment shows such scenarios"
			if fixed := component.Fixed(); len(fixed) > 0 {
				out.Slice = x.space.Describe(fixed)
				out.AskedFor += ", for " + out.Slice
			}
			if t := decided.Round.TiltOf(component); t != nil {
				out.Sentence, out.TiltedBy = "the base draws such scenarios, more often those whose samples scored high", t.Models
			}
			if component.Reason != nil {
				out.Sentence = component.Reason.Sentence
			}
		}
	})
	return out, nil
}

// versionsContaining returns the dataset versions that contain a sample, sorted by name.
func versionsContaining(s *state.State, k *loop.KeptSample) (all []string) {
	for _, name := range s.Datasets() {
		for _, v := range s.DatasetVersions(name) {
			// A version with an advisory for a committed sample's index holds an earlier attempt.
			holds := func(selection, advisory []state.Selected) bool {
				return contains(selection, k.Name) && (k.Imported || !contains(advisory, k.Name))
			}
			// The version has the sample itself, or through one of its sources. An imported sample's campaign is the name
			// of its dataset.
			has := holds(v.Selection, v.Advisory) && (v.Campaign == k.Campaign || v.Import != nil && v.Name == k.Campaign)
			for i := range v.Sources {
				source := &v.Sources[i]
				has = has || holds(source.Selection, source.Advisory) && (source.Campaign == k.Campaign || source.Campaign == "" && source.Dataset == k.Campaign)
			}
			if has {
				all = append(all, fmt.Sprintf("%s@%d", v.Name, v.Version))
			}
		}
	}
	return all
}

// trainedOn returns the model versions that are recorded as trained on one of the datasets, and those without a
// record whose name suggests it: detector@loop.3 was probably trained on loop@3.
func trainedOn(s *state.State, datasets []string) (recorded, inferred []string) {
	for _, line := range s.ModelLines() {
		for _, v := range slices.Concat(line.Sealed, line.Open) {
			switch name := line.Line + "@" + v.Version; {
			case slices.ContainsFunc(v.TrainedOn, func(d state.DatasetName) bool { return slices.Contains(datasets, d.String()) }):
				recorded = append(recorded, name)
			case len(v.TrainedOn) == 0 && slices.Contains(datasets, strings.Replace(v.Version, ".", "@", 1)):
				inferred = append(inferred, name)
			}
		}
	}
	return recorded, inferred
}
