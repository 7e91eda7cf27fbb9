package state

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"testing"

	"hone/internal/lists"
	"hone/loop"
	"hone/tests/long"
)

// withBoxes makes a request ask for boxes, with a prediction of a number of boxes for each example.
func withBoxes(c Command, boxes int) Command {
	prediction := Prediction{Model: "m@1", Boxes: slices.Repeat([]PredictedBox{{Class: "nut"}}, boxes)}
	c.RequestLabels.Question.Boxes = true
	c.RequestLabels.Predictions = map[string]Prediction{}
	for _, name := range c.RequestLabels.Examples {
		c.RequestLabels.Predictions[name] = prediction
	}
	return c
}

func startedFrom(model string, c Command) Command {
	c.RecordLabels.Answers[0].StartedFrom = model
	return c
}

// withDetector is [withDays] in a cluster that can store boxes.
func withDetector(t *testing.T, days int) *State {
	s := withDays(t, days)
	mustApply[VersionRaised](t, s, Command{RaiseVersion: &RaiseVersion{To: MinimumVersion}})
	return s
}

var noBoxes = Answer{Annotation: "[]"}

func TestTheNewestRequestMakesAWholeQueueAskForBoxesC40(t *testing.T) {
	s := withDetector(t, 2)
	mustApply[Configured](t, s, queueLabels(1, "a", "b"))
	mustApply[LabelsRecorded](t, s, label("", "a@photos@1", nut))

	mustApply[Configured](t, s, withBoxes(queueLabels(2, "a"), 1))

	s = restored(t, s)
	l := s.Labelling("lab")
	wantEqual(t, "the queue asks for boxes", l.Queue("photos", 0).Boxes, true)
	wantEqual(t, "the older request asks for boxes", l.AsksForBoxes(l.Request("photos@1")), true)
	wantContains(t, wantRefused(t, s, Invalid, label("", "b@photos@1", nut)).Error(), "Label Studio")
	mustApply[LabelsRecorded](t, s, label("", "b@photos@1", Answer{}), label("", "a@photos@2", noBoxes))
}

func TestAnswersKeepTheirDigestUntilOneGetsAStartedFromC40(t *testing.T) {
	s := withDetector(t, 1)
	mustApply[LabelsRecorded](t, s, withBoxes(queueLabels(1, "a"), 1), label("", "a@photos@1", noBoxes))
	before := s.Answers("photos", false)
	of07 := sha256.Sum256([]byte("hone/answers/1\xa2\x01\x6aa@photos@1\x02\xa1\x02\x62[]"))
	wantEqual(t, "digest without StartedFrom", before.Content(), loop.Digest(of07))

	mustApply[LabelsRecorded](t, s, startedFrom("m@1", label("", "a@photos@1", noBoxes)))

	after := s.Answers("photos", false)
	wantEqual(t, "the digest has changed", after.Content() != before.Content(), true)
}

func TestTheOldestPredictionsMakeWayForNewOnesC40(t *testing.T) {
	s := withDetector(t, 0)
	const boxes = MaxPredictionBytes / boxBytes * 2 / 5 // two predictions fit

	for night := range 3 {
		mustApply[Configured](t, s, withBoxes(requestNewExamples(fmt.Sprint("night", night), 1), boxes))
	}

	hasPrediction := lists.Map(s.Labelling("lab").Examples, func(e Example) bool { return e.Prediction != nil })
	wantSlice(t, "predictions", hasPrediction, []bool{false, true, true})
}

func TestAYearOfADetectorsNightsKeepsItsPredictionsC40(t *testing.T) {
	long.Large(t)
	s := withDetector(t, 0)

	for night := range 365 {
		mustApply[Configured](t, s, withBoxes(requestNewExamples(fmt.Sprint("night", night), 15), 40))
	}

	wantEqual(t, "the first example has its prediction", s.Labelling("lab").Examples[0].Prediction != nil, true)
}
