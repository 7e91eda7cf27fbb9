package web

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"hone/api"
	"hone/loop"
	"hone/spec"
)

// campaignFrame is what all views of a campaign share, for the component "campaign-head".
type campaignFrame struct {
	api.Campaign
	// URL is that of its first view, and Route that of the API's.
	URL, Route string
	Status     badge
	Tabs       []link
	Actions    []form
	// CanTune and CanReview say what the visitor may do to it.
	CanTune, CanReview bool
	// Queued is the length of its review queue.
	Queued deferred[int]

	r *request
}

func campaignURL(name string) string { return "/campaigns/" + url.PathEscape(name) }

// openCampaign loads the campaign that the request's path names.
func (r *request) openCampaign() (*campaignFrame, error) {
	c, err := r.API.Campaign(r.Context(), r.PathValue("name"))
	if err != nil {
		return nil, err
	}
	owns := r.owns("campaign", c.Name, c.Owner)
	f := &campaignFrame{Campaign: c, URL: campaignURL(c.Name), Route: "/v1" + campaignURL(c.Name), Status: campaignBadge(c.State, c.Halt), r: r,
		CanTune: owns && r.can(api.RoleTuner), CanReview: owns && r.can(api.RoleReviewer)}
	switch {
	case !f.CanTune:
	case c.State == api.CampaignRunning:
		f.Actions = []form{{ID: "pause", Label: "Pause", Title: "Pause " + c.Name, Text: "Units in flight finish and are counted. No new work is assigned.",
			URL: f.URL + "/pause", Command: command("campaign", "pause", c.Name), Reason: true}}
	case c.State == api.CampaignPaused:
		f.Actions = []form{{ID: "resume", Label: "Resume", Title: "Resume " + c.Name, Tone: "primary",
			URL: f.URL + "/resume", Command: command("campaign", "resume", c.Name), Reason: true}}
	}
	return f, nil
}

// ofCampaign adapts the loader of one of a campaign's views, which gets the campaign that the path names.
func ofCampaign(load func(*request, *campaignFrame) (page, error)) func(*request) (page, error) {
	return func(r *request) (page, error) {
		f, err := r.openCampaign()
		if err != nil {
			return page{}, err
		}
		return load(r, f)
	}
}

// slowParts starts loading a view's deferred parts, and those of the frame.
func (f *campaignFrame) slowParts() *slowParts {
	slow := f.r.slowParts()
	f.Queued.load(slow, func(ctx context.Context) (int, error) {
		return remember(ctx, f.r, asOf(f.Sequence).Slowly(), []any{"queued", f.Name, f.Verdicts}, func(ctx context.Context) (int, error) {
			queue, err := f.r.API.ReviewQueue(ctx, f.Name, api.ReviewFilter{Limit: 1})
			return toReview(&queue), err
		})
	})
	return slow
}

// page completes a view of the campaign. tab is the text of the current tab, if any.
func (f *campaignFrame) page(tab string, p page) page {
	f.Tabs = []link{{Text: "Progress", URL: f.URL}, {Text: "Samples", URL: f.URL + "/samples"}, {Text: "Decisions", URL: f.URL + "/decisions"}, {Text: "Review", URL: f.URL + "/review"}}
	if f.Proposed() {
		f.Tabs[2].Count = 1
	}
	if f.Queued.Value != nil {
		f.Tabs[3].Count = *f.Queued.Value
	}
	for i := range f.Tabs {
		f.Tabs[i].Current = f.Tabs[i].Text == tab
	}
	p.Title = strings.TrimPrefix(p.Title+" · "+f.Name, " · ")
	return p
}

// Proposed reports whether a round waits for approval.
func (f *campaignFrame) Proposed() bool {
	return f.Proposal != nil && f.Proposal.State == api.ProposalWaiting
}

// SliceURL returns the URL of a slice's view, or "" for the whole space.
func (f *campaignFrame) SliceURL(slice map[string]string) string {
	if len(slice) == 0 {
		return ""
	}
	return withWhere(f.URL+"/slice", api.Where(slice))
}

// SampleURL returns the URL of a sample's view.
func (f *campaignFrame) SampleURL(key string) string {
	return f.URL + "/samples/" + url.PathEscape(key)
}

