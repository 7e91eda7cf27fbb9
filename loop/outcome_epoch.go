package loop

import "slices"

// Epoch holds the fields of a row that a training has posted before its end. Such a row opens no round, is no evidence,
// and raises no alert.
type Epoch struct {
	Number float64
	// Figures is a JSON object with the numbers of a row that names no example, by name, or empty.
	Figures string
	// Rank is that of the process that posted the row.
	Rank int
}

// TrainingState is the state of the training that leads to a model version.
type TrainingState string

// The states of a training. It is finished once its version is sealed, and only then steers.
const (
	TrainingRunning     TrainingState = "running"
	TrainingInterrupted TrainingState = "interrupted"
	TrainingFailed      TrainingState = "failed"
	TrainingFinished    TrainingState = "finished"
)

// FinalSet says which epochs become a finished model's outcomes on one task and evaluation set.
type FinalSet struct {
	Space, Task, EvalSet string
	// Epoch has the final examples, and FiguresEpoch the final figures of the space's metrics. Either may be nil.
	Epoch, FiguresEpoch *float64
	// Examples counts the outcomes in Epoch, and EarlierExamples those in the epoch before it.
	Examples, EarlierExamples int64
}

// FinalEpochs describes how a version's outcomes follow from its epochs.
type FinalEpochs struct {
	// Sets are those that have epochs, and no outcomes that a client has posted.
	Sets []FinalSet
	// Lacking names the evaluation sets that were not evaluated in the epoch that the job keeps.
	Lacking []string
	// Outdated are the outcomes that an earlier attempt to seal has derived.
	Outdated []Void
}

// Comparison has two model versions' means on the examples that they share. Higher is better.
type Comparison struct {
	Means [2]float64
	// Shared counts those examples, and Most the examples of the version that has more.
	Shared, Most int64
}

// EpochColumns defines the columns of rows that have an epoch. It begins with [OutcomeColumns].
var EpochColumns = slices.Concat(OutcomeColumns, []OutcomeColumn{
	{
		Name: "epoch",
		Type: OutcomeNumber,
		Most: 1e12,
		Doc: "The epoch or step after which the unfinished model was evaluated. The row then belongs to the learning curve: " +
			"it does not steer, and raises no alert. The seal makes the final epoch the model's outcomes.",
		Get: func(_ *Post, o *Outcome) OutcomeValue { return knownNumber(o.Epoch.Number) },
		Set: func(o *Outcome, v OutcomeValue) { o.Epoch = &Epoch{Number: v.Number} },
	},
	{
		Name:     "figures",
		Type:     OutcomeText,
		Optional: true,
		Varied:   true,
		Doc:      "The numbers of a row that names no example, by name, as JSON. NULL for the row of an example.",
		Get:      func(_ *Post, o *Outcome) OutcomeValue { return textValue(o.Epoch.Figures) },
	},
	{
		Name:     "job_rank",
		Type:     OutcomeWhole,
		Optional: true,
		Doc:      "The rank of the process that posted the row; NULL for rank 0, and if the client stated none.",
		Get: func(_ *Post, o *Outcome) OutcomeValue {
			return OutcomeValue{Number: float64(o.Epoch.Rank), Known: o.Epoch.Rank > 0}
		},
	},
})
