package loop

// The catalogue is a replicated log of changes to the rows in the lake (the object store). Most changes add
// a part, which is an immutable Parquet file. A change's position in the log is its sequence. Each node applies the
// changes in order to its view, a set of local SQL tables. This file defines the changes, and the query that reads a
// decision's evidence from a view. Numbers such as C20 refer to docs/rules.md.
//
// The log is not append-only. Compaction merges small parts into one, and removes the changes that added them; a
// deletion removes changes too. A model line is a series of versions of one model. A version is sealed once all its
// outcomes have been posted.

// PartKind is the type of the rows in a part, which is a Parquet file in the lake.
type PartKind string

// The kinds of part.
const (
	SampleParts  PartKind = "samples"
	VerdictParts PartKind = "verdicts"
	OutcomeParts PartKind = "outcomes"
	// ObservationParts hold observations of deployment.
	ObservationParts PartKind = "observations"
	// ScoreParts hold the scores of training samples.
	ScoreParts PartKind = "scores"
)

// Change is one entry of the replicated catalogue. A view applies all of them in order,
// each exactly once. Exactly one of Space, Round, Part, Void, Replace, Assets and Deleted is set.
type Change struct {
	// Sequence numbers the changes from 1, with gaps only where a Replace or Deleted removed changes. A part is
	// identified by the sequence of the change that added it, never by its digest (C20).
	Sequence uint64 `json:"sequence"`
	// Whole is 0 unless changes immediately before this one were removed. It is then the sequence of the last
	// compaction: a view that missed the removed changes is incomplete until it has applied that change.
	Whole uint64 `json:"whole,omitempty"`
	// At is the time of the change, in microseconds since 1970 UTC. It never decreases from one change to the
	// next.
	At    int64         `json:"at"`
	Space *Space        `json:"space,omitempty"`
	Round *DecidedRound `json:"round,omitempty"`
	// Learn is the LearnFrom list of the round's campaign. The state stores it with the campaign; the code
	// that passes changes to a view fills it in, so that the view can attribute outcomes to campaigns. It is
	// a pointer so that changes can be compared with ==.
	Learn *[]LearnFrom `json:"learn,omitempty"`
	// Part adds a part, and Void invalidates rows of an earlier one.
	Part *Part `json:"part,omitempty"`
	Void *Void `json:"void,omitempty"`
	// Replace substitutes one compacted part for several parts.
	Replace *Replace `json:"replace,omitempty"`
	// Assets imports or withdraws assets.
	Assets *AssetChange `json:"assets,omitempty"`
	// Deleted follows the removal of earlier changes by a deletion.
	Deleted *Deleted `json:"deleted,omitempty"`
	// Purged is the sequence of the catalogue's last purge, or 0, as of the time when the change is read. A view that
	// was begun under another value may hold deleted rows in unused blocks, and must start again (C35).
	Purged uint64 `json:"purged,omitempty"`
}

// Deleted tells a view what to remove (C35). Any of its fields may be unset.
type Deleted struct {
	// Campaign is a campaign whose rounds are gone.
	Campaign string `json:"campaign,omitempty"`
	// Kind and Space name the table that loses all rows added by the changes First to Last.
	Kind  PartKind `json:"kind,omitempty"`
	Space string   `json:"space,omitempty"`
	First uint64   `json:"first,omitempty"`
	Last  uint64   `json:"last,omitempty"`
	// Outcomes means that a model version may have lost its last outcome on an evaluation set.
	Outcomes bool `json:"outcomes,omitempty"`
}

// Part refers to a part of the catalogue: a file in the lake with rows of one kind.
type Part struct {
	Kind   PartKind `json:"kind"`
	Space  string   `json:"space"`
	Object Object   `json:"object"`
	// Void lists, in ascending order, the rows that do not count because they were not fresh: duplicates, for example
	// (see [Standing], C11). Views, compaction and exports skip them.
	Void []uint32 `json:"void,omitempty"`
}

// Replace records a compaction: Part supersedes all parts of its kind and space added by the changes First to
// Last (C21). It contains their live rows, each with the sequence and time of the change that originally
// added it, in the columns [SequenceColumn] and [AtColumn]. Afterwards a row is identified by the sequence of
// the Replace and its position in the new part.
type Replace struct {
	First uint64 `json:"first"`
	Last  uint64 `json:"last"`
	Part  Part   `json:"part"`
}

// These columns exist only in compacted parts. They hold unsigned sequences, and microseconds since 1970 UTC.
const (
	SequenceColumn = "_sequence"
	AtColumn       = "_at"
)

// Added is the current state of a part in the catalogue.
type Added struct {
	// Reference is the sequence of the change that added the part. Its rows originate from the changes First
	// to Last, which both equal Reference if it replaced nothing.
	Reference, First, Last uint64
	// At is the time of that change.
	At int64
	// Part.Void includes all rows voided so far.
	Part Part
}

// Void is a tombstone for rows of a previously added part.
type Void struct {
	// Reference is the sequence of the change that added the part.
	Reference uint64   `json:"reference"`
	Rows      []uint32 `json:"rows"`
}

