package state

import (
	"hone/loop"
	"hone/loop/decide"
	"hone/loop/evidence"
	"hone/loop/sample"
)

// This file declares the values that the getters of State return. Those with CBOR tags are also stored in snapshots.
// The package comment defines the terms. A field At is a time in Unix microseconds, a Document is the source text of a
// definition, and an array of length 3 is indexed by sample.Domain.

// SpaceVersion is one version of a space. Space is shared and must not be
// modified.
type SpaceVersion struct {
	Space    *loop.Space `cbor:"1,keyasint"`
	Document string      `cbor:"2,keyasint"`
	// At is the creation time in Unix microseconds.
	At int64 `cbor:"3,keyasint"`
	// Author and Reason are those of [PutSpace].
	Author string `cbor:"4,keyasint,omitempty"`
	Reason string `cbor:"5,keyasint,omitempty"`
	// HiddenFor is the owner whose real data have made the space private, unless its document states a visibility.
	// MayBeHidden is set if such data may also hide the space's datasets, because all are of a release that has
	// that rule. Later versions inherit both.
	HiddenFor   string `cbor:"6,keyasint,omitempty"`
	MayBeHidden bool   `cbor:"7,keyasint,omitempty"`
}

// PolicyVersion is one version of a policy. Policy is shared and must not be
// modified.
type PolicyVersion struct {
	Policy   *decide.Policy `cbor:"1,keyasint"`
	Document string         `cbor:"2,keyasint"`
	At       int64          `cbor:"3,keyasint"`
	// Author and Reason say who stored the version and why; both may be empty.
	Author string `cbor:"4,keyasint,omitempty"`
	Reason string `cbor:"5,keyasint,omitempty"`
	// Canary is the share of a canary version in millionths, and 0 for other versions.
	Canary uint32 `cbor:"6,keyasint,omitempty"`
	// Rollout is that of PutPolicy.
	Rollout *Rollout `cbor:"7,keyasint,omitempty"`
}

// CampaignState is the lifecycle state of a campaign.
type CampaignState string

// The states. A campaign is done when all its rounds are opened and none has an open index, and done short if some
// indices were abandoned (C8, I3). A paused campaign decides no rounds and leases no units. Closed is a permanent stop.
const (
	Running   CampaignState = "running"
	Paused    CampaignState = "paused"
	Done      CampaignState = "done"
	DoneShort CampaignState = "done_short"
	Closed    CampaignState = "closed"
)

// Steered records the last pause, resume or close of a campaign.
type Steered struct {
	// To is Running, Paused or Closed; empty if the campaign was never steered.
	To     CampaignState `cbor:"1,keyasint"`
	At     int64         `cbor:"2,keyasint"`
	Author string        `cbor:"3,keyasint,omitempty"`
	Reason string        `cbor:"4,keyasint,omitempty"`
	// Advances counts the halts, and the successful commands that named the current Version, including no-ops. It is 0
	// in snapshots that predate the field.
	Advances int `cbor:"5,keyasint,omitempty"`
	// Halt is set if the campaign was paused automatically. The combinations are:
	//
	//	To      Halt  Withheld  cause
	//	any     no    no        no steering yet, or a user's
	//	Paused  yes   no        the gates rejected everything
	//	Paused  yes   yes       a version failed its audit
	//	Closed  no    yes       a version of a closed campaign failed its audit
	Halt bool `cbor:"6,keyasint,omitempty"`
	// Withheld is set while a version is not published because of its audit (C31).
	Withheld bool `cbor:"7,keyasint,omitempty"`
	// OverBudget is set if only a budget has paused the campaign (C36).
	OverBudget bool `cbor:"8,keyasint,omitempty"`
}

// Version returns the version that a SteerCampaign must name in order not to be stale. No-ops increment it too: if a
// resume finds the campaign running, a pause that is still in flight must not take effect afterwards.
func (s Steered) Version() int { return 1 + s.Advances }

