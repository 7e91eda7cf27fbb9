package report

import (
	"context"
	"html/template"
	"math"
	"slices"
	"strings"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop"
	"hone/loop/evidence"
	"hone/loop/space"
)

// ClassTable has the figures of each class on one evaluation set. The first metric is the verdict's, if the classes have
// it, and orders them from the weakest.
type ClassTable struct {
	Metrics []string
	Rows    []ClassRow
	// HasControl is set if some cell has a control's figure.
	HasControl bool
}

// ClassRow has a cell for each metric: the model's figure, or "control → model".
type ClassRow struct {
	Class string
	Cells []string
}

// shownClasses is the number of classes that a table shows until the reader asks for the others.
const shownClasses = 12

// Weakest returns the table's first rows.
func (t ClassTable) Weakest() ClassTable {
	return ClassTable{Metrics: t.Metrics, Rows: lists.Head(t.Rows, shownClasses)}
}

// Others returns the rows that Weakest omits.
func (t ClassTable) Others() ClassTable {
	return ClassTable{Metrics: t.Metrics, Rows: t.Rows[len(t.Weakest().Rows):]}
}

// HTML renders the table, or returns "" if it has no rows. All input from users is escaped.
func (t ClassTable) HTML() (template.HTML, error) {
	if len(t.Rows) == 0 {
		return "", nil
	}
	var out strings.Builder
	err := experimentLayout.ExecuteTemplate(&out, "classes", t)
	return template.HTML(out.String()), err
}

// classValues is a row of the query class_values.
type classValues struct {
	Class     string
	Metrics   []string
	Values    []float64
	Controls  []*float64
	ArePosted []bool
}

func (c classValues) cell(metric string, largest float64) string {
	i := slices.Index(c.Metrics, metric)
	if i < 0 {
		return ""
	}
	if c.ArePosted[i] { // its scale is unknown, even if it is called accuracy
		metric = "posted"
	}

	format := precisionOf(metric, largest)
	if control := c.Controls[i]; control != nil {
		return format.Value(*control) + " → " + format.Value(c.Values[i])
	}
	return format.Value(c.Values[i])
}

// Classes returns the mean figures of model versions, LINE@VERSION, beside those of their controls, if there are any.
// An empty task stands for all.
func Classes(
	ctx context.Context, source *verdicts.Source, evalSet, task string, models, controls []string,
) (table ClassTable, err error) {
	condition := api.OnEvalSet("eval_set", sqlfile.Literal(evalSet))
	if task != "" {
		condition += " AND coalesce(task, '') IN ('', " + sqlfile.Literal(task) + ")"
	}
	query := queries.Text("class_values", source.Schema, models, controls, condition)
	classes, err := verdicts.Rows[classValues](ctx, source, query)
	if err != nil || len(classes) == 0 {
		return table, err
	}

	largest := map[string]float64{} // by metric, for the precision of its column
	for _, class := range classes {
		for i, metric := range class.Metrics {
			largest[metric] = max(largest[metric], math.Abs(class.Values[i]))
			table.HasControl = table.HasControl || class.Controls[i] != nil
			table.Metrics = lists.AppendUnique(table.Metrics, metric)
		}
	}
	if task := space.VerdictTask(source.Space); task != nil {
		i := max(0, slices.Index(table.Metrics, task.Verdict.Metric))
		table.Metrics[0], table.Metrics[i] = table.Metrics[i], table.Metrics[0]
	}

	sortWeakestFirst(classes, source.Space, table.Metrics[0])
	for _, class := range classes {
		cells := lists.Map(table.Metrics, func(metric string) string { return class.cell(metric, largest[metric]) })
		table.Rows = append(table.Rows, ClassRow{class.Class, cells})
	}
	return table, nil
}

func sortWeakestFirst(classes []classValues, s *loop.Space, metric string) {
	declared := space.FindMetric(s, "", metric)
	lowerIsBetter := metric == loop.MetricLoss || (declared != nil && declared.Better == space.Lower)
	lists.SortBy(classes, func(c classValues) float64 {
		switch i := slices.Index(c.Metrics, metric); {
		case i < 0:
			return evidence.MaxMeasured
		case lowerIsBetter:
			return -c.Values[i]
		default:
			return c.Values[i]
		}
	})
}
