package report

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"hone/api"
	"hone/internal/lists"
	"hone/loop"
)

// queries runs a report's SQL queries through the public API.
type queries struct {
	client *api.Client // nil in a [Source], which reads no samples
	runSQL Query
	arm    *arm
}

// row is one row of a query result. A missing cell, or one of another type, reads as 0 or "".
type row []any

func (r row) text(i int) string {
	if i >= len(r) || r[i] == nil {
		return ""
	}
	return fmt.Sprint(r[i])
}

func (r row) number(i int) float64 {
	x, err := strconv.ParseFloat(r.text(i), 64)
	if err != nil || math.IsInf(x, 0) || math.IsNaN(x) {
		return 0
	}
	return x
}

func (r row) integer(i int) int64 {
	n, _ := strconv.ParseInt(r.text(i), 10, 64)
	return n
}

func (q *queries) query(ctx context.Context, query string, args ...any) ([]row, error) {
	if len(args) > 0 {
		query = fmt.Sprintf(query, args...)
	}
	table, err := q.runSQL(ctx, query, q.arm.Sequence)
	if err == nil && table.Truncated {
		err = fmt.Errorf("the server truncated a query result to %d rows, but the report needs all of them",
			len(table.Rows))
	}
	return lists.Map(table.Rows, func(cells []any) row { return cells }), err
}

// budget queries the sample allocation of the latest rounds. The base counts as one part, even if quota_by splits it.
func (q *queries) budget(ctx context.Context) ([]RoundBudget, error) {
	name := "slice"
	if q.arm.config.QuotaBy != "" {
		name = "CASE WHEN sentence IS NULL THEN " + api.SQLText(q.arm.space.Describe(nil)) + " ELSE slice END"
	}

	table, err := q.query(ctx,
		`SELECT round, %s AS part, sum(quota)::BIGINT AS samples, sum(share), any_value(sentence) AS why
FROM main.components WHERE campaign = %s AND split = 'train' AND round > %d GROUP BY ALL ORDER BY round, why IS NOT NULL, samples DESC, part`,
		name, api.SQLText(q.arm.Name), q.arm.Round-maxRounds)
	if err != nil {
		return nil, err
	}

	out := []RoundBudget{}
	for _, r := range table {
		round := int(r.integer(0))
		if len(out) == 0 || out[len(out)-1].Round != round {
			out = append(out, RoundBudget{Round: round})
		}

		b := &out[len(out)-1]
		b.Samples += r.integer(2)
		b.Parts = append(b.Parts, BudgetShare{
			Name:     r.text(1),
			Samples:  r.integer(2),
			Share:    r.number(3),
			Sentence: r.text(4),
		})
	}

	return out, nil
}

// holds queries the holds placed on the campaign's workers between its first decision and its last sample.
func (q *queries) holds(ctx context.Context) ([]HeldWorker, error) {
	campaign := api.SQLText(q.arm.Name)
	table, err := q.query(ctx,
		`WITH w AS (SELECT worker, committed_at AS last FROM %[1]s WHERE campaign = %[3]s UNION ALL SELECT worker, judged_at FROM %[2]s WHERE campaign = %[3]s)
SELECT worker, held_at, until, concat_ws(': ', author, nullif(reason, '')), (SELECT count(*) FROM doubtful d WHERE d.campaign = %[3]s AND d.worker = h.worker AND d.held_at = h.held_at)
FROM holds h WHERE worker IN (SELECT worker FROM w) AND held_at >= (SELECT min(decided_at) FROM main.rounds WHERE campaign = %[3]s) AND held_at <= (SELECT max(last) + INTERVAL 1 MINUTE FROM w)
ORDER BY held_at, worker LIMIT %[4]d`, q.arm.table("samples"), q.arm.table("verdicts"), campaign, maxRows)
	if err != nil {
		return nil, err
	}

	return lists.Map(table, func(r row) HeldWorker {
		return HeldWorker{
			Worker:   r.text(0),
			Since:    r.text(1),
			Until:    r.text(2),
			Why:      r.text(3),
			Doubtful: r.integer(4),
		}
	}), nil
}

