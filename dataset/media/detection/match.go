package detection

import (
	"slices"

	"hone/dataset/media/annotation"
	"hone/internal/lists"
)

// MinOverlap is the intersection over union (IoU) from which a detection finds an object, for the mAP50.
const MinOverlap = 0.5

// maxOfClass limits the detections of a class in an image.
const maxOfClass = 100

// Detection is a box that a model has predicted.
type Detection struct {
	Class string
	Box   annotation.Box
	Score float64
}

// Ranked returns detections by descending score. Equal scores keep their order.
func Ranked(found []Detection) []Detection {
	ranked := slices.Clone(found)
	lists.SortBy(ranked, func(d Detection) float64 { return -d.Score })
	return ranked
}

// The results of [Match] for a detection that has found no object.
const (
	False   = -1
	InCrowd = -2
)

// Match returns for each [Ranked] detection of an image the index of the object that it has found. Each detection takes the
// free object of its class that it overlaps most, by at least minOverlap.
func Match(ranked []Detection, objects []annotation.Object, minOverlap float64) []int {
	isTaken := make([]bool, len(objects))
	return lists.Map(ranked, func(d Detection) int {
		best := False
		bestOverlap := minOverlap
		for i := range objects {
			object := &objects[i]
			if object.Class != d.Class || isTaken[i] {
				continue
			}

			overlap := Overlap(d.Box, object)
			if object.Crowd && best == False && overlap >= minOverlap {
				best = InCrowd
			} else if !object.Crowd && overlap >= bestOverlap {
				best = i
				bestOverlap = overlap
			}
		}
		if best >= 0 {
			isTaken[best] = true
		}
		return best
	})
}

// Overlap returns the IoU of a box and an object, or the share of the box that lies in a crowd.
func Overlap(a annotation.Box, object *annotation.Object) float64 {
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

// Best returns the index of the detection of any class that overlaps an object by half and has the highest score, or -1.
func Best(found []Detection, object *annotation.Object) int {
	best := -1
	for i, d := range found {
		if !object.Crowd && Overlap(d.Box, object) >= MinOverlap && (best < 0 || d.Score > found[best].Score) {
			best = i
		}
	}
	return best
}

// Image has the detections in an image, and its true objects.
type Image struct {
	Found   []Detection
	Objects []annotation.Object
}

// WithClasses returns a copy of an image with spell applied to each class. Scoring compares the classes exactly.
func (m Image) WithClasses(spell func(class string) string) Image {
	m.Found = slices.Clone(m.Found)
	m.Objects = slices.Clone(m.Objects)
	for i := range m.Found {
		m.Found[i].Class = spell(m.Found[i].Class)
	}
	for i := range m.Objects {
		m.Objects[i].Class = spell(m.Objects[i].Class)
	}
	return m
}

// Mark is a detection without its box.
type Mark struct {
	Class string
	Score float64
	IsHit bool `json:",omitempty"`
}

// Scored is all that the AP needs of an image.
type Scored struct {
	Marks []Mark `json:",omitempty"`
	// Objects counts the true objects by class.
	Objects map[string]int `json:",omitempty"`
	// Weight is the relative number of images that it stands for.
	Weight float64
}

// Score matches an image's detections, and gives it the weight 1. The detections within a crowd do not count.
func (m Image) Score(minOverlap float64) Scored {
	scored := Scored{Objects: map[string]int{}, Weight: 1}
	for _, object := range m.Objects {
		if !object.Crowd {
			scored.Objects[object.Class]++
		}
	}

	counts := map[string]int{}
	ranked := lists.Filter(Ranked(m.Found), func(d Detection) bool {
		counts[d.Class]++
		return counts[d.Class] <= maxOfClass
	})
	for i, object := range Match(ranked, m.Objects, minOverlap) {
		if object != InCrowd {
			scored.Marks = append(scored.Marks, Mark{Class: ranked[i].Class, Score: ranked[i].Score, IsHit: object >= 0})
		}
	}
	return scored
}

// Score scores each image for the mAP50.
func Score(images []Image) []Scored {
	return lists.Map(images, func(m Image) Scored { return m.Score(MinOverlap) })
}
