package web

import (
	"context"
	"slices"
	"strconv"

	"hone/api"
	"hone/internal/lists"
)

// tiltExtremes is the number of rising levels that are shown, and of falling ones. Each costs a query for its examples.
const tiltExtremes, tiltExamples, tiltClasses = 3, 5, 12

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

	level := func(l api.TiltedLevel) *tiltedLevel {
		where := slices.DeleteFunc([]string{l.Stratum, l.Factor + "=" + l.Level}, func(p string) bool {
			return p == ""
		})
		return &tiltedLevel{
			TiltedLevel: l,
			Where:       where,
			URL:         withWhere(f.URL+"/samples", where),
			ClassURL:    withWhere(f.URL+"/slice", where[:1]),
		}
	}

	t := &tilt{Tilt: m.Tilt}
	for _, l := range t.Extremes(tiltExtremes) {
		if l.To-l.From >= minShift {
			t.Rose = append(t.Rose, level(l))
		} else if l.From-l.To >= minShift {
			t.Fell = slices.Insert(t.Fell, 0, level(l))
		}
	}

	for i, l := range slices.Concat(t.Rose, t.Fell) {
		l.Examples.load(loader, func(ctx context.Context) (gallery, error) {
			g, err := f.gallery(ctx, api.SampleFilter{
				Selection: api.Selection{Where: l.Where},
				Limit:     tiltExamples,
			}, api.ThumbnailOptions{})
			g.ID = "-" + strconv.Itoa(i)
			return g, err
		})
	}

	for _, l := range t.Within {
		t.Classes = append(t.Classes, level(l))
	}

	if len(t.Classes) > tiltClasses {
		lists.SortByDescending(t.Classes, func(l *tiltedLevel) float64 { return l.To - l.From })
		t.Classes = t.Classes[:tiltClasses]
	}
	return t
}
