package state

import (
	"strconv"

	"hone/internal/errcode"
	"hone/loop"
)

// Event is the result of one command; Apply returns one per command, in order. In all events, Duplicate means that the
// command had already taken effect and changed nothing. So does a false Created, Changed or Forgotten. Name is that of
// the campaign or other resource that the command concerns, and Number that of a round.
type Event interface{ event() }

// Reason classifies a rejected command. It determines the HTTP status and whether a retry can help.
type Reason uint8

// The reasons.
const (
	// Invalid: the command is malformed or inconsistent. A retry cannot help.
	Invalid Reason = iota + 1
	// NotFound: the command names something that does not exist.
	NotFound
	// Conflict: the command conflicts with existing state.
	Conflict
	// Stale: the command was computed from state that has since changed. Re-read, recompute and propose again.
	Stale
	// EpochClosed: the command names an object of a closed lake epoch, which may be garbage-collected at any time. Put
	// the object again under the open epoch and propose the new key (C18).
	EpochClosed
)

func (r Reason) String() string {
	switch r {
	case Invalid:
		return "invalid"
	case NotFound:
		return "not found"
	case Conflict:
		return "conflict"
	case Stale:
		return "stale"
	case EpochClosed:
		return "epoch closed"
	}
	return "unknown"
}

// Refused is the result of a rejected command, which had no effect. As an error it wraps Err and, depending on Reason,
// loop.ErrNotFound, loop.ErrConflict (Conflict and Stale) or loop.ErrEpochClosed.
type Refused struct {
	Reason Reason
	Err    *loop.Error
	// Code is set if clients branch on this refusal.
	Code errcode.Code
}

// Cause returns Err with its code.
func (r Refused) Cause() error { return errcode.With(r.Code, r.Err) }

func (r Refused) Error() string { return r.Err.Error() }

// Unwrap returns the *loop.Error and the sentinel error for Reason.
func (r Refused) Unwrap() []error {
	switch r.Reason {
	case NotFound:
		return []error{loop.ErrNotFound, r.Err}
	case Conflict, Stale:
		return []error{loop.ErrConflict, r.Cause()}
	case EpochClosed:
		return []error{loop.ErrEpochClosed, r.Err}
	default:
		return []error{r.Err}
	}
}

// SpacePut is the result of PutSpace.
type SpacePut struct {
	Name    string
	Version int
	Created bool
}

// PolicyPut is the result of PutPolicy.
type PolicyPut struct {
	Name    string
	Version int
	Created bool
}

// CampaignCreated is the result of CreateCampaign. The versions are those that the campaign is pinned to; for a
// duplicate they may differ from the proposed ones.
type CampaignCreated struct {
	Name          string
	Version       int
	SpaceVersion  int
	PolicyVersion int
	Created       bool
}

// CampaignSteered is the result of SteerCampaign.
type CampaignSteered struct {
	Name      string
	To        CampaignState
	Duplicate bool
}

// CampaignExtended is the result of ExtendCampaign.
type CampaignExtended struct {
	Name      string
	Version   int
	Duplicate bool
}

// PolicyAdopted is the result of AdoptPolicy.
type PolicyAdopted struct {
	Name string
	// Version is the campaign's version.
	Version       int
	Policy        string
	PolicyVersion int
	Duplicate     bool
}

// SpaceAdopted is the result of AdoptSpace.
type SpaceAdopted struct {
	Name string
	// Version is the campaign's version.
	Version      int
	SpaceVersion int
	Duplicate    bool
}

// WorkerSteered is the result of SteerWorker.
type WorkerSteered struct {
	Name string
	// Duplicate is set if the worker was already in that state.
	Duplicate bool
}

// WorkerHeldBack is the result of HoldWorker.
type WorkerHeldBack struct {
	Name string
	// Duplicate is set if the hold already existed, or there was none to cancel.
	Duplicate bool
}

// GatesChanged is the result of ChangeGates.
type GatesChanged struct {
	Name      string
	Version   int
	Duplicate bool
}

// TermsChanged is the result of ChangeTerms.
type TermsChanged struct {
	Name      string
	Version   int
	Duplicate bool
}

// GivenUp is the result of GiveUp, with the number of abandoned indices.
type GivenUp struct {
	Name    string
	Indices uint64
}

// Accounted is the result of Account.
type Accounted struct{}

// Compacted is the result of Compact.
type Compacted struct {
	// Sequence identifies the change that replaced the parts.
	Sequence  uint64
	Duplicate bool
}

// GeneratorRegistered is the result of RegisterGenerator.
type GeneratorRegistered struct {
	Generator loop.Generator
	Created   bool
}

// RoundOpened is the result of OpenRound.
type RoundOpened struct {
	Campaign string
	Number   int
	// Sequence identifies the round's change in the catalogue.
	Sequence  uint64
	Duplicate bool
}

// RoundProposed is the result of ProposeRound.
type RoundProposed struct {
	Campaign  string
	Number    int
	Serial    int
	Digest    loop.Digest
	Duplicate bool
}

// ProposalRuled is the result of RuleProposal.
type ProposalRuled struct {
	Campaign  string
	Number    int
	Serial    int
	To        ProposalState
	Duplicate bool
}

// Committed is the result of Commit.
type Committed struct {
	// Deliveries counts the judgements of each delivery in the command.
	Deliveries []loop.Standing
	// Samples and Verdicts are the sequences of the changes that added the parts; 0 if the part is absent or has no
	// fresh row.
	Samples  uint64
	Verdicts uint64
	// Halted lists the campaigns that the commit paused because their gates reject every sample.
	Halted []Halted
}

