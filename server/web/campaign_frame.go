package web

import (
	"context"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/api/spec"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
)

// campaignFrame is the data that all pages of a campaign share: the campaign, and the header with its status, tabs and
// buttons, which the template component "campaign-head" renders. Each of those pages embeds it in its own data.
type campaignFrame struct {
	api.Campaign
	// URL is the path of the campaign's main page, and Route the path of the campaign in the HTTP API.
	URL, Route string
	Status     badge
	Tabs       []link
	Actions    []form
	// CanTune and CanReview report whether the visitor may change the campaign, and review its samples.
	CanTune, CanReview bool
	// Queued is the number of samples that wait for a review. It has no value once the campaign has ended.
	Queued deferred[int]

	r *request
}

// IsPlaceholder reports whether nothing trains on the campaign's samples.
func (f *campaignFrame) IsPlaceholder() bool { return verdicts.IsPlaceholder(f.Membership) }

// ArmURL returns the page with the verdict on the campaign's arm.
func (f *campaignFrame) ArmURL() string { return armURL(f.Membership) }

func campaignURL(name string) string { return "/campaigns/" + url.PathEscape(name) }

// openCampaign loads the campaign that the request's path names.
func (r *request) openCampaign() (*campaignFrame, error) {
	c, err := r.API.Campaign(r.Context(), r.PathValue("name"))
	if err != nil {
		return nil, err
	}

	owns := r.owns("campaign", c.Name, c.Owner)
	f := &campaignFrame{
		Campaign:  c,
		URL:       campaignURL(c.Name),
		Route:     "/v1" + campaignURL(c.Name),
		Status:    campaignBadge(c.State, c.Halt),
		r:         r,
		CanTune:   owns && r.can(api.RoleTuner),
		CanReview: owns && r.can(api.RoleReviewer),
	}

	switch {
	case !f.CanTune: // no buttons
	case c.State == api.CampaignRunning:
		f.Actions = []form{{
			ID:      "pause",
			Label:   "Pause",
			Title:   "Pause " + c.Name,
			Text:    "Units in flight finish and are counted. No new work is assigned.",
			URL:     f.URL + "/pause",
			Command: command("campaign", "pause", c.Name),
			Reason:  true,
		}}
	case c.State == api.CampaignPaused:
		f.Actions = []form{{
			ID:      "resume",
			Label:   "Resume",
			Title:   "Resume " + c.Name,
			Tone:    "primary",
			URL:     f.URL + "/resume",
			Command: command("campaign", "resume", c.Name),
			Reason:  true,
		}}
	}

	return f, nil
}

// withCampaign adapts the load function of a campaign's view: it opens the campaign that the path names and passes it
// on.
func withCampaign(load func(*request, *campaignFrame) (page, error)) func(*request) (page, error) {
	return func(r *request) (page, error) {
		f, err := r.openCampaign()
		if err != nil {
			return page{}, err
		}
		return load(r, f)
	}
}

// deferredLoader returns a loader for a view's deferred parts, which has already started loading f.Queued.
func (f *campaignFrame) deferredLoader() *deferredLoader {
	loader := f.r.deferredLoader()
	if f.Ended() {
		return loader
	}

	f.Queued.load(loader, func(ctx context.Context) (int, error) {
		// The key has the number of verdicts, so that the count changes at once after a review. Only the queue's totals
		// are needed, hence the limit of 1.
		return cached(ctx, f.r, revisionAt(f.Sequence).Slowly(), []any{"queued", f.Name, f.Verdicts},
			func(ctx context.Context) (int, error) {
				queue, err := f.r.API.ReviewQueue(ctx, f.Name, api.ReviewFilter{Limit: 1})
				return pendingReviews(&queue), err
			})
	})
	return loader
}

// page adds the tabs to the frame, and the campaign's name to the title of p. tab is the text of the current tab, if
// any.
func (f *campaignFrame) page(tab string, p page) page {
	decisions := link{Text: "Decisions", URL: f.URL + "/decisions"}
	if f.Proposed() {
		decisions.Count = 1
	}
	review := link{Text: "Review", URL: f.URL + "/review"}
	if f.Queued.Value != nil {
		review.Count = *f.Queued.Value
	}

	f.Tabs = []link{{Text: "Progress", URL: f.URL}, {Text: "Samples", URL: f.URL + "/samples"}, decisions, review}

	for i := range f.Tabs {
		f.Tabs[i].Current = f.Tabs[i].Text == tab
	}
	p.Title = strings.TrimPrefix(p.Title+" · "+f.Name, " · ")
	return p
}

