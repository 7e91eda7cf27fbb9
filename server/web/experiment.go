package web

import (
	"context"
	"html/template"
	"net/url"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/internal/lists"
	"hone/loop/arms"
	"hone/server/report"
)

func experimentURL(name string) string { return "/experiments/" + url.PathEscape(name) }

// armURL returns the page with the verdict on a campaign's arm.
func armURL(m api.Membership) string {
	if m.Arm == arms.Hone || verdicts.IsControl(m) {
		return experimentURL(m.Experiment)
	}
	return experimentURL(m.Experiment) + "?arm=" + url.QueryEscape(m.Arm)
}

// experimentView is the page of an experiment.
type experimentView struct {
	Name        string
	State       string
	Trainings   int
	Campaigns   []campaignRow
	Baselines   baselines
	Description deferred[experimentParts]
}

// experimentParts has an experiment's description or, until it has a verdict, its first samples.
type experimentParts struct{ HTML, FirstSamples template.HTML }

func loadExperiment(r *request) (page, error) {
	name := r.PathValue("name")
	summary, err := report.FindExperiment(r.Context(), r.API, name)
	if err != nil {
		return page{}, err
	}
	list, err := r.API.CampaignPage(r.Context(), "", api.ListQuery{Search: name})
	if err != nil {
		return page{}, err
	}
	members := lists.Filter(list.Campaigns, func(c api.CampaignSummary) bool { return c.Membership.Experiment == name })

	v := experimentView{
		Name:      name,
		State:     summary.State,
		Trainings: summary.Trainings,
		Campaigns: lists.Map(members, newCampaignRow),
	}
	key := []any{"experiment", name, r.query("arm"), summary.State, summary.Comparing, summary.Trainings}
	loader := r.deferredLoader()
	v.Baselines.load(r, loader, members...)
	v.Description.load(loader, func(ctx context.Context) (experimentParts, error) {
		return cachedCurrent(ctx, r, key, func(ctx context.Context) (parts experimentParts, err error) {
			parts.HTML, err = r.describeExperiment(ctx, &summary)
			if err == nil && parts.HTML == "" {
				parts.FirstSamples, err = report.FirstSamples(ctx, r.API, &summary, r.experimentOptions())
			}
			return parts, err
		})
	})
	loader.wait()
	return page{Title: name, JSON: "/v1" + experimentURL(name), Command: command("experiment", "show", name), Data: v}, nil
}

func (r *request) experimentOptions() report.ExperimentOptions {
	return report.ExperimentOptions{Images: r.images, Linked: true}
}

// describeExperiment returns what the experiment's report shows, or "" if it has no verdict yet.
func (r *request) describeExperiment(ctx context.Context, summary *api.ExperimentSummary) (template.HTML, error) {
	mayTrainAgain := summary.State == api.ExperimentUnfinished && summary.Seeds == 1
	if mayTrainAgain || len(summary.Results) == 0 {
		return "", nil
	}

	verdict, err := r.API.Verdict(ctx, summary.Experiment, api.VerdictOptions{Arm: r.query("arm")})
	if err != nil {
		_, fatal := verdicts.Obstacle(err)
		return "", fatal
	}
	description, err := report.DescribeExperiment(ctx, r.API, summary, &verdict, r.experimentOptions())
	if err != nil {
		return "", err
	}
	return description.HTML()
}

// overviewExperiments is the number of experiments that the overview shows, unless the visitor asks for all.
const overviewExperiments = 10

// experimentsView is the overview's table of experiments. Omitted is set if it lacks some of Total.
type experimentsView struct {
	HTML    template.HTML
	Total   int
	Omitted bool
}

func (r *request) experiments() (v experimentsView, err error) {
	query := api.ListQuery{Limit: overviewExperiments}
	if r.query("experiments") == "all" {
		query.Limit = 0
	}
	list, err := r.API.Experiments(r.Context(), query)
	if err != nil {
		return v, err
	}

	v = experimentsView{Total: list.Total, Omitted: list.Total > len(list.Experiments)}
	v.HTML, err = report.RunsHTML(list.Experiments)
	return v, err
}
