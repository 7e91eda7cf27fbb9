//go:build duckdb_arrow && cgo

package analytics

import (
	"context"
	"database/sql"

	"hone/loop"
)

// made adds the generation statistics of the query's rounds, as of the snapshot: committed samples, attempts that gates
// rejected, and indices that have only rejected attempts. All rounds before the one being decided are terminal, so
// those indices were abandoned.
func (r *evidenceReader) made(ctx context.Context, q *loop.EvidenceQuery) error {
	if q.Campaign == "" {
		return nil
	}
	type place struct {
		split            string
		round, component int
	}
	slice := make(map[place]loop.Slice, len(q.Sliced))
	for _, s := range q.Sliced {
		slice[place{s.Domain.String(), s.Round, s.Component}] = s.Slice
	}
	const own = ` WHERE campaign = $1 AND round BETWEEN $2 AND $3`
	err := eachRow(ctx, r.conn, `SELECT split, round, component, sum(accepted)::BIGINT AS a, sum(rejected)::BIGINT AS r, sum(abandoned)::BIGINT, sum(micros)::BIGINT
FROM (
	SELECT split, round, component, if(kind = 'samples', n, 0) AS accepted, if(kind = 'samples', 0, n) AS rejected, 0 AS abandoned, if(kind = 'samples', micros, 0) AS micros
	FROM _tallies`+own+` AND space = $4
	UNION ALL SELECT split, round, component, 0, 0, count(DISTINCT "index"), 0 FROM (FROM `+r.layout.table("verdicts")+own+`) v
	ANTI JOIN (FROM `+r.layout.table("samples")+own+`) s USING (split, round, component, "index") GROUP BY ALL
) GROUP BY split, round, component HAVING a + r > 0`, []any{q.Campaign, q.FirstRound, q.LastRound, r.layout.space}, func(rows *sql.Rows) error {
		var p place
		var m loop.Made
		if err := rows.Scan(&p.split, &p.round, &p.component, &m.Accepted, &m.Rejected, &m.Abandoned, &m.Millis); err != nil {
			return err
		}
		if m.Slice = slice[p]; !q.Timed {
			m.Millis = 0
		}
		r.evidence.AddMade(m)
		return nil
	})
	for i := range r.evidence.Made {
		m := &r.evidence.Made[i]
		m.Millis = (m.Millis + 500) / 1000
	}
	return err
}
