package testset

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"

	"hone/api"
	"hone/internal/lists"
	"hone/loop"
)

// ErrorsMember is the file of a sample that has [DetectorErrors] as JSON.
const ErrorsMember = "errors.json"

// DetectorErrors are the mistakes of one detector on a test set. They are no outcomes, which would count in figures,
// verdicts and alerts.
type DetectorErrors struct {
	// Threshold is the score from which a box counts.
	Threshold float64 `json:"threshold"`
	// Images is the size of the set.
	Images int `json:"images"`
	// Wrong has the images with a missed object or a false box, by their [Key].
	Wrong map[string]ImageErrors `json:"wrong"`
}

// ImageErrors are a detector's mistakes in one image.
type ImageErrors struct {
	Missed int `json:"missed"`
	False  int `json:"false"`
	// The other fields are zero if the model's errors have too many boxes. Objects have no scores.
	Width   int                `json:"width,omitempty"`
	Height  int                `json:"height,omitempty"`
	Objects []api.PredictedBox `json:"objects,omitempty"`
	Found   []api.PredictedBox `json:"found,omitempty"`
}

// Count returns the number of mistakes.
func (e ImageErrors) Count() int { return e.Missed + e.False }

// WithBoxesOf returns the errors with the boxes of only the named examples. An erasure finds an image's boxes through the
// dataset of images, so an image that the dataset lacks keeps only its counts (C35).
func (e *DetectorErrors) WithBoxesOf(examples []string) *DetectorErrors {
	isStored := lists.Set(lists.Map(examples, Key))
	limited := *e
	limited.Wrong = map[string]ImageErrors{}
	for key, mistakes := range e.Wrong {
		if !isStored[key] {
			mistakes = ImageErrors{Missed: mistakes.Missed, False: mistakes.False}
		}
		limited.Wrong[key] = mistakes
	}
	return &limited
}

// Members returns the sample with a model's errors. The name keeps equal errors of two models apart: an import of stored
// content would add no version.
func (e *DetectorErrors) Members(model string) ([]loop.Member, error) {
	content, err := json.Marshal(e)
	return []loop.Member{{Ext: ErrorsMember, Bytes: content}, {Ext: "model.txt", Bytes: []byte(model)}}, err
}

// Key stands for an example's name, which may be personal.
func Key(example string) string {
	digest := sha256.Sum256([]byte(example))
	return fmt.Sprintf("%x", digest[:8])
}