// HistoryLines returns the model lines that the campaign learns from. The models of an experiment have no history.
func (f *campaignFrame) HistoryLines() []string {
	if f.Membership.Experiment != "" {
		return nil
	}
	return lists.SortedKeys(lists.Set(f.ModelLines))
}

// control returns the campaign's control in its experiment, or "".
func (f *campaignFrame) control() string { return verdicts.ControlOf(f.Membership) }

// Proposed reports whether a round waits for approval.
func (f *campaignFrame) Proposed() bool {
	return f.Proposal != nil && f.Proposal.State == api.ProposalWaiting && f.Proposal.AwaitedScenarios == 0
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
	return cached(f.r.Context(), f.r, immutable, []any{f.Space}, func(ctx context.Context) (*loop.Space, error) {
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
	return cached(f.r.Context(), f.r, immutable, []any{f.Name, round},
		func(ctx context.Context) (*api.Decision, error) {
			response, err := f.r.API.Round(ctx, f.Name, round, 0)
			return response.Decision, err
		})
}

// splitVersion splits the API's NAME@VERSION.
func splitVersion(text string) (name string, version int) {
	name, versionText, _ := strings.Cut(text, "@")
	version, _ = strconv.Atoi(versionText)
	return name, version
}

// where returns the slice in the request's URL, as FACTOR=LEVEL predicates. It drops empty ones, which a filter form
// sends if scripts are disabled.
func (r *request) where() []string { return nonEmpty(r.URL.Query()["where"]...) }

// nonEmpty returns the values that are not "", in a new slice.
func nonEmpty(values ...string) []string {
	return lists.Filter(values, func(v string) bool { return v != "" })
}

// slice returns the predicates of [request.where] as a map from factor to level.
func (r *request) slice() map[string]string {
	slice := map[string]string{}
	for _, predicate := range r.where() {
		factor, level, _ := strings.Cut(predicate, "=")
		slice[factor] = level
	}
	return slice
}

// withQuery returns a path with query parameters. Empty values are left out.
func withQuery(path string, query url.Values) string {
	kept := url.Values{}
	for name, values := range query {
		kept[name] = nonEmpty(values...)
	}
	return strings.TrimSuffix(path+"?"+kept.Encode(), "?")
}

// withWhere returns a path with a slice's FACTOR=LEVEL predicates.
func withWhere(path string, where []string) string {
	return withQuery(path, url.Values{"where": where})
}

// withParameters returns a path with the named query parameters copied from the request, except for empty values.
func (r *request) withParameters(path string, names ...string) string {
	query := url.Values{}
	for _, name := range names {
		query[name] = r.URL.Query()[name]
	}
	return withQuery(path, query)
}

// intParameter returns a query parameter that is a whole number, or 0 if it is not set.
func (r *request) intParameter(name string) (int, error) {
	n, err := strconv.ParseUint(r.query(name), 10, 31)
	if err != nil && r.query(name) != "" {
		return 0, invalid.Errorf(name, "%q is not a whole number", r.query(name)).WithRemedy("correct the address")
	}
	return int(n), nil
}

// filters is a form whose choices set query parameters, for the component "filters".
type filters struct {
	ID      string
	Choices []choice
	// Folded has further choices, which the visitor can unfold.
	Folded []choice
	// Typed has the values of the text fields for the parameter "where".
	// Kept has the query parameters that the form
	// does not set, and passes on unchanged.
	Typed []string
	Kept  url.Values
}

// filters returns a form of choices. Changing one returns to the first page of a list.
func (r *request) filters(id string, choices ...choice) filters {
	f := filters{ID: id + "-filters", Choices: choices, Kept: r.URL.Query()}
	for _, name := range []string{"after", "wait", "withdrawn", "replaced"} {
		f.Kept.Del(name)
	}
	for _, c := range choices {
		f.Kept.Del(c.Name)
	}
	return f
}

// IsUnfolded reports whether one of the folded choices filters the page. Their first option stands for all levels.
func (f filters) IsUnfolded() bool {
	return slices.ContainsFunc(f.Folded, func(c choice) bool { return !c.Options[0].Selected })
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

// newChoice returns a select element for the query parameter name. Its options are leading, and then one per value,
// labelled with the value. The option current is selected, and is added if it is missing.
func newChoice(name, label, current string, values []string, leading ...option) choice {
	c := choice{ID: "choose-" + name, Name: name, Label: label, Options: leading}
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
