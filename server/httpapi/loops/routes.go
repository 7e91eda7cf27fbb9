package loops

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"hone/analytics/verdicts/promotion"
	"hone/api"
	"hone/api/queuename"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/server/history"
	"hone/server/httpapi/route"
	"hone/server/report/describe"
)

// routes is the receiver of the package's handlers.
type routes struct {
	*route.Server
	attention func(context.Context) []api.Attention
}

// Register adds the routes for nightly loops. attention lists what needs the caller.
func Register(to huma.API, s *route.Server, attention func(context.Context) []api.Attention) {
	c := &routes{s, attention}
	const tag = "Nightly loops"

	route.Add(to, c, c.list, route.Get("/v1/loops", "list-loops", "Describe the nightly loops", tag, api.RoleViewer))

	show := route.Get("/v1/loops/{name}", "show-loop", "Show a nightly loop with its history", tag, api.RoleViewer)
	show.Errors = lists.AppendUnique(show.Errors, http.StatusNotFound)
	route.Add(to, c, c.show, show)

	route.Add(to, c, c.change,
		route.Post("/v1/loops/{name}", "change-loop", "Record a night, or an action on the model in production",
			tag, api.RoleTuner))
}

func (c *routes) list(ctx context.Context, _ *struct{}) (api.LoopList, error) {
	var all []state.Loop
	c.View(ctx, func(s *state.State) { all = s.Loops() })

	out := api.LoopList{Loops: []api.LoopSummary{}}
	if len(all) == 0 {
		return out, nil
	}
	attention := c.attention(ctx)
	for _, l := range all {
		out.Loops = append(out.Loops, c.summarise(ctx, l.Name, history.LoopEntries(&l), attention))
	}
	return out, nil
}

func (c *routes) show(ctx context.Context, in *route.Named) (api.Loop, error) {
	stored, exists := c.find(ctx, in.Name)
	if !exists {
		return api.Loop{}, loop.NotFound("loop", "there is no nightly loop %q", in.Name)
	}
	entries := history.LoopEntries(&stored)
	return api.Loop{
		LoopSummary: c.summarise(ctx, in.Name, entries, c.attention(ctx)),
		Revision:    stored.Revision,
		Entries:     entries,
		Terms:       stored.Terms,
	}, nil
}

func (c *routes) find(ctx context.Context, name string) (l state.Loop, exists bool) {
	c.View(ctx, func(s *state.State) { l, exists = s.Loop(name) })
	return l, exists
}

// summarise describes a loop, with the items of its space that need attention.
func (c *routes) summarise(ctx context.Context, name string, entries []api.LoopEntry, attention []api.Attention) api.LoopSummary {
	standing := promotion.Replay(entries)
	summary := standing.Summary(name)
	summary.Labels = c.countLabels(ctx, name, standing.Camera())

	for _, item := range attention {
		if item.Space == name {
			summary.Steps = append(summary.Steps, stepFor(&item, &summary, standing.Camera()))
		}
	}
	return summary
}

// stepFor rewords an item that needs attention for a loop. camera is the dataset of the loop's photographs.
func stepFor(item *api.Attention, l *api.LoopSummary, camera string) api.LoopStep {
	step := api.LoopStep{Summary: item.Summary, Command: item.Command, Alert: item.Alert, Request: item.Request}
	if item.Rule == api.RulePhotographs { // the nights follow the change by themselves
		step.Summary = describe.FirstSentence(item.Summary) +
			" If you expect that, acknowledge the alert. Otherwise check the camera."
	}
	if item.Request == queuename.Of(camera) {
		step.Summary = "The label queue has " + humanize.Count(l.Labels.Open, "photograph") + "."
	}

	hasStudio := l.Last != nil && l.Last.Photographs != nil && l.Last.Photographs.LabelStudio != ""
	if item.Request != "" && hasStudio {
		step.Summary += " Label them in Label Studio, at " + humanize.Printable(l.Last.Photographs.LabelStudio)
		step.Command = ""
	}
	return step
}

