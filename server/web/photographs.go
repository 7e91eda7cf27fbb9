package web

import (
	"context"
	"errors"
	"html/template"
	"image"
	"net/url"
	"path"
	"strings"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/api/queuename"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/server/report"
)

// photograph is an example of a label request. Some are texts or clips.
type photograph struct {
	*api.LabelledItem
	// Name lacks the suffix that a queue adds.
	ID, Name, URL string
	// Boxes is nil unless the request asks for boxes.
	Boxes *report.MarkedBoxes
	// ShowsClass is set only in the list of failures. Elsewhere a predicted class would bias the corrections.
	ShowsClass bool
	// Image is a URL, and Text the excerpt of a text. Both are empty if Hone does not have the example.
	Image, Text string
	Drawing     deferred[boxDrawing]
}

// boxDrawing is what depends on a photograph's size.
type boxDrawing struct {
	Overlay template.HTML
	Image   *api.PreviewImage
}

func (v *labelsView) newPhotograph(item *api.LabelledItem) *photograph {
	p := &photograph{LabelledItem: item, ID: api.ExampleID(item.Example), Name: item.Example}
	if example, ok := queuename.Parse(p.Example); ok && v.isQueued() {
		p.Name = example.Name
	}
	if v.Boxes {
		p.Boxes = report.MarkBoxes(item)
	}
	p.ShowsClass = !v.Boxes && v.List == api.LabelsWrong && item.Author != "" && item.Prediction != nil
	return p
}

// File returns the last part of the photograph's path, and Folder the rest.
func (p *photograph) File() string   { return path.Base(p.Name) }
func (p *photograph) Folder() string { return strings.TrimSuffix(p.Name, p.File()) }

// Answer names the photograph's label.
func (p *photograph) Answer() string { return describeAnswer(p.Label) }

// LabelledBy names the author of the photograph's label.
func (p *photograph) LabelledBy() string {
	switch {
	case p.Author == webAuthor:
		return "a user of this page"
	case p.StatedAuthor == webAuthor:
		return p.Author
	}
	return p.Author + humanize.Optional(" (for %s)", p.StatedAuthor)
}

func describeAnswer(label api.Label) string {
	switch {
	case label.None:
		return "none of these"
	case label.Class == "":
		return "an annotation"
	}
	return label.Class
}

// IsSmall reports whether the photograph is known to be best enlarged without smoothing.
func (p *photograph) IsSmall() bool {
	return p.Drawing.Value != nil && isSmall(p.Drawing.Value.Image)
}

// photographGrid is a list of examples, for the component "photograph-tiles".
type photographGrid struct {
	// List names the list, and distinguishes the grids of one page.
	List  string
	Tiles []*photograph
	// HasBoxes is set for a request for boxes, and HidesBoxes if the visitor has switched them off.
	HasBoxes, HidesBoxes bool
}

// Pending returns the drawing of a tile whose boxes are still loading, or the zero value.
func (g photographGrid) Pending() deferred[boxDrawing] {
	for _, p := range g.Tiles {
		if g.HasBoxes && p.Image != "" && p.Drawing.Value == nil && p.Drawing.Problem == "" {
			return p.Drawing
		}
	}
	return deferred[boxDrawing]{}
}

// wrongPhotographs is the beginning of a queue's list Wrong. The component "photograph-tiles" takes its Grid.
type wrongPhotographs struct {
	Grid photographGrid
	// Compared counts the answered photographs that have a prediction, and Wrong those with a wrong one.
	Wrong, Compared int
	// URL is the page of the whole list.
	URL string
}

// wrongPhotographs returns the newest answered photographs of a dataset's queue whose prediction is wrong, or nil if
// the dataset has no queue. dataset has no version. If model is set, only its predictions count.
func (r *request) wrongPhotographs(space, dataset, model string, most int) (*wrongPhotographs, error) {
	filter := api.LabelFilter{List: api.LabelsWrong, Model: model, Limit: most}
	v, err := r.newLabelsView(space, queuename.Of(dataset), filter)
	if errors.Is(err, loop.ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}

	query := url.Values{"list": {api.LabelsWrong}}
	if model != "" {
		query.Set("model", model)
	}
	wrong := &wrongPhotographs{Wrong: v.Page.Wrong, Compared: v.Page.Compared}
	wrong.URL = labelsURL(space, v.Name) + "?" + query.Encode()
	urlOf := func(id string) string { return wrong.URL + "&show=" + id }
	wrong.Grid, err = r.newPhotographGrid(v, api.ThumbnailOptions{}, urlOf)
	return wrong, err
}

