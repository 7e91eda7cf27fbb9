package models

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/loop"
	"hone/server/httpapi/route"
)

// outcomesRequest selects outcomes of a model version.
type outcomesRequest struct {
	route.ModelPath
	Space   string `query:"space" required:"true" doc:"The space that the outcomes belong to" example:"shapes"`
	Task    string `query:"task" doc:"Only outcomes of this task"`
	EvalSet string `query:"eval_set" doc:"Only outcomes on this evaluation set, NAME or NAME@VERSION"`
}

func (c *routes) registerOutcomes(to huma.API) {
	route.Add(to, c, c.summariseOutcomes, route.Get("/v1/models/{line}/{version}/outcomes", "summarise-outcomes",
		"Summarise a model version's outcomes", "Models", api.RoleViewer))
}

func (c *routes) summariseOutcomes(ctx context.Context, in *outcomesRequest) (out api.OutcomeSummary, err error) {
	var space *loop.Space
	var sequence uint64
	partial := ""
	c.View(ctx, func(s *state.State) {
		v, ok := s.Space(in.Space, 0)
		if !ok {
			err = route.MissingName("space", in.Space, s.Spaces(), func(v state.SpaceVersion) string {
				return v.Space.Name
			})
			return
		}

		space = v.Space
		sequence = s.Sequence()
		if line, ok := s.ModelLine(in.Line); ok {
			i := slices.IndexFunc(line.Sealed, func(v state.ModelVersion) bool { return v.Version == in.Version })
			if i >= 0 {
				partial = modelResponse(in.Line, &line.Sealed[i]).Partial
			}
		}
	})

	if err != nil {
		return out, err
	}
	out, err = summarise(ctx, c.Queries, space, in, sequence)
	out.Partial = partial
	return out, err
}

// condition returns the selection as an SQL condition.
func (s *outcomesRequest) condition() string {
	all := []string{"model_line = " + api.SQLText(s.Line), "model_version = " + api.SQLText(s.Version)}
	if s.Task != "" {
		all = append(all, "_task = "+api.SQLText(s.Task))
	}
	if s.EvalSet != "" {
		all = append(all, api.OnEvalSet("eval_set", api.SQLText(s.EvalSet)))
	}
	return strings.Join(all, " AND ")
}

// describeFilters describes the selection's filters, if any.
func (s *outcomesRequest) describeFilters() (text string) {
	if s.Task != "" {
		text += " for task " + s.Task
	}
	if s.EvalSet != "" {
		text += " on " + s.EvalSet
	}
	return text
}

// summarise counts the selected outcomes, as of sequence atLeast or later.
func summarise(
	ctx context.Context, queries route.Queries, space *loop.Space, s *outcomesRequest, atLeast uint64,
) (api.OutcomeSummary, error) {
	schema, err := api.Schema(ctx, queries.Query, space.Name, atLeast)
	if err != nil {
		return api.OutcomeSummary{}, err
	}

	from := " FROM " + api.SQLName(schema) + ".outcomes WHERE " + s.condition()
	table, err := queries.Query(ctx, "SELECT "+humanize.List(countColumns(space))+from, atLeast)
	if err != nil {
		return api.OutcomeSummary{}, err
	}

	out, err := readSummary(space, &table)
	if err != nil {
		return api.OutcomeSummary{}, err
	}

	out.Model = s.Line + "@" + s.Version
	if out.Rows == 0 {
		return api.OutcomeSummary{}, loop.NotFound("model", "%s has no outcomes in space %q%s",
			out.Model, space.Name, s.describeFilters())
	}

	sets, err := queries.Query(ctx,
		"SELECT coalesce(_task, ''), coalesce(eval_set, ''), count(*), count(*) FILTER (NOT correct), count(correct)"+
			from+" GROUP BY ALL ORDER BY ALL", atLeast)
	if err != nil {
		return api.OutcomeSummary{}, err
	}

	for _, row := range sets.Rows {
		cells := cells{remaining: row[2:]}
		set := api.SetSummary{
			Task:     fmt.Sprint(row[0]),
			EvalSet:  fmt.Sprint(row[1]),
			Rows:     cells.count(),
			Failures: cells.count(),
		}
		set.Rate = rate(set.Failures, cells.count())
		if cells.err != nil {
			return api.OutcomeSummary{}, cells.err
		}
		out.Sets = append(out.Sets, set)
	}

	return out, nil
}

