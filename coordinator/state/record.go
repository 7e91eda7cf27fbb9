package state

import "hone/loop"

// record is one frame of a snapshot; exactly one field is set. [State.records] writes the records in a fixed order, and
// named items in name order, so that equal states have identical snapshots (I6). [builder] reads them back.
//
// Each type named …Record is the stored form of a type of the state, whose fields are documented there. A type of the
// state that has CBOR tags is stored as it is, so its tags are part of the format (C25). Only the numbers in the tags
// are stored, and they must never change. They imply no order, and their gaps mean nothing.
//
// The order of the records is:
//
//	Header, Space, Policy, Generator, Classes
//	for each campaign: Campaign, each Round with its Components, Proposal, Review
//	Model, Changes, Keys, Packs, Dataset, Deletion, Retention
//	Node, RemovedInstances, Token, Assignment, AuditLog, Budgeting, Worker, Hold, Labelling, Experiment, Code, Alert
type record struct {
	Header     *headerRecord    `cbor:"1,keyasint,omitempty"`
	Space      *SpaceVersion    `cbor:"2,keyasint,omitempty"`
	Policy     *PolicyVersion   `cbor:"3,keyasint,omitempty"`
	Generator  *loop.Generator  `cbor:"4,keyasint,omitempty"`
	Campaign   *campaignRecord  `cbor:"5,keyasint,omitempty"`
	Round      *roundRecord     `cbor:"6,keyasint,omitempty"`
	Component  *componentRecord `cbor:"7,keyasint,omitempty"`
	Model      *modelRecord     `cbor:"8,keyasint,omitempty"`
	Changes    []changeRecord   `cbor:"9,keyasint,omitempty"`
	Keys       *keysRecord      `cbor:"10,keyasint,omitempty"`
	Packs      []string         `cbor:"11,keyasint,omitempty"`
	Dataset    *datasetRecord   `cbor:"12,keyasint,omitempty"`
	Proposal   *Proposal        `cbor:"13,keyasint,omitempty"`
	Node       *Node            `cbor:"14,keyasint,omitempty"`
	Token      *Token           `cbor:"50,keyasint,omitempty"`
	Assignment *Assignment      `cbor:"51,keyasint,omitempty"`
	AuditLog   []AuditEntry     `cbor:"52,keyasint,omitempty"`
	// RemovedInstances are the instances of nodes that were removed.
	RemovedInstances []string         `cbor:"15,keyasint,omitempty"`
	Budgeting        *budgetingRecord `cbor:"65,keyasint,omitempty"`
	Worker           *SteeredWorker   `cbor:"16,keyasint,omitempty"`
	Hold             *Hold            `cbor:"17,keyasint,omitempty"`
	// Classes holds all classes of one space.
	Classes   *RegisterClasses `cbor:"18,keyasint,omitempty"`
	Deletion  *Deletion        `cbor:"60,keyasint,omitempty"`
	Retention *retentionRecord `cbor:"61,keyasint,omitempty"`
	Review    *reviewRecord    `cbor:"24,keyasint,omitempty"`
	Labelling *Labelling       `cbor:"25,keyasint,omitempty"`

	Experiment *Experiment `cbor:"26,keyasint,omitempty"`
	Code       *Code       `cbor:"80,keyasint,omitempty"`
	Loop       *Loop       `cbor:"96,keyasint,omitempty"`
	Alert      *Alert      `cbor:"81,keyasint,omitempty"`
}

type headerRecord struct {
	Cluster string `cbor:"1,keyasint"`
	// LogTime is the time of the last log entry.
	LogTime int64  `cbor:"2,keyasint"`
	Epoch   uint64 `cbor:"3,keyasint"`
	// KeysPerGeneration is the size of a generation of idempotency keys.
	KeysPerGeneration int             `cbor:"4,keyasint"`
	Tenures           []Tenure        `cbor:"5,keyasint,omitempty"`
	Kronecker         map[string]bool `cbor:"6,keyasint,omitempty"`
	EvenAssets        map[string]bool `cbor:"7,keyasint,omitempty"`
}

