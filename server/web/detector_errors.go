package web

import (
	"cmp"
	"context"
	"encoding/json"
	"html/template"
	"image"
	"net/url"
	"slices"
	"strings"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/api/testset"
	"hone/internal/lists"
	"hone/loop"
	"hone/server/report"
)

// This file shows a nightly detector's errors on the fixed set, of which its outcomes have only the totals.

// detectorErrors is a page of the images on which a detector errs, for the component "detector-errors".
type detectorErrors struct {
	errorList
	Set     string
	Results []link
	Pager   pager
	Display display
}

// errorList is the part of a [detectorErrors] that visitors share.
type errorList struct {
	Threshold float64
	// Images counts the set, Wrong the images with errors, and Broken those with more errors than the control has.
	Images, Wrong, Broken int
	// IsCompared is set if the control's errors are known.
	IsCompared bool
	Tiles      []errorTile
}

// errorTile is an image with a detector's errors. Without the image, Name is empty.
type errorTile struct {
	testset.ImageErrors
	Key, Name, URL, Image string
	Control               testset.ImageErrors
	Overlay               template.HTML

	digest loop.Digest
}

// File returns the last part of the image's name.
func (t errorTile) File() string { return t.Name[strings.LastIndex(t.Name, "/")+1:] }

// IsSmall reports whether the image is best enlarged without smoothing.
func (t errorTile) IsSmall() bool { return t.Width > 0 && max(t.Width, t.Height) <= pixelatedSize }

// LacksImages reports whether some tiles have no image.
func (l errorList) LacksImages() bool {
	return slices.ContainsFunc(l.Tiles, func(t errorTile) bool { return t.Name == "" })
}

// storedErrors is a row of the query stored_errors.
type storedErrors struct {
	Dataset, Model string
	Digest         loop.Digest
}

// detectorErrors returns nil unless a night has stored the model's errors on the shown set.
func (v *modelView) detectorErrors(ctx context.Context) (*detectorErrors, error) {
	r := v.r
	if v.OfLoop == nil || v.selection.Space == nil {
		return nil, nil
	}

	// A set without a version stands for the newest one on which the model was measured.
	setOf := map[string]string{}
	for _, set := range v.allSets {
		if v.selection.EvalSet == "" || strings.HasPrefix(set+"@", v.selection.EvalSet+"@") {
			setOf[testset.Errors(v.ModelLine, set)] = set
		}
	}
	if len(setOf) == 0 {
		return nil, nil
	}
	stored, err := r.findErrors(ctx, &v.selection.Source, lists.SortedKeys(setOf), modelNames(v.compared), 2*len(setOf))
	own, exists := lists.First(stored, func(s storedErrors) bool { return s.Model == v.Name })
	if err != nil || !exists {
		return nil, err
	}
	control, isCompared := lists.First(stored, func(s storedErrors) bool {
		return v.Control != nil && s.Model == v.Control.Name && s.Dataset == own.Dataset
	})

	out := &detectorErrors{Set: setOf[own.Dataset]}
	listing := errorListing{
		Own:        own.Digest,
		Control:    control.Digest,
		Images:     testset.Images(v.ModelLine, out.Set),
		OnlyBroken: isCompared && r.query("result") == "broken",
		Offset:     r.offset(),
	}
	out.errorList, err = cachedCurrent(ctx, r, []any{listing}, func(ctx context.Context) (errorList, error) {
		return r.listErrors(ctx, &v.selection.Source, listing)
	})
	if err != nil {
		return nil, err
	}
	return out, out.addLinks(v, listing.OnlyBroken)
}

// addLinks adds what depends on the request's URL.
func (e *detectorErrors) addLinks(v *modelView, onlyBroken bool) error {
	r := v.r
	e.Pager = r.pager(galleryPage, e.Wrong)
	if onlyBroken {
		e.Pager = r.pager(galleryPage, e.Broken)
	}
	if e.IsCompared {
		e.Results = []link{
			{Text: "Broken " + count(float64(e.Broken)), URL: r.with("result", "broken"), Current: onlyBroken},
			{Text: "Wrong " + count(float64(e.Wrong)), URL: r.with("result", "wrong"), Current: !onlyBroken},
		}
	}

	options, err := r.thumbnailOptions()
	e.Display = r.display(nil, true /* labelled */, options)
	options.Labels = "off" // the overlay has the true boxes
	options.Size = thumbnailSize * 3 / 2
	e.Tiles = slices.Clone(e.Tiles)
	for i := range e.Tiles {
		if t := &e.Tiles[i]; t.Name != "" {
			t.Image = thumbnailURL(t.digest, options)
			t.URL = withQuery(exampleURL(v.selection.Space.Name, t.digest.String()), url.Values{"model": {v.Name}})
		}
	}
	return err
}

