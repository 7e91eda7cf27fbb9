package loop

import "slices"

// Epoch holds the fields of a row that a training has posted before its end. Such a row opens no round, is no evidence,
// and raises no alert.
type Epoch struct {
	Number float64
	// Figures is a JSON object with the numbers of a row that names no example, by name, or empty.
	Figures string
}

// EpochColumns defines the columns of rows that have an epoch. It begins with [OutcomeColumns].
var EpochColumns = slices.Concat(OutcomeColumns, []OutcomeColumn{
	{
		Name: "epoch",
		Type: OutcomeNumber,
		Most: 1e12,
		Doc: "The epoch or step after which the unfinished model was evaluated. The row then belongs to the learning curve: " +
			"it does not steer, raises no alert, and does not count for the seal.",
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
})