// Amendment is a change that creates a new campaign version. It holds the total samples and rounds, any other changed
// settings, and the time, author and reason.
type Amendment struct {
	Samples uint64 `cbor:"1,keyasint"`
	Rounds  int    `cbor:"2,keyasint"`
	At      int64  `cbor:"3,keyasint"`
	Author  string `cbor:"4,keyasint,omitempty"`
	Reason  string `cbor:"5,keyasint,omitempty"`
	// Policy and PolicyVersion are set only if a policy was adopted.
	Policy        string `cbor:"6,keyasint,omitempty"`
	PolicyVersion int    `cbor:"7,keyasint,omitempty"`
	// SpaceVersion is 0 if unchanged.
	SpaceVersion int `cbor:"13,keyasint,omitempty"`
	// Restated is set if more than the target has changed with SpaceVersion.
	Restated *Restated `cbor:"17,keyasint,omitempty"`
	// SamplesPerRound is set if the campaign has no last round after a resize.
	SamplesPerRound uint64 `cbor:"16,keyasint,omitempty"`
	// Money is 0 if unchanged.
	Money float64 `cbor:"8,keyasint,omitempty"`
	// Gates and Setups are the new gates, possibly none, if Gated is set. FalseRejections is 0 if unchanged.
	Gates           []string        `cbor:"9,keyasint,omitempty"`
	Gated           bool            `cbor:"10,keyasint,omitempty"`
	Setups          loop.GateSetups `cbor:"14,keyasint,omitempty"`
	FalseRejections float64         `cbor:"15,keyasint,omitempty"`
	// Priority and Deadline are nil if unchanged; only ChangeTerms sets them. Deadline is in Unix microseconds; 0 means
	// none.
	Priority *loop.Priority `cbor:"11,keyasint,omitempty"`
	Deadline *int64         `cbor:"12,keyasint,omitempty"`
	// Keys is nil if they are unchanged.
	Keys *KeyChange `cbor:"18,keyasint,omitempty"`
}

// Campaign is a read-only view of a campaign. The field Campaign is shared and must not be modified.
type Campaign struct {
	Campaign *loop.Campaign
	// Version starts at 1, and grows with each amendment.
	Version int
	// DecisionVersion is the latest version that changed more than priority or deadline. A round decided for it or a
	// later version is valid for Version.
	DecisionVersion int
	// Deadline is in Unix microseconds; 0 means none.
	Deadline int64
	// GateChanges counts the changes of the campaign's gates.
	GateChanges   int
	SpaceVersion  int
	PolicyVersion int
	// Canary is the policy version that runs as a canary, or 0.
	Canary   int
	Document string
	At       int64
	// Round is the number of the last round opened; 0 before the first.
	Round int
	State CampaignState
	// Steered is the last pause, resume or close.
	Steered Steered
	// Amendments describe the versions after the first.
	Amendments []Amendment
	// Wanted is the size that a user last requested. The size in the field Campaign is smaller if the cost limit or a
	// stop condition ended the campaign early.
	Wanted loop.Extent
	// WantedPerRound is set if that request had no last round, even if Hone has since ended the campaign.
	WantedPerRound uint64
	// Requested is the number of samples requested over all rounds, opened or not, by domain. For a closed campaign it
	// is the sum of the cut quotas, and GivenUp is the rest.
	Requested [3]uint64
	GivenUp   [3]uint64
	// Domains and Total count the opened rounds.
	Domains [3]Counts
	Total   Counts
	// Abandoned lists the abandoned indices with their reasons.
	Abandoned []Abandonment
	// Spent is the usage reported by the workers' meters (C14).
	Spent Spent
	// Usage is what its generators and gates have reported. It must not be modified.
	Usage loop.Usage
	// LastRevoke is the sequence of the last revoke; 0 if none (C26).
	LastRevoke uint64
	// From is that of [CreateCampaign].
	From *DatasetName
}

// Counts holds the index counts of a component, or their sums. Quota = Committed + Abandoned + Pending. Pending
// includes indices in flight, which the state does not track (I3).
type Counts struct {
	Quota     uint64
	Committed uint64
	Abandoned uint64
	Pending   uint64
	// Rejected counts the attempts that a gate rejected; Replaced counts the committed indices whose attempt is above
	// 0.
	Rejected uint64
	Replaced uint64
}

// Abandonment is why some indices of a component were abandoned: the gate and
// reason of the last rejection.
type Abandonment struct {
	Round     int
	Domain    sample.Domain
	Component int
	Gate      string
	Reason    string
	Indices   Indices
}

