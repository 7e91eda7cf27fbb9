package loop

import (
	"math"

	"hone/loop/evidence"
	"hone/loop/sample"
	"hone/loop/space"
)

// Outcome is one posted row. The type serves four kinds of row:
//
//	Kind         Marked by        Content
//	outcome      no mark          a model's result on one example: Correct, Loss, Metrics, Reward and so on
//	epoch        Epoch != nil     an unfinished model's outcome, or its figures for a whole set
//	score        Scored           the Score of the training sample Sample
//	observation  Observed != nil  a Scenario that was seen in deployment
type Outcome struct {
	// Example identifies the example within its evaluation set. Group is the clip, image or patient that it
	// belongs to; rows of a group are not independent.
	Example string
	Group   string
	// Object identifies one object within the example, such as a detection target in an image. It is empty if
	// the outcome covers the whole example.
	Object string
	// Sample is the digest of the committed sample that was evaluated, or zero.
	Sample Digest
	// Scenario has one code per factor. Values has the concrete values of numeric
	// factors, and NaN for the others.
	Scenario []Code
	Values   []float64
	Correct  bool
	// Unjudged marks an outcome that has only a metric or a loss. Its column correct is NULL. No column sets it: package
	// ingest does, when it finds nothing in the row that decides Correct.
	Unjudged bool
	// Unseen marks a training sample that was evaluated before the model was trained on it.
	Unseen bool
	// Scored marks a row that carries the Score of a training sample instead of an outcome.
	Scored bool
	Score  float64
	// Loss is in integer micro-units, so that sums are exact. HasLoss reports whether a loss was posted.
	Loss    int64
	HasLoss bool
	// Metrics has one value per entry of Space.Metrics, NaN if the metric was not posted. It is nil if the
	// space declares no metrics.
	Metrics []float64
	// Origin says whether the example is real or synthetic, and Source which distribution it was drawn from.
	Origin evidence.Origin
	Source space.Source
	// Weight is the importance weight w = π/q of the evaluated sample. It is 0 if the weight is unknown or
	// the example is not a sample.
	Weight float64
	// URI is a client-supplied link to the example: one line of at most MaxURI bytes, or empty. Hone never
	// fetches it.
	URI string
	// Label is the true class, and Prediction the model's answer. Each is empty if there is none, or if the space
	// has a column of that name.
	Label      string
	Prediction string
	// Reward and RewardSpread are the mean and the standard deviation of the rewards of an example's rollouts, or nil.
	Reward, RewardSpread *float64
	// Observed is set if the row is an observation, a scenario seen in deployment, instead of an outcome.
	Observed *Observation
	// Epoch is set if the row is a result of an unfinished model.
	Epoch *Epoch
	// NewValues is a JSON object with the levels that the space lacked, by factor, or empty.
	NewValues string
	// CapturedAt is when the example was captured, in microseconds since 1970 UTC, or 0 if that is unknown. CapturedBy
	// is its source, such as a camera or a site, or empty.
	CapturedAt int64
	CapturedBy string
	// FirstPostedAt is when the late result that the row replaces was first posted, or 0. Correction marks a row that
	// supersedes a sealed outcome. Only the server sets them.
	FirstPostedAt int64
	Correction    bool
	// Job identifies the process or push that posted the row, or is [UnknownJob].
	Job string
	// FinalEpoch is the epoch from which the server has derived the outcome, or nil.
	FinalEpoch *float64
}

// UnknownJob is the job of a post that names none. Rows that were stored before there were jobs have none at all, and so
// never replace another object's row.
const UnknownJob = "unknown"

// MaxLoss bounds a posted loss, so that 10^9 of them sum without overflow.
const MaxLoss = 1e3

// WorstMetric is stored for a metric that is infinite or NaN, with the sign of the worse direction.
const WorstMetric = 1e9

// OutcomeColumn describes a built-in column, which outcomes have in every space in addition to the factor and
// metric columns.
type OutcomeColumn struct {
	Name string
	// Doc describes the column, in full sentences, for users who post it or query it in SQL.
	Doc  string
	Type OutcomeType
	// Get returns the column's value, given the request that posted a row and the row itself. It is nil for input-only
	// columns, and for the ingestion time, which is not a field of either.
	Get func(*Post, *Outcome) OutcomeValue
	// Set stores a client-supplied value in a row. It is nil if rows cannot set the column.
	Set func(*Outcome, OutcomeValue)
	// Most limits a posted value: the length of a string in bytes, or the magnitude of a number. 0 means that
	// values are validated elsewhere.
	Most int
	// Optional columns are nullable.
	Optional bool
	// Key columns identify an outcome within a model version. Among rows with equal key columns and equal
	// scenarios, the last one wins.
	Key bool
	// Words are common names for the column in users' own tables. They are used to suggest the flag that maps
	// the column.
	Words []string
	// Varied marks high-cardinality strings. Parts, the files that hold the rows, store them without a dictionary.
	Varied bool
	// Said marks input-only columns, which no part or table stores.
	Said bool
}

