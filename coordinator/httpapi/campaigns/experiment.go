package campaigns

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/coordinator/httpapi/route"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/loop"
)

// controlArm is the arm that runs the experiment's document unchanged. Each arm is a campaign named EXPERIMENT.ARM.
const controlArm = "control"

type experimentOf struct {
	Name string `path:"name" doc:"The experiment. Its arms are the campaigns NAME.ARM, which include NAME.control" example:"shapes-first"`
}

func (c *routes) experiments(to huma.API) {
	huma.Register(to, route.Operation(http.MethodGet, "/v1/experiments/{name}", "show-experiment", "Compare the accuracy and cost of an experiment's arms", "Campaigns", api.RoleViewer),
		route.Handler(c, c.showExperiment))
}

func (c *routes) showExperiment(ctx context.Context, in *experimentOf) (api.Experiment, error) {
	e := api.Experiment{Experiment: in.Name, Arms: []api.ExperimentArm{}}
	var names []string
	c.Node.View(func(s *state.State) {
		for _, campaign := range s.Campaigns() {
			if arm, ok := strings.CutPrefix(campaign.Campaign.Name, in.Name+"."); ok && !strings.Contains(arm, ".") {
				names = append(names, arm)
			}
		}
	})
	i := slices.Index(names, controlArm)
	if i < 0 {
		return e, loop.NotFound("experiment", "there is no experiment %q: no campaign is called %s.%s (hone campaign list)", in.Name, in.Name, controlArm)
	}
	var outcomes [][]armOutcomes
	for _, name := range append([]string{controlArm}, slices.Delete(names, i, i+1)...) {
		arm, of, err := c.arm(ctx, in.Name, name)
		if err != nil {
			return e, fmt.Errorf("arm %s: %w", name, err)
		}
		e.Arms, outcomes = append(e.Arms, arm), append(outcomes, of)
	}
	c.Node.View(func(s *state.State) { describeArms(s, &e) })
	compareArms(&e)
	for i := 1; i < len(e.Arms); i++ {
		for j := range e.Arms[i].Models {
			if m := &e.Arms[i].Models[j]; m.Difference != nil {
				if err := pairModels(ctx, c.Queries, m, &e.Arms[0].Models[j], outcomes[i][j], outcomes[0][j]); err != nil {
					return e, fmt.Errorf("arm %s: %w", e.Arms[i].Arm, err)
				}
			}
		}
	}
	return e, nil
}

// armOutcomes is the query for the outcomes of an arm's newest model, and the sequence that it needs.
type armOutcomes struct {
	query    string
	sequence uint64
}

// pairModels computes a paired difference between a model and the control's, if they share at least 90% of their
// examples. Its confidence interval is much narrower than the unpaired one. Generated samples are paired by their place:
// the arms share a seed, so these have the same scenario, even if the generator does not reproduce their bytes.
func pairModels(ctx context.Context, queries route.Queries, m, control *api.ExperimentModel, own, other armOutcomes) error {
	side := func(of armOutcomes) string {
		return fmt.Sprintf(`SELECT if(_place IS NULL, coalesce(sample, eval_set, ''), '') AS of_set, coalesce(_place, example) AS example,
	any_value("group") AS "group", count(*) AS n, avg(failed::INT) AS failed
	FROM (%s) WHERE _source = 'target' AND coalesce(_task, '') = %s GROUP BY 1, 2`, of.query, api.SQLText(m.Task))
	}
	table, err := queries.Query(ctx, `SELECT count(*), coalesce(sum(n), 0)::DOUBLE, coalesce(sum(d), 0), coalesce(sum(n*n), 0)::DOUBLE, coalesce(sum(n*d), 0), coalesce(sum(d*d), 0) FROM (
SELECT sum(a.n) AS n, sum(a.n * (a.failed - b.failed)) AS d FROM (`+side(own)+`) a JOIN (`+side(other)+`) b USING (of_set, example, n) GROUP BY a."group")`, max(own.sequence, other.sequence))
	if err != nil || len(table.Rows) != 1 {
		return err
	}
	var sums [6]float64
	for i := range sums {
		if sums[i], err = strconv.ParseFloat(fmt.Sprint(table.Rows[0][i]), 64); err != nil {
			return err
		}
	}
	if groups, pairs := sums[0], sums[1]; pairs >= .9*float64(max(m.Rows, control.Rows)) && groups > 1 {
		difference := loop.Grouped{Groups: groups, N: pairs, K: sums[2], NN: sums[3], NK: sums[4], KK: sums[5]}.PairedDifference()
		m.Difference, m.Paired = &difference, int64(pairs)
	}
	return nil
}

// compareArms computes each arm's difference in failure rate from the control, which is the first arm, and lists
// any other differences between them.
func compareArms(e *api.Experiment) {
	first := &e.Arms[0]
	for i := range e.Arms[1:] {
		a := &e.Arms[i+1]
		if a.Requested != first.Requested {
			e.Uneven = append(e.Uneven, fmt.Sprintf("%s requests %s samples, and the control %s", a.Arm, humanize.Thousands(a.Requested), humanize.Thousands(first.Requested)))
		}
		if a.Round != first.Round {
			e.Uneven = append(e.Uneven, fmt.Sprintf("%s is in round %d, and the control in round %d", a.Arm, a.Round, first.Round))
		}
		for j := range a.Models[:min(len(a.Models), len(first.Models))] {
			m, of := &a.Models[j], &first.Models[j]
			if m.Task == of.Task && m.Metric == of.Metric && m.Fails != nil && of.Fails != nil {
				m.Difference = new(m.Fails.Above(*of.Fails))
			}
		}
	}
}

