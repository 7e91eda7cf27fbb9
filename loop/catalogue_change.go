package loop

import (
	"hone/loop/sample"
	"hone/loop/space"
)

// The catalogue is a replicated log of changes to the rows in the lake (the object store). Most changes add
// a part, which is an immutable Parquet file. A change's position in the log is its sequence. Each node applies the
// changes in order to its view, a set of local SQL tables. Numbers such as C20 refer to docs/rules.md.
//
// The log is not append-only. Three operations remove changes from it:
//
//   - A compaction merges small parts into one. It removes the changes that added them, and appends a Replace.
//   - A deletion removes the changes that added the deleted data, and appends a Deleted.
//   - A purge of external data, which may be personal, makes every view start again from the first change, because a
//     view's files can keep deleted rows. It removes all Deleted changes, and appends an empty one.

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
	// CorrectionParts hold results that supersede sealed outcomes. They have the columns of outcomes.
	CorrectionParts PartKind = "corrections"
	// EpochParts hold the results of unfinished models, which only learning curves use: see [EpochColumns].
	EpochParts PartKind = "epoch_outcomes"
)

// Change is one entry of the replicated catalogue. A view applies all of them in order,
// each exactly once. Exactly one of Space, Round, Part, Void, Replace, Assets, Trial, Withdrawn and Deleted is set.
type Change struct {
	// Sequence numbers the changes from 1, with gaps only where a Replace or Deleted removed changes. A part is
	// identified by the sequence of the change that added it, never by its digest (C20).
	Sequence uint64 `json:"sequence"`
	// Whole is the sequence at which a view is complete again after a gap. It is filled in on reading, and is 0 unless
	// changes immediately before this one were removed, for whatever reason. It then names the last compaction.
	//
	// For example, change 9 compacts the parts of changes 3 to 5. A view at 2 next reads change 6, whose Whole is 9:
	// the view lacks the rows of those parts until it has applied change 9.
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
	// Trial describes a finished model, and says whether it counts for its campaign.
	Trial *Trial `json:"trial,omitempty"`
	// Withdrawn lists samples that a user has withdrawn. Other changes void their rows.
	Withdrawn *Withdrawn `json:"withdrawn,omitempty"`
	// Deleted follows the removal of earlier changes by a deletion.
	Deleted *Deleted `json:"deleted,omitempty"`
	// Purged is filled in on reading, and describes the catalogue, not this change: it is the sequence of the last
	// purge, or 0. A view remembers the value, and starts again when it reads a different one (C35).
	Purged uint64 `json:"purged,omitempty"`
}

// Trial is a sealed model version of a campaign. It replaces the version's earlier one.
type Trial struct {
	Space     string `json:"space"`
	Campaign  string `json:"campaign"`
	ModelLine string `json:"model_line"`
	Version   string `json:"version"`
	// Round is the round that it was trained on, or 0 if that is unknown. Parameters is a JSON object, or empty.
	Round      int    `json:"round,omitempty"`
	Parameters string `json:"parameters,omitempty"`
	// IsOutranked says that another trial of the same round is better, or was chosen (C8).
	IsOutranked bool `json:"outranked,omitempty"`
}

// Withdrawn records who has withdrawn some samples of a campaign, and why (C13).
type Withdrawn struct {
	Space    string            `json:"space"`
	Campaign string            `json:"campaign"`
	Author   string            `json:"author,omitempty"`
	Reason   string            `json:"reason,omitempty"`
	Samples  []WithdrawnSample `json:"samples"`
}

// WithdrawnSample is what remains of a withdrawn sample's row.
type WithdrawnSample struct {
	Name      Name   `json:"name"`
	Digest    Digest `json:"digest"`
	Generator string `json:"generator"`
}

// Deleted tells a view what to remove (C35). It holds up to three independent instructions, each of which applies if
// its fields are set. An empty Deleted marks a purge.
type Deleted struct {
	// Campaign tells the view to remove that campaign's rounds.
	Campaign string `json:"campaign,omitempty"`
	// Kind and Space name a table, from which the view removes all rows added by the changes First to Last.
	Kind  PartKind `json:"kind,omitempty"`
	Space string   `json:"space,omitempty"`
	First uint64   `json:"first,omitempty"`
	Last  uint64   `json:"last,omitempty"`
	// Outcomes tells the view to remove its records of evaluations that no longer have any outcome.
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
	Budget *space.Budget `json:"budget,omitempty"`
	// Build and Architecture identify the binary that decided the round; they are empty if Budget is nil. A
	// replay must be byte-identical only with the same build on the same architecture (I4).
	Build        string `json:"build,omitempty"`
	Architecture string `json:"architecture,omitempty"`
}

// BudgetOf returns the budget that the round was decided with. If it was not stored, BudgetOf reconstructs it
// from the round's quotas, which sum to the request, and from settings of the campaign that no amendment
// changes.
func (d *DecidedRound) BudgetOf(c *Campaign) space.Budget {
	if d.Budget != nil {
		return *d.Budget
	}

	return space.Budget{
		Campaign:   c.Name,
		Number:     d.Round.Number,
		Train:      d.Round.Quota(sample.Train),
		Evaluation: c.Evaluation,
		QuotaBy:    c.QuotaBy,
		Make:       c.Make,
	}
}
