package analytics

import (
	"context"
	"database/sql"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"hone/api"
	"hone/internal/humanize"
	"hone/loop"
	"hone/loop/evidence"
	loopsample "hone/loop/sample"
	"hone/loop/space"
)

// This file finds the scenarios of committed samples. A client may post an outcome with only a sample's digest or an
// example's name; the server then "resolves" it here to get the levels of its factors. A sample's place is its round,
// component and index in its campaign.
//
// An evaluation set is written NAME or NAME@VERSION. It is one of:
//   - CAMPAIGN.eval, the campaign's evaluation samples;
//   - CAMPAIGN, its training samples;
//   - an imported dataset. Only imported samples have an example name. In the table of samples, their campaign is the
//     dataset's name and their round is its version.

// Resolve looks up committed samples of a space by digest, thousands at a time. Unknown digests are
// omitted from the result.
//
// Several samples may have the same bytes: campaigns with the same seed make identical images of scenarios that differ
// only invisibly. Resolve then prefers a sample of the evaluation set's version, then one of its campaign, then the
// first by name. Commit order is nondeterministic, so evidence must not depend on it (I4). If the chosen campaign made
// the bytes several times, the result is marked ambiguous, and [View.ResolvePlaced] distinguishes the samples.
//
// Resolve reads the view at its current sequence. To be sure of a digest, Wait for the catalogue's sequence first.
func (v *View) Resolve(
	ctx context.Context, space, evalSet string, digests []loop.Digest,
) (map[loop.Digest]loop.Resolved, error) {
	resolved := make(map[loop.Digest]loop.Resolved, len(digests))
	set, version, _ := strings.Cut(evalSet, "@")
	evaluatedCampaign := loop.EvaluatedCampaign(evalSet) // "" unless the set is CAMPAIGN.eval

	// Try the set's round first: lookups within one round take the same time, regardless of the table's size.
	if round, err := strconv.Atoi(version); err == nil {
		// The first line matches an import or a campaign's training samples, and the second its evaluation samples.
		const inSet = `round = ? AND (campaign = ? AND (example IS NOT NULL OR split = 'train')
			OR campaign = ? AND split = 'evaluation')`
		err := v.resolveRemaining(ctx, space, evalSet, digests, resolved, inSet, round, set, evaluatedCampaign)
		if err != nil {
			return nil, fmt.Errorf("resolve: %w", err)
		}
	}

	if err := v.resolveRemaining(ctx, space, evalSet, digests, resolved, "true"); err != nil {
		return nil, fmt.Errorf("resolve: %w", err)
	}
	return resolved, nil
}

// resolveRemaining looks up the digests that are not in resolved among the samples that match an SQL condition, and
// adds those that it finds.
func (v *View) resolveRemaining(
	ctx context.Context, space, evalSet string, digests []loop.Digest, resolved map[loop.Digest]loop.Resolved,
	condition string, args ...any,
) error {
	unresolved := slices.DeleteFunc(slices.Clone(digests), func(d loop.Digest) bool {
		_, ok := resolved[d]
		return ok
	})
	if len(unresolved) == 0 {
		return nil
	}

	found := make(map[loop.Digest]loop.Resolved, len(unresolved))
	campaignOf := make(map[loop.Digest]string, len(unresolved))

	// Samples arrive in order of preference, so the first with a digest wins.
	onSample := func(sample *loop.Resolved, campaign string) {
		first, ok := found[sample.Digest]
		if !ok {
			found[sample.Digest] = *sample
			campaignOf[sample.Digest] = campaign
		} else if campaign == campaignOf[sample.Digest] && sameSplitAndVersion(sample, &first) {
			found[sample.Digest] = mergeAmbiguous(first, sample)
		}
	}

	samples := func(schema string) string { return queries.Text("samples_with_digests", schema, condition) }
	args = append(args, digestPrefixes(unresolved), digestStrings(unresolved))
	args = append(args, preferSetArgs(evalSet)...)
	err := v.resolve(ctx, space, samples, queries.Text("prefer_set"), args, onSample)
	maps.Copy(resolved, found)
	return err
}

// sameSplitAndVersion reports whether two samples of one campaign or dataset are equally preferable.
func sameSplitAndVersion(a, b *loop.Resolved) bool {
	sameSplit := (a.Domain == loopsample.Train) == (b.Domain == loopsample.Train)
	isImported := a.Example != ""
	return sameSplit && (!isImported || a.Place.Round == b.Place.Round)
}

