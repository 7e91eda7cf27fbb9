package detection

import (
	"errors"
	"slices"

	"hone/internal/lists"
	"hone/media/annotation"
)

// AreFractions reports whether the images have detections, and all lie within the first pixel and a half.
func AreFractions(images []Image) bool {
	isInPixels := func(d Detection) bool { return max(d.Box.X, d.Box.Y, d.Box.Width, d.Box.Height) > 1.5 }
	hasAny := slices.ContainsFunc(images, func(m Image) bool { return len(m.Found) > 0 })
	return hasAny && !slices.ContainsFunc(images, func(m Image) bool { return slices.ContainsFunc(m.Found, isInPixels) })
}

// CheckLayout returns an error if the boxes fit the objects much better when their four numbers are read in another way.
func CheckLayout(images []Image) error {
	const remedy = "COCO's bbox is [left, top, width, height], in pixels of the original image"
	if AreFractions(images) {
		return errors.New("its boxes are fractions of the image, but " + remedy)
	}

	foundObjects := func(read func(annotation.Box) annotation.Box) (count int) {
		for _, image := range images {
			found := lists.Map(image.Found, func(d Detection) Detection { return Detection{Box: read(d.Box)} })
			count += lists.Count(image.Objects, func(o annotation.Object) bool { return Best(found, &o) >= 0 })
		}
		return count
	}
	asStated := func(b annotation.Box) annotation.Box { return b }
	asCorners := func(b annotation.Box) annotation.Box { return FromCorners(b.X, b.Y, b.Width, b.Height) }
	asCentre := func(b annotation.Box) annotation.Box { return FromCentre(b.X, b.Y, b.Width, b.Height) }

	// The many boxes of an untrained model hit some objects in any layout.
	objects := lists.SumOf(images, func(m Image) int { return len(m.Objects) })
	convincing := max(10, objects/3, 3*foundObjects(asStated))
	switch {
	case foundObjects(asCorners) >= convincing:
		return errors.New("its boxes seem to be [left, top, right, bottom], but " + remedy)
	case foundObjects(asCentre) >= convincing:
		return errors.New("its boxes seem to begin with their centres, but " + remedy)
	}
	return nil
}

// FromCorners returns the box with those edges.
func FromCorners(left, top, right, bottom float64) annotation.Box {
	return annotation.Box{X: left, Y: top, Width: right - left, Height: bottom - top}
}

// FromCentre returns the box around a point.
func FromCentre(x, y, width, height float64) annotation.Box {
	return annotation.Box{X: x - width/2, Y: y - height/2, Width: width, Height: height}
}