// countColumns returns the columns of a single-row summary query: the counts of outcomes, failures, URIs and outcomes
// with correct, then twelve numbers per factor, then three per metric.
func countColumns(space *loop.Space) []string {
	failures := func(where string) string {
		return "count(*) FILTER (NOT correct AND " + where + "), count(correct) FILTER (" + where + ")"
	}
	columns := []string{"count(*)", "count(*) FILTER (NOT correct)", "count(uri)", "count(correct)"}
	for i := range space.Factors {
		// A factor's numbers are: the rows with a level, and those of them in which it is absent; the failures and the
		// judged rows where it is present, and where it is unknown; the rows, failures and judged rows below a numeric
		// range, and above it.
		label := api.LevelColumn(&space.Factors[i])
		absent := label + " = " + api.SQLText(loop.AbsentName)
		columns = append(columns, "count("+label+")", "count(*) FILTER ("+absent+")",
			failures("NOT ("+absent+")"), failures(label+" IS NULL"))

		sides := []string{"false", "false"}
		if f := &space.Factors[i]; f.Kind == loop.Numeric {
			value := label + " IS NULL AND " + api.SQLName(f.Name)
			sides = []string{
				fmt.Sprintf("%s < %v", value, f.Levels[0].Low),
				fmt.Sprintf("%s > %v", value, f.Levels[len(f.Levels)-1].High),
			}
		}

		for _, side := range sides {
			columns = append(columns, "count(*) FILTER ("+side+")", failures(side))
		}
	}

	for _, m := range space.Metrics() {
		name := api.SQLName(m.Name)
		columns = append(columns, "count("+name+")", "avg("+name+")", "count(*) FILTER ("+api.Fails(&m, name)+")")
	}
	return columns
}

// readSummary parses the result of a query for [countColumns].
func readSummary(space *loop.Space, table *api.Table) (api.OutcomeSummary, error) {
	metrics := space.Metrics()
	if len(table.Rows) != 1 || len(table.Rows[0]) != 4+12*len(space.Factors)+3*len(metrics) {
		return api.OutcomeSummary{}, fmt.Errorf("the view's answer has %d rows", len(table.Rows))
	}

	c := cells{remaining: table.Rows[0]}
	out := api.OutcomeSummary{
		Rows:     c.count(),
		Failures: c.count(),
		URIs:     c.count(),
		Sequence: table.Sequence,
		Factors:  []api.FactorSummary{},
		Metrics:  []api.MetricSummary{},
		Sets:     []api.SetSummary{},
	}
	out.Rate = rate(out.Failures, c.count())

	for _, factor := range space.Factors {
		f := api.FactorSummary{Factor: factor.Name, Known: c.count(), Absent: c.count()}
		f.Unknown = out.Rows - f.Known
		f.Known -= f.Absent
		f.KnownRate = c.rate()
		f.UnknownRate = c.rate()
		f.Below = c.count()
		f.BelowRate = c.rate()
		f.Above = c.count()
		f.AboveRate = c.rate()
		out.Factors = append(out.Factors, f)
	}

	for _, m := range metrics {
		out.Metrics = append(out.Metrics, api.MetricSummary{
			Metric:   m.Name,
			Unit:     m.Unit,
			Measured: c.count(),
			Mean:     c.mean(),
			Failures: c.count(),
		})
	}
	return out, c.err
}

// cells reads the cells of a row in order, and keeps the first error.
type cells struct {
	remaining []any
	err       error
}

func (c *cells) next() json.Number {
	cell := c.remaining[0]
	c.remaining = c.remaining[1:]
	return json.Number(fmt.Sprint(cell)) // not a number for the mean of zero rows
}

func (c *cells) count() int64 {
	n, err := c.next().Int64()
	if err != nil && c.err == nil {
		c.err = fmt.Errorf("the view's answer: %w", err)
	}
	return n
}

// rate reads the failures, and the rows that they are counted among.
func (c *cells) rate() *float64 {
	failures := c.count()
	return rate(failures, c.count())
}

func (c *cells) mean() *float64 {
	x, err := c.next().Float64()
	if err != nil {
		return nil
	}
	return &x
}

func rate(failures, rows int64) *float64 {
	if rows == 0 {
		return nil
	}
	return new(float64(failures) / float64(rows))
}