// DecidedRound is a round with the context in which it was decided.
type DecidedRound struct {
	Round Round `json:"round"`
	// Space and Policy are the names to which the round's SpaceVersion and PolicyVersion refer.
	Space  string `json:"space"`
	Policy string `json:"policy"`
	// Settings are the campaign's generator settings for the round's samples.
	Settings Settings `json:"settings,omitempty"`
	// SettingsFor changes them for some samples.
	SettingsFor SettingsRules `json:"settings_for,omitempty"`
	// Sequence is the catalogue sequence at which the evidence was read.
	Sequence uint64 `json:"sequence"`
	// EvidenceKey is the key of the evidence object in the lake; empty without one.
	EvidenceKey string `json:"evidence_key,omitempty"`
	// Models lists the model versions in the evidence query, and is empty without evidence. It lets a view
	// trace a sample's lineage to the exact outcomes that caused it (I10).
	Models []EvidenceModel `json:"models,omitempty"`
	// Budget is the budget that the round was decided with. It is nil for rounds from releases that did not
	// store it: see BudgetOf.
	Budget *Budget `json:"budget,omitempty"`
	// Build and Architecture identify the binary that decided the round; they are empty if Budget is nil. A
	// replay must be byte-identical only with the same build on the same architecture (I4).
	Build        string `json:"build,omitempty"`
	Architecture string `json:"architecture,omitempty"`
}

// BudgetOf returns the budget that the round was decided with. If it was not stored, BudgetOf reconstructs it
// from the round's quotas, which sum to the request, and from settings of the campaign that no amendment
// changes.
func (d *DecidedRound) BudgetOf(c *Campaign) Budget {
	if d.Budget != nil {
		return *d.Budget
	}

	return Budget{
		Campaign:   c.Name,
		Number:     d.Round.Number,
		Train:      d.Round.Quota(Train),
		Evaluation: c.Evaluation,
		QuotaBy:    c.QuotaBy,
		Make:       c.Make,
	}
}

// EvidenceQuery asks a view for evidence.
type EvidenceQuery struct {
	Space string
	// SpaceVersion selects the factors, levels and metrics; 0 means the newest version.
	SpaceVersion int
	// AtLeast is the sequence that the view must have reached (C15).
	AtLeast uint64
	// Learn lists the objectives that Models refer to. It is empty if there is a single objective without
	// metadata.
	Learn  []LearnFrom
	Models []EvidenceModel
	// Campaign, FirstRound and LastRound select the generated samples that Evidence.Made summarises. An empty Campaign
	// selects none.
	Campaign              string
	FirstRound, LastRound int
	// Sliced are the components of those rounds that fix a slice.
	Sliced []Sliced
	// Timed also requests Made.Millis. Timings depend on the workers and their load, so a rerun of the
	// campaign may decide differently.
	Timed bool
	// Scores asks for Evidence.Scores too.
	Scores bool
	// TiltBy is Campaign.TiltBy, once the campaign has a round. If Scores is set, a view adds that gate's scores to
	// Evidence.Scores, except for LikenessGate, which stores none.
	TiltBy string
	// Objective is the policy's objective. If it is set, Evidence.Scores ends with the rewards or losses of Learn[0].
	Objective string
	// Accumulate is Budget.Accumulate of the round that the evidence is for.
	Accumulate bool
}

// Sliced says which slice the samples of a round's component belong to.
type Sliced struct {
	Round     int
	Domain    Domain
	Component int
	Slice     Slice
}

// EvidenceModel is a sealed model version whose outcomes are included in the evidence.
type EvidenceModel struct {
	ModelLine string `json:"model_line"`
	Version   string `json:"version"`
	// Age counts the versions of the line that were sealed since: 0 is the newest.
	Age uint8 `json:"age"`
	// EvalSet and Task restrict the outcomes, if set. EvalSet is a name without a
	// version, or NoEvalSet.
	EvalSet string `json:"eval_set,omitempty"`
	Task    string `json:"task,omitempty"`
	// From is the objective that the outcomes count for, as a position in EvidenceQuery.Learn. Metric is its metric.
	From   uint8  `json:"from,omitempty"`
	Metric string `json:"metric,omitempty"`
}

// NoEvalSet is the evaluation set name that selects outcomes posted without an evaluation set. No real set
// has this name.
const NoEvalSet = "-"

// JudgedModel is a model version by which a campaign is evaluated. A version belongs to the campaign on whose
// evaluation set (EvaluationSet) it was evaluated, or else to the campaign that it is named after
// (parts-first.3). If neither applies, it belongs to every campaign that learns from its line. A campaign
// that names another campaign's evaluation set learns from every version evaluated on that set.
type JudgedModel struct {
	ModelLine string
	Version   string
	// EvalSets lists the evaluation sets, without versions, to use if learn_from names none: all sets except
	// those generated by other campaigns. It is nil if the version was evaluated on no other set.
	EvalSets []string
}