// gates queries the pass rates by gate, by worker and by slice. The table samples has the attempts that passed, and the
// table verdicts those that were rejected.
func (q *queries) gates(ctx context.Context, n *Numbers, boosts []SliceAccuracy) error {
	// Each row is a kind, a name and a count. The kind is the table for a count by worker, and "TABLE in" for a count
	// by slice, whose name is its index in boosts.
	var subqueries []string
	addCount := func(kind, name, table, condition string) {
		subqueries = append(subqueries,
			fmt.Sprintf("SELECT %s, %s::VARCHAR, count(*) FROM %s WHERE campaign = %s AND %s GROUP BY ALL",
				api.SQLText(kind), name, q.arm.table(table), api.SQLText(q.arm.Name), condition))
	}

	for _, table := range []string{"samples", "verdicts"} {
		addCount(table, "worker", table, "true")
		for i, b := range boosts {
			addCount(table+" in", api.SQLText(strconv.Itoa(i)), table, api.InSlice(q.arm.space, b.slice))
		}
	}

	table, err := q.query(ctx, strings.Join(subqueries, "\nUNION ALL ")+"\nORDER BY 3 DESC, 2")
	if err != nil {
		return err
	}

	counts := map[string]map[string]int64{}
	var workers []string
	for _, r := range table {
		kind := r.text(0)
		name := r.text(1)
		if counts[kind] == nil {
			counts[kind] = map[string]int64{}
		}
		counts[kind][name] = r.integer(2)
		if (kind == "samples" || kind == "verdicts") && !slices.Contains(workers, name) {
			workers = append(workers, name)
		}
	}

	n.Gates, err = q.byGate(ctx, nil)
	if err != nil {
		return err
	}

	n.Workers = lists.Map(workers, func(w string) PassRate {
		return passRate(w, counts["samples"][w], counts["verdicts"][w])
	})
	n.Slices = []PassRate{}
	for i, b := range boosts {
		key := strconv.Itoa(i)
		n.Slices = append(n.Slices, passRate(b.Name, counts["samples in"][key], counts["verdicts in"][key]))
	}
	return nil
}

func passRate(name string, passed, rejected int64) PassRate {
	return PassRate{
		Name:     name,
		Attempts: passed + rejected,
		Rejected: rejected,
		Rate:     float64(passed) / float64(max(1, passed+rejected)),
	}
}

// byGate queries the pass rate of each gate in a slice, including the gates that rejected nothing.
func (q *queries) byGate(ctx context.Context, slice loop.Slice) ([]PassRate, error) {
	// The rows count the rejections by gate. The row without a gate counts the samples that passed.
	table, err := q.query(ctx,
		`SELECT gate::VARCHAR, count(*), arg_max(reason, judged_at) FROM %[1]s WHERE campaign = %[3]s AND %[4]s GROUP BY ALL
UNION ALL SELECT NULL, count(*), NULL FROM %[2]s WHERE campaign = %[3]s AND %[4]s
ORDER BY 2 DESC, 1`,
		q.arm.table("verdicts"), q.arm.table("samples"), api.SQLText(q.arm.Name), api.InSlice(q.arm.space, slice))
	if err != nil {
		return nil, err
	}

	attempts := lists.SumOf(table, func(r row) int64 { return r.integer(1) })
	out := []PassRate{}
	for _, r := range table {
		if r[0] != nil {
			rate := passRate(r.text(0), attempts-r.integer(1), r.integer(1))
			rate.Reason = r.text(2)
			out = append(out, rate)
		}
	}

	for _, gate := range q.arm.config.Gates {
		if !slices.ContainsFunc(out, func(r PassRate) bool { return r.Name == gate }) {
			out = append(out, passRate(gate, attempts, 0))
		}
	}
	return out, nil
}

// cost queries the generation time of the committed samples.
func (q *queries) cost(ctx context.Context, price *loop.Price) (Cost, error) {
	table, err := q.query(ctx, `WITH s AS (SELECT * FROM %s WHERE campaign = %s)
SELECT 'round', round::VARCHAR, count(*), coalesce(sum(millis), 0), coalesce(sum(millis) FILTER (WHERE split = 'train'), 0) FROM s GROUP BY ALL
UNION ALL
SELECT 'slice', c.slice, count(*), coalesce(sum(s.millis), 0), 0 FROM s JOIN main.components c USING (campaign, round, split, component) WHERE split = 'train' GROUP BY ALL
ORDER BY 1, 4 DESC, 2`, q.arm.table("samples"), api.SQLText(q.arm.Name))
	if err != nil {
		return Cost{}, err
	}

	out := Cost{Price: price.GPUHour, Currency: price.Currency, ByRound: []CostShare{}, BySlice: []CostShare{}}
	for _, r := range table {
		c := CostShare{Name: r.text(1), Samples: r.integer(2), Seconds: r.number(3) / 1000}
		c.Money = price.Of(1000 * c.Seconds)
		if r.text(0) == "slice" {
			if len(out.BySlice) < maxRows {
				out.BySlice = append(out.BySlice, c)
			}
			continue
		}

		out.Seconds += c.Seconds
		out.Training += r.number(4) / 1000
		out.ByRound = append(out.ByRound, c)
	}

	out.Money = price.Of(1000 * out.Seconds)
	slices.SortFunc(out.ByRound, func(a, b CostShare) int {
		return cmp.Or(cmp.Compare(len(a.Name), len(b.Name)), strings.Compare(a.Name, b.Name)) // numeric order
	})
	return out, nil
}
