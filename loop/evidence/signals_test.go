package evidence

import (
	"reflect"
	"testing"
)

func TestSignalsSeparateTheKindsOfStoredScores(t *testing.T) {
	stored := &Evidence{
		Scores: []SampleScores{
			{Model: "reward", View: Measured, Values: []float64{1}},
			{Model: "reward", View: Measured, Values: []float64{2}},
			{Model: "reward", View: Measured, Values: []float64{3}},
			{Model: "reward", View: Measured, Values: []float64{4}},
			{Model: "detector@7", Age: 1, Scored: 5, Unscored: 6, Withdrawn: 7},
			{Model: "-blank.spread"},
			{Model: "likeness", View: "colour", Gap: 0.5},
		},
		Labels: []SampleScores{{Model: LabelSize, Values: []float64{0.25}}},
	}
	want := &Signals{
		Scores: []Scores{
			{Source: "detector@7", FromModel: true, Age: 1, Scored: 5, Unscored: 6, Withdrawn: 7},
			{Source: "-blank.spread"},
		},
		Views:  []View{{Scores: Scores{Source: "likeness"}, Gap: 0.5}},
		Labels: []LabelProperty{{Name: LabelSize, SampleValues: SampleValues{Values: []float64{0.25}}}},
		Measured: &Measurements{
			Objective:    "reward",
			SampleValues: SampleValues{Values: []float64{1}},
			Spreads:      []float64{2},
			Weights:      []float64{3},
			Ages:         []float64{4},
		},
	}

	if got := SignalsOf(stored); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
