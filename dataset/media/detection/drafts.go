package detection

import (
	"math"
	"slices"

	"hone/dataset/media/annotation"
	"hone/internal/lists"
)

// Under the F1 minF1, it is quicker to draw the boxes than to correct them.
const minF1 = 0.2

// Drafts returns the boxes that a person gets to correct: one for each object, among the detections from a threshold on.
func Drafts(found []Detection, threshold float64) (drafts []Detection) {
	for _, d := range Ranked(found) {
		isSameObject := func(better Detection) bool { return Overlap(d.Box, &annotation.Object{Box: better.Box}) > MinOverlap }
		if d.Score >= threshold && !slices.ContainsFunc(drafts, isSameObject) {
			drafts = append(drafts, d)
		}
	}
	return drafts
}

// Threshold returns the score from which the [Drafts] have the highest F1 on some labelled images. It ignores the classes,
// because a class is quicker to change than a box is to draw. It returns nil if no score reaches minF1.
func Threshold(images []Image) *float64 {
	scored := lists.Map(images, func(m Image) Scored {
		var classless Image
		for _, d := range Drafts(m.Found, math.Inf(-1)) {
			classless.Found = append(classless.Found, Detection{Box: d.Box, Score: d.Score})
		}
		for _, object := range m.Objects {
			classless.Objects = append(classless.Objects, annotation.Object{Box: object.Box, Crowd: object.Crowd})
		}
		return classless.Score(MinOverlap)
	})
	marks := marksOf(scored)
	lists.SortBy(marks, func(m Mark) float64 { return -m.Score })

	var threshold *float64
	hits := 0.0
	bestF1 := minF1
	objects := countObjects(scored)
	for i, mark := range marks {
		if mark.IsHit {
			hits++
		}
		endsTie := i+1 == len(marks) || marks[i+1].Score < mark.Score
		if f1 := 2 * hits / float64(i+1+objects); endsTie && f1 > bestF1 {
			bestF1 = f1
			threshold = new(mark.Score)
		}
	}
	return threshold
}