// space returns the campaign's version of its space.
func (f *campaignFrame) space() (*loop.Space, error) {
	return remember(f.r.Context(), f.r, immutable, []any{f.Space}, func(ctx context.Context) (*loop.Space, error) {
		name, version := splitVersion(f.Space)
		definition, err := f.r.API.ShowSpace(ctx, name, version)
		if err != nil {
			return nil, err
		}
		space, err := spec.ParseSpace([]byte(definition.Document))
		return &space, err
	})
}

// decision returns the decision of a round, or nil for round 0.
func (f *campaignFrame) decision(round int) (*api.Decision, error) {
	if round == 0 {
		return nil, nil
	}
	return remember(f.r.Context(), f.r, immutable, []any{f.Name, round}, func(ctx context.Context) (*api.Decision, error) {
		found, err := f.r.API.Round(ctx, f.Name, round, 0)
		return found.Decision, err
	})
}

// splitVersion splits the API's NAME@VERSION.
func splitVersion(text string) (name string, version int) {
	name, number, _ := strings.Cut(text, "@")
	version, _ = strconv.Atoi(number)
	return name, version
}

// where returns the slice in the request's URL, as FACTOR=LEVEL. A filter without a script also sends its empty fields.
func (r *request) where() []string {
	return slices.DeleteFunc(r.URL.Query()["where"], func(predicate string) bool { return predicate == "" })
}

// slice is [request.where] as the level of each factor.
func (r *request) slice() map[string]string {
	slice := map[string]string{}
	for _, predicate := range r.where() {
		factor, level, _ := strings.Cut(predicate, "=")
		slice[factor] = level
	}
	return slice
}

func withWhere(path string, where []string) string {
	return strings.TrimSuffix(path+"?"+url.Values{"where": where}.Encode(), "?")
}

// forward returns an API route with some of the request's query parameters.
func (r *request) forward(route string, names ...string) string {
	query := url.Values{}
	for _, name := range names {
		if values := slices.DeleteFunc(r.URL.Query()[name], func(v string) bool { return v == "" }); len(values) > 0 {
			query[name] = values
		}
	}
	return strings.TrimSuffix(route+"?"+query.Encode(), "?")
}

// number returns a query parameter that is a whole number, or 0 if it is not set.
func (r *request) number(name string) (int, error) {
	n, err := strconv.ParseUint(r.query(name), 10, 31)
	if err != nil && r.query(name) != "" {
		return 0, &loop.Error{Field: name, Problem: fmt.Sprintf("%q is not a whole number", r.query(name)), Remedy: "correct the address"}
	}
	return int(n), nil
}

// filters is a form whose choices set query parameters, for the component "filters".
type filters struct {
	ID      string
	Choices []choice
	// Typed are text fields for the parameter where. Kept are the parameters that the form does not set.
	Typed []string
	Kept  url.Values
}

// filters returns a form of choices. Changing one returns to the first page of a list.
func (r *request) filters(id string, choices ...choice) filters {
	f := filters{ID: id + "-filters", Choices: choices, Kept: r.URL.Query()}
	for _, name := range []string{"after", "wait", "withdrawn"} {
		f.Kept.Del(name)
	}
	for _, c := range choices {
		f.Kept.Del(c.Name)
	}
	return f
}

// choice is a select element of [filters].
type choice struct {
	ID, Name, Label string
	Options         []option
}

type option struct {
	Value, Text string
	Selected    bool
}

// newChoice returns a choice of a query parameter's values, each of which is its own text.
func newChoice(name, label, current string, values []string, first ...option) choice {
	c := choice{ID: "choose-" + name, Name: name, Label: label, Options: first}
	for _, value := range values {
		c.Options = append(c.Options, option{Value: value, Text: value})
	}
	if !slices.ContainsFunc(c.Options, func(o option) bool { return o.Value == current }) {
		c.Options = append(c.Options, option{Value: current, Text: current})
	}
	for i := range c.Options {
		c.Options[i].Selected = c.Options[i].Value == current
	}
	return c
}

// first returns the first n entries of a list that is too long to show, or all of them.
func first[T any](list []T, n int) []T { return list[:min(len(list), n)] }
