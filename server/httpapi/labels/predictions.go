package labels

import (
	"math"
	"slices"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/invalid"
	"hone/internal/lists"
)

// maxCoordinate bounds a predicted box, in pixels, so that its area is finite.
const maxCoordinate = 1e9

// storedPredictions validates the predictions of a request, and converts them to the state's form.
func storedPredictions(predictions map[string]api.Prediction) (map[string]state.Prediction, error) {
	stored := map[string]state.Prediction{}
	for _, example := range lists.SortedKeys(predictions) {
		prediction := predictions[example]
		if err := checkPrediction(example, prediction); err != nil {
			return nil, err
		}
		stored[example] = state.Prediction{
			Model: prediction.Model,
			Class: prediction.Class,
			Boxes: lists.Map(prediction.Boxes, func(b api.PredictedBox) state.PredictedBox { return state.PredictedBox(b) }),
		}
	}
	return stored, nil
}

// checkPrediction need not look for NaN or infinity, which JSON cannot express.
func checkPrediction(example string, prediction api.Prediction) error {
	names := []string{prediction.Model}
	if prediction.Class != "" {
		names = append(names, prediction.Class)
	}
	for _, b := range prediction.Boxes {
		isHuge := slices.ContainsFunc(b.Box[:], func(value float64) bool { return math.Abs(value) > maxCoordinate })
		if isHuge || b.Box[2] < 0 || b.Box[3] < 0 {
			return invalid.Errorf("predictions", "example %.80q has the impossible box %v", example, b.Box).
				WithRemedy("give left, top, width and height, in pixels")
		}
		names = append(names, b.Class)
	}
	return checkNames("predictions", names...)
}

// predictionOf returns an example's prediction, or nil. It withholds a class until the example has an answer, because
// people would accept the wrong ones, and so bias the model's figure.
func predictionOf(example *state.Example, asksForBoxes bool) *api.Prediction {
	stored := example.Prediction
	if stored == nil || (!asksForBoxes && example.Current() == nil) {
		return nil
	}
	return &api.Prediction{
		Model: stored.Model,
		Class: stored.Class,
		Boxes: lists.Map(stored.Boxes, func(b state.PredictedBox) api.PredictedBox { return api.PredictedBox(b) }),
	}
}
