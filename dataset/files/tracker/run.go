package tracker

import (
	"strconv"
)

// Run has the results of one training.
type Run struct {
	// Tracker names the library. ID is unique among its runs, and Name is what the user has called the run.
	Tracker, ID, Name string
	// Scalars has the last value of each scalar, by its name.
	Scalars map[string]Scalar
	// HasHyperparameters is set if TensorBoard's run lists some, as does the subfolder that add_hparams writes.
	HasHyperparameters bool
	// Truncated lists the files that end within a record.
	Truncated []string
}

// Scalar is a logged number, which may be NaN.
type Scalar struct {
	Value float64
	// time orders the values of one scalar. Its unit is the tracker's.
	time float64
}

func newRun(tracker, id, name string) *Run {
	return &Run{Tracker: tracker, ID: id, Name: name, Scalars: map[string]Scalar{}}
}

// merge adds another file of the same run. Clocks decide only between files, since they may be set back within one.
func (r *Run) merge(other *Run) {
	r.Truncated = append(r.Truncated, other.Truncated...)
	r.HasHyperparameters = r.HasHyperparameters || other.HasHyperparameters
	for name, scalar := range other.Scalars {
		if known, isKnown := r.Scalars[name]; !isKnown || scalar.time >= known.time {
			r.Scalars[name] = scalar
		}
	}
}

// widen returns the number that a float32 prints as: 0.6, and not 0.6000000238.
func widen(value float32) float64 {
	wide, _ := strconv.ParseFloat(strconv.FormatFloat(float64(value), 'g', -1, 32), 64) // it is well formed
	return wide
}
