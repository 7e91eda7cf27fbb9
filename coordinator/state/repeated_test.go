package state

import (
	"slices"
	"testing"

	"hone/loop"
)

func voiding(version string, reference uint64, rows ...uint64) Command {
	return Command{VoidOutcomes: &VoidOutcomes{Line: "net", Version: version, Parts: []RepeatedRows{{reference, IndicesOf(rows...)}}}}
}

// C22: outcomes that were posted again leave the count and every view, once.
func TestVoidOutcomes(t *testing.T) {
	s := prepared(t, 1, 1, 3)
	first := answer[Appended](t, s, post("a", "killed", 3)).Posts[0].Sequence
	answer[Appended](t, s, post("b", "again", 5))

	for range 2 { // resent
		if got := answer[OutcomesVoided](t, s, voiding("1", first, 0, 2)); got.Rows != 6 {
			t.Errorf("%+v, want 6 rows", got)
		}
	}

	if n := visible(s, loop.OutcomeParts); n != 6 {
		t.Errorf("views show %d rows, want 6", n)
	}

	refusedAs(t, s, Invalid, voiding("1", first, 3))
	refusedAs(t, s, Stale, voiding("1", 1, 0))
	refusedAs(t, s, NotFound, voiding("2", first, 1))
	answer[ModelSealed](t, s, Command{SealModel: &SealModel{Line: "net", Version: "1", Rows: 6}})
	refusedAs(t, s, Conflict, voiding("1", first, 1))
	if v, _ := restored(t, s).Model("net", "1"); v.Rows != 6 || !v.Sealed {
		t.Errorf("after a restart: %+v", v)
	}
}

// C22: scores are counted beside the outcomes of a version, and sealed with them.
func TestScoresAreCountedApart(t *testing.T) {
	s := prepared(t, 1, 1, 3)
	scores := func(key string, rows int) Command {
		c := post(key, key, rows)
		c.Append.Scored = true
		return c
	}

	answer[Appended](t, s, post("outcomes", "outcomes", 2))
	first := answer[Appended](t, s, scores("a", 5)).Posts[0].Sequence
	refusedAs(t, s, Stale, voiding("1", first, 0)) // as outcomes
	replaced := voiding("1", first, 0)
	replaced.VoidOutcomes.Scores = true
	answer[OutcomesVoided](t, s, replaced)
	answer[ModelSealed](t, s, Command{SealModel: &SealModel{Line: "net", Version: "1", Rows: 2}})
	if late := answer[Appended](t, s, scores("b", 1)).Posts[0]; late.Refused == nil {
		t.Errorf("a sealed version took scores: %+v", late)
	}
	if v, _ := restored(t, s).Model("net", "1"); v.Rows != 2 || v.Scores != 4 || visible(s, loop.ScoreParts) != 4 {
		t.Errorf("after a restart: %+v, want 2 outcomes and 4 scores", v)
	}
}

// Ranks are identified by number, and a restarted job starts over.
func TestFinishRank(t *testing.T) {
	s := prepared(t, 1, 1, 3)
	finish := func(job string, rank, ranks int, rows uint64) Command {
		return Command{FinishRank: &FinishRank{Line: "net", Version: "1", Job: job, Rank: rank, Ranks: ranks, Rows: rows}}
	}
	for _, step := range []struct {
		c    Command
		want []Rank
	}{
		{finish("a", 2, 3, 10), []Rank{{2, 10}}},
		{finish("a", 0, 3, 11), []Rank{{0, 11}, {2, 10}}},
		{finish("a", 0, 3, 11), []Rank{{0, 11}, {2, 10}}},
		{finish("b", 1, 3, 9), []Rank{{1, 9}}},
		{finish("b", 0, 2, 9), []Rank{{0, 9}}},
	} {
		if got := answer[RankFinished](t, s, step.c); !slices.Equal(got.Finished, step.want) {
			t.Errorf("%+v: %+v, want %+v", step.c.FinishRank, got.Finished, step.want)
		}
	}

	if v, _ := restored(t, s).Model("net", "1"); v.Job != "b" || v.Ranks != 2 || len(v.Finished) != 1 {
		t.Errorf("after a restart: %+v", v)
	}

	refusedAs(t, s, Invalid, finish("b", 2, 2, 9))
	refusedAs(t, s, Invalid, finish("b", 0, 0, 9))
	part := PartialSet{EvalSet: "field@3", Examples: 10, Of: 40}
	answer[ModelSealed](t, s, Command{SealModel: &SealModel{Line: "net", Version: "1", Partial: []PartialSet{part}}})
	refusedAs(t, s, Conflict, finish("b", 1, 2, 9))
	if v, _ := restored(t, s).Model("net", "1"); !slices.Equal(v.Partial, []PartialSet{part}) || v.Ranks != 0 {
		t.Errorf("sealed: %+v", v)
	}
}
