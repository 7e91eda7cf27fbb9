package detectors

import (
	"fmt"
	"math/rand/v2"
	"strconv"

	"hone/dataset/media/annotation"
	"hone/dataset/media/detection"
	"hone/internal/lists"
)

var draftHeader = []string{"task", "answers", "right", "change the class", "adjust", "draw", "delete"}

// rightOverlap is the IoU from which a person need not adjust a box.
const rightOverlap = 0.7

// work counts the drafts that have found an object, by three ever laxer criteria.
type work struct {
	objects, drafts     int
	right, placed, near int
}

// add counts the drafts of an image. A draft within a crowd is neither right nor to be deleted.
func (w *work) add(drafted detection.Image) {
	hits := func(s detection.Scored) int {
		return lists.Count(s.Marks, func(m detection.Mark) bool { return m.IsHit })
	}
	classless := detection.Image{
		Found: lists.Map(drafted.Found, func(d detection.Detection) detection.Detection {
			return detection.Detection{Box: d.Box, Score: d.Score}
		}),
		Objects: lists.Map(drafted.Objects, func(o annotation.Object) annotation.Object {
			return annotation.Object{Box: o.Box, Crowd: o.Crowd}
		}),
	}
	near := classless.Score(detection.MinOverlap)

	w.objects += near.Objects[""]
	w.drafts += len(near.Marks)
	w.right += hits(drafted.Score(rightOverlap))
	w.placed += hits(classless.Score(rightOverlap))
	w.near += hits(near)
}

// draftRows returns the work for 100 true boxes. Some random photographs of the test set are the answers, which give the
// threshold, and the others are drafted.
func (t *task) draftRows() [][]string {
	return lists.Map([]int{15, 40}, func(answers int) []string {
		var w work
		for draw := range t.draws {
			training := t.trainings[draw%len(t.trainings)]
			images := training.labelled(training.Sound)
			images = pick(images, rand.New(rand.NewPCG(uint64(draw), 0)).Perm(len(images)))

			threshold := thresholdOf(images[:answers])
			for _, image := range images[answers:] {
				w.add(detection.Image{Found: detection.Drafts(image.Found, threshold), Objects: image.Objects})
			}
		}

		row := []string{t.name, strconv.Itoa(answers)}
		for _, boxes := range []int{w.right, w.placed - w.right, w.near - w.placed, w.objects - w.near, w.drafts - w.near} {
			row = append(row, fmt.Sprintf("%.1f", 100*float64(boxes)/float64(w.objects)))
		}
		return row
	})
}

// thresholdOf returns the threshold that a night fits to some labelled images.
func thresholdOf(images []detection.Image) float64 {
	if fitted := detection.Threshold(images); fitted != nil {
		return *fitted
	}
	return 0.5
}
