//go:build duckdb_arrow && cgo

package analytics

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	duckdb "github.com/duckdb/duckdb-go/v2"

	"hone/internal/lists"
	"hone/loop"
)

var reviewsTable = sqlTable{
	name:    "reviews",
	comment: "Reviewers' verdicts on samples. A sample has a second row if its acceptance was overruled.",
	columns: []sqlColumn{
		campaignColumn,
		varcharColumn("sample", "The sample's name, as hone review lists it."),
		varcharColumn("digest", "The digest of the sample's bytes."),
		roundColumn,
		varcharColumn("split", splitColumn.comment),
		componentColumn,
		ubigintColumn("index", "The sample's index in its component."),
		integerColumn("attempt", "The attempt that was reviewed, from 0."),
		varcharColumn("verdict",
			"accept, reject or wrong_label. The last two withdrew the sample, unless a gate had rejected it."),
		varcharColumn("author", "The reviewer."),
		varcharColumn("reason", "The reviewer's reason.").nullIfEmpty(),
		{
			name:    "queues",
			kind:    "VARCHAR[]",
			source:  "coalesce(p.queues, [])",
			comment: "Why it was queued: slice, tilt, uncalibrated, suspected_label or rejected. Empty if the reviewer chose it.",
		},
		varcharColumn("rejected_by", "The gate that had rejected it; NULL for a committed sample.").
			nullIfEmpty(),
		booleanColumn("calibrates", "Whether its scores are passed to the gates for calibration."),
		booleanColumn("overruled", "Whether a later verdict replaced this one."),
		timestampColumn("reviewed_at", "When the verdict was recorded."),
	},
}

// ReviewRows returns the rows from which a campaign's review queue is derived, from one snapshot (C32). The score
// of each flag must be GATE.review or GATE.suspected_label.
func (v *View) ReviewRows(ctx context.Context, q loop.ReviewQuery) (found []loop.ReviewRow, err error) {
	_, err = v.readSpace(ctx, q.Space, q.AtLeast, func(ctx context.Context, conn *sql.Conn, l *layout) error {
		found = nil

		// read appends a query's rows to found. flag is the index in q.Flags that selected them, or -1 for none.
		read := func(flag int, query string, args ...any) error {
			return eachRow(ctx, conn, query, args, func(rows *sql.Rows) error {
				r, err := scanReviewRow(rows, flag)
				found = append(found, r)
				return err
			})
		}

		const selectColumns = `SELECT split::VARCHAR, round, component, "index", attempt, digest, pack, "offset", _length, coalesce(scores::VARCHAR, '{}'), _reference, _row, coalesce(generator, ''), `
		gates := ident(l.builtinName("gates"))
		committed := selectColumns + `coalesce(` + gates + `, ''), '', '' FROM ` + l.table("samples") + ` s `

		// First, the committed samples that the query names. With q.Only, no later sample can affect their ranks below,
		// so rankFilter excludes those.
		placeJoin := ""
		rankFilter := ""
		if len(q.Places) > 0 {
			last := slices.MaxFunc(q.Places, func(a, b loop.Name) int {
				return cmp.Or(cmp.Compare(a.Round, b.Round), cmp.Compare(a.Index, b.Index))
			})
			placeJoin = `SEMI JOIN (VALUES ` + placeValues(q.Places) +
				`) p(r, d, c, i) ON s.round = p.r AND s.split::VARCHAR = p.d AND s.component = p.c AND s."index" = p.i `
			if q.Only { // the first condition lets DuckDB skip row groups
				rankFilter = fmt.Sprintf(` AND round <= %d AND (round < %[1]d OR "index" <= %d)`,
					last.Round, last.Index)
			}
			if err := read(-1, committed+placeJoin+`WHERE campaign = ?`, q.Campaign); err != nil {
				return err
			}
		}

		// Second, the samples that gates have flagged. Skip the scan if the tallies show no flag in the campaign or,
		// with q.Only, if no named sample has the flag.
		requestedRows := found
		flagged := q.Only
		if len(q.Flags) > 0 && !q.Only {
			if err := conn.QueryRowContext(ctx,
				`SELECT coalesce(sum(flagged), 0) > 0 FROM _tallies WHERE kind = 'samples' AND campaign = ?`,
				q.Campaign).Scan(&flagged); err != nil {
				return err
			}
		}

		for i, f := range q.Flags {
			hasFlag := func(r loop.ReviewRow) bool {
				return slices.Contains(r.Scores, loop.Score{Name: f.Score, Value: 1})
			}
			if !flagged || (q.Only && !slices.ContainsFunc(requestedRows, hasFlag)) {
				continue
			}

			strata := []string{"true"}
			for _, factor := range f.By {
				c := l.storageColumn(factor)
				if c == nil {
					return loop.NotFound("by", "%q is not a factor of space %q", factor, q.Space)
				}
				strata = append(strata, ident(c.levelColumn()))
			}

			// The text of scores is canonical, so a substring search finds a flag without parsing JSON. Only narrow
			// columns are ranked.
			name, err := json.Marshal(f.Score)
			if err != nil {
				return err
			}

			// Keep the first f.PerStratum flagged samples of each stratum, and take f.Total of them, lowest ranks
			// first.
			const order = `round, "index", split, component`
			if err := read(i,
				committed+`JOIN (SELECT _reference AS _at, _row AS _in, row_number() OVER (PARTITION BY `+
					sqlList(strata)+` ORDER BY `+order+`) AS _rank
				FROM `+l.table("samples")+` WHERE campaign = $1`+rankFilter+
					` AND (contains(scores::VARCHAR, $2 || ':1,') OR suffix(scores::VARCHAR, $2 || ':1}'))
				AND ($3 = '' OR contains(',' || `+gates+` || ',', ',' || $3 || ',')) QUALIFY _rank <= `+
					fmt.Sprint(f.PerStratum)+`) k ON s._reference = k._at AND s._row = k._in
				ORDER BY k._rank, `+order+` LIMIT `+fmt.Sprint(f.Total), q.Campaign, string(name), f.Gate); err != nil {
				return err
			}
		}

		// Third, the rejected attempts whose bytes were kept.
		if !q.Rejected {
			return nil
		}
		if !q.Only {
			placeJoin = ""
		}
		return read(-1, selectColumns+`coalesce(_gates, ''), gate, reason FROM `+l.table("verdicts")+
			` s `+placeJoin+`WHERE campaign = ? AND pack IS NOT NULL`, q.Campaign)
	})
	if err != nil {
		return nil, fmt.Errorf("read the review queue: %w", err)
	}
	return found, nil
}

