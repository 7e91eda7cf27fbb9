package state

import (
	"slices"

	"hone/internal/lists"
)

// A request may say what a model has predicted for its examples, so that people can correct its boxes, and later see
// its failures. An example keeps its first prediction, from which a labelling tool's task may have been made
// (C40).

const (
	// MaxPredictionBytes bounds a space's predictions. They have a limit of their own, so that they never take the space
	// of a label.
	MaxPredictionBytes = 16 << 20
	// boxBytes is the size that a prediction and each of its boxes are charged in addition to their text.
	boxBytes = 64
)

// Prediction has the fields of api.Prediction.
type Prediction struct {
	Model string         `cbor:"1,keyasint"`
	Boxes []PredictedBox `cbor:"2,keyasint,omitempty"`
	Class string         `cbor:"3,keyasint,omitempty"`
}

// PredictedBox has the fields of api.PredictedBox.
type PredictedBox struct {
	Class string     `cbor:"1,keyasint"`
	Box   [4]float64 `cbor:"2,keyasint"`
	Score float64    `cbor:"3,keyasint"`
}

func (p *Prediction) size() int {
	ofBoxes := lists.SumOf(p.Boxes, func(b PredictedBox) int { return boxBytes + len(b.Class) })
	return boxBytes + len(p.Model) + len(p.Class) + ofBoxes
}

// AsksForBoxes reports whether a request is answered with boxes. The newest request of a queue can say so for the
// earlier ones, which may date from before LabelQuestion.Boxes.
func (l *Labelling) AsksForBoxes(r *LabelRequest) bool {
	if r.Boxes || !r.Queued() {
		return r.Boxes
	}
	for i := range slices.Backward(l.Requests) {
		if newest := &l.Requests[i]; newest.Queued() && newest.Dataset == r.Dataset {
			return newest.Boxes
		}
	}
	return false
}

// checkPredictions rejects predictions that are not for the request's examples, or are of another kind than its answers.
func checkPredictions(c *RequestLabels) *Refused {
	isListed := lists.Set(c.Examples)
	for _, name := range lists.SortedKeys(c.Predictions) {
		switch prediction := c.Predictions[name]; {
		case len(prediction.Boxes) > 0 && !c.Question.Boxes:
			return refused(Invalid, "predictions", "only a request for boxes can have predicted boxes").remedy("set boxes")
		case prediction.Class != "" && c.Question.Boxes:
			return refused(Invalid, "predictions", "a request for boxes can have no predicted class").remedy("leave it out")
		case !isListed[name]:
			return refused(Invalid, "predictions", "the request has no example %.80q", name).
				remedy("list it in examples, or leave its prediction out")
		}
	}
	return nil
}

// addPredictions stores the predictions of a command in l, whose Examples are a copy. positions are those of the
// command's examples. Beyond the limit, the oldest examples lose their predictions.
func (l *Labelling) addPredictions(c *RequestLabels, positions []int) {
	for i, position := range positions {
		prediction, exists := c.Predictions[c.Examples[i]]
		if exists && l.Examples[position].Prediction == nil {
			l.Examples[position].Prediction = &prediction
		}
	}

	size := 0
	for position, e := range slices.Backward(l.Examples) {
		if e.Prediction != nil {
			size += e.Prediction.size()
		}
		if size > MaxPredictionBytes {
			l.Examples[position].Prediction = nil
		}
	}
}
