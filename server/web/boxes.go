package web

import (
	"context"
	"html/template"
	"image"
	"slices"
	"strconv"

	"hone/api"
	"hone/api/queuename"
	"hone/internal/lists"
	"hone/loop"
	"hone/report"
)

// boxesPage is the number of photographs in a grid. Each is decoded in full on the first visit.
const boxesPage = 24

// boxesView is the page of a label request that asks for boxes: a grid of its open or its answered photographs, or one
// of them. People answer in a labelling tool, so it has no form.
type boxesView struct {
	// Lists has the links to the two grids, and ShowsOpen says which of them the page belongs to.
	Lists     []link
	ShowsOpen bool
	// Either Tiles or Shown is set, unless the list is empty.
	Tiles []*boxedPhotograph
	Pager pager
	Shown *boxedPhotograph
	// Grid, Previous and Next are the URLs that lead away from Shown.
	Grid, Previous, Next string
	Display              display
}

// Pending returns the drawing of a tile that is still loading, or the zero value.
func (v *boxesView) Pending() deferred[boxDrawing] {
	for _, p := range v.Tiles {
		if p.Image != "" && p.Drawing.Value == nil && p.Drawing.Problem == "" {
			return p.Drawing
		}
	}
	return deferred[boxDrawing]{}
}

// boxedPhotograph is an example of a request for boxes.
type boxedPhotograph struct {
	*api.LabelledItem
	// Number counts from the end of the request, so that a queue's later requests do not change it.
	Number    int
	Name, URL string
	Boxes     *report.MarkedBoxes
	// Image is a URL, or empty if Hone does not have the photograph.
	Image   string
	Drawing deferred[boxDrawing]
}

// boxDrawing is what depends on a photograph's size.
type boxDrawing struct {
	Overlay template.HTML
	Image   *api.PreviewImage
}

// IsSmall reports whether the photograph is known to be best enlarged without smoothing.
func (p *boxedPhotograph) IsSmall() bool {
	return p.Drawing.Value != nil && isSmall(p.Drawing.Value.Image)
}

// loadBoxes shows the list that the parameter list names, or the photograph with the number in show.
func (r *request) loadBoxes(labels *labelsView) (*boxesView, error) {
	open, answered, err := r.listPhotographs(labels)
	if err != nil {
		return nil, err
	}

	number, _ := strconv.Atoi(r.query("show"))
	isShown := func(p *boxedPhotograph) bool { return p.Number == number }
	wantsAnswered := r.query("list") == "answered" || slices.ContainsFunc(answered, isShown)
	v := &boxesView{ShowsOpen: !wantsAnswered && (len(open) > 0 || r.query("list") == "open")}
	v.Lists = []link{
		{Text: "Open", URL: r.with("list", "open", "show", ""), Count: len(open), Current: v.ShowsOpen},
		{Text: "Answered", URL: r.with("list", "answered", "show", ""), Count: len(answered), Current: !v.ShowsOpen},
	}
	listed := answered
	listName := "answered"
	if v.ShowsOpen {
		listed = open
		listName = "open"
	}

	urlOf := func(p *boxedPhotograph) string { return r.with("list", listName, "show", strconv.Itoa(p.Number)) }
	index := slices.IndexFunc(listed, isShown)
	if index < 0 {
		v.Pager = r.pager(boxesPage, len(listed))
		v.Tiles = lists.Head(listed[min(r.offset(), len(listed)):], boxesPage)
		for _, p := range v.Tiles {
			p.URL = urlOf(p)
		}
		return v, r.drawPhotographs(labels, v, v.Tiles, thumbnailSize*3/2)
	}

	v.Shown = listed[index]
	v.Grid = r.with("list", listName, "show", "", "offset", strconv.Itoa(index-index%boxesPage))
	if index > 0 {
		v.Previous = urlOf(listed[index-1])
	}
	if index+1 < len(listed) {
		v.Next = urlOf(listed[index+1])
	}
	return v, r.drawPhotographs(labels, v, listed[index:index+1], imageSize)
}

// listPhotographs returns the examples of a request in its order. A queue's answers include those of expired requests.
func (r *request) listPhotographs(labels *labelsView) (open, answered []*boxedPhotograph, _ error) {
	all := labels.Examples
	if labels.IsQueue {
		whole, err := r.API.LabelQueue(r.Context(), labels.Space, labels.Dataset, true /* expired */)
		if err != nil {
			return nil, nil, err
		}
		all = whole.Examples
	}

	isUnexpired := lists.Set(lists.Map(labels.Examples, func(item api.LabelledItem) string { return item.Example }))
	for i := range all {
		p := &boxedPhotograph{LabelledItem: &all[i], Number: len(all) - i, Name: all[i].Example}
		if example, ok := queuename.Parse(p.Example); ok && labels.isQueued() {
			p.Name = example.Name
		}
		if p.Author != "" {
			answered = append(answered, p)
		} else if isUnexpired[p.Example] {
			open = append(open, p)
		}
	}
	return open, answered, nil
}

// drawPhotographs adds the images and boxes of the photographs on a page. size is the most pixels per side.
func (r *request) drawPhotographs(labels *labelsView, v *boxesView, photographs []*boxedPhotograph, size int) error {
	options, err := r.thumbnailOptions()
	if err != nil {
		return err
	}
	digests, err := r.findSamples(labels, lists.Map(photographs, func(p *boxedPhotograph) string { return p.Example }))
	if err != nil {
		return err
	}

	// The sample of an answer has the true boxes, which the overlay draws instead.
	bare := options
	bare.Labels = "off"
	bare.Size = size
	loader := r.deferredLoader()
	for _, p := range photographs {
		p.Boxes = report.MarkBoxes(p.LabelledItem)
		digest, exists := digests[p.Example]
		if exists {
			p.Image = thumbnailURL(digest, bare)
			p.Drawing.load(loader, func(ctx context.Context) (boxDrawing, error) { return r.drawBoxes(ctx, digest, p.Boxes) })
		}
	}
	loader.wait()

	var shown *api.PreviewImage
	if v.Shown != nil && v.Shown.Drawing.Value != nil {
		shown = v.Shown.Drawing.Value.Image
	}
	v.Display = r.display(shown, len(digests) > 0, options)
	return nil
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
