package deletions

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/invalid"
	"hone/loop"
	"hone/server/httpapi/route"
)

// lostColumns matches the columns whose values are gone with the row of a withdrawn sample.
var lostColumns = regexp.MustCompile(
	`(?i)\b(seed|importance_weight|worker|generator|committed_at|pack|offset|length|millis|scores|gates|judge)\b`)

// maxWithdrawnPerQuery bounds the withdrawn samples in the text of one query.
const maxWithdrawnPerQuery = 5000

// attempts returns a subquery for the committed and the rejected samples of the request's space.
func (s *traceSearch) attempts(ctx context.Context) (string, error) {
	schema, err := s.schemaOf(ctx, s.request.Space, s.Node.Sequence())
	return fmt.Sprintf("(FROM %[1]s.samples UNION ALL BY NAME FROM %[1]s.verdicts)", api.SQLName(schema)), err
}

// matchingDigests returns the digests that the request's condition selects, among committed, rejected and withdrawn
// samples.
func (s *traceSearch) matchingDigests(ctx context.Context) ([]loop.Digest, error) {
	if err := checkCondition(s.request.Where); err != nil {
		return nil, err
	}

	// First the samples that have a row: the committed and the rejected ones.
	attempts, err := s.attempts(ctx)
	if err == nil {
		err = s.match(ctx, attempts, false)
	}

	// Then those that were withdrawn after a version published them, which only its manifest knows.
	var published []occurrence
	for _, v := range s.versions() {
		// The samples of a mixture are in its sources too.
		if err == nil && v.Campaign != "" && v.Revoked() > v.Erased() {
			var found []occurrence
			found, err = s.withdrawnFrom(ctx, &v)
			published = append(published, slices.DeleteFunc(found, func(o occurrence) bool {
				return v.ErasureOf(o.row) != nil
			})...)
		}
	}

	if err == nil {
		err = s.matchWithdrawn(ctx, attempts, published)
	}

	// Unused samples are those in packs that nothing refers to. The purge after any erasure removes all of them anyway,
	// so they matter only if nothing else matches.
	if err == nil && len(s.wanted) == 0 {
		var unused []occurrence
		unused, err = s.unusedSamples(ctx)
		if err == nil {
			err = s.matchWithdrawn(ctx, attempts, unused)
		}
	}
	return slices.Collect(maps.Keys(s.wanted)), err
}

// match adds the digests of a subquery's rows that match the condition. If strict is set, a row for which the condition
// is NULL is an error.
func (s *traceSearch) match(ctx context.Context, from string, strict bool) error {
	rows, err := s.query(ctx, s.request.Space, loop.SampleParts,
		fmt.Sprintf("SELECT DISTINCT digest, _match FROM (SELECT digest, %%[2]s::BOOLEAN AS _match FROM %s samples) WHERE digest IS NOT NULL AND coalesce(_match, %t)",
			strings.ReplaceAll(from, "%", "%%"), strict), s.request.Where)
	for _, row := range rows {
		digest, err := loop.ParseDigest(route.CellText(row[0]))
		if err != nil {
			return err
		}

		s.wanted[digest] = true
		if row[1] == nil {
			column := lostColumns.FindString(s.request.Where)
			return invalid.Errorf("where",
				"the withdrawn sample %s may match, but its %s is no longer known; nothing was erased", digest,
				column).
				WithRemedy("select by campaign, round or factors; or add AND %s IS NOT NULL to leave out withdrawn samples",
					api.SQLName(column))
		}
	}

	return err
}

// matchWithdrawn is like match for samples without a row. It derives their columns from their names (I4).
func (s *traceSearch) matchWithdrawn(ctx context.Context, attempts string, all []occurrence) error {
	// Build a row for each sample of the space, with the columns that follow from its name.
	rows := map[string]map[string]any{}
	samplers := map[component]*loop.Sampler{}
	for _, o := range all {
		var d loop.Definition
		s.Node.View(func(current *state.State) { d, _ = current.Definition(o.campaign, o.name.Round) })
		if d.Space.Name != s.request.Space {
			continue
		}

		round := component{o.campaign, loop.Name{Round: o.name.Round}}
		err := error(nil)
		if samplers[round] == nil {
			samplers[round], err = loop.NewSampler(&d.Space, &d.Round)
			if err != nil {
				return err
			}
		}

		scenario, err := samplers[round].Scenario(o.name.Domain, o.name.Component, o.name.Index)
		if err != nil {
			return err
		}

		described := api.Describe(&d.Space, scenario)
		row := map[string]any{
			"digest":    o.digest,
			"campaign":  o.campaign,
			"round":     o.name.Round,
			"split":     o.name.Domain.String(),
			"component": o.name.Component,
			"index":     o.name.Index,
			"attempt":   o.name.Attempt,
		}
		maps.Copy(row, described.Scenario)
		for name, level := range described.Levels {
			row[name+"__level"] = level
		}

		for name, level := range described.Labels {
			row[name] = level
		}
		rows[o.campaign+o.name.Key()+o.digest.String()] = row
	}

	if len(rows) == 0 {
		return nil
	}

	// Pass the rows to the query as JSON, in chunks. They get the tables' own types, which keep the order of ordinal
	// levels. If the condition names a lost column, the match is strict.
	types, err := s.Queries.Query(ctx,
		"SELECT json_array(json_group_object(column_name, column_type))::VARCHAR FROM (DESCRIBE FROM "+attempts+")",
		s.Node.Sequence())
	for chunk := range slices.Chunk(slices.Collect(maps.Values(rows)), maxWithdrawnPerQuery) {
		var list []byte
		if err == nil {
			list, err = json.Marshal(chunk)
		}
		if err == nil {
			err = s.match(ctx, fmt.Sprintf("(SELECT unnest(r) FROM (SELECT unnest(from_json(%s, %s)) AS r))",
				api.SQLText(string(list)), api.SQLText(route.CellText(types.Rows[0][0]))),
				lostColumns.MatchString(s.request.Where))
		}
	}

	return err
}
