package state

import (
	"math"
	"slices"
	"time"
)

// A job should post its epochs as rows of one model version. A job may instead seal a version after each epoch, and
// nothing then marks the last one. Its previous training shows how many versions to expect, and how soon (C8).
const (
	// minEpochs is the number of versions from which a training's versions are taken for epochs. Two are more often a
	// training and its repetition.
	minEpochs = 3
	// maxEpoch is the longest interval between two epochs. Versions that are further apart are models of their own, as
	// those of a nightly job are.
	maxEpoch = 4 * time.Hour
	// The next epoch may take epochGrowth times as long as the longest one so far, because the training data grows. It
	// may always take minEpochWait.
	epochGrowth  = 3
	minEpochWait = 10 * time.Second
)

// Superseded is the time that [UnfinishedUntil] gives an early epoch that another has followed.
const Superseded = math.MaxInt64

// training summarises a run of consecutive versions with the same recorded training data.
type training struct {
	versions int
	// longest is the longest interval between two of the versions, in microseconds.
	longest int64
}

// UnfinishedUntil returns, for each of a line's versions in the order of sealing, the time until which it counts as an
// early epoch, in Unix microseconds. That is 0 for a finished model. Only the newest version can have a time other than
// 0 and [Superseded]: if no version follows by then, its training has stopped early.
func UnfinishedUntil(sealed []ModelVersion) []int64 {
	until := make([]int64, len(sealed))
	var previous, current training
	for i := range sealed {
		v := &sealed[i]
		current.versions++
		isEarly := previous.versions >= minEpochs && current.versions < previous.versions && len(v.TrainedOn) > 0
		isNewest := i == len(sealed)-1

		switch {
		case isNewest && isEarly:
			until[i] = v.At + max(epochGrowth*max(previous.longest, current.longest), minEpochWait.Microseconds())
		case !isNewest && continuesTraining(v, &sealed[i+1]):
			current.longest = max(current.longest, sealed[i+1].At-v.At)
			if isEarly {
				until[i] = Superseded
			}
		default:
			previous = current
			current = training{}
		}
	}
	return until
}

// continuesTraining reports whether next may be the epoch that follows v.
func continuesTraining(v, next *ModelVersion) bool {
	hasSameData := len(v.TrainedOn) > 0 && slices.Equal(v.TrainedOn, next.TrainedOn)
	return hasSameData && next.At-v.At <= maxEpoch.Microseconds()
}
