package state

import (
	"hone/loop"
	"hone/loop/decide"
	"hone/loop/evidence"
	"hone/loop/sample"
	"hone/loop/space"
)

// Command is one operation on the state machine. Exactly one field other than By and Claim is set. The CBOR keys of all
// commands are the format of the Raft log, and must never change.
//
// The proposer is the code on the leader that builds a command. It may retry a command whose outcome is unknown, and a
// delayed copy may reach the log after newer commands (C10). So a repeated command succeeds as a duplicate, without
// effect, and a command that was computed from state that has since changed is rejected as Stale. The package comment
// defines the other terms.
//
// In the comments on commands, "Result:" names the [Event]. Author and Reason record who made a change, and why.
type Command struct {
	// By is the API request that caused the command, if any.
	By *Request `cbor:"50,keyasint,omitempty"`
	// Claim assigns the name of the resource that the command creates to the request's owner; it may be nil.
	Claim *AssignOwner `cbor:"59,keyasint,omitempty"`

	CreateTokens *CreateTokens `cbor:"51,keyasint,omitempty"`
	EndTokens    *EndTokens    `cbor:"52,keyasint,omitempty"`
	AssignOwner  *AssignOwner  `cbor:"53,keyasint,omitempty"`
	Note         *Note         `cbor:"54,keyasint,omitempty"`

	PutSpace          *PutSpace          `cbor:"1,keyasint,omitempty"`
	HideSpace         *HideSpace         `cbor:"100,keyasint,omitempty"`
	PutPolicy         *PutPolicy         `cbor:"2,keyasint,omitempty"`
	CreateCampaign    *CreateCampaign    `cbor:"3,keyasint,omitempty"`
	RegisterGenerator *RegisterGenerator `cbor:"4,keyasint,omitempty"`
	OpenRound         *OpenRound         `cbor:"5,keyasint,omitempty"`
	Commit            *Commit            `cbor:"6,keyasint,omitempty"`
	Append            *Append            `cbor:"7,keyasint,omitempty"`
	SealModel         *SealModel         `cbor:"8,keyasint,omitempty"`
	Publish           *Publish           `cbor:"9,keyasint,omitempty"`
	Revoke            *Revoke            `cbor:"10,keyasint,omitempty"`
	RaiseEpoch        *RaiseEpoch        `cbor:"11,keyasint,omitempty"`
	SteerCampaign     *SteerCampaign     `cbor:"12,keyasint,omitempty"`
	ExtendCampaign    *ExtendCampaign    `cbor:"13,keyasint,omitempty"`
	GiveUp            *GiveUp            `cbor:"14,keyasint,omitempty"`
	Import            *Import            `cbor:"15,keyasint,omitempty"`
	ProposeRound      *ProposeRound      `cbor:"16,keyasint,omitempty"`
	RuleProposal      *RuleProposal      `cbor:"17,keyasint,omitempty"`
	AdoptPolicy       *AdoptPolicy       `cbor:"18,keyasint,omitempty"`
	RegisterNode      *RegisterNode      `cbor:"19,keyasint,omitempty"`
	ForgetNode        *ForgetNode        `cbor:"20,keyasint,omitempty"`
	Account           *Account           `cbor:"22,keyasint,omitempty"`
	Compact           *Compact           `cbor:"23,keyasint,omitempty"`
	VoidOutcomes      *VoidOutcomes      `cbor:"26,keyasint,omitempty"`
	FinishRank        *FinishRank        `cbor:"27,keyasint,omitempty"`
	Checkpoint        *Checkpoint        `cbor:"25,keyasint,omitempty"`
	RaiseVersion      *RaiseVersion      `cbor:"21,keyasint,omitempty"`
	ChangeGates       *ChangeGates       `cbor:"28,keyasint,omitempty"`
	SteerWorker       *SteerWorker       `cbor:"29,keyasint,omitempty"`
	ChangeTerms       *ChangeTerms       `cbor:"30,keyasint,omitempty"`
	HoldWorker        *HoldWorker        `cbor:"31,keyasint,omitempty"`
	AdoptSpace        *AdoptSpace        `cbor:"32,keyasint,omitempty"`
	RetireDataset     *RetireDataset     `cbor:"33,keyasint,omitempty"`
	NoteTraining      *NoteTraining      `cbor:"34,keyasint,omitempty"`
	ReportTraining    *ReportTraining    `cbor:"101,keyasint,omitempty"`
	VisitRound        *VisitRound        `cbor:"102,keyasint,omitempty"`
	ChooseModel       *ChooseModel       `cbor:"103,keyasint,omitempty"`
	RegisterClasses   *RegisterClasses   `cbor:"35,keyasint,omitempty"`
	SetBudget         *SetBudget         `cbor:"65,keyasint,omitempty"`
	PutWebhook        *PutWebhook        `cbor:"66,keyasint,omitempty"`
	Announce          *Announce          `cbor:"67,keyasint,omitempty"`
	Delete            *Delete            `cbor:"60,keyasint,omitempty"`
	Purge             *Purge             `cbor:"61,keyasint,omitempty"`
	TrackDeletion     *TrackDeletion     `cbor:"62,keyasint,omitempty"`
	BeginTenure       *BeginTenure       `cbor:"63,keyasint,omitempty"`
	Deduplicate       *Deduplicate       `cbor:"40,keyasint,omitempty"`
	RecordReviews     *RecordReviews     `cbor:"45,keyasint,omitempty"`
	RequestLabels     *RequestLabels     `cbor:"46,keyasint,omitempty"`
	RecordLabels      *RecordLabels      `cbor:"47,keyasint,omitempty"`
	PutExperiment     *PutExperiment     `cbor:"48,keyasint,omitempty"`
	RecordVerdicts    *RecordVerdicts    `cbor:"49,keyasint,omitempty"`
	ChangeAssets      *loop.AssetChange  `cbor:"70,keyasint,omitempty"`
	PutCode           *PutCode           `cbor:"80,keyasint,omitempty"`
	RecordAlerts      *RecordAlerts      `cbor:"81,keyasint,omitempty"`
	ChangeLoop        *ChangeLoop        `cbor:"96,keyasint,omitempty"`
	MuteAlert         *MuteAlert         `cbor:"95,keyasint,omitempty"`
	UpdateIndex       *UpdateIndex       `cbor:"82,keyasint,omitempty"`
	RecordDigest      *RecordDigest      `cbor:"83,keyasint,omitempty"`
	ChangeKeys        *ChangeKeys        `cbor:"90,keyasint,omitempty"`
}

