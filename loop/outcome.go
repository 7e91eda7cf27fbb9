package loop

import (
	"math"
)

// Origin says whether what was evaluated is real or synthetic.
type Origin string

// The origins.
const (
	Real      Origin = "real"
	Synthetic Origin = "synthetic"
)

// Source is what an evaluation set was drawn from.
type Source string

// The evaluation sources. Probe sets are drawn from slices that are suspected of
// failing, to confirm it. Pinned sets are drawn from a slice that a user named: they
// report, and change nothing.
const (
	SourceTarget  Source = "target"
	SourceMixture Source = "mixture"
	SourceProbe   Source = "probe"
	SourcePinned  Source = "pinned"
)

// Outcome is how a model did on one example.
type Outcome struct {
	// Example identifies what was evaluated within its eval set. Group is the clip,
	// image or patient that it belongs to; rows of a group are not independent of each
	// other.
	Example string
	Group   string
	// Object is the id of one thing within the example, such as one that a detector should
	// find in an image; empty where the outcome is of the whole example.
	Object string
	// Sample is the digest of the committed sample that was evaluated, or zero.
	Sample Digest
	// Scenario has one code per factor. Values has the concrete values of numeric
	// factors, and NaN for the others.
	Scenario []Code
	Values   []float64
	Correct  bool
	// Unseen says that the sample is a training sample which the model had not been trained
	// on when it was evaluated.
	Unseen bool
	// Scored says that the row is no outcome but the Score of a training sample.
	Scored bool
	Score  float64
	// Loss is in whole micro-units, so that sums are exact. HasLoss says whether one was
	// posted.
	Loss    int64
	HasLoss bool
	// Metrics has a value for each of Space.Metrics, NaN for one that was not posted. It
	// is nil if the space declares none.
	Metrics []float64
	Origin  Origin
	Source  Source
	// Weight is the importance weight w = π/q of the sample that was evaluated. It is 0
	// if nobody knows it, or if no sample was evaluated.
	Weight float64
	// URI is where a person can open what was evaluated, as its poster says: one line of
	// at most MaxURI bytes, which Hone does not follow. It may be empty.
	URI string
	// Observed is set if the row is an observation, and no outcome.
	Observed *Observation
}

// MicroUnits is the number of integer units in a loss of 1.
const MicroUnits = 1_000_000

// MaxLoss bounds a posted loss, so that 10^9 of them sum without overflow.
const MaxLoss = 1e3

// OutcomeColumn is a column that outcomes have in every space, beside those of its factors
// and metrics.
type OutcomeColumn struct {
	Name string
	// Doc is one sentence, or several, on what the column holds: for those who post it and
	// for those who ask for it in SQL.
	Doc  string
	Type OutcomeType
	// Get reads the value of a row. It is nil if the value is the time at which the row
	// came in, which neither poster nor server says.
	Get func(*Post, *Outcome) OutcomeValue
	// Set takes the value that a poster gave for a row. It is nil if a row cannot say
	// it.
	Set func(*Outcome, OutcomeValue)
	// Most bounds what a poster may give: the bytes of a text, or the size of a number
	// in either direction. 0 means that the values are checked elsewhere.
	Most int
	// Optional values may be missing, and are NULL then.
	Optional bool
	// Key columns tell the outcomes of a model version apart. Of rows that agree in all
	// of them, and in what they show, the last one counts.
	Key bool
	// Words are how people's own tables call the column, by which they are told the flag that
	// names it.
	Words []string
	// Varied texts hardly ever repeat, so parts store them without a dictionary.
	Varied bool
	// Said columns are in rows alone: no part or table keeps them.
	Said bool
}

// OutcomeType is what the values of a column are.
type OutcomeType string

// The types of values. OutcomeExact are numbers that parts store as whole micro-units, so
// that their sums are exact. OutcomeMoment is when a row came in, and OutcomeTime any other
// time, in microseconds since 1970 UTC.
const (
	OutcomeText   OutcomeType = "text"
	OutcomeTruth  OutcomeType = "truth"
	OutcomeNumber OutcomeType = "number"
	OutcomeExact  OutcomeType = "exact"
	OutcomeMoment OutcomeType = "moment"
	OutcomeWhole  OutcomeType = "whole"
	OutcomeTime   OutcomeType = "time"
)

