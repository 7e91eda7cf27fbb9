package state

import (
	"testing"
	"time"
)

// C8.
func TestVersionsAreEarlyEpochsUntilTheyAreAsManyAsThoseOfThePreviousTraining(t *testing.T) {
	const minute = int64(time.Minute / time.Microsecond)
	const day = 24 * 60 * minute

	// trainings seals, for each round, that many versions at a fixed interval. The round 0 has no record of its data.
	trainings := func(interval int64, firstRound int, counts ...int) (sealed []ModelVersion) {
		for i, count := range counts {
			for range count {
				v := ModelVersion{At: int64(len(sealed)) * interval}
				if firstRound > 0 {
					v.TrainedOn = []DatasetName{{"loop", firstRound + i}}
				}
				sealed = append(sealed, v)
			}
		}
		return sealed
	}

	for _, c := range []struct {
		name   string
		sealed []ModelVersion
		want   []int64
	}{
		{"one model for each round", trainings(minute, 1, 1, 1, 1), []int64{0, 0, 0}},
		{"a repeated training", trainings(minute, 1, 2, 1), []int64{0, 0, 0}},
		{"nightly models on the same data", trainings(day, 1, 3, 1), []int64{0, 0, 0, 0}},
		{"no record of the data", trainings(minute, 0, 3, 1), []int64{0, 0, 0, 0}},
		{"a first epoch", trainings(minute, 1, 3, 1), []int64{0, 0, 0, (3 + 3) * minute}},
		{"a second epoch", trainings(minute, 1, 3, 2), []int64{0, 0, 0, Superseded, (4 + 3) * minute}},
		{"the last epoch, and a further one", trainings(minute, 1, 3, 4), []int64{0, 0, 0, Superseded, Superseded, 0, 0}},
		{"a training that stopped early", trainings(minute, 1, 3, 2, 1), []int64{0, 0, 0, Superseded, 0, 0}},
		{"very short epochs", trainings(1, 1, 3, 1), []int64{0, 0, 0, 3 + minEpochWait.Microseconds()}},
	} {
		wantSlice(t, c.name, UnfinishedUntil(c.sealed), c.want)
	}
}

// C8.
func TestEpochsDoNotCountForASealAndMayFollowIt(t *testing.T) {
	s := prepared(t, 1, 1, 3)
	epochs := func(key string) Command {
		c := post(key, "b", 4)
		c.Append.OfEpochs = true
		return c
	}

	mustPost(t, s, epochs("before"))
	mustPost(t, s, post("a", "b", 3))
	mustApply[ModelSealed](t, s, seal("1", 3))
	late := mustPost(t, s, epochs("after"))

	wantEqual(t, "rows accepted after the seal", late.Accepted, 4)
	wantEqual(t, "rows of the version", modelOf(t, restored(t, s), "1").Rows, 3)
}