// countLabels counts the examples in the queue of a dataset.
func (c *routes) countLabels(ctx context.Context, space, dataset string) (counts api.LoopLabels) {
	var labelling state.Labelling
	c.View(ctx, func(s *state.State) { labelling = s.Labelling(space) })
	all := labelling.Queue(dataset, 0 /* also the expired requests */)
	if all == nil {
		return counts
	}

	unanswered, erased := labelling.Count(all)
	counts.Asked = len(all.Examples) - erased
	counts.Answered = counts.Asked - unanswered
	counts.Open, _ = labelling.Count(labelling.Queue(dataset, time.Now().UnixMicro()))
	return counts
}

type changeRequest struct {
	route.Named
	Body api.LoopChange
}

func (c *routes) change(ctx context.Context, in *changeRequest) (api.LoopRevision, error) {
	if err := route.AccessOf(ctx).RequireOwner(ctx, route.Space, in.Name, ""); err != nil {
		return api.LoopRevision{}, err
	}

	// The state refuses the change if the history is no longer this one.
	entry := in.Body.LoopEntry
	stored, _ := c.find(ctx, in.Name)
	if err := check(&entry, promotion.Replay(history.LoopEntries(&stored))); err != nil {
		return api.LoopRevision{}, err
	}

	content := entry // the state keeps the time, the author and the reason itself
	content.At = ""
	content.Steer = api.Steer{}
	body, err := json.Marshal(content)
	if err != nil {
		return api.LoopRevision{}, err
	}
	command := &state.ChangeLoop{Name: in.Name, Revision: in.Body.Revision, Terms: in.Body.Terms}
	command.Entry = state.LoopEntry{Body: string(body), Author: entry.Author, Reason: strings.TrimSpace(entry.Reason)}
	if entry.Night != nil {
		command.Entry.Day = entry.Night.Version() // so a replay leaves the earlier decision in the history
		command.Entry.IsFinal = promotion.IsDecided(entry.Night)
	}

	_, err = c.Node.Propose(ctx, state.Command{ChangeLoop: command})
	return api.LoopRevision{Revision: in.Body.Revision + 1}, err
}

// check rejects an entry that cannot follow a history.
func check(e *api.LoopEntry, s *promotion.Standing) error {
	isChoice := e.Action == api.LoopPromote || e.Action == api.LoopRollback
	isDelivery := e.Action == api.LoopDeployed || e.Action == api.LoopDeployFailed
	switch {
	case (e.Night == nil) == (e.Action == ""):
		return invalid.Errorf("night", "an entry has either a night or an action")
	case e.Night != nil && promotion.IsDecided(e.Night) && e.Night.Model == nil:
		return invalid.Errorf("night", "a night that is %s needs a model", e.Night.State)
	case e.Night != nil && e.Night.State == api.NightRefused && s.Champion() == nil:
		return loop.Conflict("night", "no model can be refused while none is in production")
	case e.Night != nil && e.Night.Day > time.Now().UTC().Add(24*time.Hour).Format(time.DateOnly): // any time zone is within a day
		return invalid.Errorf("night", "the day %s is in the future by the server's clock", e.Night.Day).
			WithRemedy("correct the clock of the machine that runs the night")
	case (isChoice || e.Action == api.LoopHold) && strings.TrimSpace(e.Reason) == "":
		return invalid.Errorf("reason", "the action %s needs a reason", e.Action)
	case isChoice && s.NightOf(e.Model) == nil:
		return loop.NotFound("model", "no night has decided on the model %.200q", e.Model)
	case isChoice && e.IsRemote && !new(s.Retention()).HasModel(s.NightOf(e.Model)):
		return loop.Conflict("model", "the project no longer keeps the model %s", e.Model)
	case isDelivery && (s.Champion() == nil || s.Champion().Model.Name != e.Model):
		return loop.Conflict("model", "the model %.200q is not in production", e.Model)
	case e.Night != nil:
		return checkReplays(e.Night, s)
	}
	return nil
}

// checkReplays rejects a night unless it begins or continues the day's night, or is its next replay.
func checkReplays(night *api.Night, s *promotion.Standing) error {
	earlier := cmp.Or(s.NightOn(night.Day), &api.Night{State: api.NightRunning})
	switch {
	case night.Replays == earlier.Replays:
		return nil
	case night.Replays != earlier.Replays+1 || !promotion.IsDecided(earlier):
		return loop.Conflict("night", "the night of %s has no decision that the replay %d could follow", night.Day, night.Replays)
	}
	return s.CheckReplay(earlier)
}
