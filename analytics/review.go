package analytics

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"slices"

	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop"
)

var reviewsTable = sqlTable{
	name:    "reviews",
	comment: "Reviewers' judgements on samples. A sample has a second row if its acceptance was overruled.",
	columns: []sqlColumn{
		campaignColumn,
		varcharColumn("sample", "The sample's name, as hone review lists it."),
		varcharColumn("digest", "The digest of the sample's bytes."),
		roundColumn,
		splitNameColumn,
		componentColumn,
		ubigintColumn("index", "The sample's index in its component."),
		integerColumn("attempt", "The attempt that was reviewed, from 0."),
		varcharColumn("verdict",
			"accept, reject or wrong_label. The last two withdrew the sample, unless a gate had rejected it."),
		varcharColumn("author", "The reviewer."),
		varcharColumn("reason", "The reviewer's reason.").nullIfEmpty(),
		textListColumn("queues",
			"Why it was queued: slice, tilt, uncalibrated, suspected_label or rejected. Empty if the reviewer chose it.").
			emptyIfNull(),
		varcharColumn("rejected_by", "The gate that had rejected it; NULL for a committed sample.").
			nullIfEmpty(),
		booleanColumn("calibrates", "Whether its scores are passed to the gates for calibration."),
		booleanColumn("overruled", "Whether a later judgement replaced this one."),
		timestampColumn("reviewed_at", "When the judgement was recorded."),
	},
}

// ReviewRows returns the rows from which a campaign's review queue is derived, from one snapshot (C32). The score
// of each flag must be GATE.review or GATE.suspected_label.
//
// The review queue lists the samples that a person should look at. A gate flags a sample by giving it such a score with
// the value 1. Of each stratum's flagged samples, only the first PerStratum by round and index are queued. The rows
// come from three queries; q.Only asks about the samples that q.Places names, and so lets the last two read less:
//
//	query            without Only                     with Only
//	named samples    all                              all
//	flagged samples  if the campaign has any flag     if a named sample has the flag; up to the last named one
//	kept rejections  all, if q.Rejected               the named ones, if q.Rejected
func (v *View) ReviewRows(ctx context.Context, q loop.ReviewQuery) (found []loop.ReviewRow, err error) {
	_, err = v.readSpace(ctx, q.Space, q.AtLeast, func(ctx context.Context, conn *sql.Conn, l *layout) error {
		// read appends a query's rows to found. flag is the index in q.Flags that selected them, or noFlag.
		const noFlag = -1
		read := func(flag int, query string, args ...any) error {
			rows, err := sqlfile.Scan[reviewRow](conn.QueryContext(ctx, query, args...))
			for _, row := range rows {
				row.Flag = flag
				if err := row.complete(); err != nil {
					return err
				}
				found = append(found, row.ReviewRow)
			}
			return err
		}
		gates := l.builtinName("gates")
		columns := queries.Text("review_columns", gates)

		// First, the named samples. No later sample can change whether one of them is among the first of its stratum,
		// so with q.Only, rankFilter excludes the later ones from the second query.
		joinNamedSQL := ""
		rankFilter := ""
		if len(q.Places) > 0 {
			last := slices.MaxFunc(q.Places, func(a, b loop.Name) int {
				return cmp.Or(cmp.Compare(a.Round, b.Round), cmp.Compare(a.Index, b.Index))
			})
			places := lists.Map(q.Places, func(n loop.Name) string {
				return valuesRow(n.Round, n.Domain.String(), n.Component, n.Index)
			})
			joinNamedSQL = queries.Text("place_join", sqlList(places))
			if q.Only { // the first condition lets DuckDB skip row groups
				rankFilter = fmt.Sprintf(` AND round <= %d AND (round < %[1]d OR "index" <= %d)`,
					last.Round, last.Index)
			}
			if err := read(noFlag,
				queries.Text("named_samples", columns, l.schema, joinNamedSQL), q.Campaign); err != nil {
				return err
			}
		}

		// Second, the samples that gates have flagged. Skip the scan if the tallies show no flag in the campaign or,
		// with q.Only, if no named sample has the flag.
		namedRows := found
		campaignHasFlags := false
		if len(q.Flags) > 0 && !q.Only {
			err := conn.QueryRowContext(ctx, queries.Text("has_flags"), q.Campaign).Scan(&campaignHasFlags)
			if err != nil {
				return err
			}
		}

		for i, f := range q.Flags {
			hasFlag := func(r loop.ReviewRow) bool {
				return slices.Contains(r.Scores, loop.Score{Name: f.Score, Value: 1})
			}
			shouldScan := campaignHasFlags || (q.Only && slices.ContainsFunc(namedRows, hasFlag))
			if !shouldScan {
				continue
			}

			// A stratum is a combination of levels of the factors in f.By. The query limits the samples per stratum.
			strata, err := l.strataSQL(f.By)
			if err != nil {
				return err
			}

			jsonKey, err := json.Marshal(f.Score) // a sample's scores are stored as JSON
			if err != nil {
				return err
			}

			query := queries.Text("flagged_samples",
				columns, l.schema, strata, rankFilter, gates, f.PerStratum, f.Total)
			if err := read(i, query, q.Campaign, string(jsonKey), f.Gate); err != nil {
				return err
			}
		}

		// Third, the rejected attempts whose bytes were kept.
		if !q.Rejected {
			return nil
		}
		if !q.Only {
			joinNamedSQL = "" // all of them, not only the named ones
		}
		columns = queries.Text("review_columns", "_gates")
		return read(noFlag, queries.Text("kept_rejections", columns, l.schema, joinNamedSQL), q.Campaign)
	})
	if err != nil {
		return nil, fmt.Errorf("read the review queue: %w", err)
	}
	return found, nil
}

// strataSQL returns the list of expressions that partitions samples by their levels of some factors.
func (l *layout) strataSQL(factors []string) (string, error) {
	columns := []string{"true"} // without factors, all samples are one stratum
	for _, factor := range factors {
		c := l.storageColumn(factor)
		if c == nil {
			return "", loop.NotFound("by", "%q is not a factor of space %q", factor, l.space)
		}
		columns = append(columns, ident(c.levelColumn()))
	}
	return sqlList(columns), nil
}

// MayBeFlagged returns the names of the campaigns, of all spaces, whose gates may have flagged samples for review.
func (v *View) MayBeFlagged(ctx context.Context, atLeast uint64) (campaigns []string, err error) {
	_, err = v.read(ctx, atLeast, func(ctx context.Context, conn *sql.Conn, _ map[string]*layout) error {
		campaigns, err = sqlfile.Scan[string](conn.QueryContext(ctx, queries.Text("campaigns_with_flags")))
		return err
	})
	return campaigns, err
}

// reviewRow has the columns of the queries for ReviewRows.
type reviewRow struct {
	loop.ReviewRow
	loop.Name
	loop.Address
	ScoresJSON []byte
}

// complete sets the fields of ReviewRow that are not single columns.
func (r *reviewRow) complete() error {
	r.ReviewRow.Name = r.Name
	r.ReviewRow.Address = r.Address

	var scores map[string]float64
	err := json.Unmarshal(r.ScoresJSON, &scores)
	for _, name := range lists.SortedKeys(scores) {
		r.Scores = append(r.Scores, loop.Score{Name: name, Value: scores[name]})
	}
	return err
}
