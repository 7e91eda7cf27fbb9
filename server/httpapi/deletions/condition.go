package deletions

import (
	"context"
	"encoding/json"
	"maps"
	"regexp"
	"slices"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/invalid"
	"hone/loop"
	"hone/loop/space"
	"hone/server/httpapi/route"
)

// An erasure may select its samples by a SQL condition. A sample that was withdrawn has no row for the condition to
// match, but its bytes may still exist. So the search builds a row for it from its name, with the columns that follow
// from the name, and evaluates the condition on that. The search collects the matching digests in s.wanted. An
// occurrence is a sample in a dataset version, or in a pack (a tar file of samples in the lake).

// lostColumns matches the columns whose values are gone with the row of a withdrawn sample.
var lostColumns = regexp.MustCompile(
	`(?i)\b(seed|importance_weight|worker|generator|committed_at|pack|offset|length|millis|scores|gates|judge)\b`)

// maxWithdrawnPerQuery bounds the withdrawn samples in the text of one query.
const maxWithdrawnPerQuery = 5000

// matchingDigests returns the digests that the request's condition selects, among committed, rejected and withdrawn
// samples.
func (s *traceSearch) matchingDigests(ctx context.Context) ([]loop.Digest, error) {
	if err := checkCondition(s.request.Where); err != nil {
		return nil, err
	}
	schema, err := s.schemaOf(ctx, s.request.Space)
	if err != nil {
		return nil, err
	}

	// First the samples that have a row: the committed and the rejected ones.
	attemptsSQL := queries.Text("attempts", schema)
	const strict = false // these rows have all their columns
	if err := s.match(ctx, attemptsSQL, strict); err != nil {
		return nil, err
	}

	// Then those that were withdrawn after a version published them, which only its manifest knows.
	var published []occurrence
	for _, v := range s.versions() {
		// Read only campaigns' versions: the samples of a mixture are in its sources too. Erased samples count as
		// revoked, so the comparison asks for samples that are withdrawn and still have their bytes.
		if v.Campaign != "" && v.Revoked() > v.Erased() {
			found, err := s.withdrawnFrom(ctx, &v)
			if err != nil {
				return nil, err
			}
			published = append(published, slices.DeleteFunc(found, func(o occurrence) bool {
				return v.ErasureOf(o.row) != nil
			})...)
		}
	}
	if err := s.matchWithdrawn(ctx, attemptsSQL, published); err != nil {
		return nil, err
	}

	// Unused samples are those in packs that nothing refers to. The purge after any erasure removes all of them anyway,
	// so they matter only if nothing else matches.
	if len(s.wanted) == 0 {
		unused, err := s.unusedSamples(ctx)
		if err != nil {
			return nil, err
		}
		if err := s.matchWithdrawn(ctx, attemptsSQL, unused); err != nil {
			return nil, err
		}
	}
	return slices.Collect(maps.Keys(s.wanted)), nil
}

// matchingDigest is a row of the query matchingDigests. Match is nil if the condition is NULL.
type matchingDigest struct {
	Digest loop.Digest
	Match  *bool
}

// match adds the digests of a subquery's rows that match the condition. Only if strict is set does the query also
// return the rows for which the condition is NULL, and such a row is an error. For example, worker = 'w1' is NULL for a
// withdrawn sample, whose worker is lost: to skip it might leave a sample that the user meant to erase.
func (s *traceSearch) match(ctx context.Context, from string, strict bool) error {
	query := queries.Text("matchingDigests", from, s.request.Where, strict)
	rows, err := selectRows[matchingDigest](ctx, s.routes, query)
	for _, row := range rows {
		s.wanted[row.Digest] = true
		if row.Match == nil {
			column := lostColumns.FindString(s.request.Where)
			return invalid.Errorf("where",
				"the withdrawn sample %s may match, but its %s is no longer known; nothing was erased", row.Digest,
				column).
				WithRemedy("select by campaign, round or factors; or add AND %s IS NOT NULL to leave out withdrawn samples",
					api.SQLName(column))
		}
	}
	return err
}

// matchWithdrawn is like match for samples without a row. It derives their columns from their names (I4).
func (s *traceSearch) matchWithdrawn(ctx context.Context, attemptsSQL string, all []occurrence) error {
	// Build a row for each sample of the space, with the columns that follow from its name.
	rows := map[string]map[string]any{} // by sample, which may occur in several versions
	type campaignRound struct {
		campaign string
		round    int
	}
	samplers := map[campaignRound]*space.Sampler{}
	for _, sample := range all {
		var definition loop.Definition
		s.Node.View(func(current *state.State) {
			definition, _ = current.Definition(sample.campaign, sample.name.Round)
		})
		if definition.Space.Name != s.request.Space {
			continue
		}

		// A round's sampler recomputes a scenario from a name.
		round := campaignRound{sample.campaign, sample.name.Round}
		if samplers[round] == nil {
			var err error
			samplers[round], err = space.NewSampler(&definition.Space, &definition.Round)
			if err != nil {
				return err
			}
		}

		scenario, err := samplers[round].Scenario(sample.name.Domain, sample.name.Component, sample.name.Index)
		if err != nil {
			return err
		}

		described := api.Describe(&definition.Space, scenario)
		row := map[string]any{
			"digest":    sample.digest,
			"campaign":  sample.campaign,
			"round":     sample.name.Round,
			"split":     sample.name.Domain.String(),
			"component": sample.name.Component,
			"index":     sample.name.Index,
			"attempt":   sample.name.Attempt,
		}
		maps.Copy(row, described.Scenario)
		for name, level := range described.Levels {
			row[name+"__level"] = level
		}

		for name, level := range described.Labels {
			row[name] = level
		}
		rows[sample.campaign+sample.name.Key()+sample.digest.String()] = row
	}

	if len(rows) == 0 {
		return nil
	}

	// Pass the rows to the query as JSON, in chunks. They get the tables' own types, which keep the order of ordinal
	// levels. If the condition names a lost column, the match is strict.
	types, err := route.Select[string](ctx, s.Queries, queries.Text("columnTypes", attemptsSQL), s.Node.Sequence())
	if err != nil {
		return err
	}
	for chunk := range slices.Chunk(slices.Collect(maps.Values(rows)), maxWithdrawnPerQuery) {
		list, err := json.Marshal(chunk)
		if err != nil {
			return err
		}
		from := queries.Text("rowsFromJSON", string(list), types[0])
		if err := s.match(ctx, from, lostColumns.MatchString(s.request.Where)); err != nil {
			return err
		}
	}
	return nil
}
