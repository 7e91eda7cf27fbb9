package groundtruth

import (
	"math"
	"slices"
	"testing"

	"hone/dataset/media/annotation"
	"hone/dataset/media/detection"
)

// The Python package's tests compare random detections with pycocotools.
func TestAveragePrecisionFollowsCOCO(t *testing.T) {
	type Detection = detection.Detection
	at := func(x float64) annotation.Box { return annotation.Box{X: x, Width: 10, Height: 10} }
	detect := func(x, score float64) Detection { return Detection{Class: "nut", Box: at(x), Score: score} }
	const first, second, inCrowd, nothing = 0, 20, 110, 50
	set := &Set{Examples: []Example{{Objects: []annotation.Object{
		{Class: "nut", Box: at(first)},
		{Class: "nut", Box: at(second)},
		{Class: "nut", Box: annotation.Box{X: 100, Width: 50, Height: 50}, Crowd: true},
	}}}}

	// Of the 101 recall points, 51 need one object, and 50 need both.
	for name, c := range map[string]struct {
		detections []Detection
		want       float64
	}{
		"a miss":                  {[]Detection{detect(first, 1)}, 51.0 / 101},
		"a false detection first": {[]Detection{detect(nothing, 3), detect(first, 2), detect(second, 1)}, 2.0 / 3},
		"a false detection last":  {[]Detection{detect(nothing, 0), detect(first, 2), detect(second, 1)}, 1},
		"a duplicate":             {[]Detection{detect(first, 3), detect(first, 2), detect(second, 1)}, (51 + 50*2.0/3) / 101},
		"a detection in a crowd":  {[]Detection{detect(inCrowd, 3), detect(first, 2), detect(second, 1)}, 1},
		"an IoU of two thirds":    {[]Detection{detect(first+2, 2), detect(second+2, 1)}, 0.4},
		"the 101st of an image":   {append(slices.Repeat([]Detection{detect(nothing, 2)}, 100), detect(first, 1)), 0},
	} {
		if got := set.AveragePrecision(map[string][]Detection{"": c.detections})["nut"][0]; math.Abs(got-c.want) > 1e-12 {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