// campaignRecord is followed by its rounds. Campaign is the definition as created, before any amendment.
type campaignRecord struct {
	Campaign      *loop.Campaign `cbor:"1,keyasint"`
	SpaceVersion  int            `cbor:"2,keyasint"`
	PolicyVersion int            `cbor:"3,keyasint"`
	Document      string         `cbor:"4,keyasint"`
	At            int64          `cbor:"5,keyasint"`
	LastRevoke    uint64         `cbor:"6,keyasint"`
	// The following fields are omitted while they are unused, which matches snapshots that predate them.
	Steered        *Steered         `cbor:"7,keyasint,omitempty"`
	Amendments     []Amendment      `cbor:"8,keyasint,omitempty"`
	Meters         *metersRecord    `cbor:"9,keyasint,omitempty"`
	Streak         *rejectionStreak `cbor:"10,keyasint,omitempty"`
	Deduplication  *Deduplication   `cbor:"14,keyasint,omitempty"`
	From           *DatasetName     `cbor:"15,keyasint,omitempty"`
	DuplicateIndex *DuplicateIndex  `cbor:"16,keyasint,omitempty"`

	FastFingerprints bool    `cbor:"23,keyasint,omitempty"`
	ExpiredRounds    int     `cbor:"24,keyasint,omitempty"`
	Visits           []Visit `cbor:"25,keyasint,omitempty"`
	RejectsCopies    bool    `cbor:"31,keyasint,omitempty"`
}

// metersRecord is a campaign's total usage and the per-connection readings that are still kept.
type metersRecord struct {
	Millis   uint64        `cbor:"1,keyasint"`
	Micros   uint64        `cbor:"2,keyasint"`
	Current  []meterRecord `cbor:"3,keyasint,omitempty"`
	Previous []meterRecord `cbor:"4,keyasint,omitempty"`
	Loading  uint64        `cbor:"5,keyasint,omitempty"`

	Usage       loop.Usage `cbor:"75,keyasint,omitempty"`
	UsageMicros uint64     `cbor:"76,keyasint,omitempty"`
}

type meterRecord struct {
	Connection string `cbor:"1,keyasint"`
	Millis     uint64 `cbor:"2,keyasint"`
	Micros     uint64 `cbor:"3,keyasint"`
	Loading    uint64 `cbor:"4,keyasint,omitempty"`

	Usage       loop.Usage `cbor:"75,keyasint,omitempty"`
	UsageMicros uint64     `cbor:"76,keyasint,omitempty"`
}

// roundRecord is followed by its components. Its time and sequence are stored with its catalogue change.
type roundRecord struct {
	Decided *loop.DecidedRound `cbor:"1,keyasint"`
}

type componentRecord struct {
	Quota     uint64          `cbor:"1,keyasint"`
	Reserved  uint64          `cbor:"2,keyasint"`
	Committed Indices         `cbor:"3,keyasint"`
	Abandoned Indices         `cbor:"4,keyasint"`
	Rejected  uint64          `cbor:"5,keyasint"`
	Attempts  []attemptRecord `cbor:"6,keyasint,omitempty"`
	Reasons   []reasonRecord  `cbor:"7,keyasint,omitempty"`
	// Refunded stores component.refunded.
	Refunded []attemptRecord `cbor:"8,keyasint,omitempty"`
}

type attemptRecord struct {
	Attempt int     `cbor:"1,keyasint"`
	Indices Indices `cbor:"2,keyasint"`
}

type reasonRecord struct {
	Gate    string  `cbor:"1,keyasint"`
	Reason  string  `cbor:"2,keyasint"`
	Indices Indices `cbor:"3,keyasint"`
}

type modelRecord struct {
	Line     string         `cbor:"1,keyasint"`
	Versions []ModelVersion `cbor:"2,keyasint,omitempty"`
	// Sealed are positions in Versions.
	Sealed []int `cbor:"3,keyasint,omitempty"`
}

