package groundtruth

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"hone/dataset/media/annotation"
	"hone/dataset/media/detection"
	"hone/internal/lists"
)

// This file compares predicted keypoints with the true ones.

// Pose has a predicted object's keypoints by their names.
type Pose map[string]*annotation.Point

// Keypoints returns the names of the set's keypoints, in the order of its labels.
func (s *Set) Keypoints() (names []string) {
	for _, example := range s.Examples {
		for _, object := range example.Objects {
			for _, name := range object.Order {
				names = lists.AppendUnique(names, name)
			}
		}
	}
	return names
}

// Distance returns the mean distance in pixels between an example's labelled keypoints and their predictions, or NaN
// if it has none. Only as many poses count as it has objects, so the most confident must come first. The nearest pairs
// are matched first. A keypoint without a prediction is missed, and has the distance of the image's diagonal.
func (s *Set) Distance(example int, poses []Pose) (mean float64, missed int) {
	source := &s.Source.Examples[example]
	diagonal := math.Hypot(float64(source.Width), float64(source.Height))
	objects := joinClicks(lists.Filter(source.Objects, func(o annotation.Object) bool { return !o.Crowd && o.HasPoints() }))

	type match struct {
		object, pose   int
		sum            float64
		points, missed int
	}
	var matches []match
	for i, object := range objects {
		for j := range objects {
			m := match{object: i, pose: j}
			for _, name := range lists.SortedKeys(object.Points) {
				truth := object.Points[name]
				switch {
				case truth == nil:
					continue
				case j >= len(poses) || poses[j][name] == nil:
					m.sum += diagonal
					m.missed++
				default:
					m.sum += math.Hypot(poses[j][name].X-truth.X, poses[j][name].Y-truth.Y)
				}
				m.points++
			}
			matches = append(matches, m)
		}
	}
	slices.SortStableFunc(matches, func(a, b match) int {
		return cmp.Compare(a.sum/float64(a.points), b.sum/float64(b.points))
	})

	var sum, points float64
	isMatched := make([]bool, len(objects))
	isUsed := make([]bool, len(objects))
	for _, m := range matches {
		if !isMatched[m.object] && !isUsed[m.pose] {
			isMatched[m.object] = true
			isUsed[m.pose] = true
			sum += m.sum
			points += float64(m.points)
			missed += m.missed
		}
	}
	return sum / points, missed
}

// FitOfPoses says how well the poses of each example fit it. It counts as found within a twentieth of its diagonal.
func (s *Set) FitOfPoses(poses [][]Pose) (fit detection.Fit) {
	for i, example := range s.Source.Examples {
		if distance, _ := s.Distance(i, poses[i]); !math.IsNaN(distance) {
			fit = append(fit, 1/(1+20*distance/math.Hypot(float64(example.Width), float64(example.Height))))
		}
	}
	return fit
}

// joinClicks makes one object of single points that all have different names, as when each landmark was clicked once.
func joinClicks(objects []annotation.Object) []annotation.Object {
	points := Pose{}
	for _, object := range objects {
		if len(object.Points) > 1 || object.HasArea() {
			return objects
		}
		maps.Copy(points, object.Points)
	}
	if len(objects) == 0 || len(points) < len(objects) {
		return objects
	}
	return []annotation.Object{{Points: points}}
}
