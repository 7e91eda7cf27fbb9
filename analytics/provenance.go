//go:build duckdb_arrow && cgo

package analytics

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"math"
	"strings"

	"hone/loop"
)

// selectionSQL returns the FROM and WHERE clauses for a selection's samples, and their arguments.
func selectionSQL(l *layout, s *loop.Selection) (from string, args []any) {
	return " FROM " + l.table("samples") + " WHERE campaign = ? AND split = ? AND round BETWEEN ? AND ?", []any{s.Campaign, s.Domain.String(), s.FirstRound, s.LastRound}
}

// MadeRuns returns, in order, the runs of a selection's committed samples that share generator and gate versions. If
// all samples share them, as is usual, there is one run, with round 0.
func (v *View) MadeRuns(ctx context.Context, s loop.Selection) (runs []loop.MadeRun, err error) {
	_, err = v.readSpace(ctx, s.Space, s.AtLeast, func(ctx context.Context, conn *sql.Conn, l *layout) error {
		from, args := selectionSQL(l, &s)
		versions := "coalesce(generator, '') AS _g, coalesce(" + ident(l.builtinName("gates")) + ", '') AS _v"
		// First look for two distinct pairs of versions. If there is only one, this query's row is the single run.
		if runs, err = scanRuns(ctx, conn, fmt.Sprintf("SELECT DISTINCT 0, 0, 0, %d, %s%s LIMIT 2", int64(math.MaxInt64), versions, from), args); err != nil || len(runs) < 2 {
			return err
		}
		// Find consecutive indices with the same versions (gaps and islands): within such a run, the index minus its
		// rank is constant.
		runs, err = scanRuns(ctx, conn, `SELECT round, component, min(_i), max(_i), _g, _v FROM (
			SELECT round, component, "index"::BIGINT AS _i, `+versions+`, _i - row_number() OVER (PARTITION BY round, component, _g, _v ORDER BY _i) AS run`+from+`
		) GROUP BY round, component, _g, _v, run ORDER BY 1, 2, 3`, args)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("provenance: %w", err)
	}
	return runs, nil
}

func scanRuns(ctx context.Context, conn *sql.Conn, query string, args []any) (runs []loop.MadeRun, err error) {
	err = eachRow(ctx, conn, query, args, func(rows *sql.Rows) error {
		var r loop.MadeRun
		err := rows.Scan(&r.Round, &r.Component, &r.First, &r.Last, &r.Generator, &r.Gates)
		runs = append(runs, r)
		return err
	})
	return runs, err
}

// SharedSamples finds train/evaluation leakage. It calls each with the samples of a selection whose digest or content
// also occurs in the other split of the space. It calls begin first, and again if the read is retried.
func (v *View) SharedSamples(ctx context.Context, s loop.Selection, begin func(), each func(loop.SharedSample)) error {
	_, err := v.readSpace(ctx, s.Space, s.AtLeast, func(ctx context.Context, conn *sql.Conn, l *layout) error {
		from, args := selectionSQL(l, &s)
		begin()
		// own has the selection's samples. other has those on the other side of the train/evaluation divide, named by
		// their imported version, campaign or evaluation set. The two are matched by digest, and then by content.
		return eachRow(ctx, conn, `WITH own AS NOT MATERIALIZED (SELECT round, component, "index", _digest, _content`+from+`),
other AS NOT MATERIALIZED (SELECT campaign || CASE WHEN example IS NOT NULL THEN '@' || round WHEN split = 'train' THEN '' ELSE '`+loop.EvaluationSet("")+`' END AS name, _digest, _content
	FROM `+l.table("samples")+` WHERE (split = 'train') <> ?)
SELECT round, component, "index", name FROM own JOIN (SELECT DISTINCT name, _digest FROM other SEMI JOIN own USING (_digest)) USING (_digest)
UNION SELECT round, component, "index", name FROM own JOIN (SELECT DISTINCT name, _content FROM other WHERE _content IS NOT NULL) USING (_content)`, append(args, s.Domain == loop.Train), func(rows *sql.Rows) error {
			var sample loop.SharedSample
			if err := rows.Scan(&sample.Place.Round, &sample.Place.Component, &sample.Place.Index, &sample.With); err != nil {
				return err
			}
			each(sample)
			return nil
		})
	})
	if err != nil {
		return fmt.Errorf("shared content: %w", err)
	}
	return nil
}

// settingsRulesType is the SQL type of a campaign's settings_for. A NULL split means both, and levels is as in the table
// components.
const settingsRulesType = "STRUCT(split VARCHAR, levels MAP(VARCHAR, VARCHAR[]), settings MAP(VARCHAR, VARCHAR))[]"

// settingsRules returns the rules as JSON that can be cast to settingsRulesType.
func settingsRules(rules loop.SettingsRules, space *loop.Space) ([]byte, error) {
	rows := make([]map[string]any, len(rules))
	for i, r := range rules {
		levels := map[string][]string{}
		for _, p := range r.Slice {
			f := &space.Factors[p.Factor]
			for _, l := range f.Levels[p.Level : p.Last()+1] {
				levels[f.Name] = append(levels[f.Name], l.Name)
			}
		}
		if rows[i] = map[string]any{"split": nil, "levels": levels, "settings": r.Settings}; r.Split != "" {
			rows[i]["split"] = r.Split
		}
	}
	return json.Marshal(rows)
}

// sampleSettingsSQL is the SQL equivalent of [loop.SettingsRules.Of], for a sample s of a round r.
func (l *layout) sampleSettingsSQL() string {
	// Start with the round's settings, and merge in those of each rule that matches the sample's split and levels.
	var applies strings.Builder
	for _, c := range l.columns {
		fmt.Fprintf(&applies, " AND (_rule.levels[%[1]s] IS NULL OR list_contains(_rule.levels[%[1]s], s.%[2]s::VARCHAR))", literal(c.name), ident(c.levelColumn()))
	}
	return `CASE WHEN len(r.settings_for) = 0 THEN r.settings ELSE list_reduce(list_prepend(r.settings, list_transform(
	list_filter(r.settings_for, lambda _rule: (_rule.split IS NULL OR (_rule.split = 'train') = (s.split = 'train'))` + applies.String() + `),
	lambda _rule: _rule.settings)), lambda _before, _next: map_concat(_before, _next)) END`
}