// Round is a read-only view of a round. Decided is shared and must not be modified.
type Round struct {
	Decided *loop.DecidedRound
	// At is when the round was opened; Sequence identifies its change in the catalogue.
	At       int64
	Sequence uint64
	// Components are in the order of Decided.Round.Components. They have the current quotas, which a later round may
	// have cut (C3).
	Components []Progress
	// Terminal is set if every index is committed or abandoned.
	Terminal bool
	// Total sums the components.
	Total Counts
}

// Progress is the progress of one component.
type Progress struct {
	Domain    sample.Domain
	Component int
	Reserved  uint64
	Counts
}

// ModelLine is a model line and its versions.
type ModelLine struct {
	Line string
	// Sealed are the versions whose outcomes are complete, in the order of sealing: the newest is last.
	Sealed []ModelVersion
	// Open are the others, in the order of their first post.
	Open []ModelVersion
}

// ModelVersion is one version of a model line.
type ModelVersion struct {
	Version string `cbor:"1,keyasint"`
	// Rows counts its outcomes, and Scores its sample scores. Scores was added in encoding version Scoring.
	Rows   uint64 `cbor:"2,keyasint"`
	Scores uint64 `cbor:"10,keyasint,omitempty"`
	// A snapshot stores Sealed in the modelRecord of the line.
	Sealed bool `cbor:"-"`
	// At and Sequence are the time and catalogue sequence of sealing, if sealed. All outcomes of the version are at or
	// below Sequence, except for late results.
	At       int64  `cbor:"3,keyasint,omitempty"`
	Sequence uint64 `cbor:"4,keyasint,omitempty"`
	// Partial lists, once the version is sealed, the evaluation sets that it was only partly evaluated on. The slice is
	// shared and must not be modified. Partial, Job, Ranks and Finished were added in encoding version
	// RepeatedOutcomes.
	Partial []PartialSet `cbor:"5,keyasint,omitempty"`
	// Job is the distributed job that posts outcomes for an unsealed version, Ranks its number of ranks, and Finished
	// the ranks that are done, in ascending order. The slice is shared and must not be modified.
	Job      string `cbor:"6,keyasint,omitempty"`
	Ranks    int    `cbor:"7,keyasint,omitempty"`
	Finished []Rank `cbor:"8,keyasint,omitempty"`
	// TrainedOn lists the reported training dataset versions, sorted. The slice is shared and must not be modified. It
	// was added in encoding version Mixing.
	TrainedOn []DatasetName `cbor:"9,keyasint,omitempty"`
	// Posted divides Rows and Scores by space (C39), except those from before encoding version TracingSpaces. The slice
	// is shared and must not be modified.
	Posted []SpaceRows `cbor:"11,keyasint,omitempty"`
	// PlannedSeeds is the number of seeds that the version's experiment was to have when it was trained, or 0.
	// Overlapping names, sorted, the evaluation sets that share examples with data that trained or steered it; the
	// slice is shared and must not be modified. Both were added in encoding version TrainingConditions.
	PlannedSeeds int      `cbor:"12,keyasint,omitempty"`
	Overlapping  []string `cbor:"13,keyasint,omitempty"`
	// LateRows is what late results have added to Rows, and LateSequence the sequence of their last change. Both were
	// added in encoding version LateResults. From CorrectingResults on, corrections and erasures also set LateSequence,
	// the latter even before the seal. So Posted or LateSequence changes whenever the version's results do.
	LateRows     uint64 `cbor:"14,keyasint,omitempty"`
	LateSequence uint64 `cbor:"15,keyasint,omitempty"`
	// FirstSealedAt is the time of the version's first seal if it has been unsealed since, and otherwise 0. It was added
	// in encoding version CorrectingResults.
	FirstSealedAt int64 `cbor:"16,keyasint,omitempty"`
	// Training is nil unless a job has reported the version or posted epochs. OutrankedBy has, by campaign, the better
	// trial of the same round; the map is shared and must not be modified. IsChosen is set by [ChooseModel]. All three
	// were added in encoding version RecordingTrainings.
	Training    *TrainingRecord   `cbor:"17,keyasint,omitempty"`
	OutrankedBy map[string]string `cbor:"18,keyasint,omitempty"`
	IsChosen    bool              `cbor:"19,keyasint,omitempty"`
}

// SpaceRows counts a model version's outcomes, or its scores, in one space.
type SpaceRows struct {
	Space  string `cbor:"1,keyasint"`
	Scores bool   `cbor:"2,keyasint,omitempty"`
	Rows   int64  `cbor:"3,keyasint"`
}