// PutSpace stores the next version of a space. If the content equals the latest version's, ignoring version number and
// document, no version is created. The proposer has validated the space; Space.Version is ignored. Result: SpacePut.
type PutSpace struct {
	Space loop.Space `cbor:"1,keyasint"`
	// Document is the source text as the user wrote it.
	Document string `cbor:"2,keyasint"`
	// Next is the version number that the proposer expects to create, so that a delayed command (C10) is rejected as
	// stale instead of undoing a newer one. 0 skips the check.
	Next int `cbor:"3,keyasint,omitempty"`
	// Author and Reason may be empty. A retarget always has a reason.
	Author string `cbor:"4,keyasint,omitempty"`
	Reason string `cbor:"5,keyasint,omitempty"`
	// PrivateTo, if set, is the owner whose private assets the version draws. Like real data, they make the space
	// private.
	PrivateTo string `cbor:"6,keyasint,omitempty"`
}

// PutPolicy stores the next version of a policy, like PutSpace. Result: PolicyPut.
type PutPolicy struct {
	Policy   decide.Policy `cbor:"1,keyasint"`
	Document string        `cbor:"2,keyasint"`
	// Next works like PutSpace.Next.
	Next   int    `cbor:"3,keyasint,omitempty"`
	Author string `cbor:"4,keyasint,omitempty"`
	Reason string `cbor:"5,keyasint,omitempty"`
	// Canary, if not 0, makes this version a canary with that share, in millionths. Campaigns that follow the policy
	// run the canary alongside their own version until a later version is stored.
	Canary uint32 `cbor:"6,keyasint,omitempty"`
	// Rollout is set for a canary, a promotion and a rollback. Switch lists the campaigns that the last two switch to the
	// new version, which is then stored even if the latest has the same content (C52).
	Rollout *Rollout   `cbor:"7,keyasint,omitempty"`
	Switch  []Follower `cbor:"8,keyasint,omitempty"`
}

// CreateCampaign creates a campaign, pinned to the space and policy versions that the proposer validated it against.
// Repeating the same campaign is a duplicate, whatever the versions; a different campaign with the same name is a
// Conflict. Result: CampaignCreated.
type CreateCampaign struct {
	Campaign      loop.Campaign `cbor:"1,keyasint"`
	SpaceVersion  int           `cbor:"2,keyasint"`
	PolicyVersion int           `cbor:"3,keyasint"`
	Document      string        `cbor:"4,keyasint"`
	// From is the version of another campaign's dataset whose distribution the first round repeats, or nil.
	From *DatasetName `cbor:"5,keyasint,omitempty"`
	// FastFingerprints sets loop.Gating.FastFingerprints for good. A duplicate command does not change it.
	FastFingerprints bool `cbor:"6,keyasint,omitempty"`
	// RejectsCopies makes the campaign reject identical samples, unless its gates allow them (C28). A duplicate command
	// does not change it.
	RejectsCopies bool `cbor:"7,keyasint,omitempty"`
}

