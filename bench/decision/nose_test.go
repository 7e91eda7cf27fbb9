package decision

import (
	"testing"

	"hone/examples/shapes"
	"hone/loop/decide"
	"hone/loop/sample"
	"hone/loop/space"
	"hone/tests/long"
)

// TestNoseCanBeLearned: a larger share of samples fixes the failures that remain with the natural share, except in the
// flooded slice. Otherwise no strategy could win, and the world would measure nothing.
func TestNoseCanBeLearned(t *testing.T) {
	long.Large(t)
	if testing.Short() {
		t.Skip("trains a network")
	}

	w, err := newWorld("nose", false)
	if err != nil {
		t.Fatal(err)
	}

	make := []space.Request{{Count: 5000}, {Slice: w.unlearnable, Count: 500}}
	for _, slice := range w.learnable {
		make = append(make, space.Request{Slice: slice, Count: 1000})
	}
	round, err := decide.Decide(w.space, nil, nil, nil, space.Budget{Campaign: "oracle", Number: 1, Make: make}, 1)
	if err != nil {
		t.Fatal(err)
	}

	learner := shapes.NewLearner(shapes.LearnerOptions{Seed: 1, Steps: 900})
	if err := w.generate(&round, sample.Train, func(s generatedSample) { learner.Add(&s.picture, s.class, 1) }); err != nil {
		t.Fatal(err)
	}
	if err := learner.Train(t.Context()); err != nil {
		t.Fatal(err)
	}

	exam, err := w.testSet(2)
	if err != nil {
		t.Fatal(err)
	}

	_, score := exam.Take(learner)
	t.Logf("mean %.3f, slices %.3f", score.Mean, score.Slices)
	if score.Mean < .9 || score.Worst() < .6 {
		t.Errorf("mean %.3f, slices %.3f; want at least .9, and .6 each", score.Mean, score.Slices)
	}
}