// preferSetArgs returns the arguments of the fragment prefer_set, which sorts an evaluation set's samples first:
//
//	evaluation set  sorted first
//	c.eval@2        the samples of campaign c (first argument)
//	c@2             the training samples of campaign c (second argument)
//	AnyTrainingSet  the training samples of any campaign (third argument)
func preferSetArgs(evalSet string) []any {
	set := humanize.Unversioned(evalSet)
	return []any{loop.EvaluatedCampaign(evalSet), set, evalSet == loop.AnyTrainingSet}
}

// mergeAmbiguous merges two samples with the same bytes: factors in which they differ become unknown.
func mergeAmbiguous(first loop.Resolved, other *loop.Resolved) loop.Resolved {
	first.Ambiguous = true
	for f, code := range other.Scenario.Codes {
		if code != first.Scenario.Codes[f] {
			first.Scenario.Codes[f] = space.Unknown
			first.Scenario.Fractions[f] = 0
			if first.Values != nil {
				first.Values[f] = math.NaN()
			}
		}
	}
	return first
}

// ResolvePlaced looks up committed samples by digest and place, like Resolve.
func (v *View) ResolvePlaced(
	ctx context.Context, space, evalSet string, samples []loop.PlacedSample,
) (map[loop.PlacedSample]loop.Resolved, error) {
	found := make(map[loop.PlacedSample]loop.Resolved, len(samples))
	digests := make([]string, len(samples))
	places := make([]string, len(samples))
	firstRound := math.MaxInt32
	lastRound := 0
	for i, s := range samples {
		digests[i] = s.Digest.String()
		places[i] = s.Place.String()
		firstRound = min(firstRound, s.Place.Round)
		lastRound = max(lastRound, s.Place.Round)
	}

	placed := func(schema string) string { return queries.Text("samples_at_places", schema, api.PlaceOf("samples")) }
	args := append([]any{digests, places, firstRound, lastRound}, preferSetArgs(evalSet)...)
	keepFirst := func(sample *loop.Resolved, _ string) {
		key := loop.PlacedSample{Digest: sample.Digest, Place: sample.Place}
		if _, ok := found[key]; !ok {
			found[key] = *sample
		}
	}
	err := v.resolve(ctx, space, placed, queries.Text("prefer_set"), args, keepFirst)
	if err != nil {
		return nil, fmt.Errorf("resolve by place: %w", err)
	}
	return found, nil
}

// ResolveExamples looks up samples of an imported version by example name, like Resolve. rounds gives the space,
// the dataset and the range of the samples' rounds, and isInVersion selects among those samples.
func (v *View) ResolveExamples(
	ctx context.Context, rounds loop.Selection, examples []string, isInVersion func(loop.Name) bool,
) (map[string]loop.Resolved, error) {
	resolved := make(map[string]loop.Resolved, len(examples))
	if len(examples) == 0 {
		return resolved, nil
	}

	samples := func(schema string) string { return queries.Text("samples_of_examples", schema) }
	args := []any{examples, rounds.Campaign, rounds.FirstRound, rounds.LastRound}
	err := v.resolve(ctx, rounds.Space, samples, "", args, func(sample *loop.Resolved, _ string) {
		if isInVersion(loop.Name{Domain: sample.Domain, Round: sample.Place.Round, Index: sample.Place.Index}) {
			resolved[sample.Example] = *sample
		}
	})
	if err != nil {
		return nil, fmt.Errorf("examples: %w", err)
	}
	return resolved, nil
}

// resolve calls onSample with the rows of the query that queryFor returns for the space's schema, sorted by order and
// then by name.
func (v *View) resolve(
	ctx context.Context, space string, queryFor func(schema string) string, order string, args []any,
	onSample func(sample *loop.Resolved, campaign string),
) error {
	_, err := v.readSpace(ctx, space, 0, func(ctx context.Context, conn *sql.Conn, l *layout) error {
		r := newResolver(l)
		return eachRow(ctx, conn, r.query(queryFor(l.schema), order), args, func(rows *sql.Rows) error {
			sample, err := r.scan(rows)
			if err == nil {
				onSample(&sample, r.campaign)
			}
			return err
		})
	})
	return err
}

