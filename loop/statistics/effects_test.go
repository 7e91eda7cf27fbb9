package statistics

import (
	"math"
	"math/rand/v2"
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

// Effects separates two correlated terms, and gives none to a term with a cell for each row.
func TestEffectsRecoversWhatWasPlanted(t *testing.T) {
	const n = 4000
	random := rand.New(rand.NewPCG(1, 2))
	terms, values := []Term{{Cells: 2}, {Cells: 2}, {Cells: n}}, make([]float64, n)
	for i := range values {
		cause := random.Int32N(2)
		bystander := cause
		if random.IntN(4) == 0 {
			bystander = 1 - cause
		}
		terms[0].Cell, terms[1].Cell, terms[2].Cell = append(terms[0].Cell, bystander), append(terms[1].Cell, cause), append(terms[2].Cell, int32(i))
		values[i] = float64(cause) - .5 + random.NormFloat64()
	}

	effects, explained := Effects(terms, values)
	if math.Abs(effects[1][1]-effects[1][0]-1) > .1 || math.Abs(effects[0][1]-effects[0][0]) > .1 || effects[2][0] != 0 || math.Abs(explained-.25) > .05 {
		t.Errorf("effects %v and %v, explained %v", effects[0], effects[1], explained)
	}
	if got := terms[2].Predictive(values); got != 0 {
		t.Errorf("a cell for each row predicts %v", got)
	}
}