// SteerCampaign pauses, resumes or permanently closes a campaign. If the campaign is already in that state, the command
// is a duplicate and the original author, time and reason are kept. A command with an unknown outcome (C10) may reach
// the log after newer ones; Version then makes it stale. Result: CampaignSteered.
type SteerCampaign struct {
	Campaign string `cbor:"1,keyasint"`
	// To is Running, Paused or Closed.
	To     CampaignState `cbor:"2,keyasint"`
	Author string        `cbor:"3,keyasint,omitempty"`
	Reason string        `cbor:"4,keyasint,omitempty"`
	// Version is the Steered.Version that the proposer saw. 0 skips the check, as in log entries that predate the
	// field.
	Version int `cbor:"5,keyasint,omitempty"`
	// Withhold, with To Paused, stops the campaign from publishing until it is resumed or closed, because an audit
	// exceeds its bound (C31). It also pauses a campaign that has all its samples. A closed campaign stays closed.
	Withhold bool `cbor:"6,keyasint,omitempty"`
	// OverBudget, with To Paused, says that the campaign does not fit a budget (C36).
	OverBudget bool `cbor:"7,keyasint,omitempty"`
}

// ExtendCampaign sets a campaign's total numbers of training samples and rounds, which creates a new campaign version
// (C15). Neither may be less than what is already decided. The numbers are absolute, so the command is idempotent.
// Result: CampaignExtended.
type ExtendCampaign struct {
	Campaign string `cbor:"1,keyasint"`
	// Version is the campaign version that the numbers were computed from; 0 skips the check.
	Version int    `cbor:"2,keyasint,omitempty"`
	Samples uint64 `cbor:"3,keyasint"`
	Rounds  int    `cbor:"4,keyasint"`
	Author  string `cbor:"5,keyasint,omitempty"`
	Reason  string `cbor:"6,keyasint,omitempty"`
	// Money is the campaign's new cost limit; 0 leaves it unchanged.
	Money float64 `cbor:"7,keyasint,omitempty"`
	// SamplesPerRound, if set, replaces Samples and Rounds: the campaign then has no last round.
	SamplesPerRound uint64 `cbor:"8,keyasint,omitempty"`
	// PolicyVersion, if set, is a promotion or a rollback that the campaign has missed, because it had no round left. The
	// campaign is switched to it (C52).
	PolicyVersion int `cbor:"9,keyasint,omitempty"`
}

// AdoptPolicy switches a campaign to a policy version from its next round on, which creates a new campaign version
// (C15). The proposer has already decided a round with that policy. The command is idempotent. Result: PolicyAdopted.
type AdoptPolicy struct {
	Campaign string `cbor:"1,keyasint"`
	// Version is the campaign version that the proposer saw; 0 skips the check.
	Version       int    `cbor:"2,keyasint,omitempty"`
	Policy        string `cbor:"3,keyasint"`
	PolicyVersion int    `cbor:"4,keyasint"`
	Author        string `cbor:"5,keyasint,omitempty"`
	Reason        string `cbor:"6,keyasint,omitempty"`
}

// AdoptSpace switches a campaign to another version of its space from its next round on, which creates a new campaign
// version (C15). Without Restated, the two versions may differ only as [State.Adoptable] allows. The command is
// idempotent. Result: SpaceAdopted.
type AdoptSpace struct {
	Campaign string `cbor:"1,keyasint"`
	// Version is the campaign version that the proposer saw; 0 skips the check.
	Version      int    `cbor:"2,keyasint,omitempty"`
	SpaceVersion int    `cbor:"3,keyasint"`
	Author       string `cbor:"4,keyasint,omitempty"`
	Reason       string `cbor:"5,keyasint,omitempty"`
	// Restated comes from the proposer, which has checked the campaign against the new version.
	Restated *Restated `cbor:"6,keyasint,omitempty"`
}

// ChangeGates sets the gates that a campaign's samples must pass from now on, which creates a new campaign version
// (C15). Uncommitted deliveries that the old gates checked are checked again (I7). The command is idempotent. Result:
// GatesChanged.
type ChangeGates struct {
	Campaign string `cbor:"1,keyasint"`
	// Version is the campaign version that the proposer saw; 0 skips the check.
	Version int      `cbor:"2,keyasint,omitempty"`
	Gates   []string `cbor:"3,keyasint,omitempty"`
	Author  string   `cbor:"4,keyasint,omitempty"`
	Reason  string   `cbor:"5,keyasint,omitempty"`
	// Setups replace the parameters and reference datasets of all gates. FalseRejections is the fraction of good
	// samples that the gates may reject; 0 leaves it unchanged.
	Setups          loop.GateSetups `cbor:"6,keyasint,omitempty"`
	FalseRejections float64         `cbor:"7,keyasint,omitempty"`
}

// ChangeTerms changes a campaign's priority, deadline or both. This creates a new campaign version, but rounds decided
// for the previous one stay valid (C15). The command is idempotent. Result: TermsChanged.
type ChangeTerms struct {
	Campaign string `cbor:"1,keyasint"`
	// Version is the campaign version that the proposer saw; 0 skips the check.
	Version int `cbor:"2,keyasint,omitempty"`
	// Priority is nil if unchanged.
	Priority *loop.Priority `cbor:"3,keyasint,omitempty"`
	// Deadline is in Unix microseconds; 0 removes the deadline, nil leaves it unchanged.
	Deadline *int64 `cbor:"4,keyasint,omitempty"`
	Author   string `cbor:"5,keyasint,omitempty"`
	Reason   string `cbor:"6,keyasint,omitempty"`
}

