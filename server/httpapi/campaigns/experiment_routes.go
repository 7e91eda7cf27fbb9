package campaigns

import (
	"cmp"
	"context"
	"net/http"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/invalid"
	"hone/loop"
	"hone/loop/arms"
	"hone/server/experiments"
	"hone/server/httpapi/route"
)

func (c *routes) registerExperiments(to huma.API) {
	route.Add(to, c, c.putExperiment,
		route.Post("/v1/experiments", "put-experiment",
			"Create or update an experiment", "Campaigns", api.RoleTuner),
		"Arms and seeds are added, never removed. The client creates the campaigns: EXPERIMENT.ARM for the first seed,",
		"then EXPERIMENT-seed2.ARM and so on. The experiment is listed while it has one of them.")
	route.Add(to, c, c.listExperiments,
		route.Get("/v1/experiments", "list-experiments",
			"List experiments with their verdicts", "Campaigns", api.RoleViewer),
		"The search covers the name, the project and the owner. The sort keys are name and created; the default is -created.")
	route.Add(to, c, c.showExperiment,
		route.Get("/v1/experiments/{name}", "show-experiment",
			"Compare the accuracy and cost of an experiment's arms", "Campaigns", api.RoleViewer))
	route.Add(to, c, c.showExperimentTerms,
		route.Get("/v1/experiments/{name}/terms", "show-experiment-terms",
			"Get the space's version, the sources and the classes of an experiment", "Campaigns", api.RoleViewer))
	route.Add(to, c, c.showVerdict,
		route.Get("/v1/experiments/{name}/verdict", "show-verdict",
			"Compare an arm with the control, over all finished seeds", "Campaigns", api.RoleViewer))
}

// putExperiment stores a plan. Whoever may change the control's campaign may change the experiment.
func (c *routes) putExperiment(ctx context.Context, in *route.Body[api.ExperimentPlan]) (api.ExperimentPlan, error) {
	plan := in.Body
	var old state.ExperimentView
	var exists, hasSpace bool
	c.View(ctx, func(s *state.State) {
		old, exists = s.Experiment(plan.Experiment)
		hasSpace = s.Has(route.Space, plan.Space)
	})
	if !hasSpace {
		return plan, loop.NotFound("space", "there is no space %q", plan.Space)
	}

	if owners := route.Caller(ctx).Owners; exists {
		plan.Owner = old.Owner
	} else if len(owners) > 0 {
		plan.Owner = cmp.Or(plan.Owner, owners[0])
	}
	campaign := arms.Campaign(plan.Experiment, arms.Control, 0)
	if exists {
		campaign = old.Members[0].Campaign
	}
	if err := route.AccessOf(ctx).RequireOwner(ctx, route.Campaign, campaign, plan.Owner); err != nil {
		return plan, err
	}

	var training *state.Training
	if plan.Training != (api.ExperimentTraining{}) {
		training = new(state.Training(plan.Training))
	}
	var terms *state.ExperimentTerms
	if plan.Terms != nil {
		terms = experiments.EncodeTerms(plan.Terms)
	}
	_, err := c.Node.Propose(ctx, state.Command{PutExperiment: &state.PutExperiment{
		Name:     plan.Experiment,
		Project:  plan.Project,
		Owner:    plan.Owner,
		Space:    plan.Space,
		Arms:     plan.Arms,
		Seeds:    plan.Seeds,
		Reported: plan.State,
		Training: training,
		Terms:    terms,
	}})
	if err == nil {
		c.Judge.Reported(ctx, plan.Experiment, plan.State)
	}
	return plan, err
}

var experimentOrders = route.SortKeys[*state.ExperimentView]{
	"name":    route.By(func(e *state.ExperimentView) string { return e.Name }),
	"created": route.By(func(e *state.ExperimentView) int64 { return e.At }),
}

func (c *routes) listExperiments(ctx context.Context, in *api.ListQuery) (api.ExperimentList, error) {
	out := api.ExperimentList{Experiments: []api.ExperimentSummary{}}
	page, err := route.NewPage(*in, "-created", experimentOrders)
	if err != nil {
		return out, err
	}

	c.View(ctx, func(s *state.State) {
		for _, name := range s.ExperimentNames() {
			if e, ok := s.Experiment(name); ok && page.Matches(name, e.Project, e.EffectiveOwner) {
				page.Add(&e)
				out.Total++
			}
		}
		for _, e := range page.Entries() {
			out.Experiments = append(out.Experiments, experiments.Summary(s, e))
		}
	})
	return out, nil
}

type experimentPath struct {
	Name string `path:"name" doc:"The experiment" example:"signs"`
}

func (c *routes) showExperimentTerms(ctx context.Context, in *experimentPath) (terms api.ExperimentTerms, err error) {
	c.View(ctx, func(s *state.State) { terms, err = experiments.Terms(s, in.Name) })
	return terms, err
}

type verdictRequest struct {
	Name string `path:"name" doc:"The experiment" example:"signs"`
	api.VerdictOptions
}

func (c *routes) showVerdict(ctx context.Context, in *verdictRequest) (api.Verdict, error) {
	verdict, err := c.Judge.Verdict(ctx, in.Name, in.VerdictOptions)
	if obstacle, ok := invalid.As(err); ok && obstacle.Remedy != "" {
		problem := api.NewProblem(http.StatusUnprocessableEntity, obstacle.Problem)
		problem.Errors = []api.Mistake{{Location: obstacle.Field, Message: obstacle.Remedy}}
		return verdict, problem
	}
	return verdict, err
}