// newPhotographGrid returns the tiles of a view's examples. urlOf takes an example's ID.
func (r *request) newPhotographGrid(
	v *labelsView, options api.ThumbnailOptions, urlOf func(id string) string,
) (photographGrid, error) {
	g := photographGrid{List: v.List, HasBoxes: v.Boxes, HidesBoxes: options.Labels == "off"}
	digests, err := r.findSamples(v, v.Examples)
	if err != nil {
		return g, err
	}

	// The sample of an answer has the true boxes, which the overlay draws instead.
	options.Labels = "off"
	options.Size = thumbnailSize * 3 / 2
	var stored []*photograph
	for i := range v.Examples {
		p := v.newPhotograph(&v.Examples[i])
		p.URL = urlOf(p.ID)
		g.Tiles = append(g.Tiles, p)
		if digest, exists := digests[p.Example]; exists {
			p.Image = thumbnailURL(digest, options)
			stored = append(stored, p)
		}
	}

	loader := r.deferredLoader()
	var plain deferred[gallery]
	if v.Boxes {
		for _, p := range stored {
			p.Drawing.load(loader, func(ctx context.Context) (boxDrawing, error) {
				return r.drawBoxes(ctx, digests[p.Example], p.Boxes)
			})
		}
	} else {
		wanted := lists.Map(stored, func(p *photograph) loop.Digest { return digests[p.Example] })
		plain.load(loader, func(ctx context.Context) (gallery, error) { return r.tiles(ctx, wanted, options) })
	}
	loader.wait()

	// Until the first example has been read, all are taken for images.
	if plain.Value != nil {
		for i, tile := range plain.Value.Tiles {
			stored[i].Text = tile.Text
			stored[i].Drawing.Value = &boxDrawing{Image: plain.Value.Image}
		}
	}
	return g, nil
}

func (r *request) drawBoxes(ctx context.Context, digest loop.Digest, boxes *report.MarkedBoxes) (boxDrawing, error) {
	preview, err := r.preview(ctx, digest, "")
	if err != nil {
		return boxDrawing{}, err
	}
	if preview.Image == nil {
		return boxDrawing{}, loop.NotFound("example", "it has no readable image")
	}

	overlay, err := boxes.Overlay(image.Pt(preview.Image.Width, preview.Image.Height))
	return boxDrawing{Overlay: overlay, Image: preview.Image}, err
}

// isQueued reports whether the examples have the names of [queuename.Example].
func (v *labelsView) isQueued() bool { return v.IsQueue || v.Version != 0 }

// sampleQuery returns the query for the digests of some examples. A queued example is of one version, and any other of
// the latest version that has it.
func (v *labelsView) sampleQuery(schema string, examples []string) string {
	if v.isQueued() {
		copies := []string{
			queuename.Answers(v.Dataset, false), queuename.Answers(v.Dataset, true), queuename.Awaited(v.Dataset),
		}
		return queries.Text("queued_samples", schema, v.Dataset, copies, examples)
	}

	// An import drops a file's extension.
	stems := lists.Map(examples, func(name string) string { return strings.TrimSuffix(name, path.Ext(name)) })
	return queries.Text("imported_samples", schema, v.Dataset, examples, stems)
}

// findSamples returns the digests of those of a request's examples that Hone has, by name.
func (r *request) findSamples(v *labelsView, items []api.LabelledItem) (map[string]loop.Digest, error) {
	if len(items) == 0 {
		return nil, nil
	}
	s, err := r.tables(r.Context(), v.Space)
	if err != nil {
		return nil, err
	}

	type row struct {
		Name   string
		Digest loop.Digest
	}
	query := v.sampleQuery(s.Schema, lists.Map(items, func(item api.LabelledItem) string { return item.Example }))
	return cachedCurrent(r.Context(), r, []any{query}, func(ctx context.Context) (map[string]loop.Digest, error) {
		rows, err := verdicts.Rows[row](ctx, &s, query)
		digests := map[string]loop.Digest{}
		for _, found := range rows {
			digests[found.Name] = found.Digest
		}
		return digests, err
	})
}
