package groundtruth

import (
	"cmp"
	"slices"

	"hone/internal/lists"
	"hone/media/annotation"
)

// This file computes the average precision (AP) of boxes by the protocol of COCO (Lin et al. 2014), over all sizes.

// Detection is a box that a model has predicted in one of a set's examples.
type Detection struct {
	Example int
	Class   string
	Box     annotation.Box
	Score   float64
}

const (
	// maxDetections limits the detections of a class in an image.
	maxDetections = 100
	// recallPoints is the number of recalls, from 0 to 1, at which the precision is averaged.
	recallPoints = 101
)

// thresholds are the IoUs from which a detection matches. They are pycocotools' to the last bit, because boxes of whole
// pixels often have exactly such an IoU.
var thresholds = []float64{0.5, 0.55, 0.6, 0.65, 0.7, 0.75, 0.8, 0.85, 0.8999999999999999, 0.95}

// Figures names the values of [Set.AveragePrecision]: the mean over all thresholds, and the AP at 0.5 and at 0.75.
var Figures = []string{"AP50-95", "AP50", "AP75"}

// AveragePrecision returns the [Figures] of each class that has objects.
func (s *Set) AveragePrecision(detections []Detection) map[string][]float64 {
	objects := map[string]int{}
	for _, example := range s.Examples {
		for _, object := range example.Objects {
			if !object.Crowd {
				objects[object.Class]++
			}
		}
	}

	ranked := s.rank(detections)
	figures := map[string][]float64{}
	for class, count := range objects {
		values := lists.Map(thresholds, func(threshold float64) float64 {
			return interpolatedPrecision(s.match(ranked[class], threshold), count)
		})
		mean := lists.Sum(values) / float64(len(values))
		figures[class] = []float64{mean, values[0], values[slices.Index(thresholds, 0.75)]}
	}
	return figures
}

// rank returns the detections that count for each class, by descending score. The image's ID breaks a tie.
func (s *Set) rank(detections []Detection) map[string][]Detection {
	byClass := map[string][]Detection{}
	for _, d := range detections {
		byClass[d.Class] = append(byClass[d.Class], d)
	}

	for class, ranked := range byClass {
		slices.SortStableFunc(ranked, func(a, b Detection) int {
			first := s.Examples[a.Example].ID
			second := s.Examples[b.Example].ID
			return cmp.Or(cmp.Compare(b.Score, a.Score), cmp.Compare(len(first), len(second)), cmp.Compare(first, second))
		})

		inImage := map[int]int{}
		byClass[class] = lists.Filter(ranked, func(d Detection) bool {
			inImage[d.Example]++
			return inImage[d.Example] <= maxDetections
		})
	}
	return byClass
}

// match says for each ranked detection whether it has found an object. Each takes the free object that it overlaps most.
// One that finds none, but lies in a crowd, is left out.
func (s *Set) match(ranked []Detection, threshold float64) (isTrue []bool) {
	isTaken := map[*annotation.Object]bool{}
	for _, d := range ranked {
		var best *annotation.Object
		bestOverlap := threshold
		isInCrowd := false

		objects := s.Examples[d.Example].Objects
		for i := range objects {
			object := &objects[i]
			if object.Class != d.Class {
				continue
			}

			overlap := overlapOf(d.Box, object)
			if object.Crowd {
				isInCrowd = isInCrowd || overlap >= threshold
			} else if overlap >= bestOverlap && !isTaken[object] {
				best = object
				bestOverlap = overlap
			}
		}

		if best != nil {
			isTaken[best] = true
			isTrue = append(isTrue, true)
		} else if !isInCrowd {
			isTrue = append(isTrue, false)
		}
	}
	return isTrue
}

// overlapOf returns the IoU of a box and an object, or the share of the box that lies in a crowd.
func overlapOf(a annotation.Box, object *annotation.Object) float64 {
	b := object.Box
	width := min(a.X+a.Width, b.X+b.Width) - max(a.X, b.X)
	height := min(a.Y+a.Height, b.Y+b.Height) - max(a.Y, b.Y)
	if width <= 0 || height <= 0 {
		return 0
	}

	shared := width * height
	if object.Crowd {
		return shared / (a.Width * a.Height)
	}
	return shared / (a.Width*a.Height + b.Width*b.Height - shared)
}

// interpolatedPrecision returns the mean, over the recall points, of the best precision at that recall or above.
func interpolatedPrecision(isTrue []bool, objects int) float64 {
	// precisions[i] is the precision once i+1 objects are found.
	var precisions []float64
	for rank, found := range isTrue {
		if found {
			precisions = append(precisions, float64(len(precisions)+1)/float64(rank+1))
		}
	}

	sum := 0.0
	best := 0.0
	found := len(precisions)
	for point := recallPoints - 1; point >= 0; point-- {
		recall := float64(point) * (1.0 / (recallPoints - 1))
		for found > 0 && float64(found)/float64(objects) >= recall {
			found--
			best = max(best, precisions[found])
		}
		sum += best
	}
	return sum / recallPoints
}

// BestDetections returns, for each object, the position of the detection of any class that overlaps it by half and has
// the highest score. It omits the objects without one.
func (s *Set) BestDetections(detections []Detection) map[*annotation.Object]int {
	best := map[*annotation.Object]int{}
	for i, d := range detections {
		objects := s.Examples[d.Example].Objects
		for j := range objects {
			object := &objects[j]
			if object.Crowd || overlapOf(d.Box, object) < thresholds[0] {
				continue
			}
			if earlier, ok := best[object]; !ok || d.Score > detections[earlier].Score {
				best[object] = i
			}
		}
	}
	return best
}
