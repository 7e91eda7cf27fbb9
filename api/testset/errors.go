package testset

import (
	"crypto/sha256"
	"fmt"

	"hone/api"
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

// Key stands for an example's name, which no erasure could remove from the errors (C35).
func Key(example string) string {
	digest := sha256.Sum256([]byte(example))
	return fmt.Sprintf("%x", digest[:8])
}
