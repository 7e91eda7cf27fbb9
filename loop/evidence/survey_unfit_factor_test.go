package evidence

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"hone/loop/space"
)

// columnsOf makes rows of columns of named values, drawn row by row.
func columnsOf(names []string, rows int, draw func(i int) (values []string, failed bool)) *Rows {
	r := &Rows{Space: &space.Space{}, Codes: make([][]space.Code, len(names))}
	for _, name := range names {
		r.Space.Factors = append(r.Space.Factors, space.Factor{Name: name, Kind: space.Categorical})
	}

	for i := range rows {
		values, failed := draw(i)
		r.Error = append(r.Error, map[bool]float64{true: 1}[failed])
		for f, value := range values {
			factor := &r.Space.Factors[f]
			if factor.Level(value) < 0 {
				factor.Levels = append(factor.Levels, space.Level{Name: value})
			}
			r.Codes[f] = append(r.Codes[f], space.Code(factor.Level(value)))
		}
	}
	return r
}

func yes(b bool) string { return map[bool]string{true: "yes", false: "no"}[b] }

// Flags that are rarely set agree in nearly every row, and are no copies for that; a
// true copy is named once, under whatever names its levels go.
func TestRareFlagsAreNoCopies(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	r := columnsOf([]string{"snow", "fog", "nebel", "rain"}, 1500, func(i int) ([]string, bool) {
		snow, fog, rain := i%100 == 3, i%100 == 7, i%100 == 7 || i%100 == 8
		return []string{yes(snow), yes(fog), map[bool]string{true: "ja", false: "nein"}[fog], yes(rain)}, fog || rng.Float64() < .03
	})
	if unfit, _ := r.Screen(); !maps.Equal(unfit, map[int]string{2: "it says the same as fog"}) {
		t.Errorf("%v", unfit)
	}
}

// Columns that tell the error only together are named as one that does alone; a label
// stays beside what was predicted, and a slice that always fails is no outcome.
func TestTautologies(t *testing.T) {
	draw := func(names []string, values func(rng *rand.Rand, low bool) ([]string, bool)) *Rows {
		rng := rand.New(rand.NewPCG(2, 1))
		return columnsOf(append([]string{"light"}, names...), 2000, func(int) ([]string, bool) {
			low := rng.IntN(4) == 0
			others, failed := values(rng, low)
			return append([]string{map[bool]string{true: "low", false: "day"}[low]}, others...), failed
		})
	}

	wrong := func(rng *rand.Rand, low bool) bool {
		return rng.Float64() < map[bool]float64{true: .3, false: .05}[low]
	}
	classes := []string{"ok", "scratch", "dent"}
	for name, test := range map[string]struct {
		rows *Rows
		want []int
	}{
		"label and prediction": {draw([]string{"label", "predicted"}, func(rng *rand.Rand, low bool) ([]string, bool) {
			label, failed := rng.IntN(3), wrong(rng, low)
			predicted := label
			if failed {
				predicted = (label + 1 + rng.IntN(2)) % 3
			}
			return []string{classes[label], classes[predicted]}, failed
		}), []int{2}},
		"prediction and label, only one kind of mistake": {draw([]string{"pred", "y"}, func(rng *rand.Rand, low bool) ([]string, bool) {
			label, failed := rng.IntN(2), wrong(rng, low)
			failed = failed && label == 0
			return []string{yes(label == 1 || failed), yes(label == 1)}, failed
		}), []int{1}},
		"two kinds of mistake": {draw([]string{"missed", "false alarm"}, func(rng *rand.Rand, low bool) ([]string, bool) {
			failed, missed := wrong(rng, low), rng.IntN(2) == 0
			return []string{yes(failed && missed), yes(failed && !missed)}, failed
		}), []int{1, 2}},
		"three columns": {draw([]string{"a", "b", "c"}, func(rng *rand.Rand, low bool) ([]string, bool) {
			a, b, failed := rng.IntN(2), rng.IntN(2), wrong(rng, low)
			return []string{yes(a == 1), yes(b == 1), yes((a+b+map[bool]int{true: 1}[failed])%2 == 1)}, failed
		}), []int{3}},
		"a slice that always fails": {draw([]string{"glove", "hand"}, func(rng *rand.Rand, low bool) ([]string, bool) {
			glove := rng.IntN(3) == 0
			return []string{yes(glove), yes(rng.IntN(2) == 0)}, low && glove
		}), nil},
		"a slice that fails": {draw([]string{"glove", "hand"}, func(rng *rand.Rand, low bool) ([]string, bool) {
			glove := rng.IntN(3) == 0
			return []string{yes(glove), yes(rng.IntN(2) == 0)}, low && glove && rng.IntN(2) == 0 || rng.IntN(30) == 0
		}), nil},
	} {
		unfit, _ := test.rows.Screen()
		if got := slices.Sorted(maps.Keys(unfit)); !slices.Equal(got, test.want) {
			t.Errorf("%s: %v", name, unfit)
		}
	}
}

// A duplicate of a column that the errors are computed from is not a factor.
func TestCopiesOfWhatErrorsAreMadeOf(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 1))
	all := columnsOf([]string{"light", "copy", "score"}, 500, func(int) ([]string, bool) {
		score := rng.IntN(5)
		return []string{yes(rng.IntN(2) == 0), string(rune('a' + score)), string(rune('0' + score))}, score > 2 && rng.IntN(2) == 0
	})
	r := all.Without(map[int]string{2: ""})
	r.Told = all.Without(map[int]string{0: "", 1: ""})
	if unfit, _ := r.Screen(); !maps.Equal(unfit, map[int]string{1: "it says the same as score, of which the error is made"}) {
		t.Errorf("%v", unfit)
	}
}