// SteerWorker cordons, drains or releases a worker for a user. The command is idempotent. Result: WorkerSteered.
type SteerWorker struct {
	Worker string      `cbor:"1,keyasint"`
	To     WorkerState `cbor:"2,keyasint,omitempty"`
	// Process identifies the worker process to drain.
	Process string `cbor:"3,keyasint,omitempty"`
	Author  string `cbor:"4,keyasint,omitempty"`
	Reason  string `cbor:"5,keyasint,omitempty"`
	// Version is the SteeredWorker.Version that the proposer saw, so that a delayed command (C10) cannot undo a newer
	// one.
	Version int `cbor:"6,keyasint,omitempty"`
}

// HoldWorker records that the leader has stopped leasing a generator's units to a worker whose samples are far worse
// than other workers'. The hold survives a failover, and tells users which samples may be bad. Result: WorkerHeldBack.
//
// It has two variants: with Gate it holds a gate machine instead, and with Until 0 it cancels a mistaken hold.
type HoldWorker struct {
	Worker    string `cbor:"1,keyasint"`
	Generator string `cbor:"2,keyasint"`
	// Since is when the worker was last known to be healthy and Until is when it will be tried again, both in Unix
	// microseconds.
	Since  int64  `cbor:"3,keyasint"`
	Until  int64  `cbor:"4,keyasint,omitempty"`
	Reason string `cbor:"5,keyasint,omitempty"`
	// Gate is set instead of Generator to hold a gate machine for a wrong verdict of that gate (C29).
	Gate string `cbor:"6,keyasint,omitempty"`
}

// GiveUp abandons a campaign's outstanding indices, in one of two cases. Result: GivenUp.
//
//   - The campaign is closed, and no worker is generating its open indices any more. Only Campaign is set.
//   - The campaign has reached its cost limit ([GiveUp.atCostLimit]). The rest of each quota is abandoned too, and the
//     request is reduced to what the rounds have decided (C14).
type GiveUp struct {
	Campaign string `cbor:"1,keyasint"`
	// Reason describes the spending; Version is the campaign version whose cost limit was reached (C15).
	Reason  string `cbor:"2,keyasint,omitempty"`
	Version int    `cbor:"3,keyasint,omitempty"`
}

func (g *GiveUp) atCostLimit() bool { return g.Reason != "" }

// Account reports the usage of worker connections between commits. Result: Accounted.
type Account struct {
	Meters []Meter `cbor:"1,keyasint"`
}

// Meter is the cumulative usage of one worker process, or one leader term, for one campaign; Connection names the
// process or term. Readings are monotonic and only the greatest counts, so a retried or delayed reading adds nothing
// (C14).
type Meter struct {
	Connection string `cbor:"1,keyasint"`
	Campaign   string `cbor:"2,keyasint"`
	// Millis is generator time in milliseconds; Micros is cost in millionths of the campaign's currency.
	Millis uint64 `cbor:"3,keyasint"`
	Micros uint64 `cbor:"4,keyasint,omitempty"`
	// Loading is the part of Millis that generators spent loading.
	Loading uint64 `cbor:"5,keyasint,omitempty"`
	// Usage is what generators and gates reported for the connection's units, and UsageMicros its part of Micros.
	Usage       loop.Usage `cbor:"75,keyasint,omitempty"`
	UsageMicros uint64     `cbor:"76,keyasint,omitempty"`
}

// RegisterGenerator records a generator version announced in a worker's hello. Result: GeneratorRegistered.
type RegisterGenerator struct {
	Generator loop.Generator `cbor:"1,keyasint"`
	// Kronecker and EvenAssets are only in stored logs, which must still give the same state. Nothing reads them.
	Kronecker  *bool `cbor:"2,keyasint,omitempty"`
	EvenAssets bool  `cbor:"3,keyasint,omitempty"`
}

