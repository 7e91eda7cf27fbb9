package leader

import (
	"slices"
	"testing"

	"hone/coordinator/state"
	"hone/loop"
)

func TestTogether(t *testing.T) {
	ranks := func(of int, rows ...uint64) *state.ModelVersion {
		v := &state.ModelVersion{Ranks: of}
		for i, n := range rows {
			v.Finished = append(v.Finished, state.Rank{Number: i, Rows: n})
			v.Rows += n
		}
		return v
	}

	const refused = RanksPending - 1
	for name, test := range map[string]struct {
		v                 *state.ModelVersion
		distinct, objects uint64
		covered           bool
		want              uint64
	}{
		"shares":              {ranks(4, 25, 25, 25, 25), 100, 1, false, 100},
		"a padded last batch": {ranks(4, 25, 25, 25, 25), 98, 1, false, 98},
		"a padded last batch of images with 3 objects": {ranks(2, 75, 75), 147, 3, false, 147},
		"each judged all":      {ranks(4, 100, 100, 100, 100), 100, 1, false, 100},
		"more to come":         {ranks(4, 25, 25, 25), 75, 1, false, RanksPending},
		"one alone, all there": {ranks(4, 100), 100, 1, true, 100},
		"all there from a job before, one finished": {ranks(4, 25), 100, 1, true, RanksPending},
		"each numbers its own from 0":               {ranks(4, 25, 25, 25, 25), 60, 1, false, refused},
	} {
		got, err := RowsOfRanks(test.v, test.distinct, test.objects, test.covered)
		if err != nil {
			got = refused
		}
		if got != test.want {
			t.Errorf("%s: %d (%v), want %d", name, got, err, test.want)
		}
	}
}

func TestPartial(t *testing.T) {
	sets := []loop.PostedSet{
		{EvalSet: "whole@1", Rows: 10, Examples: 10},
		{EvalSet: "part@1", Task: "a", Rows: 9, Examples: 9},
		{EvalSet: "part@1", Task: "b", Rows: 9, Examples: 9},
		{EvalSet: "unknown", Rows: 1, Examples: 1},
		{EvalSet: "equal bytes@1", Rows: 10, Examples: 7, Unnamed: true},
		{EvalSet: "objects@1", Rows: 30, Examples: 9, Objects: 5, Unnamed: true},
	}
	got := PartialSets(sets, []int64{10, 10, 10, 0, 10, 10}, false)
	if want := []state.PartialSet{{EvalSet: "part@1", Examples: 9, Of: 10}, {EvalSet: "objects@1", Examples: 9, Of: 10}}; !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
