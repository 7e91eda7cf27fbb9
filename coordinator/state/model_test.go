package state

import "testing"

// withTwoModelVersions returns a state with 3 outcomes of net@1 under the key "a", and then 2 of net@0.
func withTwoModelVersions(t *testing.T) *State {
	t.Helper()
	s := prepared(t, 1, 1, 3)
	mustPost(t, s, post("a", "b", 3))
	mustPost(t, s, postTo("0", "a", "b", 2))
	return s
}

// C8.
func TestASealMustNameAVersionAndItsNumberOfRows(t *testing.T) {
	wantAllRefused(t, withTwoModelVersions(t), []badCommand{
		{"too few rows", Conflict, seal("1", 2)},
		{"rows of a version without posts", Conflict, seal("2", 1)},
		{"no version", Invalid, seal("", 0)},
	})
}

func TestAModelVersionIsSealedOnce(t *testing.T) {
	s := withTwoModelVersions(t)

	first := mustApply[ModelSealed](t, s, seal("1", 3))
	wantEqual(t, "sequence", first.Sequence, s.Sequence())
	wantEqual(t, "duplicate", first.Duplicate, false)

	again := mustApply[ModelSealed](t, s, seal("1", 3))
	wantEqual(t, "sequence of a retry", again.Sequence, first.Sequence)
	wantEqual(t, "a retry is a duplicate", again.Duplicate, true)
	wantRefused(t, s, Conflict, seal("1", 4))
}

// C8, C22.
func TestASealedVersionRecognisesRetriedPostsAndRejectsNewOnes(t *testing.T) {
	s := prepared(t, 1, 1, 3)
	c := post("a", "b", 3)
	original := mustPost(t, s, c)
	mustApply[ModelSealed](t, s, seal("1", 3))

	retried := mustPost(t, s, c)
	late := mustPost(t, s, post("z", "b", 1))

	wantEqual(t, "result of the retry", retried, PostResult{DuplicateOf: original.Sequence})
	wantPostRefused(t, late, Conflict)
}

// C8.
func TestModelVersionsAreOrderedByWhenTheyWereSealed(t *testing.T) {
	s := withTwoModelVersions(t)

	mustApply[ModelSealed](t, s, seal("1", 3))
	mustApply[ModelSealed](t, s, seal("0", 2))

	line, _ := restored(t, s).ModelLine("net")
	var sealed []string
	for _, v := range line.Sealed {
		sealed = append(sealed, v.Version)
	}
	wantSlice(t, "sealed versions", sealed, []string{"1", "0"})
	wantEqual(t, "open versions", len(line.Open), 0)
}

// withTwoImports returns a state with the dataset versions photos@1 and photos@2.
func withTwoImports(t *testing.T) *State {
	t.Helper()
	s := prepared(t, 1, 1, 3)
	mustApply[Published](t, s, importOf("photos", 0, "a", 5))
	mustApply[Published](t, s, importOf("photos", 1, "b", 5))
	return s
}

// trainedOn notes that net@1 was trained on versions of the dataset photos.
func trainedOn(versions ...int) Command {
	c := &NoteTraining{Line: "net", Version: "1"}
	for _, version := range versions {
		c.Datasets = append(c.Datasets, DatasetName{"photos", version})
	}
	return Command{NoteTraining: c}
}

func TestTrainingDataMustBeExistingDatasetVersions(t *testing.T) {
	wantAllRefused(t, withTwoImports(t), []badCommand{
		{"an unknown version", NotFound, trainedOn(3)},
		{"version 0", NotFound, trainedOn(0)},
		{"no version", Invalid, trainedOn()},
	})
}

func TestTrainingDataAccumulatesEvenAfterSealing(t *testing.T) {
	s := withTwoImports(t)

	first := mustApply[TrainingNoted](t, s, trainedOn(2))
	mustApply[ModelSealed](t, s, seal("1", 0))
	mustApply[TrainingNoted](t, s, trainedOn(1, 2))
	again := mustApply[TrainingNoted](t, s, trainedOn(2, 1))

	wantEqual(t, "the first note is a duplicate", first.Duplicate, false)
	wantEqual(t, "a note without news is a duplicate", again.Duplicate, true)
	v := modelOf(t, restored(t, s), "1")
	wantSlice(t, "training data", v.TrainedOn, []DatasetName{{"photos", 1}, {"photos", 2}})
	wantEqual(t, "sealed", v.Sealed, true)
}

func TestTheFirstPlannedSeedsStayAndOverlappingSetsAddUp(t *testing.T) {
	s := withTwoImports(t)
	note := func(seeds int, overlapping string) TrainingNoted {
		c := trainedOn(1)
		c.NoteTraining.PlannedSeeds = seeds
		c.NoteTraining.Overlapping = []string{overlapping}
		return mustApply[TrainingNoted](t, s, c)
	}

	note(5, "test")
	note(9, "field")
	last := note(7, "test")

	wantEqual(t, "a note without news is a duplicate", last.Duplicate, true)
	v := modelOf(t, restored(t, s), "1")
	wantEqual(t, "planned seeds", v.PlannedSeeds, 5)
	wantSlice(t, "overlapping sets", v.Overlapping, []string{"field", "test"})
}

func finishRank(job string, rank, ranks int, rows uint64) Command {
	return Command{FinishRank: &FinishRank{Line: "net", Version: "1", Job: job, Rank: rank, Ranks: ranks, Rows: rows}}
}

func TestARankFinishesOnceAndARestartedJobStartsOver(t *testing.T) {
	s := prepared(t, 1, 1, 3)

	for _, step := range []struct {
		name    string
		command Command
		want    []Rank
	}{
		{"one rank", finishRank("a", 2, 3, 10), []Rank{{2, 10}}},
		{"a lower rank", finishRank("a", 0, 3, 11), []Rank{{0, 11}, {2, 10}}},
		{"a retry", finishRank("a", 0, 3, 11), []Rank{{0, 11}, {2, 10}}},
		{"another job", finishRank("b", 1, 3, 9), []Rank{{1, 9}}},
		{"another number of ranks", finishRank("b", 0, 2, 9), []Rank{{0, 9}}},
	} {
		wantSlice(t, step.name, mustApply[RankFinished](t, s, step.command).Finished, step.want)
	}

	v := modelOf(t, restored(t, s), "1")
	wantEqual(t, "job", v.Job, "b")
	wantEqual(t, "ranks", v.Ranks, 2)
	wantSlice(t, "finished ranks", v.Finished, []Rank{{0, 9}})
}

func TestARankMustBeBelowTheNumberOfRanks(t *testing.T) {
	wantAllRefused(t, prepared(t, 1, 1, 3), []badCommand{
		{"rank 2 of 2", Invalid, finishRank("b", 2, 2, 9)},
		{"no ranks", Invalid, finishRank("b", 0, 0, 9)},
	})
}

func TestSealingEndsTheJobAndRecordsPartlyEvaluatedSets(t *testing.T) {
	s := prepared(t, 1, 1, 3)
	mustApply[RankFinished](t, s, finishRank("b", 0, 2, 9))
	c := seal("1", 0)
	c.SealModel.Partial = []PartialSet{{EvalSet: "field@3", Examples: 10, Of: 40}}

	mustApply[ModelSealed](t, s, c)

	wantRefused(t, s, Conflict, finishRank("b", 1, 2, 9))
	v := modelOf(t, restored(t, s), "1")
	wantSlice(t, "partial sets", v.Partial, c.SealModel.Partial)
	wantEqual(t, "ranks", v.Ranks, 0)
}
