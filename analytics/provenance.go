package analytics

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"math"

	"hone/internal/sqlfile"
	"hone/loop"
	loopsample "hone/loop/sample"
)

// selectionQuery returns a query for a selection's samples, and its arguments.
func selectionQuery(l *layout, s *loop.Selection) (query string, args []any) {
	query = queries.Text("selected_samples", l.builtinName("gates"), l.schema)
	return query, []any{s.Campaign, s.Domain.String(), s.FirstRound, s.LastRound}
}

// MadeRuns returns, in order, the runs of a selection's committed samples that share generator and gate versions. If
// all samples share them, as is usual, there is one run, with round 0.
func (v *View) MadeRuns(ctx context.Context, s loop.Selection) (runs []loop.MadeRun, err error) {
	_, err = v.readSpace(ctx, s.Space, s.AtLeast, func(ctx context.Context, conn *sql.Conn, l *layout) error {
		selected, args := selectionQuery(l, &s)
		query := queries.Text("distinct_versions", int64(math.MaxInt64), selected)
		runs, err = sqlfile.Scan[loop.MadeRun](conn.QueryContext(ctx, query, args...))
		if len(runs) > 1 {
			runs, err = sqlfile.Scan[loop.MadeRun](conn.QueryContext(ctx, queries.Text("made_runs", selected), args...))
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("provenance: %w", err)
	}
	return runs, nil
}

// SharedSamples finds train/evaluation leakage. It calls each with the samples of a selection whose digest or content
// also occurs in the other split of the space. It calls begin first, and again if the read is retried.
func (v *View) SharedSamples(ctx context.Context, s loop.Selection, begin func(), each func(loop.SharedSample)) error {
	_, err := v.readSpace(ctx, s.Space, s.AtLeast, func(ctx context.Context, conn *sql.Conn, l *layout) error {
		selected, args := selectionQuery(l, &s)
		query := queries.Text("shared_samples", selected, loop.EvaluationSet(""), l.schema)

		begin()
		return eachRow(ctx, conn, query, append(args, s.Domain == loopsample.Train), func(rows *sql.Rows) error {
			var sample loop.SharedSample
			if err := rows.Scan(&sample.Place.Round, &sample.Place.Component,
				&sample.Place.Index, &sample.With); err != nil {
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

// settingsRulesType is the SQL type of a campaign's settings_for. A NULL split means both, and levels is as in the
// table components.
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

		rows[i] = map[string]any{"split": nil, "levels": levels, "settings": r.Settings}
		if r.Split != "" {
			rows[i]["split"] = r.Split
		}
	}

	return json.Marshal(rows)
}