func (c *routes) arm(ctx context.Context, experiment, name string) (api.ExperimentArm, []armOutcomes, error) {
	shown, err := c.showCampaign(ctx, &route.Named{Name: experiment + "." + name})
	if err != nil {
		return api.ExperimentArm{}, nil, err
	}
	a := api.ExperimentArm{Arm: name, Campaign: shown.Name, Policy: shown.Policy, State: shown.State, Round: shown.Round,
		Requested: shown.Requested, Committed: shown.Committed, Rejected: shown.Rejected, Models: []api.ExperimentModel{}}
	var campaign *loop.Campaign
	sealed := make(map[string][]string)
	c.Node.View(func(s *state.State) {
		var ok bool
		if campaign, ok = s.Asked(shown.Name); !ok {
			err = loop.NotFound("campaign", "campaign %q was deleted", shown.Name)
			return
		}
		for _, from := range campaign.LearnFrom {
			line, _ := s.ModelLine(from.ModelLine)
			for _, v := range line.Sealed {
				sealed[line.Line] = append(sealed[line.Line], api.SQLText(v.Version))
			}
		}
		if shown.Round == 0 {
			return
		}
		var round api.Round
		if round, err = decidedRound(s, &roundWait{Name: shown.Name, Number: shown.Round}); err != nil || round.Decision == nil {
			return
		}
		for _, k := range round.Decision.Components {
			if k.Domain == loop.Train.String() && len(k.Slice) > 0 {
				a.Boosted += k.Share
			}
		}
	})
	if err != nil {
		return a, nil, err
	}
	if a.Cost, a.Training, err = c.armCost(ctx, shown.Name); err != nil {
		return a, nil, err
	}
	var outcomes []armOutcomes // by model
	for entry, from := range campaign.LearnFrom {
		if len(sealed[from.ModelLine]) == 0 {
			continue
		}
		models, query, err := newestModel(ctx, c.Queries, campaign, entry, sealed[from.ModelLine], shown.Sequence)
		if err != nil {
			return a, nil, err
		}
		a.Models, outcomes = append(a.Models, models...), append(outcomes, slices.Repeat([]armOutcomes{{query, shown.Sequence}}, len(models))...)
	}
	return a, outcomes, nil
}

// newestModel returns the performance, by task, of the newest sealed version that counts for one learn_from entry.
// sealed holds SQL string literals. It also returns the query for that version's outcomes, with their places.
func newestModel(ctx context.Context, queries route.Queries, campaign *loop.Campaign, entry int, sealed []string, sequence uint64) ([]api.ExperimentModel, string, error) {
	schema, err := api.Schema(ctx, queries.Query, campaign.Space, sequence)
	if err != nil {
		return nil, "", err
	}
	from := campaign.LearnFrom[entry]
	judged := api.JudgedBy{Schema: schema, Campaign: campaign, Entry: entry, Where: fmt.Sprintf(`model_version = (
		SELECT model_version FROM main.campaign_models WHERE campaign = %[2]s AND model_line = %[1]s AND counts AND model_version IN (%[3]s) ORDER BY age LIMIT 1)`,
		api.SQLText(from.ModelLine), api.SQLText(campaign.Name), strings.Join(sealed, ", "))}
	// The interval needs the sums by group, since rows of a group are not independent.
	table, err := queries.Query(ctx, fmt.Sprintf(`SELECT _of, _source, count(*), sum(n)::DOUBLE, sum(k)::DOUBLE, sum(n*n)::DOUBLE, sum(n*k)::DOUBLE, sum(k*k)::DOUBLE, model_version
FROM (SELECT coalesce(_task, '') AS _of, _source, "group", model_version, count(*) AS n, count(*) FILTER (failed) AS k FROM (%s)
	WHERE _source IN ('target', 'mixture') GROUP BY ALL)
GROUP BY ALL ORDER BY _of, _source`, judged.Query()), sequence)
	if err != nil {
		return nil, "", err
	}
	var out []api.ExperimentModel
	for _, row := range table.Rows {
		var sums [6]float64
		for i := range sums {
			if sums[i], err = strconv.ParseFloat(fmt.Sprint(row[2+i]), 64); err != nil {
				return nil, "", err
			}
		}
		task, source := fmt.Sprint(row[0]), fmt.Sprint(row[1])
		if len(out) == 0 || out[len(out)-1].Task != task {
			out = append(out, api.ExperimentModel{Model: from.ModelLine + "@" + fmt.Sprint(row[8]), Task: task, Metric: from.Metric})
		}
		m := &out[len(out)-1]
		rate := loop.Grouped{Groups: sums[0], N: sums[1], K: sums[2], NN: sums[3], NK: sums[4], KK: sums[5]}.Rate()
		if loop.Source(source) == loop.SourceTarget {
			m.Fails, m.Rows = &rate, int64(sums[1])
			m.Accuracy = &loop.Interval{Expected: 1 - rate.Expected, Lower: 1 - rate.Upper, Upper: 1 - rate.Lower}
		} else {
			m.Yield = &rate
		}
	}
	// _place is set for an outcome that names one of the campaign's evaluation samples by its place or its digest.
	return out, fmt.Sprintf(`SELECT o.*, k._place FROM (%s) o LEFT JOIN (
	WITH own AS (SELECT digest AS _sample, %s AS _place FROM %s.samples s WHERE campaign = %s AND split = 'evaluation')
	SELECT _sample, _place AS _name, _place FROM own UNION ALL SELECT _sample, _sample, min(_place) FROM own GROUP BY _sample
) k ON o.sample = k._sample AND o.example = k._name`, judged.Query(), api.PlaceOf("s"), api.SQLName(schema), api.SQLText(campaign.Name)), nil
}
