package comparison

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"hone/api"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
)

// maxNamed is the length of each list in the findings.
const maxNamed = 4

// Explain completes a result of [Campaigns]. It warns if the campaigns were not steered. Unless the conclusion
// is Better, it adds findings: where the models differ, and how their training samples do.
func (r *Result) Explain(ctx context.Context) error { return r.request.explain(ctx, r) }

func (r *Request) explain(ctx context.Context, out *Result) error {
	if err := r.warnOfUnsteered(ctx, out); err != nil {
		return err
	}

	if metrics := r.Space.Metrics(); len(metrics) > 0 && space.VerdictTask(r.Space) == nil {
		out.addFinding(
			`To compare a metric instead of accuracy, add a line such as "verdict: %s" to its task in the space.`,
			metrics[0].Name)
	}

	if out.Conclusion == Better {
		return nil
	}
	if err := r.findChangedSlices(ctx, out); err != nil {
		return err
	}
	return r.findMovedLevels(ctx, out)
}

// addFinding adds a sentence that lists the first items, if there are any.
func (r *Result) addFinding(format string, items ...string) {
	if len(items) > 0 {
		r.Findings = append(r.Findings, fmt.Sprintf(format, strings.Join(lists.Head(items, maxNamed), "; ")))
	}
}

// campaignList returns the campaigns of a side for an SQL list.
func (r *Request) campaignList(side int) string {
	return sqlList(lists.Map(r.Sides[side], func(m Model) string { return api.SQLText(m.Campaign) }))
}

// unsteeredQuery lists those of the campaigns %[1]s whose rounds all have the untilted mixture of the first.
const unsteeredQuery = `SELECT campaign, max(round), arg_max(strategy, round), max(evidence_rows)
FROM main.rounds
WHERE campaign IN (%[1]s)
	AND campaign NOT IN (SELECT campaign FROM main.tilts)
	AND campaign NOT IN (SELECT campaign FROM main.components WHERE split = 'train' AND (failures > 0 OR sentence LIKE 'Drawn where%%') AND quota > 0)
GROUP BY campaign
HAVING NOT bool_or(round > 1 AND kl > 1e-9)
ORDER BY campaign`

// scoresQuery counts the sample scores of a model line's earlier versions, and says whether they differ.
const scoresQuery = `SELECT count(*), coalesce(min(score) < max(score), false)::INTEGER
FROM %s.scores WHERE model_line = %s AND model_version <> %s`

func (r *Request) warnOfUnsteered(ctx context.Context, out *Result) error {
	table, err := r.Query(ctx, fmt.Sprintf(unsteeredQuery, r.campaignList(1)), r.Sequence)
	if err != nil || len(table.Rows) == 0 {
		return err
	}
	row := table.Rows[0]
	m := lists.Find(r.Sides[1], func(m *Model) bool { return m.Campaign == row[0] })
	rounds := integer(row[1])
	strategy := fmt.Sprint(row[2])
	outcomes := integer(row[3])

	isFixed := slices.Contains([]string{loop.StrategyUniform, loop.StrategyTarget, loop.StrategyStratified}, strategy)
	if isFixed && ExperimentOf(m.Campaign) == "" {
		return nil // the experiment is about something else, such as a setting
	}
	query := fmt.Sprintf(scoresQuery, api.SQLName(r.Schema), api.SQLText(m.Line), api.SQLText(m.Version))
	scores, err := r.Query(ctx, query, r.Sequence)
	if err != nil {
		return err
	}

	var reason string
	details := fmt.Sprintf(" (hone round explain %s %d)", m.Campaign, rounds)
	switch {
	case isFixed:
		reason = "the strategy " + strategy + " ignores scores and outcomes"
	case rounds == 1:
		reason = "steering begins with the second round"
	case number(scores.Rows[0][1]) == 1:
		reason = "the sample scores did not lead to a tilt, as when they are few or do not depend on the factors" +
			details
	case number(scores.Rows[0][0]) > 0:
		reason = "all sample scores were equal"
	case outcomes > 0:
		reason = "there were no sample scores, and " + counted(outcomes, "outcome") +
			" showed no slice to boost" + details
	default:
		reason = "there were no sample scores (run.log_scores), and no outcomes on a set that the campaign learns from"
	}

	if unsteered := len(table.Rows); unsteered < out.Seeds {
		out.Warnings = append(out.Warnings,
			fmt.Sprintf("No round was steered in %d of %d seeds: %s.", unsteered, out.Seeds, reason))
	} else {
		out.Warnings = append(out.Warnings,
			"No round was steered: "+reason+". Any difference between the arms has another cause.")
	}
	return nil
}

// sliceChange has the figures of a slice, summed over the seeds.
type sliceChange struct {
	name  string
	sums  [2]float64
	gains []float64
	// weight ranks the changes. It grows with the root of the examples, so that the noise of small slices does not
	// lead.
	weight float64
}

