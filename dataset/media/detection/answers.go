package detection

import (
	"encoding/json"
	"slices"

	"hone/api"
	"hone/dataset/media/annotation"
	"hone/internal/lists"
)

// ObjectsOf returns the objects in a person's answer. A polygon counts by the box that encloses it, and "none of these" has no
// objects. ok is false for any other kind of answer.
func ObjectsOf(answer *api.Label) (objects []annotation.Object, ok bool) {
	var regions []struct {
		Class   string
		Box     *annotation.Box
		Polygon [][2]float64
	}
	if json.Unmarshal(answer.Annotation, &regions) != nil {
		return nil, answer.None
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
