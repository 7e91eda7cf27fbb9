package statistics

import (
	"math"
	"testing"
)

func TestRanksShareTies(t *testing.T) {
	values := []float64{7, -1e300, 7, 1e300}
	if !Ranks(values) || Ranks([]float64{3, 3}) || Ranks(nil) {
		t.Error("only values that differ have ranks")
	}
	for i, want := range []float64{.5, .125, .5, .875} {
		if got := Percentile(values[i]); math.Abs(got-want) > 1e-12 {
			t.Errorf("percentile %d is %v, want %v", i, got, want)
		}
	}
}
