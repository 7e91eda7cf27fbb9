package loop

// PartKind says what the rows of a part are.
type PartKind string

// The kinds of part.
const (
	SampleParts  PartKind = "samples"
	VerdictParts PartKind = "verdicts"
	OutcomeParts PartKind = "outcomes"
	// ObservationParts have what deployment showed.
	ObservationParts PartKind = "observations"
	// ScoreParts have the scores of training samples.
	ScoreParts PartKind = "scores"
)

// Change is one entry of the replicated catalogue. A view applies all of them in order,
// each exactly once. Exactly one of Space, Round, Part, Void and Replace is set.
type Change struct {
	// Sequence numbers the changes from 1. There are no gaps, except for changes that a
	// Replace took out. The sequence of the change that added a part identifies it, and
	// its digest never does (C20).
	Sequence uint64 `json:"sequence"`
	// Whole is set if changes between this one and the one before it were taken out. A
	// view that has not applied those lacks rows until it has applied the change with
	// the sequence Whole.
	Whole uint64 `json:"whole,omitempty"`
	// At is the time of the change, in microseconds since 1970 UTC. It never lies before
	// that of the change before.
	At    int64         `json:"at"`
	Space *Space        `json:"space,omitempty"`
	Round *DecidedRound `json:"round,omitempty"`
	// Learn is what the round's campaign learns from. State keeps it with the campaign,
	// and whoever hands changes to a view adds it here, so that the view knows which
	// outcomes belong to which campaign. It is a pointer so that changes can be compared
	// with ==.
	Learn *[]LearnFrom `json:"learn,omitempty"`
	Part  *Part        `json:"part,omitempty"`
	Void  *Void        `json:"void,omitempty"`
	// Replace puts one part in the place of several.
	Replace *Replace `json:"replace,omitempty"`
}

// Part refers to a part of the catalogue: a file in the lake with rows of one kind.
type Part struct {
	Kind   PartKind `json:"kind"`
	Space  string   `json:"space"`
	Object Object   `json:"object"`
	// Void are the rows that were judged not fresh, ascending (C11). Views, compaction
	// and exports skip them.
	Void []uint32 `json:"void,omitempty"`
}

// Replace puts one part in the place of all parts of its kind and space that the changes
// from First to Last added (C21). The new part has those of their rows that count. For
// each it has the sequence and the time of the change that brought the row, in the
// columns [SequenceColumn] and [AtColumn]. From then on a row is identified by the
// sequence of the Replace and its position in the new part.
type Replace struct {
	First uint64 `json:"first"`
	Last  uint64 `json:"last"`
	Part  Part   `json:"part"`
}

// These columns exist only in parts that replaced others: unsigned sequences, and
// microseconds since 1970 UTC.
const (
	SequenceColumn = "_sequence"
	AtColumn       = "_at"
)

// Added is a part of the catalogue as it is now.
type Added struct {
	// Reference is the sequence of the change that added it. Its rows came in by the
	// changes from First to Last, which are both Reference if it replaced nothing.
	Reference, First, Last uint64
	// At is the time of that change.
	At int64
	// Part includes the rows that are void by now.
	Part Part
}

// Void takes rows out of a part that was added before.
type Void struct {
	// Reference is the sequence of the change that added the part.
	Reference uint64   `json:"reference"`
	Rows      []uint32 `json:"rows"`
}

// DecidedRound is a round with its envelope.
type DecidedRound struct {
	Round Round `json:"round"`
	// Space and Policy are what the round's versions are versions of.
	Space  string `json:"space"`
	Policy string `json:"policy"`
	// Settings are the campaign's, with which the generator made the samples.
	Settings Settings `json:"settings,omitempty"`
	// Sequence is that of the evidence.
	Sequence uint64 `json:"sequence"`
	// EvidenceKey is the key of the evidence object in the lake; empty without one.
	EvidenceKey string `json:"evidence_key,omitempty"`
	// Models are the model versions whose outcomes made the evidence, as its query named
	// them; empty without evidence. With them a view leads from a sample to the very
	// outcomes that caused it (I10).
	Models []EvidenceModel `json:"models,omitempty"`
	// Budget is what the round was decided with. It is nil for rounds of releases that
	// did not keep it: see BudgetOf.
	Budget *Budget `json:"budget,omitempty"`
	// Build and Architecture are those of the program that decided; empty if Budget is
	// nil. Only the same build on the same architecture must arrive at the same bytes
	// (I4).
	Build        string `json:"build,omitempty"`
	Architecture string `json:"architecture,omitempty"`
}

// BudgetOf is the budget that the round was decided with, in its campaign. If the round
// did not keep it, BudgetOf derives it from the round, whose quotas sum to what was
// asked for, and from settings that no amendment changes.
func (d *DecidedRound) BudgetOf(c *Campaign) Budget {
	if d.Budget != nil {
		return *d.Budget
	}
	return Budget{Campaign: c.Name, Number: d.Round.Number, Train: d.Round.Quota(Train), Evaluation: c.Evaluation,
		QuotaBy: c.QuotaBy, Make: c.Make}
}

// EvidenceQuery asks a view for evidence.
type EvidenceQuery struct {
	Space string
	// SpaceVersion says which factors, levels and metrics to use; 0 means the newest.
	SpaceVersion int
	// AtLeast is the sequence that the view must have reached (C15).
	AtLeast uint64
	// Learn is what Models belong to. It is empty if all belong to one thing, of which
	// nothing more is known.
	Learn  []LearnFrom
	Models []EvidenceModel
	// Campaign says whose samples Evidence.Made should describe, in the rounds from
	// FirstRound to LastRound; empty for none.
	Campaign              string
	FirstRound, LastRound int
	// Sliced are the components of those rounds that fix a slice.
	Sliced []Sliced
	// Timed asks for Made.Millis too. That depends on who worked and when, so a campaign
	// that is run again may decide otherwise.
	Timed bool
	// Scores asks for Evidence.Scores too.
	Scores bool
}

// Sliced says which slice the samples of a round's component belong to.
type Sliced struct {
	Round     int
	Domain    Domain
	Component int
	Slice     Slice
}

// EvidenceModel is one sealed model version whose outcomes count.
type EvidenceModel struct {
	ModelLine string `json:"model_line"`
	Version   string `json:"version"`
	// Age counts the versions of the line that were sealed since: 0 is the newest.
	Age uint8 `json:"age"`
	// EvalSet and Task restrict the outcomes, if set. EvalSet is a name without a
	// version, or NoEvalSet.
	EvalSet string `json:"eval_set,omitempty"`
	Task    string `json:"task,omitempty"`
	// From is the position in EvidenceQuery.Learn, and Metric is the metric of that
	// entry.
	From   uint8  `json:"from,omitempty"`
	Metric string `json:"metric,omitempty"`
}

// NoEvalSet stands for outcomes that were posted without an evaluation set, where one is
// asked for. No set has this name.
const NoEvalSet = "-"

// JudgedModel says that a campaign is judged by a model version. A version belongs to
// the campaign on whose evaluation set (EvaluationSet) it was evaluated, or else to the
// one whose name it bears (parts-first.3). If neither tells, it belongs to every
// campaign that learns from its line. A campaign that names another campaign's
// evaluation set learns from everything that was evaluated on it.
type JudgedModel struct {
	ModelLine string
	Version   string
	// EvalSets are the sets, without versions, on which it is judged if learn_from names
	// none: all sets except those that other campaigns made. It is nil if the version
	// was evaluated on no other set.
	EvalSets []string
}