// findErrors returns some of the errors in some datasets: those of the given models, and then the newest.
func (r *request) findErrors(
	ctx context.Context, s *verdicts.Source, datasets, models []string, most int,
) ([]storedErrors, error) {
	query := queries.Text("stored_errors", s.Schema, datasets, models, most)
	return cachedCurrent(ctx, r, []any{query}, func(ctx context.Context) ([]storedErrors, error) {
		return verdicts.Rows[storedErrors](ctx, s, query)
	})
}

// readErrors reads some samples of errors, in their order.
func (r *request) readErrors(ctx context.Context, digests ...loop.Digest) (all []testset.DetectorErrors, _ error) {
	for sample, err := range r.API.Samples(ctx, digests) {
		if err != nil {
			return nil, err
		}
		var errors testset.DetectorErrors
		if json.Unmarshal(sample.Member(testset.ErrorsMember), &errors) != nil {
			return nil, loop.NotFound("model", "its stored errors are unreadable")
		}
		all = append(all, errors)
	}
	return all, nil
}

// errorListing selects a page of a detector's errors.
type errorListing struct {
	// Own and Control are samples of errors. Control may be zero.
	Own, Control loop.Digest
	// Images is the dataset of the set's images.
	Images     string
	OnlyBroken bool
	Offset     int
}

// listErrors puts the images first that have gained most errors against the control, and then those with most errors.
func (r *request) listErrors(ctx context.Context, s *verdicts.Source, listing errorListing) (out errorList, _ error) {
	digests := lists.Filter([]loop.Digest{listing.Own, listing.Control}, func(d loop.Digest) bool { return !d.IsZero() })
	read, err := r.readErrors(ctx, digests...)
	if err != nil {
		return out, err
	}
	own := read[0]
	control := read[len(read)-1] // without a control, the model gains no errors
	out = errorList{Threshold: own.Threshold, Images: own.Images, Wrong: len(own.Wrong), IsCompared: len(read) > 1}

	gained := func(key string) int { return max(0, own.Wrong[key].Count()-control.Wrong[key].Count()) }
	keys := lists.SortedKeys(own.Wrong)
	slices.SortStableFunc(keys, func(a, b string) int {
		return cmp.Or(gained(b)-gained(a), own.Wrong[b].Count()-own.Wrong[a].Count())
	})
	out.Broken = lists.Count(keys, func(key string) bool { return gained(key) > 0 })
	if listing.OnlyBroken {
		keys = keys[:out.Broken]
	}
	keys = lists.Head(keys[min(listing.Offset, len(keys)):], galleryPage)
	if len(keys) == 0 {
		return out, nil
	}

	type keyedImage struct {
		Key, Name string
		Digest    loop.Digest
	}
	images, err := verdicts.Rows[keyedImage](ctx, s, queries.Text("keyed_images", s.Schema, listing.Images, keys))
	if err != nil {
		return out, err
	}
	for _, key := range keys {
		found, _ := lists.First(images, func(i keyedImage) bool { return i.Key == key })
		tile := errorTile{ImageErrors: own.Wrong[key], Key: key, Name: found.Name, Control: control.Wrong[key]}
		tile.digest = found.Digest
		tile.Overlay, err = drawErrors(own.Wrong[key])
		if err != nil {
			return out, err
		}
		out.Tiles = append(out.Tiles, tile)
	}
	return out, nil
}

// drawErrors returns the overlay of an image, or "" if its boxes are not stored.
func drawErrors(e testset.ImageErrors) (template.HTML, error) {
	if e.Width <= 0 || e.Height <= 0 {
		return "", nil
	}
	item := api.LabelledItem{Prediction: &api.Prediction{Boxes: e.Found}}
	item.Annotation, _ = json.Marshal(append([]api.PredictedBox{}, e.Objects...)) // they were decoded from JSON
	return report.MarkBoxes(&item).Overlay(image.Pt(e.Width, e.Height))
}
