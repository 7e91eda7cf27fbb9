package ingest

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"maps"
	"math"
	"net/http"
	"path"
	"slices"
	"strings"

	"hone/api"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/aggregate"
	"hone/loop/evidence"
	loopsample "hone/loop/sample"
	"hone/loop/space"
)

// A row refers to a sample in one of three ways. From the most specific:
//
//   - by the name of its example, if the evaluation set is an imported dataset;
//   - by digest and place, which is an example name such as r1-c0-i17 (loop.Place), since samples may share a digest;
//   - by digest alone.
//
// A row that refers to no sample is real, unless it states an origin.

// foundSamples holds the samples that the rows of a post refer to.
type foundSamples struct {
	byDigest  map[loop.Digest]loop.Resolved
	byPlace   map[loop.PlacedSample]loop.Resolved
	byExample map[string]loop.Resolved
	imported  bool // whether the evaluation set is an imported dataset
}

// resolve fills in what is known of the samples that rows refer to.
func (in *Ingest) resolve(ctx context.Context, b *builder, evalSet string) error {
	found, err := in.lookUpSamples(ctx, b, evalSet)
	if err != nil {
		return err
	}

	for i := range b.outcomes {
		b.reportErrorsAt(i)
		b.resolveRow(&b.outcomes[i], &found, evalSet)
	}

	if b.errs.problem() == nil { // a row whose sample was not found would also lack its label
		b.completeAnswers()
	}
	if p := b.errs.problem(); p != nil {
		return p
	}
	if b.isScores {
		b.averageScores(found.byDigest)
	}
	return nil
}

// lookUpSamples finds the samples that the rows refer to.
func (in *Ingest) lookUpSamples(ctx context.Context, b *builder, evalSet string) (found foundSamples, err error) {
	if len(b.digests) > 0 {
		digests := slices.SortedFunc(maps.Keys(b.digests), func(x, y loop.Digest) int {
			return slices.Compare(x[:], y[:])
		})
		// Outcomes refer to the samples of their evaluation set. Scores refer to the training samples of any dataset.
		set := evalSet
		if b.isScores {
			set = loop.AnyTrainingSet
		}

		found.byDigest, err = in.Samples.Resolve(ctx, b.space.Name, set, digests)
		if err != nil {
			return found, err
		}

		// A score belongs to the bytes, whichever scenarios they were made from.
		if places := b.unresolvedPlaces(found.byDigest); len(places) > 0 && !b.isScores {
			found.byPlace, err = in.Samples.ResolvePlaced(ctx, b.space.Name, set, places)
			if err != nil {
				return found, err
			}
		}
	}

	// Example names identify samples only if the eval set is an imported dataset.
	var exampleNames []string
	for i := range b.outcomes {
		if out := &b.outcomes[i]; evalSet != "" && !hasOnlyDigest(out) {
			exampleNames = append(exampleNames, out.Example)
		}
	}

	if len(exampleNames) > 0 {
		found.byExample, found.imported, err = in.Samples.ResolveExamples(ctx, b.space.Name, evalSet, exampleNames)
		if err == nil && found.imported {
			err = in.resolvePaths(ctx, b, evalSet, found.byExample)
		}
		if err != nil {
			return found, err
		}
	}

	for _, results := range [...]iter.Seq[loop.Resolved]{
		maps.Values(found.byDigest),
		maps.Values(found.byPlace),
		maps.Values(found.byExample),
	} {
		for sample := range results {
			// The space was updated after the post read it. The new version may order its factors differently, so the
			// codes are not comparable.
			if sample.SpaceVersion != b.space.Version {
				return found, api.NewProblem(http.StatusServiceUnavailable, fmt.Sprintf(
					"space %q became version %d while the post was read; nothing was counted: send the post again",
					b.space.Name, sample.SpaceVersion))
			}
		}
	}
	return found, nil
}