// changeRecord is one catalogue change. Its sequence is implied by its position, except after a gap. Spaces and rounds
// are referenced by name, because the snapshot already contains them.
type changeRecord struct {
	At            int64       `cbor:"1,keyasint"`
	Space         string      `cbor:"2,keyasint,omitempty"`
	SpaceVersion  int         `cbor:"3,keyasint,omitempty"`
	RoundCampaign string      `cbor:"4,keyasint,omitempty"`
	RoundNumber   int         `cbor:"5,keyasint,omitempty"`
	Part          *partRecord `cbor:"6,keyasint,omitempty"`
	Void          *voidRecord `cbor:"7,keyasint,omitempty"`
	// Sequence is set only if it is not the previous change's plus one.
	Sequence uint64 `cbor:"8,keyasint,omitempty"`
	// First and Last are set for a part that replaced others.
	First uint64 `cbor:"9,keyasint,omitempty"`
	Last  uint64 `cbor:"10,keyasint,omitempty"`
	// Deleted is stored as it is.
	Deleted *loop.Deleted `cbor:"60,keyasint,omitempty"`
	// Assets is set for an import or a withdrawal of assets.
	Assets    *loop.AssetChange `cbor:"70,keyasint,omitempty"`
	Trial     *loop.Trial       `cbor:"71,keyasint,omitempty"`
	Withdrawn *loop.Withdrawn   `cbor:"72,keyasint,omitempty"`
}

type partRecord struct {
	Kind   string       `cbor:"1,keyasint"`
	Space  string       `cbor:"2,keyasint"`
	Object objectRecord `cbor:"3,keyasint"`
	Void   []uint32     `cbor:"4,keyasint,omitempty"`
}

type voidRecord struct {
	Reference uint64   `cbor:"1,keyasint"`
	Rows      []uint32 `cbor:"2,keyasint"`
}

type objectRecord struct {
	Key    string      `cbor:"1,keyasint"`
	Digest loop.Digest `cbor:"2,keyasint"`
	Bytes  int64       `cbor:"3,keyasint"`
	Rows   int64       `cbor:"4,keyasint"`
}

// keysRecord holds the uses of idempotency keys of one generation: the current one or, if Previous is set, the one
// before. Uses has them in order, each packed into packedKeySize bytes as key, body, sequence.
type keysRecord struct {
	Previous bool   `cbor:"1,keyasint,omitempty"`
	Uses     []byte `cbor:"2,keyasint"`
}

type datasetRecord struct {
	Name      string       `cbor:"1,keyasint"`
	Version   int          `cbor:"2,keyasint"`
	Campaign  string       `cbor:"3,keyasint"`
	Manifest  objectRecord `cbor:"4,keyasint"`
	Addresses objectRecord `cbor:"5,keyasint"`
	Sequence  uint64       `cbor:"6,keyasint"`
	At        int64        `cbor:"7,keyasint"`
	Selection []Selected   `cbor:"8,keyasint,omitempty"`
	Advisory  []Selected   `cbor:"9,keyasint,omitempty"`
	// Packs are positions in the snapshot's table of packs.
	Packs Indices `cbor:"10,keyasint"`
	// Import is set for an imported version.
	Import    *Imported   `cbor:"11,keyasint,omitempty"`
	Sources   []Mixed     `cbor:"12,keyasint,omitempty"`
	Owner     string      `cbor:"13,keyasint,omitempty"`
	Reason    string      `cbor:"14,keyasint,omitempty"`
	Withdrawn []string    `cbor:"15,keyasint,omitempty"`
	Retired   *Retired    `cbor:"16,keyasint,omitempty"`
	Revise    bool        `cbor:"17,keyasint,omitempty"`
	Revised   int         `cbor:"18,keyasint,omitempty"`
	Audit     *loop.Audit `cbor:"19,keyasint,omitempty"`
	Base      int         `cbor:"60,keyasint,omitempty"`
	Erasures  []Erasure   `cbor:"61,keyasint,omitempty"`

	Provenances []KeptProvenance `cbor:"62,keyasint,omitempty"`
	// Shared, if set, is the beginning of the selection, and Selection only the rest.
	Shared  *Shared `cbor:"63,keyasint,omitempty"`
	Expired bool    `cbor:"64,keyasint,omitempty"`
}

// The number of items per record, and the size of a packed keyUse. A record of changes holds one chunk of the list.
const (
	packsPerRecord = 4096
	keysPerRecord  = 16 * chunkLength
	packedKeySize  = 2*keyBytes + 8
)
