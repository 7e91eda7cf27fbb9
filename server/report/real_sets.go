package report

import (
	"context"
	"fmt"
	"slices"

	"hone/api"
	"hone/internal/humanize"
	"hone/loop"
	"hone/loop/sample"
)

// RealSets returns the labelled real images of an experiment, whose terms have an ID. They come from the project's
// folder, and never through the API, so that test data can neither steer nor reach a shared server.
type RealSets func(experiment, id string) []RealSet

// RealSet has a few images of a folder of labelled real data.
type RealSet struct {
	Title string
	// Size counts all images of the folder.
	Size int
	// Dataset names the server's copy, if the images steer.
	Dataset string
	Images  []RealImage
}

// RealImage is an image with its labels.
type RealImage struct {
	Name    string
	Members []loop.Member
}

// realSets returns an experiment's sets, except those of which the server has erased or deleted a copy.
func (l *galleryLoader) realSets(ctx context.Context, experiment string) (sets []RealSet, _ error) {
	if l.Images.RealSets == nil {
		return nil, nil
	}
	terms, err := l.client.ExperimentTerms(ctx, experiment)
	if err != nil {
		return nil, ignoreRefusal(err)
	}

	for _, set := range l.Images.RealSets(experiment, terms.ID) {
		if set.Dataset != "" {
			stored, err := l.client.Dataset(ctx, set.Dataset, 0 /* the latest version */)
			if failsReport(err) {
				return nil, err
			}
			if err != nil || stored.Erased != nil {
				continue
			}
		}
		sets = append(sets, set)
	}
	return sets, nil
}

// hasReference reports whether the photographs that steer an arm are those of one of the sets.
func hasReference(sets []RealSet, a *arm) bool {
	reference, found := a.likenessReference()
	return found && slices.ContainsFunc(sets, func(set RealSet) bool { return set.Dataset == reference.Dataset })
}

func (l *galleryLoader) ofRealSets(sets []RealSet) (galleries []gallery) {
	for _, set := range sets {
		var items []*galleryItem
		for _, example := range set.Images {
			digest, err := sample.SampleDigest(example.Members)
			if err != nil { // it exceeds the limits of a sample
				continue
			}
			img := l.Images.image(&api.Sample{Digest: digest, Members: example.Members}, mainGallery.side)
			if img != nil {
				items = append(items, &galleryItem{ID: l.nextID(), Title: example.Name, Image: img, Caption: img.Caption})
			}
		}

		title := fmt.Sprintf("%s: %d of %s", set.Title, len(items), humanize.Thousands(set.Size))
		galleries = appendGallery(galleries, gallery{Title: title, Items: items})
	}
	return galleries
}
