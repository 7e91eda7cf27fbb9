package web

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"

	"hone/api"
	"hone/api/queuename"
	"hone/internal/lists"
	"hone/loop"
)

// The page of a label request has these query parameters. Examples are given by their [api.ExampleID].
//
//	list, q, class, model   a list, and its filters. Without list and show, the page leads to the next open example
//	show                    the example to show instead of the list
//	skip, then              the open example that the visitor gives back, and the one to continue with
//	last                    the example that the visitor has just answered
//	refused                 the visitor's answer to the shown example, which another answer has preceded
//	shared                  set if the shown example was reserved for another visitor too

const (
	// photographsPage is the number of examples in a list. Each is decoded in full on the first visit.
	photographsPage = 24
	// noneAnswer stands for the answer "none of these" in a URL, unless a class has that name.
	noneAnswer = "(none)"
)

// labelsView is a label request or a queue, with a list of its examples or with one of them.
type labelsView struct {
	api.LabelRequest
	// IsQueue is set if the request stands for the whole queue of a dataset.
	IsQueue, CanLabel bool
	// List names the current list, and Lists links to all. StartURL leads to the next open example.
	List     string
	Lists    []link
	StartURL string
	Keys     labelKeys
	Display  display
	// Last is the example that the visitor has just answered, or nil.
	Last *photograph

	// Shown is nil on the page of a list, which has the remaining fields.
	Shown   *shownPhotograph
	Grid    photographGrid
	Filters filters
	Pager   pager
	// IsFiltered is set if the list leaves examples out.
	IsFiltered bool
}

func labelsURL(space, request string) string {
	return "/labels/" + url.PathEscape(space) + "/" + url.PathEscape(request)
}

// newLabelsView reads a page of a request's examples.
func (r *request) newLabelsView(space, name string, filter api.LabelFilter) (*labelsView, error) {
	request, err := r.API.ListLabels(r.Context(), space, name, filter)
	if err != nil {
		return nil, err
	}
	if request.Page == nil {
		return nil, fmt.Errorf("the leader has not been upgraded yet: %w", loop.ErrUnavailable)
	}
	return &labelsView{LabelRequest: request, IsQueue: name == queuename.Of(request.Dataset), List: filter.List}, nil
}

func loadLabels(r *request) (page, error) {
	v, err := r.readLabels()
	if err != nil {
		return page{}, err
	}

	v.CanLabel = r.canLabel(v.Space)
	v.Keys = newLabelKeys(v.Classes)
	if v.CanLabel && !v.Boxes && v.Open > 0 {
		v.StartURL = r.labelsURLWith("list", "", "q", "", "class", "", "model", "", "last", "")
	}

	// An update must not reserve an example, since the visitor may have left the screen.
	isEntry := r.query("list") == "" && r.query("show") == "" && !r.Live
	if isEntry && v.StartURL != "" && !r.API.Stale {
		next, err := r.reserveNext("last", r.query("last"))
		return page{Redirect: next}, err
	}
	if isEntry && v.Boxes && v.Open == 0 {
		return page{Redirect: r.with("list", api.LabelsAnswered)}, nil
	}

	p := page{
		Title:   "Labels for " + v.Name,
		JSON:    fmt.Sprintf("/v1/spaces/%s/label-requests/%s/examples", v.Space, v.Name),
		Command: command("label", "list"),
		Data:    v,
	}
	if err := r.findLastAnswer(v); err != nil {
		return page{}, err
	}
	if r.query("show") == "" {
		return p, r.listPhotographs(v)
	}
	p.Script = "labels.js"
	if err := r.showPhotograph(v); err != nil {
		return page{}, err
	}
	if v.Shown.IsLabelling && v.Shown.Author == "" && !v.Shown.IsShared {
		p.Cookie = reservationCookie(v.Shown.ID)
	}
	return p, nil
}

