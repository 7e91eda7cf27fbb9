package detection

import (
	"errors"
	"math"
	"slices"

	"hone/dataset/media/annotation"
	"hone/internal/lists"
)

// AreFractions reports whether the images have detections, and all lie within the first pixel and a half.
func AreFractions(images []Image) bool {
	isInPixels := func(d Detection) bool { return max(d.Box.X, d.Box.Y, d.Box.Width, d.Box.Height) > 1.5 }
	hasAny := slices.ContainsFunc(images, func(m Image) bool { return len(m.Found) > 0 })
	return hasAny && !slices.ContainsFunc(images, func(m Image) bool { return slices.ContainsFunc(m.Found, isInPixels) })
}

// Fit says how well some predictions fit each true object, from 0 to 1. An object that they miss has less than [MinOverlap].
// Two readings of the same table are compared by their fits.
type Fit []float64

// FitOf returns each object's best IoU with a detection of any class.
func FitOf(images []Image) (fit Fit) {
	for _, m := range images {
		for i := range m.Objects {
			if m.Objects[i].Crowd {
				continue
			}
			best := 0.0
			for _, d := range m.Found {
				best = max(best, Overlap(d.Box, &m.Objects[i]))
			}
			fit = append(fit, best)
		}
	}
	return fit
}

// minFound is the least number of objects that can speak for a reading.
const minFound = 3

func (f Fit) found() int {
	return lists.Count(f, func(overlap float64) bool { return overlap >= MinOverlap })
}

// IsGood reports whether too many objects are found for chance. The many boxes of an untrained model hit some in any reading.
func (f Fit) IsGood() bool { return f.found() >= max(minFound, len(f)/3) }

// IsNegligible reports whether at most one object in twenty is found.
func (f Fit) IsNegligible() bool { return 20*f.found() <= len(f) }

// Beats reports whether the objects clearly favour one reading: none prefers the other, or the first leads by three
// standard errors, as in a sign test.
func (f Fit) Beats(other Fit) bool {
	wins := func(a, b Fit) float64 {
		const margin = 0.1
		return float64(lists.Count(lists.Indices(len(a)), func(i int) bool { return a[i] >= MinOverlap && a[i] > b[i]+margin }))
	}
	won := wins(f, other)
	lost := wins(other, f)
	return won-lost > 3*math.Sqrt(won+lost) || (lost == 0 && won >= float64(min(minFound, max(1, len(f)))))
}

const boxRemedy = "COCO's bbox is [left, top, width, height], in pixels of the original image"

// CheckLayout returns an error if the boxes fit the objects much better when their four numbers are read in another way.
// isConfirmed is set if they refute those readings. A poor model's boxes do neither.
func CheckLayout(images []Image) (isConfirmed bool, _ error) {
	mayBeCorners := true
	fitAs := func(read func(a, b, c, d float64) annotation.Box) Fit {
		return FitOf(lists.Map(images, func(m Image) Image {
			m.Found = lists.Map(m.Found, func(d Detection) Detection {
				mayBeCorners = mayBeCorners && d.Box.Width >= d.Box.X && d.Box.Height >= d.Box.Y
				return Detection{Box: read(d.Box.X, d.Box.Y, d.Box.Width, d.Box.Height)}
			})
			return m
		}))
	}
	stated := FitOf(images)
	corners := fitAs(FromCorners)
	centres := fitAs(FromCentre)

	// That no box ends before it begins is itself evidence of corners, so fewer objects suffice.
	switch {
	case mayBeCorners && corners.Beats(stated) && 10*corners.found() >= len(corners):
		return false, errors.New("its boxes seem to be [left, top, right, bottom], but " + boxRemedy)
	case centres.Beats(stated) && centres.IsGood() && centres.found() >= 3*stated.found():
		return false, errors.New("its boxes seem to begin with their centres, but " + boxRemedy)
	}
	return stated.IsGood() && stated.Beats(corners) && stated.Beats(centres), nil
}

// FromCorners returns the box with those edges.
func FromCorners(left, top, right, bottom float64) annotation.Box {
	return annotation.Box{X: left, Y: top, Width: right - left, Height: bottom - top}
}

// FromCentre returns the box around a point.
func FromCentre(x, y, width, height float64) annotation.Box {
	return annotation.Box{X: x - width/2, Y: y - height/2, Width: width, Height: height}
}