// OpenRound opens a campaign's next round and supersedes the previous one (C3, C15). The command is idempotent. Result:
// RoundOpened.
type OpenRound struct {
	Round loop.Round `cbor:"1,keyasint"`
	// Previous is the number of the preceding round; 0 for the first round.
	Previous int `cbor:"2,keyasint"`
	// CampaignVersion, SpaceVersion and PolicyVersion are the versions that the round was decided with.
	CampaignVersion int `cbor:"3,keyasint"`
	SpaceVersion    int `cbor:"4,keyasint"`
	PolicyVersion   int `cbor:"5,keyasint"`
	// Sequence is the catalogue sequence of the evidence: at least the previous round's, at most the current one.
	Sequence uint64 `cbor:"6,keyasint"`
	// EvidenceKey is the lake key of the evidence: the model results that the round was decided from. It is empty
	// without evidence.
	EvidenceKey string `cbor:"7,keyasint,omitempty"`
	// Cuts holds, for each component of the previous round in order, the number of reserved indices that the new quotas
	// were computed with. Opening cuts the component's quota to that number. Cuts is empty for the first round.
	Cuts []uint64 `cbor:"8,keyasint,omitempty"`
	// FirstReserve is the initial reservation for each component of the new round.
	FirstReserve []uint64 `cbor:"9,keyasint,omitempty"`
	// Models are the model versions that the evidence comes from (I10).
	Models []loop.EvidenceModel `cbor:"10,keyasint,omitempty"`
	// Budget, Build and Architecture are the remaining inputs needed to replay the decision (I4).
	Budget       *space.Budget `cbor:"11,keyasint,omitempty"`
	Build        string        `cbor:"12,keyasint,omitempty"`
	Architecture string        `cbor:"13,keyasint,omitempty"`
	// Canary is the campaign's canary policy version as the proposer saw it (C15), or 0.
	Canary int `cbor:"14,keyasint,omitempty"`
}

// ProposeRound submits a campaign's next round for approval (C8). It is validated as if it opened now, and replaces any
// pending proposal. Repeating it is a duplicate while it is pending. Result: RoundProposed.
type ProposeRound struct {
	// Open is the exact command that approval applies.
	Open OpenRound `cbor:"1,keyasint"`
	// Serial numbers the campaign's proposals from 1, so that a delayed command (C10) cannot replace a newer proposal.
	Serial int    `cbor:"2,keyasint"`
	Author string `cbor:"3,keyasint,omitempty"`
	Reason string `cbor:"4,keyasint,omitempty"`
	// Amends is set if this is a user's edit of the pending proposal.
	Amends bool `cbor:"5,keyasint,omitempty"`
}

// RuleProposal approves a proposal, which opens its round, or rejects it. Approval repeats all checks of OpenRound
// against the current state (C3, C15). Repeating the same ruling is a duplicate. Result: ProposalRuled.
type RuleProposal struct {
	Campaign string `cbor:"1,keyasint"`
	Serial   int    `cbor:"2,keyasint"`
	// Digest identifies the round that the user reviewed, so that no other round is approved.
	Digest  loop.Digest `cbor:"3,keyasint"`
	Approve bool        `cbor:"4,keyasint,omitempty"`
	Author  string      `cbor:"5,keyasint,omitempty"`
	Reason  string      `cbor:"6,keyasint,omitempty"`
}

// Commit records deliveries that the gates have checked. Each sample is deduplicated by its name alone (I5), and the
// rows of samples that are not fresh become void (C11). All campaigns must belong to one space. Result: Committed.
type Commit struct {
	Deliveries []Delivered `cbor:"1,keyasint"`
	// Samples is the part with one row per accepted sample and Verdicts the part with one row per rejected sample; each
	// is nil if it would be empty. The deliveries' rows must cover each part exactly.
	Samples  *loop.Object `cbor:"2,keyasint,omitempty"`
	Verdicts *loop.Object `cbor:"3,keyasint,omitempty"`
	// Packs are the objects that hold the accepted samples' bytes.
	Packs []loop.Object `cbor:"4,keyasint,omitempty"`
	// Extensions reserve more indices, so that they can be leased (C2).
	Extensions []Extension `cbor:"5,keyasint,omitempty"`
	// Meters are the usage readings of the connections that sent the deliveries (C14).
	Meters []Meter `cbor:"6,keyasint,omitempty"`
	// Awaited lists campaigns whose first samples other workers are still generating. One worker's rejected samples do
	// not halt these campaigns yet.
	Awaited []string `cbor:"7,keyasint,omitempty"`
}

// Delivered is one delivery with the gates' verdicts on it.
type Delivered struct {
	Worker string    `cbor:"1,keyasint"`
	Unit   loop.Unit `cbor:"2,keyasint"`
	// Accepted holds the offsets, within the unit, of the samples that passed every gate. Their rows are in
	// Commit.Samples, starting at FirstRow, in offset order.
	Accepted Offsets `cbor:"3,keyasint"`
	FirstRow uint32  `cbor:"4,keyasint"`
	// Rejected lists the rejected samples in offset order. Their rows are in Commit.Verdicts, starting at FirstVerdict.
	Rejected     []Rejected `cbor:"5,keyasint,omitempty"`
	FirstVerdict uint32     `cbor:"6,keyasint,omitempty"`
	// Gates is the campaign's count of gate changes at the time the delivery was checked.
	Gates int `cbor:"7,keyasint,omitempty"`
	// Doubted marks a suspect worker, whose rejection rate is far above the other workers'. Its rejected samples do not
	// use up an attempt (C4).
	Doubted bool `cbor:"8,keyasint,omitempty"`
	// Fingerprinted is set if the accepted samples have fingerprints, and so must be checked for duplicates (C28).
	Fingerprinted bool `cbor:"12,keyasint,omitempty"`
	// Kept is the pack that holds some of the rejected samples for review (C32).
	Kept *loop.Object `cbor:"15,keyasint,omitempty"`
}