// resolver decodes sample rows into scenarios.
type resolver struct {
	layout *layout
	// codes maps each factor's ENUM indices to the codes of the current version.
	codes [][]loop.Code
	// dest, levels and values are scan's buffers, which it reuses for every row.
	dest   []any
	levels []sql.NullInt64
	values []sql.NullFloat64
	// campaign and content belong to the last scanned sample.
	campaign, content string
}

func newResolver(l *layout) *resolver {
	n := len(l.current.Factors)
	r := &resolver{
		layout: l,
		codes:  make([][]loop.Code, n),
		levels: make([]sql.NullInt64, n),
		values: make([]sql.NullFloat64, n),
	}

	for f := range n {
		r.codes[f] = l.codes(l.current, f)
	}
	return r
}

// query returns the query whose rows scan decodes, for a query of samples.
func (r *resolver) query(samples, order string) string {
	columns := ""
	for f := range r.layout.current.Factors {
		c := r.layout.column(r.layout.current.Factors[f].Name)
		columns += ", enum_code(samples." + ident(c.levelColumn()) + ")::BIGINT"
		if c.numeric {
			columns += ", samples." + ident(c.valueColumn())
		}
	}
	return queries.Text("resolved_samples", columns, samples, order)
}

// scan decodes the current row of a query that resolver.query built.
func (r *resolver) scan(rows *sql.Rows) (loop.Resolved, error) {
	var digest, split, example, origin, source string
	var weight float64
	var place loop.Place
	var block uint64

	dest := append(r.dest[:0], &digest, &split, &r.campaign, &place.Round, &place.Component,
		&place.Index, &r.content, &weight, &example, &origin, &source, &block)
	for f := range r.layout.current.Factors {
		dest = append(dest, &r.levels[f])
		if r.layout.column(r.layout.current.Factors[f].Name).numeric {
			dest = append(dest, &r.values[f])
		}
	}

	r.dest = dest
	if err := rows.Scan(dest...); err != nil {
		return loop.Resolved{}, err
	}
	d, err := loopsample.ParseDigest(digest)
	if err != nil {
		return loop.Resolved{}, err
	}

	domain, ok := loopsample.ParseDomain(split)
	if !ok {
		return loop.Resolved{}, fmt.Errorf("%q is not a domain", split)
	}

	sample := loop.Resolved{
		SpaceVersion: r.layout.current.Version,
		Domain:       domain,
		Source:       space.Source(source),
		Weight:       weight,
		Digest:       d,
		Campaign:     r.campaign,
		Place:        place,
		Example:      example,
		Origin:       evidence.Origin(origin),
		Scenario: loop.Scenario{
			Codes:     make([]loop.Code, len(r.codes)),
			Fractions: make([]uint32, len(r.codes)),
		},
	}

	if block > 1 {
		sample.Block = api.BlockID(r.campaign, split, place.Round, place.Component, place.Index/block)
	}

	// A factor's code comes from its value if it has one, and otherwise from its stored level. Its fraction is the
	// value's position in its bin. Only an imported sample (one with an example name) also reports its exact values,
	// with NaN for none.
	for f := range r.codes {
		sample.Scenario.Codes[f] = space.Unknown
		if r.levels[f].Valid {
			sample.Scenario.Codes[f] = r.codes[f][r.levels[f].Int64]
		}

		if factor := &r.layout.current.Factors[f]; r.values[f].Valid {
			if code, ok := factor.Code(r.values[f].Float64); ok { // the bin edges may have changed
				sample.Scenario.Fractions[f] = factor.Fraction(code, factor.Wrap(r.values[f].Float64))
				sample.Scenario.Codes[f] = code
			} else {
				sample.Scenario.Codes[f] = space.Unknown
			}
		}

		mayBeExact := weight == 0 && r.values[f].Valid // only a round without weights has exact values
		if mayBeExact {
			exact := space.ExactValue{Factor: f, Value: r.values[f].Float64}
			sample.Scenario.Values = append(sample.Scenario.Values, exact)
		}

		if example != "" {
			sample.Values = append(sample.Values, math.NaN())
			if r.values[f].Valid {
				sample.Values[f] = r.values[f].Float64
			}
		}
	}

	return sample, nil
}