// findChangedSlices names the classes and levels in which the sides differ most. They are leads, and are not tested.
func (r *Request) findChangedSlices(ctx context.Context, out *Result) error {
	request := *r
	figure := Result{}
	if c := r.Criterion; c != nil {
		request.Criterion = &loop.Criterion{Metric: c.Metric, Quantile: c.Quantile}
		if c.WholeSet {
			request.Criterion = nil // the outcomes of single examples, if there are any, show their accuracy
		}
	}
	figure.Metric, figure.Direction = request.describeCriterion()

	changes, err := request.sliceChanges(ctx, &out.Set, &figure)
	if err != nil {
		return err
	}
	var worse, better []string
	for i, c := range changes {
		// A class is often both the label and a factor's level, and is named once.
		_, level, _ := strings.Cut(c.name, "=")
		isRepeated := i > 0 && strings.HasSuffix(changes[i-1].name, "="+level) &&
			slices.Equal(changes[i-1].gains, c.gains)

		seeds := float64(len(c.gains))
		control := formatValue(figure.Metric, c.sums[0]/seeds)
		value := formatValue(figure.Metric, c.sums[1]/seeds)
		if isRepeated || control == value {
			continue
		}
		text := fmt.Sprintf("%s, %s against %s", c.name, value, control)
		if seeds > 1 {
			agreeing := lists.Count(c.gains, func(gain float64) bool { return gain*c.weight > 0 })
			text += fmt.Sprintf(" (%d of %d seeds)", agreeing, len(c.gains))
		}
		if figure.gainOf(c.sums) < 0 {
			worse = append(worse, text)
		} else {
			better = append(better, text)
		}
	}

	out.addFinding("Furthest behind the control in "+figure.Metric+", perhaps by chance: %s.", worse...)
	out.addFinding("Furthest ahead of the control in "+figure.Metric+", perhaps by chance: %s.", better...)
	if len(changes) == 0 {
		out.Findings = append(out.Findings,
			"To see which classes and slices changed, post each example's outcome with its label or scenario.")
	}
	return nil
}

// sliceChanges measures each label and level that has enough examples. The largest changes come first.
func (r *Request) sliceChanges(ctx context.Context, set *Set, figure *Result) ([]sliceChange, error) {
	factors := lists.Map(r.Space.Factors, func(f loop.Factor) string { return f.Name })
	if !slices.Contains(factors, space.CriterionLabel) {
		factors = append(factors, space.CriterionLabel)
	}

	byName := map[string]sliceChange{}
	for some := range slices.Chunk(factors, max(1, maxMeasuredRows/set.rows)) {
		bySeed, err := r.measure(ctx, set, some, 0)
		if _, fatal := Obstacle(err); fatal != nil {
			return nil, fatal
		}

		for _, cell := range slices.Concat(bySeed...) {
			if cell.slice == "" || cell.groups < minSliceGroups {
				continue
			}

			gain := figure.gainOf(cell.values)
			c := byName[cell.slice]
			byName[cell.slice] = sliceChange{
				name:   cell.slice,
				sums:   [2]float64{c.sums[0] + cell.values[0], c.sums[1] + cell.values[1]},
				gains:  append(c.gains, gain),
				weight: c.weight + gain*math.Sqrt(float64(cell.groups)),
			}
		}
	}
	return slices.SortedFunc(maps.Values(byName), func(a, b sliceChange) int {
		return cmp.Or(cmp.Compare(math.Abs(b.weight), math.Abs(a.weight)), cmp.Compare(a.name, b.name))
	}), nil
}

// movedQuery lists the levels whose shares of the training samples differ most between the controls %[3]s and the
// campaigns %[4]s, one for each factor. %[1]s is the list of a sample's levels. Large campaigns are sampled.
const movedQuery = `WITH chosen AS (
	SELECT campaign IN (%[3]s) AS is_control, %[1]s AS levels
	FROM %[2]s.samples
	WHERE split = 'train' AND campaign IN (%[3]s, %[4]s) AND hash(_reference, _row) %% (
		SELECT 1 + sum(quota) // 200000 FROM main.components WHERE campaign IN (%[3]s, %[4]s)
	) = 0
), counted AS (
	SELECT factor, level, count_if(is_control) AS control, count_if(NOT is_control) AS steered
	FROM (SELECT is_control, unnest(levels) AS level, unnest(range(len(levels))) AS factor FROM chosen)
	GROUP BY ALL
), shares AS (
	SELECT factor, level, control / sum(control) OVER w AS before, steered / sum(steered) OVER w AS after
	FROM counted
	WINDOW w AS (PARTITION BY factor)
)
SELECT *, round(abs(after - before), 9) AS move
FROM shares
WHERE move BETWEEN 0.02 AND 1
QUALIFY row_number() OVER (PARTITION BY factor ORDER BY move DESC, after DESC, level) = 1
ORDER BY move DESC, factor`

func (r *Request) findMovedLevels(ctx context.Context, out *Result) error {
	query := fmt.Sprintf(movedQuery, r.levels(), api.SQLName(r.Schema), r.campaignList(0), r.campaignList(1))
	table, err := r.Query(ctx, query, r.Sequence)
	if err != nil {
		return err
	}

	moves := lists.Map(table.Rows, func(row []any) string {
		factor := r.Space.Factors[integer(row[0])].Name
		return fmt.Sprintf("%s=%v, %.0f %% against %.0f %%", factor, row[1], 100*number(row[3]), 100*number(row[2]))
	})
	out.addFinding("The levels whose share of the samples moved most from the control's: %s.", moves...)
	return nil
}
