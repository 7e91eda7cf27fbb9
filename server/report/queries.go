package report

import (
	"cmp"
	"context"
	"embed"
	"fmt"
	"slices"
	"strings"

	"hone/api"
	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop"
)

var (
	//go:embed *.sql
	sqlFiles embed.FS
	queries  = sqlfile.MustParse(sqlFiles)
)

// querier runs a report's SQL queries through the public API.
type querier struct {
	client *api.Client // nil in a [Source], which reads no samples
	runSQL Query
	arm    *arm
}

// queryRows runs a query, and decodes its rows by column name.
func queryRows[T any](ctx context.Context, q *querier, query string) ([]T, error) {
	table, err := q.runSQL(ctx, query, q.arm.Sequence)
	if err != nil {
		return nil, err
	}
	if table.Truncated {
		return nil, fmt.Errorf("the server truncated a query result to %d rows, but the report needs all of them",
			len(table.Rows))
	}
	return sqlfile.Decode[T](table.Columns, table.Rows)
}

// sampleRow is a row of the queries that choose samples. Each query sets the fields that its caller needs.
type sampleRow struct {
	Digest       loop.Digest
	Worker       string
	Slice, Round int
	Weight       float64
}

// budget queries the sample allocation of the latest rounds. The base (the samples drawn from the whole space) counts
// as one part, even if quota_by splits it by the levels of a factor.
func (q *querier) budget(ctx context.Context) ([]RoundBudget, error) {
	type part struct {
		Round int
		BudgetShare
	}
	isBaseSplit := q.arm.config.QuotaBy != ""
	query := queries.Text("budget", q.arm.Name, q.arm.Round-maxRounds, isBaseSplit, q.arm.space.Describe(nil))
	parts, err := queryRows[part](ctx, q, query)

	out := []RoundBudget{}
	for _, p := range parts {
		if len(out) == 0 || out[len(out)-1].Round != p.Round {
			out = append(out, RoundBudget{Round: p.Round})
		}
		b := &out[len(out)-1]
		b.Samples += p.Samples
		b.Parts = append(b.Parts, p.BudgetShare)
	}
	return out, err
}

// holds queries the holds placed on the campaign's workers between its first decision and its last sample. A held
// worker is cordoned: it gets no work.
func (q *querier) holds(ctx context.Context) ([]HeldWorker, error) {
	return queryRows[HeldWorker](ctx, q, queries.Text("holds", q.arm.schema, q.arm.Name, maxRows))
}

// gates queries the pass rates by gate, by worker and by slice.
func (q *querier) gates(ctx context.Context, n *Numbers, boosts []SliceAccuracy) error {
	// One query has all groupings. A row's Slice is an index into boosts, or byWorker for a worker's total.
	const byWorker = -1
	parts := []string{queries.Text("attempts", q.arm.schema, q.arm.Name, byWorker, true)}
	for i, b := range boosts {
		parts = append(parts, queries.Text("attempts", q.arm.schema, q.arm.Name, i, api.InSlice(q.arm.space, b.slice)))
	}

	type attempts struct {
		Slice            int
		Name             string
		Passed, Rejected int64
	}
	rows, err := queryRows[attempts](ctx, q, queries.Text("ranked_attempts", sqlfile.UnionAll(parts)))
	if err != nil {
		return err
	}

	n.Workers = []PassRate{}
	n.Slices = lists.Map(boosts, func(b SliceAccuracy) PassRate { return PassRate{Name: b.Name} })
	for _, row := range rows {
		if row.Slice == byWorker {
			n.Workers = append(n.Workers, passRate(row.Name, row.Passed, row.Rejected))
		} else {
			n.Slices[row.Slice] = passRate(boosts[row.Slice].Name, row.Passed, row.Rejected)
		}
	}

	n.Gates, err = q.byGate(ctx, nil)
	return err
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
func (q *querier) byGate(ctx context.Context, slice loop.Slice) ([]PassRate, error) {
	type gateRow struct {
		Gate     *string // nil for the samples that passed, and empty for failures of the generator
		Reason   string
		Attempts int64
	}
	query := queries.Text("attempts_by_gate", q.arm.schema, q.arm.Name, api.InSlice(q.arm.space, slice))
	rows, err := queryRows[gateRow](ctx, q, query)
	if err != nil {
		return nil, err
	}

	attempts := lists.SumOf(rows, func(row gateRow) int64 { return row.Attempts })
	out := []PassRate{}
	for _, row := range rows {
		if row.Gate != nil {
			rate := passRate(*row.Gate, attempts-row.Attempts, row.Attempts)
			rate.Reason = row.Reason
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
func (q *querier) cost(ctx context.Context, price *loop.Price) (Cost, error) {
	type costRow struct {
		CostShare
		IsSlice                bool // otherwise the row is a round's total, and Name is its number
		Millis, TrainingMillis float64
	}
	rows, err := queryRows[costRow](ctx, q, queries.Text("cost", q.arm.schema, q.arm.Name))
	if err != nil {
		return Cost{}, err
	}

	out := Cost{Price: price.GPUHour, Currency: price.Currency, ByRound: []CostShare{}, BySlice: []CostShare{}}
	for _, row := range rows {
		c := row.CostShare
		c.Seconds = row.Millis / 1000
		c.Money = price.Of(1000 * c.Seconds)

		if row.IsSlice {
			if len(out.BySlice) < maxRows {
				out.BySlice = append(out.BySlice, c)
			}
			continue
		}
		out.Seconds += c.Seconds
		out.Training += row.TrainingMillis / 1000
		out.ByRound = append(out.ByRound, c)
	}
	out.Money = price.Of(1000 * out.Seconds)
	slices.SortFunc(out.ByRound, func(a, b CostShare) int {
		return cmp.Or(cmp.Compare(len(a.Name), len(b.Name)), strings.Compare(a.Name, b.Name)) // numeric order
	})
	return out, nil
}