// OutcomeValue is one value. The column's type says which field holds it.
type OutcomeValue struct {
	Text   string
	Number float64
	Truth  bool
	// Known is false where there is no value.
	Known bool
}

func textValue(text string) OutcomeValue { return OutcomeValue{Text: text, Known: text != ""} }

// The bounds of what posters may write, in bytes.
const (
	MaxOutcomeName = 1024 // of an example or a group
	MaxURI         = 2048
)

// OutcomeColumns is the one list of the columns that outcomes have in every space, in the
// order of tables. The decoders of posts, the parts of the lake, the tables for SQL with
// their comments, and the command line all follow it.
var OutcomeColumns = []OutcomeColumn{
	{Name: "model_line", Type: OutcomeText,
		Doc: "The lineage of trainings that the model belongs to: what stands before the @ of its name.",
		Get: func(p *Post, _ *Outcome) OutcomeValue { return textValue(p.ModelLine) }},
	{Name: "model_version", Type: OutcomeText,
		Doc: "Which model of the line was evaluated.",
		Get: func(p *Post, _ *Outcome) OutcomeValue { return textValue(p.Version) }},
	{Name: "task", Type: OutcomeText,
		Doc: "What the model was asked; empty in a space without tasks, unless the poster named one.",
		Get: func(p *Post, _ *Outcome) OutcomeValue { return textValue(p.Task) }},
	{Name: "eval_set", Type: OutcomeText,
		Doc: "The evaluation set that the example is of, as NAME or NAME@VERSION; empty where the poster named none.",
		Get: func(p *Post, _ *Outcome) OutcomeValue { return textValue(p.EvalSet) }},
	{Name: "run", Type: OutcomeText,
		Doc: "The training or evaluation job that posted the row; empty where it gave no name.",
		Get: func(p *Post, _ *Outcome) OutcomeValue { return textValue(p.Run) }},
	{Name: "example", Type: OutcomeText, Most: MaxOutcomeName, Key: true, Varied: true,
		Doc:   "What was evaluated, by its name within the evaluation set. Defaults to the sample.",
		Words: []string{"image", "img", "file", "path", "frame", "photo", "id", "name", "key", "example"},
		Get:   func(_ *Post, o *Outcome) OutcomeValue { return textValue(o.Example) },
		Set:   func(o *Outcome, v OutcomeValue) { o.Example = v.Text }},
	{Name: "object", Type: OutcomeText, Most: MaxOutcomeName, Optional: true, Key: true,
		Doc: "The id of one thing within the example, such as of one that a detector should find in an image: each is an outcome of its own. " +
			"The rows of one example are a group, unless group says otherwise.",
		Words: []string{"object", "obj", "box", "bbox", "instance", "annotation", "ann", "detection"},
		Get:   func(_ *Post, o *Outcome) OutcomeValue { return textValue(o.Object) },
		Set:   func(o *Outcome, v OutcomeValue) { o.Object = v.Text }},
	{Name: "group", Type: OutcomeText, Most: MaxOutcomeName, Varied: true,
		Doc:   "The clip, image or patient that the row belongs to: rows of one group are not independent. Defaults to the example.",
		Words: []string{"clip", "video", "scene", "patient", "session", "sequence", "group", "subject", "recording"},
		Get:   func(_ *Post, o *Outcome) OutcomeValue { return textValue(o.Group) },
		Set:   func(o *Outcome, v OutcomeValue) { o.Group = v.Text }},
	{Name: "sample", Type: OutcomeText, Optional: true, Varied: true,
		Doc: "The digest of the committed sample that was evaluated, where it was one.",
		Get: func(_ *Post, o *Outcome) OutcomeValue {
			if o.Sample.IsZero() {
				return OutcomeValue{}
			}
			return textValue(o.Sample.String())
		},
		Set: func(o *Outcome, v OutcomeValue) { o.Sample, _ = ParseDigest(v.Text) }},
	{Name: "origin", Type: OutcomeText,
		Doc: "Whether what was evaluated is real or synthetic. Defaults to synthetic for a sample that Hone made, else to real.",
		Get: func(_ *Post, o *Outcome) OutcomeValue { return textValue(string(o.Origin)) },
		Set: func(o *Outcome, v OutcomeValue) { o.Origin = Origin(v.Text) }},
	{Name: "source", Type: OutcomeText, Optional: true,
		Doc: "What the example was drawn from: target (as deployment is), mixture (as a round's training samples are), probe (a slice that looked weak) " +
			"or pinned (a slice that a user named). NULL for a training sample, unless it was posted as unseen: then mixture. The first three move a campaign.",
		Get: func(_ *Post, o *Outcome) OutcomeValue { return textValue(string(o.Source)) }},
	{Name: "correct", Type: OutcomeTruth,
		Doc:   "Whether the model was right. May be left out where a metric that has a threshold says it.",
		Words: []string{"correct", "ok", "right", "success", "pass", "hit", "match"},
		Get:   func(_ *Post, o *Outcome) OutcomeValue { return OutcomeValue{Truth: o.Correct, Known: true} },
		Set:   func(o *Outcome, v OutcomeValue) { o.Correct = v.Truth }},
	{Name: "unseen", Type: OutcomeTruth, Optional: true, Said: true,
		Doc: "True for a training sample that was evaluated before the model was trained on it (test, then train). Its outcome then counts as evidence, with the source mixture.",
		Set: func(o *Outcome, v OutcomeValue) { o.Unseen = v.Truth }},
	{Name: "loss", Type: OutcomeExact, Most: MaxLoss, Optional: true,
		Doc: "The model's loss, to six decimals.",
		Get: func(_ *Post, o *Outcome) OutcomeValue {
			return OutcomeValue{Number: float64(o.Loss) / MicroUnits, Known: o.HasLoss}
		},
		Set: func(o *Outcome, v OutcomeValue) {
			o.Loss, o.HasLoss = int64(math.RoundToEven(v.Number*MicroUnits)), true
		}},
	{Name: "importance_weight", Type: OutcomeNumber, Optional: true,
		Doc: "How much more often deployment shows such an example than the round that made the sample does; NULL for what is no sample.",
		Get: func(_ *Post, o *Outcome) OutcomeValue {
			return OutcomeValue{Number: o.Weight, Known: o.Weight > 0 && !math.IsInf(o.Weight, 0)}
		}},
	{Name: "uri", Type: OutcomeText, Most: MaxURI, Optional: true, Varied: true,
		Doc: "Where a person can open what was evaluated, as its poster says: one line, of at most 2,048 bytes, which Hone does not follow.",
		Get: func(_ *Post, o *Outcome) OutcomeValue { return textValue(o.URI) },
		Set: func(o *Outcome, v OutcomeValue) { o.URI = v.Text }},
	{Name: "posted_at", Type: OutcomeMoment,
		Doc: "When the server took the row."},
}

// reserved are the names of columns that tables have beside the factors, which no factor may
// therefore bear. No name is added: spaces in use may have it, and a new column yields to them
// (see [OutcomeColumn.Yields]).
var reserved = map[string]bool{
	"digest": true, "campaign": true, "round": true, "component": true, "domain": true, "index": true,
	"attempt": true, "seed": true, "importance_weight": true, "split": true, "worker": true,
	"generator": true, "committed_at": true, "example": true, "group": true, "sample": true,
	"model_line": true, "model_version": true, "task": true, "metric": true, "eval_set": true,
	"origin": true, "run": true, "correct": true, "loss": true, "source": true, "sequence": true,
	"pack": true, "offset": true, "length": true, "posted_at": true, "uri": true, "millis": true, "scores": true,
	"gate": true, "reason": true, "judged_at": true,
}

// Yields reports whether a space may give the column's name to a factor, metric or derived
// label. Rows of such a space cannot say the column, and its tables have it under another name.
func (c *OutcomeColumn) Yields() bool { return !reserved[c.Name] }

// PartName is what the column is called in parts: a name that nothing of a space can
// have.
func (c *OutcomeColumn) PartName() string {
	if c.Yields() {
		return "_" + c.Name
	}
	return c.Name
}