// Rank is one process of a distributed job, and how many outcomes it has posted.
type Rank struct {
	Number int    `cbor:"1,keyasint"`
	Rows   uint64 `cbor:"2,keyasint"`
}

// DatasetVersion is a published dataset version (C26).
type DatasetVersion struct {
	Name     string
	Version  int
	Campaign string
	// Split is the domain of all its samples as text, "mixed", or empty without
	// samples.
	Split   string
	Samples uint64
	// Manifest lists the samples, and Addresses where their bytes are.
	Manifest  loop.Object
	Addresses loop.Object
	// Packs holds the sorted keys of the packs with the version's samples, if it was imported or published before
	// PacksInLake; otherwise Addresses lists them. The slice is shared and must not be modified.
	Packs []string
	// Sequence is the catalogue sequence at which the selection was evaluated.
	Sequence  uint64
	At        int64
	Selection []Selected
	// Advisory lists the version's samples that were revoked after publishing (I8).
	Advisory []Selected
	// Import describes the origin of an imported version; nil for other versions.
	Import *Imported
	// Sources are the inputs of a mixed version; nil for other versions. A mixed version has no Campaign, Selection or
	// Advisory of its own.
	Sources []Mixed
	// Owner and Reason are optionally supplied by the publisher.
	Owner, Reason string
	// Withdrawn lists the distinct reasons for which users withdrew samples of the version.
	Withdrawn []string
	// Retired is nil unless the version is retired.
	Retired *Retired
	// Revise is set while replacements for withdrawn samples are still to be published. Revised is the version of the
	// dataset [RevisedSet] that contains all of them, or 0.
	Revise  bool
	Revised int
	// Audit is nil unless the version was audited. It is shared and must not be modified.
	Audit *loop.Audit
	// Base is the version that Manifest and Addresses are deltas of, [BaseRevised], or 0 for none: see [Publish].
	Base int
	// Erasures lists the samples whose bytes are gone (C35). The slice is shared and must not be modified.
	Erasures []Erasure
	// Provenances has the provenance of the samples with an advisory, unless they were revoked before
	// KeepingProvenance. The slice is shared and must not be modified.
	Provenances []KeptProvenance
	// Expired is set once the version no longer keeps the bytes of its samples (C50).
	Expired bool
}

// Mixed is a source of a mixed version, with the source's samples that were revoked after publishing.
type Mixed struct {
	Source   `cbor:"1,keyasint"`
	Advisory []Selected `cbor:"2,keyasint,omitempty"`
}

// Retired records who deprecated a dataset version, when and why.
type Retired struct {
	// At is in Unix microseconds.
	At     int64  `cbor:"1,keyasint"`
	Author string `cbor:"2,keyasint,omitempty"`
	Reason string `cbor:"3,keyasint,omitempty"`
}

// Revoked returns the number of samples that were revoked after the version was published.
func (v *DatasetVersion) Revoked() uint64 {
	n := Count(v.Advisory)
	for i := range v.Sources {
		n += Count(v.Sources[i].Advisory)
	}
	return n
}

// Reference returns the version as a gate's reference.
func (v *DatasetVersion) Reference() loop.Reference {
	return loop.Reference{
		Dataset:   v.Name,
		Version:   v.Version,
		Manifest:  v.Manifest.Digest,
		Samples:   v.Samples,
		Protected: v.Protected(),
	}
}

// Imported describes the origin of an imported version, which has no campaign.
type Imported struct {
	Space   string          `cbor:"1,keyasint"`
	Origin  evidence.Origin `cbor:"2,keyasint"`
	Content loop.Digest     `cbor:"3,keyasint"`
	// Protected means that the catalogue has no rows of the samples.
	Protected bool `cbor:"4,keyasint,omitempty"`
	// ExpiresAt is the end of the retention period in Unix microseconds, or 0.
	ExpiresAt int64 `cbor:"5,keyasint,omitempty"`
	// AnswersOf is as in [Import].
	AnswersOf string `cbor:"6,keyasint,omitempty"`
	// AwaitedOf is as in [Import]. It is 0 in the versions that are older than the encoding version ExpiringAwaited.
	AwaitedOf int `cbor:"7,keyasint,omitempty"`
}