// OutcomeType is the data type of a column.
type OutcomeType string

// The column types. OutcomeTruth is a boolean and OutcomeWhole an integer. OutcomeExact is a fixed-point
// number, stored in micro-units so that sums are exact. OutcomeMoment is a row's ingestion time, and
// OutcomeTime any other time, in microseconds since 1970 UTC.
const (
	OutcomeText   OutcomeType = "text"
	OutcomeTruth  OutcomeType = "truth"
	OutcomeNumber OutcomeType = "number"
	OutcomeExact  OutcomeType = "exact"
	OutcomeMoment OutcomeType = "moment"
	OutcomeWhole  OutcomeType = "whole"
	OutcomeTime   OutcomeType = "time"
)

// OutcomeValue is one cell. The column's type determines which field is used.
type OutcomeValue struct {
	Text   string
	Number float64
	Truth  bool
	// Known is false for NULL.
	Known bool
}

func textValue(text string) OutcomeValue { return OutcomeValue{Text: text, Known: text != ""} }

func numberValue(number *float64) OutcomeValue {
	if number == nil {
		return OutcomeValue{}
	}
	return knownNumber(*number)
}

func timeValue(micros int64) OutcomeValue {
	return OutcomeValue{Number: float64(micros), Known: micros != 0}
}

// Length limits of posted strings, in bytes.
const (
	MaxOutcomeName = 1024 // of an example or a group
	MaxURI         = 2048
)

