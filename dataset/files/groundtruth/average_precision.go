package groundtruth

import (
	"cmp"
	"slices"

	"hone/dataset/media/detection"
	"hone/internal/lists"
)

// This file computes the average precision (AP) of boxes by the protocol of COCO (Lin et al. 2014), over all sizes.

// thresholds are the IoUs from which a detection matches. They are pycocotools' to the last bit, because boxes of whole
// pixels often have exactly such an IoU.
var thresholds = []float64{0.5, 0.55, 0.6, 0.65, 0.7, 0.75, 0.8, 0.85, 0.8999999999999999, 0.95}

// Figures names the values of [Set.AveragePrecision]: the mean over all thresholds, and the AP at 0.5 and at 0.75.
var Figures = []string{"AP50-95", "AP50", "AP75"}

// AveragePrecision returns the [Figures] of each class that has objects. found has the detections by their examples' files.
func (s *Set) AveragePrecision(found map[string][]detection.Detection) map[string][]float64 {
	images := lists.Map(s.Examples, func(e Example) detection.Image {
		return detection.Image{Found: found[e.File], Objects: e.Objects}
	})

	// The image's ID breaks a tie of scores.
	order := lists.Indices(len(images))
	slices.SortStableFunc(order, func(a, b int) int {
		first := s.Examples[a].ID
		second := s.Examples[b].ID
		return cmp.Or(cmp.Compare(len(first), len(second)), cmp.Compare(first, second))
	})

	byThreshold := map[string][]float64{}
	for _, threshold := range thresholds {
		scored := lists.Map(order, func(i int) detection.Scored { return images[i].Score(threshold) })
		for class, precision := range detection.AveragePrecision(scored) {
			byThreshold[class] = append(byThreshold[class], precision)
		}
	}

	figures := map[string][]float64{}
	for class, values := range byThreshold {
		mean := lists.Sum(values) / float64(len(values))
		figures[class] = []float64{mean, values[0], values[slices.Index(thresholds, 0.75)]}
	}
	return figures
}
