package web

import (
	"context"
	"slices"
	"strconv"

	"hone/api"
	"hone/internal/lists"
)

// Limits on what is shown of a tilt.
const (
	tiltExtremes = 3 // rising levels, and as many falling ones; each costs a query for its examples
	tiltExamples = 5 // samples of each of those levels
	tiltClasses  = 12
)

// tilt is how a round shifts the shares of levels according to sample scores, for the component "tilt".
type tilt struct {
	*api.Tilt
	Rose, Fell []*tiltedLevel
	// Classes has the level that each class favours. A class is a stratum: a slice that is tilted separately.
	Classes []*tiltedLevel
}

type tiltedLevel struct {
	api.TiltedLevel
	// Where selects its samples, and URL lists them. ClassURL shows its class's samples beside real failures.
	Where         []string
	URL, ClassURL string
	Examples      deferred[gallery]
}

// tilt prepares a round's tilt, or returns nil if it has none. It starts loading samples of the levels that
// rose and fell. Of many classes, it keeps those whose level changes most.
func (f *campaignFrame) tilt(m *mixture, loader *deferredLoader) *tilt {
	if m == nil || m.Tilt == nil {
		return nil
	}

	withURLs := func(l api.TiltedLevel) *tiltedLevel {
		where := nonEmpty(l.Stratum, l.Factor+"="+l.Level)
		return &tiltedLevel{
			TiltedLevel: l,
			Where:       where,
			URL:         withWhere(f.URL+"/samples", where),
			ClassURL:    withWhere(f.URL+"/slice", where[:1]),
		}
	}

	// Both lists begin with the largest change.
	t := &tilt{Tilt: m.Tilt}
	for _, l := range t.Extremes(tiltExtremes) {
		if l.To-l.From >= minShift {
			t.Rose = append(t.Rose, withURLs(l))
		} else if l.From-l.To >= minShift {
			t.Fell = slices.Insert(t.Fell, 0, withURLs(l))
		}
	}

	for i, l := range slices.Concat(t.Rose, t.Fell) {
		l.Examples.load(loader, func(ctx context.Context) (gallery, error) {
			filter := api.SampleFilter{Selection: api.Selection{Where: l.Where}, Limit: tiltExamples}
			g, err := f.gallery(ctx, filter, api.ThumbnailOptions{})
			g.ID = "-" + strconv.Itoa(i)
			return g, err
		})
	}

	for _, l := range t.Within {
		t.Classes = append(t.Classes, withURLs(l))
	}

	if len(t.Classes) > tiltClasses {
		lists.SortByDescending(t.Classes, func(l *tiltedLevel) float64 { return l.To - l.From })
		t.Classes = t.Classes[:tiltClasses]
	}
	return t
}
