package verdicts

import (
	"context"
	"fmt"

	"hone/api"
	"hone/api/spec"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/loop"
	"hone/loop/space"
)

// Source is the tables of a space, as of a sequence.
type Source struct {
	// Query runs SQL, as [api.Client.SQL] does.
	Query    func(ctx context.Context, query string, atLeast uint64) (api.Table, error)
	Space    *loop.Space
	Schema   string
	Sequence uint64
}

// Model is a model version.
type Model struct {
	// Line names the series of models that Version belongs to, as in detector@7.
	Line, Version string
	// Campaign and Entry name the learn_from entry whose task and metric define a failure. Without a campaign, the
	// posted column correct does.
	Campaign string
	Entry    int
	Metric   string
	// Round is the round that it was trained on or, without a record, the round of its first outcome.
	Round int
	// Sealed is set once the version accepts only late results.
	Sealed bool
	// PlannedSeeds is the number of seeds that its experiment was to have when it was trained, or 0 if that is unknown.
	PlannedSeeds int
	// failureSQL, if set, is the entry's definition of a failure. It is NULL for an outcome that does not count. The
	// SQL view "examined" has this as a column, but takes too much memory to be read once for each of many models.
	failureSQL string
}

func (m Model) String() string { return m.Line + "@" + m.Version }

// Newest returns the newest version with outcomes of a campaign's learn_from entry: a sealed one, if there is one.
// It fails only if no version has outcomes; the error then asks for a sealed one, which a comparison needs.
func (s *Source) Newest(ctx context.Context, campaign string, entry int) (Model, error) {
	models, err := s.newest(ctx, []string{campaign}, entry, "true")
	if err == nil && len(models) == 0 {
		err = noSealedModelError(campaign)
	}
	return models[campaign], err
}

// modelRow is a model, and the rest of its entry's definition of a failure.
type modelRow struct {
	Model
	Task      string
	Better    space.Direction
	Threshold *float64
}

func (row *modelRow) model() Model {
	m := row.Model
	m.failureSQL = buildFailureSQL(row.Task, &space.Metric{Name: row.Metric, Better: row.Better, Fail: row.Threshold})
	return m
}

// newest is like Newest for several campaigns, among the versions that meet an SQL condition. It omits the campaigns
// without such a model.
func (s *Source) newest(ctx context.Context, campaigns []string, entry int, where string) (map[string]Model, error) {
	rows, err := Rows[modelRow](ctx, s, queries.Text("newest_models", inList(campaigns), entry, where))

	models := map[string]Model{}
	for _, row := range rows {
		models[row.Campaign] = row.model()
	}
	return models, err
}

// buildFailureSQL returns [Model].failureSQL for an entry's task and metric. Without a task, all tasks count. Without a
// metric that has a threshold, the posted column correct decides. For the task detect and no metric, it is:
//
//	CASE WHEN true AND _task = 'detect' THEN NOT correct END
func buildFailureSQL(task string, metric *space.Metric) string {
	isCounted := "true"
	if task != "" {
		isCounted += " AND _task = " + api.SQLText(task)
	}
	if metric.Name != "" {
		isCounted += " AND " + api.SQLName(metric.Name) + " IS NOT NULL"
	}

	failed := "NOT correct"
	if metric.Fail != nil {
		failed = api.Fails(metric, api.SQLName(metric.Name))
	}
	return fmt.Sprintf("CASE WHEN %s THEN %s END", isCounted, failed)
}

func noSealedModelError(campaign string) error {
	return invalid.Errorf("campaign", "%s has no sealed model version with outcomes", campaign).
		WithRemedy("post outcomes for the model line in its learn_from, and seal the version: hone outcomes push, hone model seal")
}

// Pair names two campaigns. Each is represented by the newest sealed version of its first learn_from line.
type Pair struct{ Campaign, Control string }

// Campaigns compares campaigns with their controls, one pair per training seed. If evalSet is "", it chooses the set.
func Campaigns(ctx context.Context, client *api.Client, pairs []Pair, evalSet string) (Result, error) {
	s := Source{Query: client.OwnSQL}
	for _, p := range pairs {
		for _, name := range []string{p.Campaign, p.Control} {
			campaign, err := client.Campaign(ctx, name)
			if err != nil {
				return Result{}, err
			}

			s.Sequence = max(s.Sequence, campaign.Sequence)

			// The first campaign determines the space.
			spaceName := humanize.Unversioned(campaign.Space)
			if s.Space == nil {
				if err := s.open(ctx, client, spaceName); err != nil {
					return Result{}, err
				}
			} else if spaceName != s.Space.Name {
				return Result{}, invalid.Errorf("control", "%s uses space %s, but %s uses %s", name, spaceName,
					pairs[0].Campaign, s.Space.Name).WithRemedy("compare campaigns of one space")
			}
		}
	}

	request := Request{Source: s, EvalSet: evalSet}
	return request.Campaigns(ctx, pairs)
}

// open sets the source's space and schema.
func (s *Source) open(ctx context.Context, client *api.Client, name string) error {
	response, err := client.ShowSpace(ctx, name, 0)
	if err != nil {
		return err
	}

	space, err := spec.ParseSpace([]byte(response.Document))
	if err != nil {
		return fmt.Errorf("space %s: %w", name, err)
	}
	s.Space = &space
	s.Schema, err = api.Schema(ctx, s.Query, name, s.Sequence)
	return err
}

// Campaigns is like the function [Campaigns], for campaigns of the request's space. It sets the sides itself.
func (r *Request) Campaigns(ctx context.Context, pairs []Pair) (Result, error) {
	var names []string
	for _, p := range pairs {
		names = append(names, p.Control, p.Campaign)
	}
	models, err := r.newest(ctx, names, 0, "true") // of the first learn_from entry
	if err != nil {
		return Result{}, err
	}

	r.BySeed = true
	r.UseCriterion()
	for i, name := range names {
		if !models[name].Sealed {
			return Result{}, noSealedModelError(name)
		}
		// The names alternate between a control and its campaign.
		r.Sides[i%2] = append(r.Sides[i%2], models[name])
	}

	result, err := r.Compare(ctx)
	result.request = r

	// Steering towards the test examples would pass for a gain, and the choice among several tests would be a guess.
	if !result.HeldOut || result.rivalTests != nil {
		result.Conclusion = Undecided
		result.MoreSeeds = 0
	}
	return result, err
}
