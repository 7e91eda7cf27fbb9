package state

import (
	"testing"
	"time"

	"hone/loop"
)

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

// C8.
func TestASilentTrainingIsInterruptedAndThenNoLongerAwaited(t *testing.T) {
	s := prepared(t, 1, 1, 3)
	mustAccept(t, s, raise(RecordingTrainings))
	epoch := post("epoch", "b", 4)
	epoch.Append.OfEpochs = true
	mustPost(t, s, epoch)

	v := modelOf(t, restored(t, s), "1")
	heard := time.UnixMicro(v.Training.HeardAt)
	wantEqual(t, "state at first", v.TrainingState(heard.Add(time.Minute)), loop.TrainingRunning)
	wantEqual(t, "state after six minutes", v.TrainingState(heard.Add(6*time.Minute)), loop.TrainingInterrupted)
	wantEqual(t, "time for which it is awaited", v.AwaitedUntil().Sub(heard), time.Hour)
}
