package camerafit

import (
	"math"
	"math/rand/v2"
	"slices"

	"hone/dataset/media/quality/neighbours"
	"hone/internal/lists"
)

// This file has the two checks that keep the fit from doing harm. Both use the distances of neighbours.Compare, which
// the fit itself does not minimise.

const (
	// Renders cover the photographs in a view if their [neighbours.Comparison] is within these two limits.
	minSpread     = 1.1
	maxRemoteness = 2.5
	// The framing is checked before the step of this number, on checkImages images. It must cut the photographs'
	// squared distance to at most maxFramedDistance times that with a mild framing.
	framingCheckStep  = steps / 2
	checkImages       = 200
	maxFramedDistance = 0.95
	// maxSceneShading bounds the shading once the framing is dropped.
	maxSceneShading = 0.25
)

// assessGenerator finds out what the generator can match alone, once a tilt has narrowed its ranges. There a camera
// would only add variety that the photographs do not have, and its fit would compensate for renders that the tilt drops.
func (f *fitter) assessGenerator() {
	if len(f.stages[0].renders) < 2 {
		return
	}
	var comparisons []neighbours.Comparison
	for _, s := range f.stages {
		comparisons = append(comparisons, neighbours.Compare(lists.Map(s.renders, s.describe), s.photographs)...)
	}

	isTooWide := func(c neighbours.Comparison) bool { return c.Gap > 0 && c.Spread > minSpread }
	covers := func(c neighbours.Comparison) bool { return isTooWide(c) && c.Remoteness < maxRemoteness }
	f.generatorFrames = 2*lists.Count(comparisons[:neighbours.MapViews], covers) > neighbours.MapViews

	// A generator that is too wide in every respect rarely renders a typical photograph, even if it can.
	f.generatorSuffices = !slices.ContainsFunc(comparisons, func(c neighbours.Comparison) bool {
		isReachable := covers(c) || (f.generatorFrames && isTooWide(c))
		return c.Gap > 0 && !isReachable
	})
}

// dropUnsupportedFraming replaces the fitted framing by a mild one, unless it brings the layouts of the renders
// clearly nearer to those of the photographs. It reports whether it did.
//
// The objects of a scene have no fixed places. If its content differs too, as flat shapes do from textured ones, the
// estimates attribute that to the framing and to uneven light: more detail looks like zooming out.
func (f *fitter) dropUnsupportedFraming() bool {
	framing := lists.Filter(f.parameters, func(p *parameter) bool { return p.Framing })
	if len(framing) == 0 {
		return false
	}
	fittedDistance := f.layoutDistance()

	fitted := lists.Map(framing, func(p *parameter) parameter { return *p })
	for _, p := range framing {
		p.fixMildly()
	}
	if fittedDistance < maxFramedDistance*f.layoutDistance() {
		for i, p := range framing {
			*p = fitted[i]
		}
		return false
	}

	for _, p := range f.parameters {
		if p.Name == "shading" && p.limits == nil {
			p.bounds.high = math.Log(maxSceneShading)
			p.place(p.current.centre(), p.current.width())
		}
	}
	return true
}

// layoutDistance returns the photographs' squared distance from simulated images, relative to that from each other, as
// a geometric mean over the views that are maps.
func (f *fitter) layoutDistance() float64 {
	s := f.stages[0]
	_, simulated := f.simulate(s, checkImages, rand.New(rand.NewPCG(2, 2)))

	var logs []float64
	for _, c := range neighbours.Compare(simulated, s.photographs)[:neighbours.MapViews] {
		// A view in which all images are equal, such as the colours of grey ones, has no finite distance.
		if distance := c.Spread * c.Remoteness; distance > 0 && !math.IsInf(distance, 0) {
			logs = append(logs, math.Log(distance))
		}
	}
	return math.Exp(lists.Sum(logs) / float64(max(1, len(logs))))
}