// OutcomeColumns defines the built-in columns of outcomes, in table order. It is the single source of truth
// for request decoders, lake parts, SQL tables and their comments, and the command line.
var OutcomeColumns = []OutcomeColumn{
	{
		Name: "model_line",
		Type: OutcomeText,
		Doc:  "The model line: the part of the model's name before the @.",
		Get:  getModelLine,
	},
	{
		Name: "model_version",
		Type: OutcomeText,
		Doc:  "The evaluated version of the model line.",
		Get:  getVersion,
	},
	{
		Name: "task",
		Type: OutcomeText,
		Doc:  "The model's task; empty in a space without tasks, unless the client specified one.",
		Get:  func(p *Post, _ *Outcome) OutcomeValue { return textValue(p.Task) },
	},
	{
		Name: "eval_set",
		Type: OutcomeText,
		Doc:  "The evaluation set that contains the example, as NAME or NAME@VERSION; empty if the client specified none.",
		Get:  func(p *Post, _ *Outcome) OutcomeValue { return textValue(p.EvalSet) },
	},
	{
		Name: "run",
		Type: OutcomeText,
		Doc:  "The training or evaluation job that posted the row; empty if it gave no name.",
		Get:  getRun,
	},
	{
		Name:   "example",
		Type:   OutcomeText,
		Most:   MaxOutcomeName,
		Key:    true,
		Varied: true,
		Doc:    "The example's name within the evaluation set. Defaults to the sample.",
		Words:  []string{"image", "img", "file", "path", "frame", "photo", "id", "name", "key", "example"},
		Get:    getExample,
		Set:    setExample,
	},
	{
		Name:     "object",
		Type:     OutcomeText,
		Most:     MaxOutcomeName,
		Optional: true,
		Key:      true,
		Doc: "The ID of an object within the example, such as one that a detector should find in an image; each object has its own outcome. " +
			"The rows of one example form a group, unless group is set.",
		Words: []string{"object", "obj", "box", "bbox", "instance", "annotation", "ann", "detection"},
		Get:   func(_ *Post, o *Outcome) OutcomeValue { return textValue(o.Object) },
		Set:   func(o *Outcome, v OutcomeValue) { o.Object = v.Text },
	},
	{
		Name:   "group",
		Type:   OutcomeText,
		Most:   MaxOutcomeName,
		Varied: true,
		Doc:    "The clip, image or patient that the row belongs to: rows of one group are not independent. Defaults to the example.",
		Words:  []string{"clip", "video", "scene", "patient", "session", "sequence", "group", "subject", "recording"},
		Get:    getGroup,
		Set:    setGroup,
	},
	{
		Name:     "sample",
		Type:     OutcomeText,
		Optional: true,
		Varied:   true,
		Doc:      "The digest of the committed sample that was evaluated, if the example is a sample.",
		Get: func(_ *Post, o *Outcome) OutcomeValue {
			if o.Sample.IsZero() {
				return OutcomeValue{}
			}
			return textValue(o.Sample.String())
		},
		Set: setSample,
	},
	{
		Name: "origin",
		Type: OutcomeText,
		Doc:  "Whether the example is real or synthetic. Defaults to synthetic for a sample that Hone generated, and to real otherwise.",
		Get:  func(_ *Post, o *Outcome) OutcomeValue { return textValue(string(o.Origin)) },
		Set:  func(o *Outcome, v OutcomeValue) { o.Origin = evidence.Origin(v.Text) },
	},
	{
		Name:     "source",
		Type:     OutcomeText,
		Optional: true,
		Doc: "The distribution that the example was drawn from: target (deployment), mixture (a round's training mixture), probe (a suspected slice) " +
			"or pinned (a slice that a user named). NULL for a training sample, unless it was posted as unseen: then mixture. The first three count as evidence for a campaign.",
		Get: func(_ *Post, o *Outcome) OutcomeValue { return textValue(string(o.Source)) },
	},
	{
		Name: "correct",
		Type: OutcomeTruth,
		Doc: "Whether the model was correct. Optional if a metric with a threshold determines it, or else if the row has a " +
			"label and a prediction: it is then true if they are equal. Also optional beside a reward, or an unseen sample's loss.",
		Words: []string{"correct", "ok", "right", "success", "pass", "hit", "match"},
		Get:   func(_ *Post, o *Outcome) OutcomeValue { return OutcomeValue{Truth: o.Correct, Known: !o.Unjudged} },
		Set:   func(o *Outcome, v OutcomeValue) { o.Correct = v.Truth },
	},
	{
		Name:     "unseen",
		Type:     OutcomeTruth,
		Optional: true,
		Said:     true,
		Doc:      "True for a training sample that was evaluated before the model was trained on it (test, then train). Its outcome then counts as evidence, with the source mixture.",
		Set:      func(o *Outcome, v OutcomeValue) { o.Unseen = v.Truth },
	},
	{
		Name:     "loss",
		Type:     OutcomeExact,
		Most:     MaxLoss,
		Optional: true,
		Doc:      "The model's loss, to six decimals.",
		Get: func(_ *Post, o *Outcome) OutcomeValue {
			return OutcomeValue{Number: float64(o.Loss) / evidence.MicroUnits, Known: o.HasLoss}
		},
		Set: func(o *Outcome, v OutcomeValue) {
			o.Loss = int64(math.RoundToEven(v.Number * evidence.MicroUnits))
			o.HasLoss = true
		},
	},
	{
		Name:     "importance_weight",
		Type:     OutcomeNumber,
		Optional: true,
		Doc:      "The importance weight: the sample's density in deployment over its density in the round that generated it; NULL if the example is not a sample, or has no weight.",
		Get: func(_ *Post, o *Outcome) OutcomeValue {
			return OutcomeValue{Number: o.Weight, Known: o.Weight > 0 && !math.IsInf(o.Weight, 0)}
		},
	},
	{
		Name:     "uri",
		Type:     OutcomeText,
		Most:     MaxURI,
		Optional: true,
		Varied:   true,
		Doc:      "The example's location, as given by the client: one line of at most 2,048 bytes. Hone never fetches it.",
		Get:      func(_ *Post, o *Outcome) OutcomeValue { return textValue(o.URI) },
		Set:      func(o *Outcome, v OutcomeValue) { o.URI = v.Text },
	},
	{
		Name: "posted_at",
		Type: OutcomeMoment,
		Doc:  "When the server accepted the row.",
	},
	{
		Name:     "label",
		Type:     OutcomeText,
		Most:     MaxOutcomeName,
		Optional: true,
		Doc: "The true class, as a name or a number; none for a false detection. " +
			"If the space has a factor named label, that factor is the label.",
		Get: func(_ *Post, o *Outcome) OutcomeValue { return textValue(o.Label) },
		Set: func(o *Outcome, v OutcomeValue) { o.Label = v.Text },
	},
	{
		Name:     "prediction",
		Type:     OutcomeText,
		Most:     MaxOutcomeName,
		Optional: true,
		Doc:      "The class that the model predicted, written like the label; none for an object that it missed.",
		Get:      func(_ *Post, o *Outcome) OutcomeValue { return textValue(o.Prediction) },
		Set:      func(o *Outcome, v OutcomeValue) { o.Prediction = v.Text },
	},
	{
		Name:     "reward",
		Type:     OutcomeNumber,
		Most:     1e9,
		Optional: true,
		Doc:      "The reward, or the mean reward of several rollouts.",
		Get:      func(_ *Post, o *Outcome) OutcomeValue { return numberValue(o.Reward) },
		Set:      func(o *Outcome, v OutcomeValue) { o.Reward = new(v.Number) },
	},
	{
		Name:     "reward_spread",
		Type:     OutcomeNumber,
		Most:     1e9,
		Optional: true,
		Doc:      "The standard deviation of the rewards of several rollouts.",
		Get:      func(_ *Post, o *Outcome) OutcomeValue { return numberValue(o.RewardSpread) },
		Set:      func(o *Outcome, v OutcomeValue) { o.RewardSpread = new(v.Number) },
	},
	{
		Name:     "new_values",
		Type:     OutcomeText,
		Optional: true,
		Doc:      "Levels that the space lacked when the row was posted, by factor, as JSON. NULL where there are none.",
		Get:      func(_ *Post, o *Outcome) OutcomeValue { return textValue(o.NewValues) },
	},
	{
		Name:     "captured_at",
		Type:     OutcomeTime,
		Optional: true,
		Key:      true,
		Doc: "When the example was captured: a date or a time, in UTC unless it has a zone. " +
			"Examples of one name are distinct if their times differ.",
		Words: []string{"timestamp", "datetime", "date", "captured", "recorded"},
		Get:   func(_ *Post, o *Outcome) OutcomeValue { return timeValue(o.CapturedAt) },
		Set:   func(o *Outcome, v OutcomeValue) { o.CapturedAt = int64(v.Number) },
	},
	{
		Name:     "captured_by",
		Type:     OutcomeText,
		Most:     MaxOutcomeName,
		Optional: true,
		Key:      true,
		Doc: "The example's source, such as a camera or a site. " +
			"Examples of one name are distinct if their sources differ.",
		Words: []string{"camera", "site"},
		Get:   func(_ *Post, o *Outcome) OutcomeValue { return textValue(o.CapturedBy) },
		Set:   func(o *Outcome, v OutcomeValue) { o.CapturedBy = v.Text },
	},
	{
		Name:     "first_posted_at",
		Type:     OutcomeTime,
		Optional: true,
		Doc:      "For a late result that replaces another: when the server accepted the first. Otherwise NULL.",
		Get:      func(_ *Post, o *Outcome) OutcomeValue { return timeValue(o.FirstPostedAt) },
	},
	{
		Name:     "job",
		Type:     OutcomeText,
		Optional: true,
		Doc: "The ID of the process or push that posted the row, or unknown. " +
			"A later job's rows of an example replace all its objects.",
		Get: func(_ *Post, o *Outcome) OutcomeValue { return textValue(o.Job) },
	},
	{
		Name:     "final_epoch",
		Type:     OutcomeNumber,
		Optional: true,
		Doc:      "The epoch from which the seal has taken the outcome; NULL if it was posted without an epoch.",
		Get:      func(_ *Post, o *Outcome) OutcomeValue { return numberValue(o.FinalEpoch) },
	},
}