// Rejected is one sample that a gate rejected, with the reason.
type Rejected struct {
	Offset uint16 `cbor:"1,keyasint"`
	Gate   string `cbor:"2,keyasint"`
	Reason string `cbor:"3,keyasint"`
}

// Extension sets reserved := min(quota, max(reserved, Reserved)) for one component (C2). It is ignored if the component
// does not exist.
type Extension struct {
	Campaign  string        `cbor:"1,keyasint"`
	Round     int           `cbor:"2,keyasint"`
	Domain    sample.Domain `cbor:"3,keyasint"`
	Component int           `cbor:"4,keyasint"`
	Reserved  uint64        `cbor:"5,keyasint"`
}

// Append adds a part of outcomes, observations or scores, coalesced from one or more posts. All posts must belong to
// one space. Result: Appended.
type Append struct {
	Posts []Posted    `cbor:"1,keyasint"`
	Part  loop.Object `cbor:"2,keyasint"`
	// Observed is set if the rows are observations, which belong to no model version.
	Observed bool `cbor:"3,keyasint,omitempty"`
	// Scored is set if the rows are sample scores.
	Scored bool `cbor:"4,keyasint,omitempty"`
	// Corrected is set if the rows are corrections of sealed outcomes. They do not count among a version's rows.
	Corrected bool `cbor:"5,keyasint,omitempty"`
	// OfEpochs is set if the rows are results of unfinished models. They change no model version.
	OfEpochs bool `cbor:"6,keyasint,omitempty"`
}

// Posted is one post and its rows in the part; the rows of all posts together
// cover the part exactly.
type Posted struct {
	Post     loop.Post `cbor:"1,keyasint"`
	FirstRow uint32    `cbor:"2,keyasint"`
	Rows     uint32    `cbor:"3,keyasint"`
	// Claim assigns a new model line to the sender's owner.
	Claim *AssignOwner `cbor:"4,keyasint,omitempty"`
	// AfterSeal marks late results and corrections. It is the sequence of the version's seal, with whose outcomes the
	// proposer has compared the post.
	AfterSeal *uint64 `cbor:"5,keyasint,omitempty"`
}

// SealModel closes a model version to further posts. Rows is the number of outcome rows that the caller expects it to
// have. Result: ModelSealed.
type SealModel struct {
	Line    string `cbor:"1,keyasint"`
	Version string `cbor:"2,keyasint"`
	Rows    uint64 `cbor:"3,keyasint"`
	// Partial lists the evaluation sets for which only some examples have outcomes, as counted by the proposer.
	Partial []PartialSet `cbor:"4,keyasint,omitempty"`
	// DerivedRows are those of the Rows that the proposer has taken from the version's epochs.
	DerivedRows uint64 `cbor:"5,keyasint,omitempty"`
	// Rankings are the results of the proposer's comparisons with [State.Rivals].
	Rankings []Ranking `cbor:"6,keyasint,omitempty"`
}

// PartialSet is an evaluation set on which a model version was only partly evaluated: on Examples out of Of.
type PartialSet struct {
	EvalSet  string `cbor:"1,keyasint"`
	Examples uint64 `cbor:"2,keyasint"`
	Of       uint64 `cbor:"3,keyasint"`
}

// VoidOutcomes deduplicates an unsealed model version: it voids the rows of examples that were posted again later, for
// example by a restarted job (C22). Result: OutcomesVoided.
type VoidOutcomes struct {
	Line    string         `cbor:"1,keyasint"`
	Version string         `cbor:"2,keyasint"`
	Parts   []RepeatedRows `cbor:"3,keyasint"`
	// Scores is set if the rows are sample scores.
	Scores bool `cbor:"4,keyasint,omitempty"`
	// Late is set if the rows are late results, so that the version may be sealed.
	Late bool `cbor:"5,keyasint,omitempty"`
}

// RepeatedRows are rows of the part added by the change with sequence Reference.
type RepeatedRows struct {
	Reference uint64  `cbor:"1,keyasint"`
	Rows      Indices `cbor:"2,keyasint"`
}

// FinishRank records that one rank of a distributed job has posted all its outcomes for a model version. Ranks recorded
// for a different job are discarded, because the job was restarted. Result: RankFinished.
type FinishRank struct {
	Line    string `cbor:"1,keyasint"`
	Version string `cbor:"2,keyasint"`
	Job     string `cbor:"3,keyasint,omitempty"`
	// Rank is below Ranks.
	Rank  int    `cbor:"4,keyasint"`
	Ranks int    `cbor:"5,keyasint"`
	Rows  uint64 `cbor:"6,keyasint"`
}

