package loop

// AnyTrainingSet is a wildcard evaluation set name that matches the training samples of every dataset of a
// space. No real set has this name.
const AnyTrainingSet = "*"

// ScoreColumns defines the columns of sample scores, as OutcomeColumns does for outcomes. A row inherits the
// factor values of its sample.
var ScoreColumns = []OutcomeColumn{
	{
		Name: "model_line",
		Type: OutcomeText,
		Doc:  "The line of the model that the score was computed with.",
		Get:  getModelLine,
	},
	{
		Name: "model_version",
		Type: OutcomeText,
		Doc:  "Its version.",
		Get:  getVersion,
	},
	{
		Name: "run",
		Type: OutcomeText,
		Doc:  "The job that posted the row; empty if it gave no name.",
		Get:  getRun,
	},
	{
		Name:   "sample",
		Type:   OutcomeText,
		Key:    true,
		Varied: true,
		Doc:    "The digest of the training sample.",
		Get:    func(_ *Post, o *Outcome) OutcomeValue { return textValue(o.Sample.String()) },
		Set:    setSample,
	},
	{
		Name:     "example",
		Type:     OutcomeText,
		Most:     MaxOutcomeName,
		Optional: true,
		Key:      true,
		Varied:   true,
		Doc:      "The client's name for the sample, which distinguishes samples with identical content. Optional.",
		Get:      getExample,
		Set:      setExample,
	},
	{
		Name: "score",
		Type: OutcomeNumber,
		Doc:  "How useful the sample is for the model on real data: any finite number, higher being more useful. Only ranks matter.",
		Get:  func(_ *Post, o *Outcome) OutcomeValue { return knownNumber(o.Score) },
		Set:  func(o *Outcome, v OutcomeValue) { o.Score = v.Number },
	},
	{
		Name: "posted_at",
		Type: OutcomeMoment,
		Doc:  "When the server accepted the row.",
	},
}
