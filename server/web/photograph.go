package web

import (
	"context"
	"path"
	"slices"
	"strconv"

	"hone/api"
	"hone/internal/lists"
	"hone/loop"
)

// preloaded is the number of following photographs that a page loads ahead. The very next may go to another person.
const preloaded = 3

// shownPhotograph is the one example on a page.
type shownPhotograph struct {
	*photograph
	// Sample is nil if Hone does not have the example. It has no Picture, which Image replaces.
	Sample *shownSample
	// FullImage is the URL of the image with all its pixels, and Preloaded has those of the following photographs.
	FullImage string
	Preloaded []string
	// ListURL, Previous and Next lead away from the example. While the visitor labels, Next gives the next open one.
	ListURL, Previous, Next string
	IsLabelling             bool
	// Action is where the answer is posted.
	Action string
	// Refused is the visitor's answer that another has preceded, or nil. IsShared is as in [api.Reservation].
	Refused  *api.Label
	IsShared bool
}

// HasText reports whether the example has text files.
func (p *shownPhotograph) HasText() bool {
	return slices.ContainsFunc(p.Sample.Preview.Files, func(f api.PreviewFile) bool { return f.Text != "" })
}

// RefusedAnswer names the answer in Refused.
func (p *shownPhotograph) RefusedAnswer() string { return describeAnswer(*p.Refused) }

// EarlierAnswers names the labels that were replaced, oldest first.
func (p *shownPhotograph) EarlierAnswers() []string {
	return lists.Map(p.Earlier, func(earlier api.EarlierLabel) string { return describeAnswer(earlier.Label) })
}

// showPhotograph completes the page of the example in the parameter show.
func (r *request) showPhotograph(v *labelsView) error {
	if v.Page.Found == nil {
		return loop.NotFound("show", "%s has no such example; it may have been erased", v.Name)
	}

	p := &shownPhotograph{photograph: v.newPhotograph(v.Page.Found)}
	v.Shown = p
	index := slices.IndexFunc(v.Examples, func(item api.LabelledItem) bool { return item.Example == p.Example })
	following := lists.Head(v.Examples[index+1:], preloaded)
	r.linkPhotograph(v, index)

	p.IsShared = r.query("shared") != "" && p.Author == ""
	if refused := r.URL.Query().Get("refused"); p.Author != "" && v.meansNone(refused) && !p.None {
		p.Refused = &api.Label{None: true}
	} else if p.Author != "" && slices.Contains(v.Classes, refused) && refused != p.Class {
		p.Refused = &api.Label{Class: refused}
	}

	// An example from the list has no reservation yet, and replaces the visitor's last. Without one, the answer is still safe.
	if p.IsLabelling && p.Author == "" && r.query("list") != "" && !r.Live {
		wish := api.NewReservation{Skipped: r.ownReservation(p.ID), Wanted: p.ID}
		_, _ = r.API.ReserveExample(r.Context(), v.Space, v.Name, wish)
	}

	digests, err := r.findSamples(v, append([]api.LabelledItem{*p.LabelledItem}, following...))
	digest, exists := digests[p.Example]
	if err != nil || !exists {
		return err
	}
	options, err := r.addContents(v, digest)
	if err != nil || p.Image == "" {
		return err
	}

	// A cancelled call leaves its computation running, so the next page finds the preview in the cache.
	cancelled, cancel := context.WithCancel(r.Context())
	cancel()
	options.Frame = 0
	for _, item := range following {
		if next, exists := digests[item.Example]; exists {
			p.Preloaded = append(p.Preloaded, thumbnailURL(next, options))
			_, _ = r.preview(cancelled, next, "")
		}
	}
	return nil
}

// linkPhotograph adds the URLs that lead away from the shown example. index is its place in v.Examples, or -1.
func (r *request) linkPhotograph(v *labelsView, index int) {
	p := v.Shown
	urlOf := func(i int) string {
		if index < 0 || i < 0 || i >= len(v.Examples) {
			return ""
		}
		return r.labelsURLWith("list", v.List, "show", api.ExampleID(v.Examples[i].Example))
	}

	p.ListURL = r.labelsURLWith("list", v.List, "last", "")
	if place := v.Page.Offset + index; place >= photographsPage {
		offset := strconv.Itoa(place - place%photographsPage)
		p.ListURL = r.labelsURLWith("list", v.List, "last", "", "offset", offset)
	}

	p.Action = r.with()
	p.IsLabelling = v.CanLabel && !v.Boxes && v.List == api.LabelsOpen
	if p.IsLabelling {
		p.Next = r.labelsURLWith("list", "", "q", "", "skip", p.ID, "then", r.query("then"))
		return
	}

	p.Previous = urlOf(index - 1)
	p.Next = urlOf(index + 1)
	if p.Next != "" && r.query("then") == "" {
		p.Action = r.with("then", api.ExampleID(v.Examples[index+1].Example))
	}
}

// addContents adds the shown example's image, boxes and other files. It returns the options of the image.
func (r *request) addContents(v *labelsView, digest loop.Digest) (api.ThumbnailOptions, error) {
	p := v.Shown
	options, err := r.thumbnailOptions()
	if err != nil {
		return options, err
	}
	p.Sample, err = r.showSample(p.Name, digest)
	if err != nil {
		return options, err
	}

	v.Display = p.Sample.Display
	if p.Sample.Picture == "" {
		return options, nil
	}
	p.Sample.Picture = ""

	preview := &p.Sample.Preview
	drawing := boxDrawing{Image: preview.Image}
	if v.Boxes {
		v.Display = r.display(preview.Image, true /* labelled */, options)
		drawing, err = r.drawBoxes(r.Context(), digest, p.Boxes)
	}
	p.Drawing.Value = &drawing

	// The sample of an answer has the true boxes, which the overlay draws instead.
	if v.Boxes || len(preview.Objects) == 0 {
		options.Labels = "off"
	}
	if r.query("frame") != "" {
		options.Frame = p.Sample.Display.Frame
	}
	options.Size = api.FullSize
	p.FullImage = thumbnailURL(digest, options)

	// The server sends a JPEG file as it is, which is quicker than reducing it.
	isJPEG := slices.Contains([]string{".jpg", ".jpeg"}, path.Ext("."+preview.Image.Member))
	isLarge := max(preview.Image.Width, preview.Image.Height) > imageSize
	if isLarge && (!isJPEG || options.Labels != "off") {
		options.Size = imageSize
	}
	p.Image = thumbnailURL(digest, options)
	return options, err
}