// Halted is a campaign that was paused because of gate rejections, with the reason.
type Halted struct{ Campaign, Reason string }

// Appended is the result of Append.
type Appended struct {
	// Posts has one entry per post of the command.
	Posts []PostResult
	// FillsModel is set if a sealed version has got its first outcomes, so that it may open a round.
	FillsModel bool
}

// PostResult is the result of one post.
type PostResult struct {
	// Accepted is the number of rows counted: all of the post's, or 0.
	Accepted uint64
	// Sequence identifies the change that added the part, if rows were counted.
	Sequence uint64
	// DuplicateOf is the sequence of the first post with this key and body; 0 if this is the first.
	DuplicateOf uint64
	// Refused is set if the idempotency key was used with another body (Invalid, HTTP 422) or the model version is
	// sealed (Conflict, HTTP 409) (C22). No rows were counted.
	Refused *Refused
}

// ModelSealed is the result of SealModel.
type ModelSealed struct {
	Line    string
	Version string
	Rows    uint64
	// Sequence is the catalogue sequence at sealing. All outcomes of the version are at or below it.
	Sequence  uint64
	Duplicate bool
}

// OutcomesVoided is the result of VoidOutcomes.
type OutcomesVoided struct {
	// Rows is the model version's remaining number of live rows.
	Rows uint64
	// Duplicate is set if all rows were already void.
	Duplicate bool
}

// RankFinished is the result of FinishRank.
type RankFinished struct {
	// Finished lists the job's finished ranks in ascending order.
	Finished []Rank
}

// TrainingReported is the result of ReportTraining.
type TrainingReported struct {
	// HasFailed is set if the training's round need no longer wait for it.
	HasFailed bool
}

// RoundVisited is the result of VisitRound.
type RoundVisited struct{}

// ModelChosen is the result of ChooseModel.
type ModelChosen struct {
	// Rounds has, by campaign, the round whose model the version is.
	Rounds map[string]int
}

// TrainingNoted is the result of NoteTraining.
type TrainingNoted struct {
	// Duplicate is set if all dataset versions were already recorded.
	Duplicate bool
}

// Published is the result of Publish and Import.
type Published struct {
	Name    string
	Version int
	Samples uint64
	// Sequence is the sequence at which the stored version's selection was evaluated or, for an import, the sequence of
	// its last part.
	Sequence  uint64
	Duplicate bool
}

// DatasetRetired is the result of RetireDataset.
type DatasetRetired struct {
	Name      string
	Version   int
	Duplicate bool
}

// Revoked is the result of Revoke.
type Revoked struct {
	// Reopened lists the samples whose index was reopened. The others named an attempt other than the committed one.
	Reopened []RevokedSample
	// Imported lists the newly withdrawn imported samples. The others were already withdrawn.
	Imported []ImportedSample
	// Sequence identifies the last change added; 0 if there is none.
	Sequence uint64
	// Advisories are the published versions that hold a revoked sample.
	Advisories []DatasetName
}

// DatasetName names a dataset version.
type DatasetName struct {
	Name    string `cbor:"1,keyasint"`
	Version int    `cbor:"2,keyasint"`
}

func (d DatasetName) String() string { return d.Name + "@" + strconv.Itoa(d.Version) }

// EpochRaised is the result of RaiseEpoch.
type EpochRaised struct {
	// Epoch is the open epoch.
	Epoch     uint64
	Duplicate bool
}

// NodeRegistered is the result of RegisterNode.
type NodeRegistered struct {
	Node    Node
	Changed bool
}

// NodeForgotten is the result of ForgetNode.
type NodeForgotten struct {
	Name      string
	Forgotten bool
}

// Checkpointed is the result of Checkpoint.
type Checkpointed struct{}

// VersionRaised is the result of RaiseVersion.
type VersionRaised struct {
	// Version is the active encoding version.
	Version   int
	Duplicate bool
}

func (Refused) event()             {}
func (SpacePut) event()            {}
func (PolicyPut) event()           {}
func (CampaignCreated) event()     {}
func (CampaignSteered) event()     {}
func (CampaignExtended) event()    {}
func (PolicyAdopted) event()       {}
func (SpaceAdopted) event()        {}
func (GatesChanged) event()        {}
func (WorkerSteered) event()       {}
func (TermsChanged) event()        {}
func (WorkerHeldBack) event()      {}
func (GivenUp) event()             {}
func (GeneratorRegistered) event() {}
func (Accounted) event()           {}
func (Compacted) event()           {}
func (RoundOpened) event()         {}
func (Committed) event()           {}
func (Appended) event()            {}
func (ModelSealed) event()         {}
func (OutcomesVoided) event()      {}
func (RankFinished) event()        {}
func (TrainingReported) event()    {}
func (RoundVisited) event()        {}
func (ModelChosen) event()         {}
func (TrainingNoted) event()       {}
func (Published) event()           {}
func (RoundProposed) event()       {}
func (ProposalRuled) event()       {}
func (DatasetRetired) event()      {}
func (Revoked) event()             {}
func (EpochRaised) event()         {}
func (NodeRegistered) event()      {}
func (NodeForgotten) event()       {}
func (Checkpointed) event()        {}
func (VersionRaised) event()       {}