// Yields reports whether the column gives up its name to a space's factor, metric or derived label of the same name. In
// such a space, rows cannot set the column, and tables expose it under another name. For example, a space may have a
// factor named label, so parts store the built-in column label as _label. A reserved name cannot be shadowed like this.
func (c *OutcomeColumn) Yields() bool { return !space.ReservedColumns[c.Name] }

// PartName returns the column's name in parts, which cannot collide with any name in a space.
func (c *OutcomeColumn) PartName() string {
	if c.Yields() {
		return "_" + c.Name
	}
	return c.Name
}

func knownNumber(x float64) OutcomeValue { return OutcomeValue{Number: x, Known: true} }

// Outcomes, scores and observations share these accessors.

func getRun(p *Post, _ *Outcome) OutcomeValue       { return textValue(p.Run) }
func getExample(_ *Post, o *Outcome) OutcomeValue   { return textValue(o.Example) }
func setExample(o *Outcome, v OutcomeValue)         { o.Example = v.Text }
func getModelLine(p *Post, _ *Outcome) OutcomeValue { return textValue(p.ModelLine) }
func getVersion(p *Post, _ *Outcome) OutcomeValue   { return textValue(p.Version) }
func getGroup(_ *Post, o *Outcome) OutcomeValue     { return textValue(o.Group) }
func setGroup(o *Outcome, v OutcomeValue)           { o.Group = v.Text }

// setSample leaves Sample zero if the text is not a digest. Package ingest reports that to the client.
func setSample(o *Outcome, v OutcomeValue) { o.Sample, _ = sample.ParseDigest(v.Text) }
