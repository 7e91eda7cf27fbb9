package state

import (
	"testing"

	"hone/loop"
)

func wantPostRefused(t *testing.T, got PostResult, want Reason) {
	t.Helper()
	wantEqual(t, "the post is rejected", got.Refused != nil, true)
	wantEqual(t, "reason", got.Refused.Reason, want)
	wantEqual(t, "accepted rows", got.Accepted, 0)
	wantEqual(t, "duplicate of", got.DuplicateOf, 0)
}

// batchOfThreePosts appends a post of 2 rows, its retry, and a post of 1 row with the same key from another run.
func batchOfThreePosts() Command {
	c := post("a", "b", 5)
	original := c.Append.Posts[0].Post
	otherRun := original
	otherRun.Run = "run"
	c.Append.Posts = []Posted{
		{Post: original, FirstRow: 0, Rows: 2},
		{Post: original, FirstRow: 2, Rows: 2},
		{Post: otherRun, FirstRow: 4, Rows: 1},
	}
	return c
}

// C11, C22.
func TestEachPostOfABatchHasItsOwnResult(t *testing.T) {
	s := prepared(t, 1, 1, 3)

	got := mustApply[Appended](t, s, batchOfThreePosts())

	sequence := s.Sequence()
	wantSlice(t, "results", got.Posts, []PostResult{
		{Accepted: 2, Sequence: sequence},
		{DuplicateOf: sequence},
		{Accepted: 1, Sequence: sequence},
	})
	wantSlice(t, "void rows", partAt(t, s, sequence).Void, []uint32{2, 3})
}

func TestAnInvalidBatchOfPostsIsRejected(t *testing.T) {
	s := prepared(t, 1, 1, 3)
	mustApply[Appended](t, s, batchOfThreePosts())

	for _, test := range []badEdit[Append]{
		{"no posts", Invalid, func(a *Append) { a.Posts = nil }},
		{"two spaces", Invalid, func(a *Append) { a.Posts[1].Post.Space = "other" }},
		{"an unknown space", NotFound, func(a *Append) {
			a.Posts = a.Posts[:1]
			a.Posts[0].Post.Space = "other"
			a.Part.Rows = 2
		}},
		{"an empty post", Invalid, func(a *Append) { a.Posts[1].Rows = 0 }},
		{"no key", Invalid, func(a *Append) { a.Posts[1].Post.Key = "" }},
		{"no model line", Invalid, func(a *Append) { a.Posts[1].Post.ModelLine = "" }},
		{"no version", Invalid, func(a *Append) { a.Posts[1].Post.Version = "" }},
		{"a row without a post", Invalid, func(a *Append) { a.Part.Rows++ }},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := batchOfThreePosts()
			test.edit(c.Append)

			wantRefused(t, s, test.want, c)
		})
	}
}

func voidOutcomes(version string, reference uint64, rows ...uint64) Command {
	repeated := []RepeatedRows{{reference, IndicesOf(rows...)}}
	return Command{VoidOutcomes: &VoidOutcomes{Line: "net", Version: version, Parts: repeated}}
}

// withRepeatedOutcomes returns a state with posts of 3 and 5 outcomes, and the reference of the first.
func withRepeatedOutcomes(t *testing.T) (s *State, first uint64) {
	t.Helper()
	s = prepared(t, 1, 1, 3)
	first = mustPost(t, s, post("a", "killed", 3)).Sequence
	mustPost(t, s, post("b", "again", 5))
	return s, first
}

// C22.
func TestVoidOutcomesLeaveTheCountAndTheViewsOnce(t *testing.T) {
	s, reference := withRepeatedOutcomes(t)

	first := mustApply[OutcomesVoided](t, s, voidOutcomes("1", reference, 0, 2))
	again := mustApply[OutcomesVoided](t, s, voidOutcomes("1", reference, 0, 2))

	wantEqual(t, "rows", first.Rows, 6)
	wantEqual(t, "rows after a retry", again.Rows, 6)
	wantEqual(t, "visible rows", visibleRows(s, loop.OutcomeParts), 6)
}

func TestOnlyExistingOutcomesCanBeVoided(t *testing.T) {
	s, reference := withRepeatedOutcomes(t)

	wantAllRefused(t, s, []badCommand{
		{"a row beyond the part", Invalid, voidOutcomes("1", reference, 3)},
		{"a change without a part", Stale, voidOutcomes("1", 1, 0)},
		{"an unknown model version", NotFound, voidOutcomes("2", reference, 1)},
	})
}

func TestOutcomesOfASealedVersionCannotBeVoided(t *testing.T) {
	s, reference := withRepeatedOutcomes(t)
	mustApply[OutcomesVoided](t, s, voidOutcomes("1", reference, 0, 2))
	mustApply[ModelSealed](t, s, seal("1", 6))

	wantRefused(t, s, Conflict, voidOutcomes("1", reference, 1))

	v := modelOf(t, restored(t, s), "1")
	wantEqual(t, "rows", v.Rows, 6)
	wantEqual(t, "sealed", v.Sealed, true)
}

func postScores(key string, rows int) Command {
	c := post(key, key, rows)
	c.Append.Scored = true
	return c
}

// withScores returns a state with 2 outcomes and 5 scores of net@1, and the reference of the scores.
func withScores(t *testing.T) (s *State, scores uint64) {
	t.Helper()
	s = prepared(t, 1, 1, 3)
	mustPost(t, s, post("outcomes", "outcomes", 2))
	return s, mustPost(t, s, postScores("a", 5)).Sequence
}

// C22.
func TestScoresAreCountedAndVoidedSeparatelyFromOutcomes(t *testing.T) {
	s, scores := withScores(t)
	void := voidOutcomes("1", scores, 0)

	wantRefused(t, s, Stale, void)
	void.VoidOutcomes.Scores = true
	mustApply[OutcomesVoided](t, s, void)

	v := modelOf(t, restored(t, s), "1")
	wantEqual(t, "outcomes", v.Rows, 2)
	wantEqual(t, "scores", v.Scores, 4)
	wantEqual(t, "visible scores", visibleRows(s, loop.ScoreParts), 4)
}

func TestASealedVersionAcceptsNoMoreScores(t *testing.T) {
	s, _ := withScores(t)
	mustApply[ModelSealed](t, s, seal("1", 2))

	late := mustPost(t, s, postScores("b", 1))

	wantPostRefused(t, late, Conflict)
	wantEqual(t, "scores", modelOf(t, restored(t, s), "1").Scores, 5)
	wantEqual(t, "visible scores", visibleRows(s, loop.ScoreParts), 5)
}