// resolvePaths renames the rows that name an example by its file's path, such as /data/test/cat/7.png for cat/7, and
// adds those examples to known. If several paths lead to one example, only the first is renamed, so the others fail.
func (in *Ingest) resolvePaths(ctx context.Context, b *builder, evalSet string, known map[string]loop.Resolved) error {
	candidates := map[string][]string{} // by path
	for i := range b.outcomes {
		name := b.outcomes[i].Example
		if _, isKnown := known[name]; !isKnown && !hasOnlyDigest(&b.outcomes[i]) && !aggregate.IsReserved(name) {
			candidates[name] = namesOfPath(name)
		}
	}
	if len(candidates) == 0 {
		return nil
	}

	names := lists.SortedKeys(lists.Set(slices.Concat(slices.Collect(maps.Values(candidates))...)))
	found, _, err := in.Samples.ResolveExamples(ctx, b.space.Name, evalSet, names)
	if err != nil {
		return err
	}
	maps.Copy(known, found)

	pathOf := map[string]string{} // by example
	for i := range b.outcomes {
		out := &b.outcomes[i]
		name, ok := lists.First(candidates[out.Example], func(name string) bool { return found[name].Example == name })
		if !ok || cmp.Or(pathOf[name], out.Example) != out.Example {
			continue
		}

		pathOf[name] = out.Example
		if out.Group == out.Example { // the default
			out.Group = name
		}
		out.Example = name
	}
	return nil
}

// namesOfPath returns the names that an import may have given to a file, the longest first: the path's last few parts,
// with and without the extension.
func namesOfPath(file string) (names []string) {
	const maxParts = 8
	parts := strings.FieldsFunc(file, func(r rune) bool { return r == '/' || r == '\\' })
	for first := max(0, len(parts)-maxParts); first < len(parts); first++ {
		name := strings.Join(parts[first:], "/")
		names = append(names, name)
		if stem := strings.TrimSuffix(name, path.Ext(name)); stem != "" {
			names = append(names, stem)
		}
	}
	return names
}

// resolveRow applies the most specific match to a row, or records why there is none.
func (b *builder) resolveRow(out *loop.Outcome, found *foundSamples, evalSet string) {
	sample, ok := found.byDigest[out.Sample]
	if len(found.byPlace) > 0 {
		if place, isPlace := loop.ParsePlace(out.Example); isPlace {
			if exact, hasExact := found.byPlace[loop.PlacedSample{Digest: out.Sample, Place: place}]; hasExact {
				sample = exact
			}
		}
	}

	// A row from a trainer's summary names none of the set's examples.
	namesImportedExample := found.imported && !hasOnlyDigest(out) && !aggregate.IsReserved(out.Example)
	switch {
	case namesImportedExample:
		sample, ok = found.byExample[out.Example]
		if !ok {
			b.addError(exampleColumn, out.Example, "eval set %s has no example %s "+
				"(write its path with all folders below the imported one, such as cat/7.png, in one way only)",
				evalSet, quote(out.Example))
			return
		}
		if !out.Sample.IsZero() && out.Sample != sample.Digest {
			b.addError(sampleColumn, out.Sample.String(),
				"the sample of the example %s is %s (leave one of the two out)", quote(out.Example), sample.Digest)
			return
		}
	case out.Sample.IsZero():
		isGenerated := !found.imported && loop.EvaluatedCampaign(evalSet) != "" && strings.Contains(evalSet, "@")
		if out.Epoch != nil && aggregate.IsTotal(out.Example) && isGenerated { // such as a training's loss
			out.Origin = cmp.Or(out.Origin, evidence.Synthetic)
		}
		out.Origin = cmp.Or(out.Origin, evidence.Real)
		return
	case !ok:
		b.addError(sampleColumn, out.Sample.String(), "no committed sample of space %q has this digest",
			b.space.Name)
		return
	case b.isScores:
		b.applyScoredSample(out, &sample)
		return
	}

	if sample.Ambiguous {
		b.ambiguous++
	}
	b.applySample(out, &sample)
	if loop.IsFixedCampaign(sample.Campaign) && loop.EvaluatedCampaign(evalSet) != sample.Campaign {
		out.Source = "" // under any other name, the set would steer
		b.strayFixedSet = loop.EvaluationSet(sample.Campaign) + "@1"
	}
}

