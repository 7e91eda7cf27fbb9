package detection

import "hone/internal/lists"

// A class has vanished if it had minOfClass detections, and keeps under one in keptOneIn.
const (
	minOfClass = 6
	keptOneIn  = 10
)

// Vanishing is a class that a detector has lost, with its numbers of detections before and after.
type Vanishing struct {
	Class    string
	Had, Has int
	// Share is that of the class among the old detections.
	Share float64
}

// Vanished returns the classes that a new detector has lost, on the same images as an old one. It takes the old detections
// from a threshold on, and as many of the best new ones, because two models' scores have different scales. With labels,
// only hits count. Without labels, the old detections may have been false, which the caller must rule out.
func Vanished(old, fresh []Scored, threshold float64, hasLabels bool) (lost []Vanishing) {
	confident := lists.Filter(marksOf(old), func(m Mark) bool { return m.Score >= threshold })
	best := marksOf(fresh)
	lists.SortBy(best, func(m Mark) float64 { return -m.Score })
	if len(confident) == 0 {
		return nil
	}
	if len(best) > len(confident) { // a tie must not favour the classes that come first
		lowest := best[len(confident)-1].Score
		best = lists.Filter(best, func(m Mark) bool { return m.Score >= lowest })
	}

	count := func(marks []Mark) map[string]int {
		counts := map[string]int{}
		for _, mark := range marks {
			if mark.IsHit || !hasLabels {
				counts[mark.Class]++
			}
		}
		return counts
	}
	had := count(confident)
	has := count(best)
	for _, class := range lists.SortedKeys(had) {
		if had[class] >= minOfClass && has[class]*keptOneIn < had[class] {
			share := float64(had[class]) / float64(len(confident))
			lost = append(lost, Vanishing{Class: class, Had: had[class], Has: has[class], Share: share})
		}
	}
	return lost
}

func marksOf(images []Scored) (marks []Mark) {
	for _, image := range images {
		marks = append(marks, image.Marks...)
	}
	return marks
}
