package web

import (
	"context"
	"fmt"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"

	"hone/api"
	"hone/api/queuename"
	"hone/internal/lists"
	"hone/loop"
	"hone/verdicts"
)

// classKeys are the keyboard shortcuts of a request's first classes. The page's other controls have 0, b, j and u.
const classKeys = "123456789acdefghiklmnopqrstvwxyz"

// labelsView is a label request, with one example shown. An example is open until it has a label.
type labelsView struct {
	api.LabelRequest
	// Item is nil if every example has a label. Sample is nil if Hone does not have the item's files.
	Item     *api.LabelledItem
	Sample   *shownSample
	CanLabel bool
	// IsQueue is set if the request stands for the whole queue of a dataset.
	IsQueue bool
	// Skip is the URL of the next open example, and Last that of the example whose label led here. The form is posted
	// to Action.
	Skip, Last, Action string
	// Photographs replaces the item and its form if the request asks for boxes.
	Photographs *boxesView
}

// Key returns the keyboard shortcut of class i, or "".
func (labelsView) Key(i int) string {
	if i >= len(classKeys) {
		return ""
	}
	return classKeys[i : i+1]
}

func labelsURL(space, request string) string {
	return "/labels/" + url.PathEscape(space) + "/" + url.PathEscape(request)
}

// loadLabels shows the example with the number in the parameter show, or else the first open one after the number in
// after. URLs have numbers, from 1, because names may be personal and URLs are logged.
func loadLabels(r *request) (page, error) {
	request, err := r.API.LabelRequest(r.Context(), r.PathValue("space"), r.PathValue("request"))
	if err != nil {
		return page{}, err
	}

	v := labelsView{LabelRequest: request, IsQueue: request.Name == queuename.Of(request.Dataset)}
	v.CanLabel = r.can(api.RoleReviewer) && r.owns("space", v.Space, "")
	if last := r.query("last"); last != "" {
		v.Last = r.with("show", last, "after", "", "last", "")
	}

	if v.Boxes {
		v.Photographs, err = r.loadBoxes(&v)
	} else if index := v.shownIndex(r); index >= 0 {
		// Skipping and labelling both lead to the next open example.
		number := strconv.Itoa(index + 1)
		v.Item = &v.Examples[index]
		v.Skip = r.with("after", number, "show", "", "last", "")
		v.Action = r.with("after", number, "show", "", "last", number)
		v.Sample, err = r.importedSample(&v)
	}

	return page{
		Title:   "Labels for " + v.Name,
		JSON:    fmt.Sprintf("/v1/spaces/%s/label-requests/%s/examples", v.Space, v.Name),
		Command: command("label", "list"),
		Data:    v,
	}, err
}

// shownIndex returns the index of the example to show, or -1. An invalid number counts as none.
func (v *labelsView) shownIndex(r *request) int {
	show, _ := strconv.Atoi(r.query("show"))
	if show >= 1 && show <= len(v.Examples) {
		return show - 1
	}

	after, _ := strconv.Atoi(r.query("after"))
	after = min(max(after, 0), len(v.Examples))
	isOpen := func(item api.LabelledItem) bool { return item.Author == "" }
	if i := slices.IndexFunc(v.Examples[after:], isOpen); i >= 0 {
		return after + i
	}
	return slices.IndexFunc(v.Examples, isOpen) // start again with those that were skipped
}

// isQueued reports whether the examples have the names of [queuename.Example].
func (v *labelsView) isQueued() bool { return v.IsQueue || v.Version != 0 }

// sampleQuery returns the query for the digests of some examples. A queued example is of one version, and any other of
// the latest version that has it.
func (v *labelsView) sampleQuery(schema string, examples []string) string {
	if v.isQueued() {
		copies := []string{queuename.Answers(v.Dataset, false), queuename.Answers(v.Dataset, true), queuename.Awaited(v.Dataset)}
		return queries.Text("queued_samples", schema, v.Dataset, copies, examples)
	}

	// An import drops a file's extension.
	stems := lists.Map(examples, func(name string) string { return strings.TrimSuffix(name, path.Ext(name)) })
	return queries.Text("imported_samples", schema, v.Dataset, examples, stems)
}

// findSamples returns the digests of those of a request's examples that Hone has, by name.
func (r *request) findSamples(v *labelsView, examples []string) (map[string]loop.Digest, error) {
	s, err := r.tables(r.Context(), v.Space)
	if err != nil || len(examples) == 0 {
		return nil, err
	}

	type row struct {
		Name   string
		Digest loop.Digest
	}
	query := v.sampleQuery(s.Schema, examples)
	return cachedCurrent(r.Context(), r, []any{query}, func(ctx context.Context) (map[string]loop.Digest, error) {
		rows, err := verdicts.Rows[row](ctx, &s, query)
		digests := map[string]loop.Digest{}
		for _, found := range rows {
			digests[found.Name] = found.Digest
		}
		return digests, err
	})
}

// importedSample returns the sample of the view's item, or nil if Hone does not have it.
func (r *request) importedSample(v *labelsView) (*shownSample, error) {
	digests, err := r.findSamples(v, []string{v.Item.Example})
	digest, exists := digests[v.Item.Example]
	if err != nil || !exists {
		return nil, err
	}
	return r.showSample(v.Item.Example, digest)
}

// recordLabel handles the form of a label. The query of its URL, labelsView.Action, selects the next example.
func recordLabel(r *request) (result, error) {
	space := r.PathValue("space")
	label := api.Label{
		Example: r.PostFormValue("example"),
		Class:   r.PostFormValue("class"),
		None:    r.PostFormValue("none") != "",
	}
	_, err := r.API.RecordLabels(r.Context(), space, api.Labels{
		Labels:   []api.Label{label},
		Author:   r.steer().Author,
		Overrule: r.PostFormValue("overrule") != "",
		Restore:  r.PostFormValue("restore") != "",
	})
	return result{Next: labelsURL(space, r.PathValue("request")) + "?" + r.URL.Query().Encode(), Leave: true}, err
}