// unresolvedPlaces lists the samples that rows identify by a place, where the digest alone is ambiguous or resolves
// to another place. A withdrawn sample has no known scenario, so its place does not matter.
func (b *builder) unresolvedPlaces(byDigest map[loop.Digest]loop.Resolved) (places []loop.PlacedSample) {
	for i := range b.outcomes {
		out := &b.outcomes[i]
		if r, ok := byDigest[out.Sample]; ok && !r.Withdrawn {
			place, isPlace := loop.ParsePlace(out.Example)
			if isPlace && (r.Ambiguous || place != r.Place) {
				places = append(places, loop.PlacedSample{Digest: out.Sample, Place: place})
			}
		}
	}
	return places
}

// hasOnlyDigest reports whether a row has only a sample digest and no example name. Its Example is then the digest.
func hasOnlyDigest(out *loop.Outcome) bool {
	return !out.Sample.IsZero() && out.Example == out.Sample.String()
}

// applySample copies the scenario, origin and weight of the referenced sample into an outcome. A conflicting value in
// the row is a validation error.
func (b *builder) applySample(out *loop.Outcome, sample *loop.Resolved) {
	origin := cmp.Or(sample.Origin, evidence.Synthetic)
	if out.Origin != "" && out.Origin != origin {
		b.addError(originColumn, string(out.Origin), "the sample is %s (leave origin out)", origin)
	}

	// Merge the level (code) and the numeric value of each factor. Only an imported sample has an Example, and a sample
	// is Ambiguous if several share its digest.
	//
	//	the sample's code                 the row's code     result
	//	unknown (imported or ambiguous)   any                the row's
	//	any other                         unknown or equal   the sample's
	//	any other                         different          an error
	values := b.noValues
	for f, code := range sample.Scenario.Codes {
		// A numeric value follows from the scenario, unless the sample lists its values. NaN stands for none.
		value, hasValue := b.space.Value(f, sample.Scenario)
		if f < len(sample.Values) {
			value = sample.Values[f]
			hasValue = true
		}

		posted := out.Scenario[f]
		switch {
		case code == space.Unknown && (sample.Example != "" || sample.Ambiguous):
			// The client may know a value that the importer did not, or which of the ambiguous samples it used.
			if posted != space.Unknown || !hasValue || math.IsNaN(value) {
				value = out.Values[f]
				hasValue = true
			}
		case posted != space.Unknown && posted != code:
			prefix := "the sample was made with"
			if sample.Example != "" {
				prefix = "the example was imported with"
			}
			b.addError(b.factorNames[f], b.space.Text(f, posted),
				"%s %s=%s (omit the scenario: the sample determines it)",
				prefix, b.factorNames[f], b.space.Text(f, code))
		default:
			out.Scenario[f] = code
		}

		if !hasValue || math.IsNaN(value) {
			continue
		}

		// Copy on write: rows without numbers share noValues.
		if &values[0] == &b.noValues[0] {
			values = slices.Clone(b.noValues)
		}
		values[f] = value
	}

	if sample.Example != "" {
		// A row that refers to an imported sample by digest takes the example name given at import.
		if out.Group == out.Example {
			out.Group = sample.Example
		}
		out.Example = sample.Example
		out.Sample = sample.Digest
	}

	if sample.Block != "" && out.Group == out.Example { // the samples of a block are not independent
		out.Group = sample.Block
	}

	out.Values = values
	out.Source = sample.Source
	out.Origin = origin
	out.Weight = sample.Weight

	// A training sample that the model has not seen yet measures the model on the mixture of scenarios it trains on.
	// One without a weight is no random draw, and so is no evidence.
	if out.Unseen && sample.Domain == loopsample.Train && !sample.Withdrawn && sample.Weight > 0 {
		out.Source = space.SourceMixture
	}
}