// NoteTraining adds to the dataset versions that a model version was trained on. It is allowed at any time, even after
// sealing. Result: TrainingNoted.
type NoteTraining struct {
	Line     string        `cbor:"1,keyasint"`
	Version  string        `cbor:"2,keyasint"`
	Datasets []DatasetName `cbor:"3,keyasint"`
	// PlannedSeeds and Overlapping are as in [ModelVersion]. The first number that is noted stays, and the sets add up.
	PlannedSeeds int      `cbor:"4,keyasint,omitempty"`
	Overlapping  []string `cbor:"5,keyasint,omitempty"`
}

// Publish creates a dataset version from committed samples of one campaign (C26). Repeating the same manifest for the
// same version is a duplicate. Result: Published.
//
// Two examples for a campaign "cars":
//
//	Name          Version  Revises  Base         meaning
//	cars          3        0        2            round 3, stored as its difference from cars@2
//	cars.revised  1        3        BaseRevised  cars@3 with replacements, stored as its difference from cars@3
type Publish struct {
	Name string `cbor:"1,keyasint"`
	// ExpectedLatest is the latest version at the time of proposing; 0 if none.
	ExpectedLatest int `cbor:"2,keyasint"`
	// Version is greater than ExpectedLatest.
	Version int `cbor:"3,keyasint"`
	// Manifest lists the samples, and Addresses where their bytes are. Manifest.Rows is the number of samples.
	Manifest  loop.Object `cbor:"4,keyasint"`
	Addresses loop.Object `cbor:"5,keyasint"`
	// Packs are the keys of all packs that hold a selected sample. It is empty since encoding version PacksInLake: the
	// sample parts and Addresses list the packs instead.
	Packs []string `cbor:"6,keyasint,omitempty"`
	// Sequence is the catalogue sequence at which the selection was evaluated.
	Sequence  uint64     `cbor:"7,keyasint"`
	Campaign  string     `cbor:"8,keyasint"`
	Selection []Selected `cbor:"9,keyasint,omitempty"`
	// Sources replaces Campaign and Selection for a version that mixes several datasets.
	Sources []Source `cbor:"10,keyasint,omitempty"`
	Owner   string   `cbor:"11,keyasint,omitempty"`
	Reason  string   `cbor:"12,keyasint,omitempty"`
	// Revises is the version of the campaign's dataset that this one republishes with replacements for its withdrawn
	// samples, or 0. See [State.NextToRevise].
	Revises int `cbor:"13,keyasint,omitempty"`
	// Audit is the version's membership-inference audit, if its campaign has one (C31).
	Audit *loop.Audit `cbor:"16,keyasint,omitempty"`
	// Base, if not 0, is the dataset's version that Manifest and Addresses are deltas of. The manifest's digest and
	// size are then those of the full manifest, not of the object under its key. See also [BaseRevised].
	Base int `cbor:"60,keyasint,omitempty"`
	// Checked states that no sample awaited the check for duplicates at Sequence (C28). Without it, a sample that was
	// committed after Sequence and awaits the check would make the command stale, although it is not selected.
	Checked bool `cbor:"61,keyasint,omitempty"`
	// Shared, if set, is the beginning of the selection, and Selection only the rest.
	Shared *Shared `cbor:"62,keyasint,omitempty"`
}

// BaseRevised is the Base of a revision that is stored as a delta of the version that it revises.
const BaseRevised = -1

// Source is the selection that a mixed version takes from one dataset version. The mixed manifest lists the first
// source's samples as round 1, component 0, the second's as round 2, and so on, each in selection order.
type Source struct {
	Dataset string `cbor:"1,keyasint"`
	Version int    `cbor:"2,keyasint"`
	// Campaign generated the samples; it is empty for imported samples.
	Campaign  string     `cbor:"3,keyasint,omitempty"`
	Selection []Selected `cbor:"4,keyasint"`
}

// RetireDataset deprecates a dataset version: its data stays, but new work should not use it. The command is
// idempotent. Result: DatasetRetired.
type RetireDataset struct {
	Name    string `cbor:"1,keyasint"`
	Version int    `cbor:"2,keyasint"`
	Author  string `cbor:"3,keyasint,omitempty"`
	Reason  string `cbor:"4,keyasint,omitempty"`
}

