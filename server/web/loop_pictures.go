package web

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/api/spec/usage"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
)

const (
	// A loop's page has glimpseSize photographs, as many samples, and failuresShown failures.
	glimpseSize   = 12
	failuresShown = 8
	// picturesTimeout is how long the first paint waits for them. The page's forms must also work while SQL does not.
	picturesTimeout = 250 * time.Millisecond
)

// loopPictures has the pictures on a loop's page.
type loopPictures struct {
	// Night is the night of Photographs and Samples, or nil.
	Night                *api.Night
	Photographs, Samples glimpse
	// Wrong has the failures of the models in production.
	Wrong failedAnswers
}

// failedAnswers has the answered photographs that some models got wrong, for the component "failed-answers". It is zero if no
// photograph has an answer.
type failedAnswers struct {
	// Subject names the models.
	Subject string
	Found   deferred[wrongPhotographs]
}

// load loads the failures of a model or, for "", of all models that have predicted the loop's questions.
func (f *failedAnswers) load(r *request, loader *deferredLoader, l *nightlyLoop, model string) {
	if l.Labels.Answered == 0 {
		return
	}
	f.Subject = "the models in production"
	if model != "" {
		f.Subject = "this model"
	}

	f.Found.load(loader, func(ctx context.Context) (wrongPhotographs, error) {
		bounded := *r
		bounded.Request = r.WithContext(ctx)
		found, err := bounded.wrongPhotographs(l.Name, l.Camera(), model, failuresShown)
		return *cmp.Or(found, &wrongPhotographs{}), err
	})
}

// glimpse shows some samples of a dataset version. It is zero if there is no such version.
type glimpse struct {
	// URL leads to all samples.
	URL     string
	Gallery deferred[gallery]

	// digests, if set, has the beginnings of the digests of the samples to show.
	digests []string
}

func (p *loopPictures) load(r *request, l *nightlyLoop) {
	p.Night = shownNight(l.Nights)
	if p.Night == nil {
		return
	}

	loader := r.patientLoader(picturesTimeout)
	if photographs := p.Night.Photographs; photographs != nil && photographs.Dataset != "" {
		p.Photographs.URL = datasetURL(photographs.Dataset)
		name, version, _ := usage.ParseVersioned(photographs.Dataset) // an invalid one has no samples
		p.Photographs.load(r, loader, l.Name, name, version, version)
	}
	if campaign, round, err := usage.ParseVersioned(p.Night.Round); err == nil && round > 0 {
		// A campaign's first night may have generated several rounds.
		first := 1
		p.Samples.URL = campaignURL(campaign) + "/samples"
		opener, _ := lists.First(l.Nights, func(n *api.Night) bool { return humanize.Unversioned(n.Round) == campaign })
		if opener != p.Night {
			first = round
			p.Samples.URL += fmt.Sprint("?round=", round)
		}
		p.Samples.load(r, loader, l.Name, campaign, first, round)
	}
	p.Wrong.load(r, loader, l, "" /* model */)
	loader.wait()
}

// shownNight returns the newest night that has ended with photographs or, in a loop without any, with samples. It may return nil.
func shownNight(nights []*api.Night) (shown *api.Night) {
	for _, n := range slices.Backward(nights) {
		switch {
		case n.State == api.NightRunning:
		case n.Photographs != nil && n.Photographs.Dataset != "":
			return n
		case n.Round != "" && shown == nil:
			shown = n
		}
	}
	return shown
}

// load loads the samples of some rounds of a campaign, or of some versions of an imported dataset.
func (g *glimpse) load(r *request, loader *deferredLoader, space, name string, first, last int) {
	type row struct {
		Digest  loop.Digest
		Example string
		Total   int64
	}

	condition := "true"
	if g.digests != nil {
		condition = queries.Text("has_digest_start", g.digests)
	}

	g.Gallery.load(loader, func(ctx context.Context) (out gallery, _ error) {
		tables, err := r.tables(ctx, space)
		if err != nil {
			return out, err
		}
		query := queries.Text("glimpse_of_rounds", tables.Schema, name, first, last, condition, glimpseSize)
		rows, err := cachedCurrent(ctx, r, []any{query}, func(ctx context.Context) ([]row, error) {
			return verdicts.Rows[row](ctx, &tables, query)
		})
		if err != nil || len(rows) == 0 {
			return out, err
		}

		out, err = r.tiles(ctx, lists.Map(rows, func(found row) loop.Digest { return found.Digest }), api.ThumbnailOptions{})
		out.ID = "-" + name
		out.Matching = rows[0].Total
		for i := range out.Tiles {
			out.Tiles[i].Sample = fmt.Sprint(i + 1)
			out.Tiles[i].Name = rows[i].Example
			out.Tiles[i].URL = exampleURL(space, rows[i].Digest.String())
		}
		return out, err
	})
}
