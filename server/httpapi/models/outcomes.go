package models

import (
	"context"
	"fmt"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop"
	spaces "hone/loop/space"
	"hone/server/httpapi/route"
)

// OutcomesRequest selects outcomes of a model version.
type OutcomesRequest struct {
	route.ModelPath
	Space   string `query:"space" required:"true" doc:"The space that the outcomes belong to" example:"shapes"`
	Task    string `query:"task" doc:"Only outcomes of this task"`
	EvalSet string `query:"eval_set" doc:"Only outcomes on this evaluation set, NAME or NAME@VERSION"`
}

func (c *routes) registerOutcomes(to huma.API) {
	route.Add(to, c, c.summariseOutcomes,
		route.Get("/v1/models/{line}/{version}/outcomes", "summarise-outcomes",
			"Summarise a model version's outcomes", "Models", api.RoleViewer))
}

func (c *routes) summariseOutcomes(ctx context.Context, in *OutcomesRequest) (out api.OutcomeSummary, err error) {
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
		if model, _ := s.Model(in.Line, in.Version); model.Sealed {
			partial = modelResponse(in.Line, &model).Partial
		}
	})

	if err != nil {
		return out, err
	}
	out, err = Summarise(ctx, c.Queries, space, in, sequence)
	out.Partial = partial
	return out, err
}

// describeFilters describes the selection's filters, if any.
func (in *OutcomesRequest) describeFilters() string {
	return humanize.Optional(" for task %s", in.Task) + humanize.Optional(" on %s", in.EvalSet)
}

// Summarise counts the selected outcomes, as of sequence atLeast or later.
func Summarise(
	ctx context.Context, view route.Queries, space *loop.Space, in *OutcomesRequest, atLeast uint64,
) (api.OutcomeSummary, error) {
	schema, err := api.Schema(ctx, view.Query, space.Name, atLeast)
	if err != nil {
		return api.OutcomeSummary{}, err
	}

	onEvalSet := api.OnEvalSet("eval_set", api.SQLText(in.EvalSet))
	selected := queries.Text("selected", schema, in.Line, in.Version, in.Task, in.EvalSet, onEvalSet)
	factors := lists.Map(space.Factors, factorSummary)
	metrics := lists.Map(space.Metrics(), metricSummary)
	query := queries.Text("summary", selected, humanize.List(factors), humanize.List(metrics))
	table, err := view.Query(ctx, query, atLeast)
	if err != nil {
		return api.OutcomeSummary{}, err
	}
	rows, err := sqlfile.Decode[api.OutcomeSummary](table.Columns, table.Rows)
	if err != nil {
		return api.OutcomeSummary{}, err
	}

	out := rows[0]
	out.Model = in.Line + "@" + in.Version
	out.Sequence = table.Sequence
	if out.Rows == 0 {
		return out, loop.NotFound("model", "%s has no outcomes in space %q%s",
			out.Model, space.Name, in.describeFilters())
	}

	out.Sets, err = route.Select[api.SetSummary](ctx, view, queries.Text("sets", selected), atLeast)
	return out, err
}

// factorSummary returns the SQL expression that summarises a factor. A numeric value outside the factor's range has no
// level; below and above are the conditions for such values.
func factorSummary(f loop.Factor) string {
	level := api.LevelColumn(&f)
	below := "false"
	above := "false"
	if f.Kind == spaces.Numeric {
		valueWithoutLevel := level + " IS NULL AND " + api.SQLName(f.Name)
		low, high := spaces.Extent(&f)
		below = fmt.Sprintf("%s < %v", valueWithoutLevel, low)
		above = fmt.Sprintf("%s > %v", valueWithoutLevel, high)
	}
	return queries.Text("factorSummary", f.Name, level, spaces.AbsentName, below, above)
}

// metricSummary returns the SQL expression that summarises a metric.
func metricSummary(m spaces.Metric) string {
	column := api.SQLName(m.Name)
	return queries.Text("metricSummary", m.Name, m.Unit, column, api.Fails(&m, column))
}
