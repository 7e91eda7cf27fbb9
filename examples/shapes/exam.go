package shapes

import "slices"

// ExamSeed is added to the arms' seed to get the exam's seed. Campaigns with the same seed generate the same samples
// under the same names, and an exam must not contain samples that influenced a decision.
const ExamSeed = 1 << 32

// Exam is a fixed test set for comparing learners. Component 0 is drawn from the target distribution, and each other
// component from one slice.
type Exam struct {
	pictures   []Picture
	classes    []uint8
	components []int
}

// Add adds an image to a component.
func (e *Exam) Add(component int, picture *Picture, class int) {
	e.pictures = append(e.pictures, *picture)
	e.classes = append(e.classes, uint8(class))
	e.components = append(e.components, component)
}

// Take evaluates a learner on every image, in insertion order, and returns the results and the score.
func (e *Exam) Take(l *Learner) ([]Judgement, Score) {
	judgements := l.Evaluate(e.pictures, e.classes)

	// Count the images and the correct predictions by component.
	var correct, total []float64
	for i, component := range e.components {
		for len(total) <= component {
			correct = append(correct, 0)
			total = append(total, 0)
		}
		total[component]++
		if judgements[i].Correct {
			correct[component]++
		}
	}

	score := Score{Samples: l.Len()}
	for component := range total {
		accuracy := 0.0
		if total[component] > 0 {
			accuracy = correct[component] / total[component]
		}
		if component == 0 {
			score.Mean = accuracy
		} else {
			score.Slices = append(score.Slices, accuracy)
		}
	}
	return judgements, score
}

// Score has a learner's exam accuracies, between 0 and 1, after training on Samples samples.
type Score struct {
	Samples int `json:"samples"`
	// Mean is the accuracy on the target distribution. Slices has the accuracy on each of the exam's slices, in order.
	Mean   float64   `json:"mean"`
	Slices []float64 `json:"slices"`
}

// Worst returns the accuracy of the worst slice, or the mean if there are no slices.
func (s Score) Worst() float64 {
	if len(s.Slices) == 0 {
		return s.Mean
	}
	return slices.Min(s.Slices)
}

// SamplesTo returns the number of training samples at which the worst slice first reached the given accuracy, or false
// if it never did.
func SamplesTo(scores []Score, worst float64) (int, bool) {
	for _, s := range scores {
		if s.Worst() >= worst {
			return s.Samples, true
		}
	}
	return 0, false
}
