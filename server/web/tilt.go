package web

import (
	"context"
	"slices"
	"strconv"

	"hone/api"
	"hone/server/describe"
)

// Limits on what is shown of a tilt.
const (
	tiltExtremes = 3 // rising levels, and as many falling ones; each costs a query for its examples
	tiltExamples = 5 // samples of each of those levels
)

// tilt is how a round shifts the shares of levels according to sample scores, for the component "tilt".
type tilt struct {
	*describe.Document
	Rose, Fell []*tiltedLevel
}

// tiltedLevel has examples of a level. URL lists all its samples.
type tiltedLevel struct {
	Name, URL string
	Examples  deferred[gallery]
}

// tilt prepares a round's tilt, or returns nil if it has none. It starts loading samples of the levels that
// rose and fell.
func (f *campaignFrame) tilt(m *mixture, loader *deferredLoader) *tilt {
	if m == nil || m.Tilt == nil {
		return nil
	}

	links := func(l api.TiltedLevel) (stratumURL, levelURL string) {
		where := nonEmpty(l.Stratum, l.Factor+"="+l.Level)
		return withWhere(f.URL+"/slice", where[:1]), withWhere(f.URL+"/samples", where)
	}
	t := &tilt{Document: describe.Tilt(m.Tilt, describe.TiltOptions{
		Round:     "round " + strconv.Itoa(m.Round),
		MaxStrata: describe.FewStrata,
		Links:     links,
	})}

	// Both lists begin with the largest change.
	for i, l := range m.Tilt.Extremes(tiltExtremes) {
		level := &tiltedLevel{Name: l.Factor + "=" + l.Level}
		_, level.URL = links(l)
		switch {
		case l.To-l.From >= minShift:
			t.Rose = append(t.Rose, level)
		case l.From-l.To >= minShift:
			t.Fell = slices.Insert(t.Fell, 0, level)
		default:
			continue
		}

		level.Examples.load(loader, func(ctx context.Context) (gallery, error) {
			filter := api.SampleFilter{Selection: api.Selection{Where: []string{level.Name}}, Limit: tiltExamples}
			g, err := f.gallery(ctx, filter, api.ThumbnailOptions{})
			g.ID = "-" + strconv.Itoa(i)
			return g, err
		})
	}
	return t
}