// readLabels reads the examples that the URL selects: a page of a list, or the neighbours of the shown example.
func (r *request) readLabels() (*labelsView, error) {
	filter := api.LabelFilter{
		List:   cmp.Or(r.query("list"), api.LabelsOpen),
		Search: r.query("q"),
		Class:  r.URL.Query().Get("class"),
		Model:  r.query("model"),
		ID:     r.query("show"),
		Offset: r.offset(),
		Limit:  photographsPage,
	}
	if filter.ID != "" {
		filter.Limit = 2 + preloaded // with the previous one, and the shown one
	}

	v, err := r.newLabelsView(r.PathValue("space"), r.PathValue("request"), filter)
	if err != nil || !v.meansNone(filter.Class) {
		return v, err
	}
	filter.Class = ""
	filter.None = true
	return r.newLabelsView(v.Space, v.Name, filter)
}

// meansNone reports whether an answer in a URL is "none of these".
func (v *labelsView) meansNone(answer string) bool {
	return answer == noneAnswer && !slices.Contains(v.Classes, noneAnswer)
}

// labelsURLWith is like [request.with], and also drops the parameters that concern one example.
func (r *request) labelsURLWith(pairs ...string) string {
	dropped := []string{"show", "", "skip", "", "then", "", "refused", "", "shared", "", "frame", "", "wait", ""}
	return r.with(append(dropped, pairs...)...)
}

// findExample returns an example of the page's request with its current label, or nil.
func (r *request) findExample(id string) (*api.LabelledItem, error) {
	filter := api.LabelFilter{List: api.LabelsOpen, ID: id, Limit: 1}
	v, err := r.newLabelsView(r.PathValue("space"), r.PathValue("request"), filter)
	if err != nil {
		return nil, err
	}
	return v.Page.Found, nil
}

// findLastAnswer sets v.Last. Its link returns to the shown example after a correction.
func (r *request) findLastAnswer(v *labelsView) error {
	id := r.query("last")
	if id == "" {
		return nil
	}
	item, err := r.findExample(id)
	if item == nil || item.Author == "" {
		return err
	}

	v.Last = v.newPhotograph(item)
	v.Last.URL = r.labelsURLWith("show", id, "then", cmp.Or(r.query("then"), r.query("show")), "last", "")
	return nil
}

// listPhotographs completes the page of a list.
func (r *request) listPhotographs(v *labelsView) error {
	linkTo := func(text, list string, count int) link {
		target := r.labelsURLWith("list", list, "last", "")
		if list == api.LabelsOpen {
			target = r.labelsURLWith("list", list, "last", "", "class", "")
		}
		return link{Text: text, URL: target, Count: count, Current: list == v.List}
	}
	v.Lists = []link{linkTo("Open", api.LabelsOpen, v.Open), linkTo("Answered", api.LabelsAnswered, v.Page.Answered)}
	if v.Page.Compared > 0 || v.List == api.LabelsWrong {
		v.Lists = append(v.Lists, linkTo("Wrong", api.LabelsWrong, v.Page.Wrong))
	}

	class := r.URL.Query().Get("class")
	v.IsFiltered = class != "" || r.query("q") != ""
	v.Filters = r.filters("label")
	if v.List != api.LabelsOpen {
		leading := []option{{Text: "all"}, {Value: noneAnswer, Text: "none of these"}}
		classes := lists.Head(v.Classes, maxFilterOptions)
		v.Filters = r.filters("label", newChoice("class", "label", class, classes, leading...))
	}
	for _, name := range []string{"q", "offset", "last"} {
		v.Filters.Kept.Del(name)
	}
	v.Filters.Kept.Set("list", v.List)
	v.Pager = r.pager(photographsPage, v.Page.Matching)

	options, err := r.thumbnailOptions()
	if err != nil {
		return err
	}
	urlOf := func(id string) string { return r.labelsURLWith("list", v.List, "show", id, "last", "") }
	v.Grid, err = r.newPhotographGrid(v, options, urlOf)
	v.Display = r.display(nil, v.Boxes && len(v.Examples) > 0, options)
	return err
}