// Import creates a dataset version from external samples, and atomically adds their parts to the catalogue. The samples
// are named as component 0 of the round whose number is the version. Content equal to the latest version's is a
// duplicate. Result: Published.
type Import struct {
	Name string `cbor:"1,keyasint"`
	// ExpectedLatest is the latest version at the time of proposing; 0 if none. The new version is ExpectedLatest+1.
	ExpectedLatest int             `cbor:"2,keyasint"`
	Space          string          `cbor:"3,keyasint"`
	Domain         sample.Domain   `cbor:"4,keyasint"`
	Origin         evidence.Origin `cbor:"5,keyasint"`
	// Content is a digest of the samples: bytes, examples, scenarios, split and origin. The manifest's digest cannot
	// serve for deduplication, because its rows include the version number.
	Content   loop.Digest `cbor:"6,keyasint"`
	Manifest  loop.Object `cbor:"7,keyasint"`
	Addresses loop.Object `cbor:"8,keyasint"`
	// Samples are the parts that hold one row per sample, in sample order.
	Samples []loop.Object `cbor:"9,keyasint"`
	Packs   []string      `cbor:"10,keyasint"`
	// Protected means that the samples have no rows, so that no view ever holds them (C31). Samples is empty.
	Protected bool `cbor:"11,keyasint,omitempty"`
	// Lifetime is the version's retention period in microseconds, or 0 to keep it for ever.
	Lifetime int64 `cbor:"12,keyasint,omitempty"`
	// AnswersOf is set if the samples are the labelled examples of that dataset's queue: see [State.Answers]. Packs is
	// then empty, because the versions share most packs, and their parts list them.
	AnswersOf string `cbor:"13,keyasint,omitempty"`
	// Kept, in a version of answers, selects samples of the latest version. They come first, under their own names, and
	// Samples has only the others. Base is the version that Manifest and Addresses are deltas of, or 0.
	Kept []Selected `cbor:"14,keyasint,omitempty"`
	Base int        `cbor:"15,keyasint,omitempty"`
	// AwaitedOf, with AnswersOf, is set if the samples are instead the awaited examples of that version: see
	// [State.Awaited].
	AwaitedOf int `cbor:"20,keyasint,omitempty"`
	// PrivateTo, if set, is the owner to whom the import makes its space private: see [State.CheckHiding].
	PrivateTo string `cbor:"21,keyasint,omitempty"`
}

// Compact replaces consecutive parts of one kind and space, or a single part with void rows, by one part that holds
// their live rows in order (C21). It is rejected if an input has changed since it was read. The command is idempotent.
// Result: Compacted.
type Compact struct {
	Inputs []Compacting `cbor:"1,keyasint"`
	Part   loop.Object  `cbor:"2,keyasint"`
	// Forwards allows a single input without void rows. A purge rewrites packs under new keys, and Part is then the
	// input with those keys in place of the old ones (C35).
	Forwards bool `cbor:"60,keyasint,omitempty"`
}

// Compacting is one input of a compaction: the sequence of the part's change, and its void rows when it was read.
type Compacting struct {
	Reference uint64  `cbor:"1,keyasint"`
	Void      Indices `cbor:"2,keyasint"`
}

// Selected is a set of samples of one component.
type Selected struct {
	Round     int           `cbor:"1,keyasint"`
	Domain    sample.Domain `cbor:"2,keyasint"`
	Component int           `cbor:"3,keyasint"`
	Indices   Indices       `cbor:"4,keyasint"`
}

// Revoke withdraws committed samples (C13). Result: Revoked.
type Revoke struct {
	Samples []RevokedSample `cbor:"1,keyasint"`
	// Author and Reason are set if a user withdrew the samples.
	Author string `cbor:"2,keyasint,omitempty"`
	Reason string `cbor:"3,keyasint,omitempty"`
	// Imported lists imported samples, which are not regenerated.
	Imported []ImportedSample `cbor:"4,keyasint,omitempty"`
	// Revise requests that the campaign's dataset versions be republished with the replacements.
	Revise bool `cbor:"5,keyasint,omitempty"`
	// Digests is empty, or has the digest of each of Samples. Each withdrawal is then recorded: see [Withdrawal].
	Digests []loop.Digest `cbor:"6,keyasint,omitempty"`
}

// ImportedSample identifies a sample of an imported dataset; Name.Round is the dataset version.
type ImportedSample struct {
	Dataset string    `cbor:"1,keyasint"`
	Name    loop.Name `cbor:"2,keyasint"`
}

// RevokedSample identifies one attempt of one sample, and its row.
type RevokedSample struct {
	Campaign string    `cbor:"1,keyasint"`
	Name     loop.Name `cbor:"2,keyasint"`
	// Reference is the sequence of the change that added the part, and Row the
	// sample's row in it.
	Reference uint64 `cbor:"3,keyasint"`
	Row       uint32 `cbor:"4,keyasint"`

	Provenance Provenance `cbor:"5,keyasint,omitzero"`
}

// RaiseEpoch closes the lake epoch Closes and opens the next, for garbage collection (C18). Result: EpochRaised.
type RaiseEpoch struct {
	Closes uint64 `cbor:"1,keyasint"`
}

// RegisterNode stores or replaces a node's metadata. Result: NodeRegistered.
type RegisterNode struct {
	Node Node `cbor:"1,keyasint"`
}

// ForgetNode deregisters a node that is leaving the cluster. Its name becomes available, but not to the same instance.
// Result: NodeForgotten.
type ForgetNode struct {
	Name     string `cbor:"1,keyasint"`
	Instance string `cbor:"2,keyasint"`
}

// Checkpoint changes nothing. Every replica records its state digest at this log index, so that replicas can be
// compared (I6). Result: Checkpointed.
type Checkpoint struct{}

// RaiseVersion activates an encoding version that all registered nodes support (C25). Result: VersionRaised.
type RaiseVersion struct {
	To int `cbor:"1,keyasint"`
}