// MayBeFlagged returns the names of the campaigns, of all spaces, whose gates may have flagged samples for review.
func (v *View) MayBeFlagged(ctx context.Context, atLeast uint64) ([]string, error) {
	var campaigns duckdb.Composite[[]string]
	_, err := v.read(ctx, atLeast, func(ctx context.Context, conn *sql.Conn, _ map[string]*layout) error {
		return conn.QueryRowContext(ctx,
			`SELECT coalesce(list(campaign), []) FROM (SELECT campaign FROM _tallies WHERE kind = 'samples' AND flagged <> 0
			GROUP BY ALL HAVING sum(flagged) > 0)`).Scan(&campaigns)
	})
	return campaigns.Get(), err
}

// placeValues returns SQL rows of the names' round, split, component and index.
func placeValues(names []loop.Name) string {
	rows := make([]string, len(names))
	for i, n := range names {
		rows[i] = fmt.Sprintf("(%d, '%s', %d, %d)", n.Round, n.Domain, n.Component, n.Index)
	}
	return sqlList(rows)
}

func scanReviewRow(rows *sql.Rows, flag int) (loop.ReviewRow, error) {
	r := loop.ReviewRow{Flag: flag}
	var split, digest, text string
	err := rows.Scan(&split, &r.Name.Round, &r.Name.Component, &r.Name.Index,
		&r.Name.Attempt, &digest, &r.Address.Key, &r.Address.Offset, &r.Address.Length,
		&text, &r.Reference, &r.Row, &r.Generator, &r.Gates, &r.RejectedBy, &r.Reason)
	if err != nil {
		return r, err
	}

	var scores map[string]float64
	r.Digest, err = loop.ParseDigest(digest)
	err = errors.Join(err, r.Name.Domain.UnmarshalText([]byte(split)), json.Unmarshal([]byte(text), &scores))
	for _, name := range lists.SortedKeys(scores) {
		r.Scores = append(r.Scores, loop.Score{Name: name, Value: scores[name]})
	}
	return r, err
}
