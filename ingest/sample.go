package ingest

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"maps"
	"math"
	"net/http"
	"slices"

	"hone/api"
	"hone/loop"
)

// resolve fills in what is known of the samples that rows refer to: by their digest or, where the
// evaluation set is an imported dataset, by the name of the example.
func (in *Ingest) resolve(ctx context.Context, b *builder, evalSet string) error {
	var known map[loop.Digest]loop.Resolved
	var placed map[loop.PlacedSample]loop.Resolved
	if len(b.digests) > 0 {
		digests := slices.SortedFunc(maps.Keys(b.digests), func(a, b loop.Digest) int { return slices.Compare(a[:], b[:]) })
		set := evalSet
		if b.scored {
			set = loop.AnyTrainingSet
		}
		var err error
		if known, err = in.Samples.Resolve(ctx, b.space.Name, set, digests); err != nil {
			return err
		}
		// A score belongs to the bytes, whichever scenarios they were made from.
		if others := b.otherPlaces(known); len(others) > 0 && !b.scored {
			if placed, err = in.Samples.Placed(ctx, b.space.Name, set, others); err != nil {
				return err
			}
		}
	}
	var examples map[string]loop.Resolved
	imported := false
	var named []string
	for i := range b.outcomes {
		if out := &b.outcomes[i]; evalSet != "" && !unnamed(out) {
			named = append(named, out.Example)
		}
	}
	if len(named) > 0 {
		var err error
		if examples, imported, err = in.Samples.Examples(ctx, b.space.Name, evalSet, named); err != nil {
			return err
		}
	}
	for _, all := range [...]iter.Seq[loop.Resolved]{maps.Values(known), maps.Values(placed), maps.Values(examples)} {
		for r := range all {
			// The space was updated after the post read it. The new version may order its factors differently, so the
			// codes are not comparable.
			if r.SpaceVersion != b.space.Version {
				return api.NewProblem(http.StatusServiceUnavailable, fmt.Sprintf(
					"space %q became version %d while the post was read; nothing was counted: send the post again", b.space.Name, r.SpaceVersion))
			}
		}
	}
	for i := range b.outcomes {
		out := &b.outcomes[i]
		b.draft.line = b.line(i)
		r, ok := known[out.Sample]
		if len(placed) > 0 {
			if place, is := loop.ParsePlace(out.Example); is {
				if exact, found := placed[loop.PlacedSample{Digest: out.Sample, Place: place}]; found {
					r = exact
				}
			}
		}
		switch {
		case imported && !unnamed(out):
			if r, ok = examples[out.Example]; !ok {
				b.mistake(exampleColumn, out.Example, "eval set %s has no example %s", evalSet, quote(out.Example))
				continue
			}
			if !out.Sample.IsZero() && out.Sample != r.Digest {
				b.mistake(sampleColumn, out.Sample.String(), "the sample of the example %s is %s (leave one of the two out)", quote(out.Example), r.Digest)
				continue
			}
		case out.Sample.IsZero():
			out.Origin = cmp.Or(out.Origin, loop.Real)
			continue
		case !ok:
			b.mistake(sampleColumn, out.Sample.String(), "no committed sample of space %q has this digest", b.space.Name)
			continue
		case b.scored:
			b.applyScoredSample(out, &r)
			continue
		}
		if r.Ambiguous {
			b.ambiguous++
		}
		b.applySample(out, &r)
	}
	if p := b.mistakes.problem(); p != nil {
		return p
	}
	if b.scored {
		b.averageScores(known)
	}
	return nil
}

// otherPlaces lists the samples that rows identify by a position that their digest alone does not resolve to.
func (b *builder) otherPlaces(known map[loop.Digest]loop.Resolved) (others []loop.PlacedSample) {
	for i := range b.outcomes {
		out := &b.outcomes[i]
		if r, ok := known[out.Sample]; ok && !r.Withdrawn {
			if place, is := loop.ParsePlace(out.Example); is && (r.Ambiguous || place != r.Place) {
				others = append(others, loop.PlacedSample{Digest: out.Sample, Place: place})
			}
		}
	}
	return others
}

// unnamed reports whether a row has only a sample digest and no example name.
func unnamed(out *loop.Outcome) bool {
	return !out.Sample.IsZero() && out.Example == out.Sample.String()
}

// applySample copies the scenario, origin and weight of the referenced sample into an outcome. A conflicting value in
// the row is a validation error.
func (b *builder) applySample(out *loop.Outcome, r *loop.Resolved) {
	origin := cmp.Or(r.Origin, loop.Synthetic)
	if out.Origin != "" && out.Origin != origin {
		b.mistake(originColumn, string(out.Origin), "the sample is %s (leave origin out)", origin)
	}
	values := b.none
	for f, code := range r.Scenario.Codes {
		v, ok := b.space.Value(f, r.Scenario)
		if f < len(r.Values) {
			v, ok = r.Values[f], true
		}
		switch posted := out.Scenario[f]; {
		case code == loop.Unknown && (r.Example != "" || r.Ambiguous):
			// The client may know a value that the importer did not, or which of the ambiguous samples it used.
			if posted != loop.Unknown || !ok || math.IsNaN(v) {
				v, ok = out.Values[f], true
			}
		case posted != loop.Unknown && posted != code:
			made := "the sample was made with"
			if r.Example != "" {
				made = "the example was imported with"
			}
			b.mistake(b.names[f], b.space.Text(f, posted), "%s %s=%s (omit the scenario: the sample determines it)", made, b.names[f], b.space.Text(f, code))
		default:
			out.Scenario[f] = code
		}
		if !ok || math.IsNaN(v) {
			continue
		}
		if &values[0] == &b.none[0] {
			values = slices.Clone(b.none)
		}
		values[f] = v
	}
	if r.Example != "" {
		// A row that refers to an imported sample by digest takes the example name given at import.
		if out.Group == out.Example {
			out.Group = r.Example
		}
		out.Example, out.Sample = r.Example, r.Digest
	}
	out.Values, out.Source, out.Origin, out.Weight = values, r.Source, origin, r.Weight
	if out.Unseen && r.Domain == loop.Train && !r.Withdrawn {
		out.Source = loop.SourceMixture
	}
}
