package detection

import (
	"encoding/json"
	"slices"

	"hone/internal/lists"
	"hone/media/annotation"
)

// ObjectsOf returns the objects in the annotation of a person's answer. A polygon counts by the box that encloses it. ok is
// false unless each region is a rectangle or a polygon.
func ObjectsOf(answer json.RawMessage) (objects []annotation.Object, ok bool) {
	var regions []struct {
		Class   string
		Box     *annotation.Box
		Polygon [][2]float64
	}
	if json.Unmarshal(answer, &regions) != nil {
		return nil, false
	}

	for _, region := range regions {
		object := annotation.Object{Class: region.Class}
		switch {
		case region.Box != nil:
			object.Box = *region.Box
		case len(region.Polygon) >= 3:
			xs := lists.Map(region.Polygon, func(point [2]float64) float64 { return point[0] })
			ys := lists.Map(region.Polygon, func(point [2]float64) float64 { return point[1] })
			object.Box = FromCorners(slices.Min(xs), slices.Min(ys), slices.Max(xs), slices.Max(ys))
		default:
			return nil, false
		}
		objects = append(objects, object)
	}
	return objects, true
}
