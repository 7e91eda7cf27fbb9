package loop

import (
	"hone/internal/invalid"
	"hone/loop/sample"
	"math"
)

// This file defines the messages between a worker and the leader, in the order of their use:
//
//  1. A Worker describes itself when it connects.
//  2. The leader sends a round's Definition, and a Lease for each unit (a batch of samples) to generate.
//  3. The worker stages (uploads) the samples' bytes, and reports them in a Delivery.
//  4. The gates (quality checks) give each sample a Verdict. The result is Judged.
//  5. The leader commits the accepted samples, and responds with an Answer.
//
// A sample consists of members, which are files such as image.png. It has an index in its round, and a new attempt at
// that index follows if it is rejected. The lake is the object store. Numbers such as C12 refer to docs/rules.md.

// Generator identifies a program that generates samples.
type Generator struct {
	Name    string `json:"name"`
	Version string `json:"version"`
	// Deterministic declares that the same seed gives the same bytes on any machine. Only then is a duplicate with
	// different bytes a fault (C12).
	Deterministic bool `json:"deterministic,omitempty"`
}

// Worker is the description that a worker sends when it connects.
type Worker struct {
	// Name is unique among workers and stable across restarts. It also names the worker's staging area.
	Name string `json:"name"`
	// Process distinguishes successive processes with the same name. It also names their meters.
	Process string `json:"process,omitempty"`
	// Release is the worker's release of Hone: 9 is version 0.9.
	Release int `json:"release,omitempty"`
	// Slots is the number of units that the worker generates concurrently.
	Slots int `json:"slots"`
	// GPUsPerSlot is the number of GPUs that work on a unit; 0 stands for one or none.
	GPUsPerSlot int `json:"gpus_per_slot,omitempty"`
	// Type names the hardware, e.g. "H100". The leader learns rates by type.
	Type string `json:"type,omitempty"`
	// Memory is the memory of the worker's largest GPU, in MiB; 0 if it has no GPU or does not report one.
	Memory int64 `json:"memory,omitempty"`
	// Pool is zero if the worker names no pool.
	Pool       Pool        `json:"pool,omitzero"`
	Generators []Generator `json:"generators"`
	// Outputs lists the members of every sample, by generator name. Generators that declare none are omitted.
	Outputs map[string][]string `json:"outputs,omitempty"`
	// Needs has the resource requirements, by generator name. Generators that declare none are omitted.
	Needs map[string]Need `json:"needs,omitempty"`
	// Settings has the available settings, by generator name. Generators without settings are omitted.
	Settings map[string]Choices `json:"settings,omitempty"`

	// Paces is the worker's recently measured throughput.
	Paces Paces `json:"paces,omitempty"`
	// Holds lists the units that the worker is generating, or has finished without getting a final response. The
	// worker announces them to every new leader (C9).
	Holds []Unit `json:"holds,omitempty"`
}

// SlotTime says where the time of a worker's slots has gone since it started, in seconds summed over the slots.
type SlotTime struct {
	Generating float64 `json:"generating" cbor:"1,keyasint"`
	Loading    float64 `json:"loading" cbor:"2,keyasint" doc:"A unit waited for a generator's process to start"`
	Work       float64 `json:"waiting_for_work" cbor:"3,keyasint"`
	Encoding   float64 `json:"waiting_for_encoding" cbor:"4,keyasint" doc:"A generator waited until its files were encoded and written"`
	Uploads    float64 `json:"waiting_for_uploads" cbor:"5,keyasint" doc:"Too many finished units waited for their upload or their verdict"`
}

// All yields each time with its name in JSON.
func (t *SlotTime) All(yield func(state string, seconds float64) bool) {
	_ = yield("generating", t.Generating) && yield("loading", t.Loading) && yield("waiting_for_work", t.Work) &&
		yield("waiting_for_encoding", t.Encoding) && yield("waiting_for_uploads", t.Uploads)
}

// IsValid reports whether all times are finite, and none is negative.
func (t *SlotTime) IsValid() bool {
	for _, seconds := range t.All {
		if !(seconds >= 0 && seconds < math.MaxInt64) {
			return false
		}
	}
	return true
}

// Need is the resources that a generator declares it needs for full throughput. A zero field is undeclared.
type Need struct {
	// Batch is the number of samples that the generator produces in the time of one. Smaller batches waste capacity.
	Batch int `json:"batch,omitempty"`
	// Memory is the GPU memory of one generator process, in MiB.
	Memory int64 `json:"memory,omitempty"`
}

// Validate rejects negative and implausibly large values.
func (n Need) Validate() error {
	if n.Batch < 0 || n.Batch > maxBatch {
		return invalid.Errorf("batch", "%d samples at once", n.Batch).WithRemedy("1 to %d, or leave it out", maxBatch)
	}
	if n.Memory < 0 || n.Memory > maxNeededMemory {
		return invalid.Errorf("memory", "%d MiB", n.Memory).WithRemedy("1 to %d MiB, or leave it out", maxNeededMemory)
	}
	return nil
}

// Upper bounds of a Need, which Validate enforces.
const (
	maxBatch        = 1 << 20
	maxNeededMemory = 1 << 24 // MiB: 16 TiB
)

// Card describes one of a worker's GPUs and its health. A number that the GPU does not report is -1.
type Card struct {
	ID     string `json:"id"`
	Name   string `json:"name"`
	Memory int64  `json:"memory" doc:"Total memory, in MiB"`
	Busy   int    `json:"busy" doc:"Utilisation, in percent"`
	Used   int64  `json:"used" doc:"Memory in use, in MiB"`
	Others int64  `json:"others,omitempty" doc:"Memory used by processes other than the worker's, in MiB"`
	// Celsius and Watts are the GPU's temperature and power draw.
	Celsius int `json:"celsius"`
	Watts   int `json:"watts"`
	// Slowed is the reason why the GPU is throttled under load.
	Slowed string `json:"slowed,omitempty" doc:"Why the GPU is throttled: heat or power"`
	Errors int64  `json:"errors" doc:"Uncorrected ECC errors since the driver was loaded"`
	Fault  string `json:"fault,omitempty" doc:"The fault that the driver reports: the GPU is lost or needs a reset, or the last Xid error"`
}

// AtPowerLimit is the value of Card.Slowed for a healthy GPU under full load.
const AtPowerLimit = "its power limit"

// Lease is the right to generate a unit now. It exists only in the leader's memory, and has no effect on whether a
// sample counts.
type Lease struct {
	Unit      Unit   `json:"unit"`
	Generator string `json:"generator"`
}

// Definition is everything that a worker needs to expand the units of a round. It is
// sent once per connection and round.
type Definition struct {
	Campaign  string   `json:"campaign"`
	Seed      uint64   `json:"seed"`
	Generator string   `json:"generator"`
	Settings  Settings `json:"settings,omitempty"`
	Space     Space    `json:"space"`
	Round     Round    `json:"round"`
	// SettingsFor changes Settings for some samples.
	SettingsFor SettingsRules `json:"settings_for,omitempty"`
	// Earlier is the sum of the training quotas of the earlier rounds.
	Earlier uint64 `json:"earlier,omitempty"`
	// Gating is set only for the gates, and may be nil. Workers never receive it.
	Gating *Gating `json:"gating,omitempty"`
}

// Staged is one sample of a delivery, as the worker describes it.
type Staged struct {
	Index uint64 `json:"index"`
	// Digest is the one that the worker computed; the gate stage hashes the bytes again
	// (C16).
	Digest Digest `json:"digest"`
	// Offset and Length locate the sample's tar entries in the staged bundle.
	Offset int64 `json:"offset"`
	Length int64 `json:"length"`
	// Error is the reason why the generator failed on the sample, in at most MaxSampleError bytes. Such a sample has
	// no bytes and no digest, and is rejected without being shown to a gate (C4).
	Error string `json:"error,omitempty"`
}

// MaxSampleError bounds Staged.Error, in bytes.
const MaxSampleError = 200

// Delivery is a unit that a worker has finished: its bytes, and a row per sample. The bytes are one tar, Bundle, in
// the unit's staging area. A small bundle is sent inline instead.
type Delivery struct {
	Worker    string    `json:"worker"`
	Unit      Unit      `json:"unit"`
	Generator Generator `json:"generator"`
	Samples   []Staged  `json:"samples"`
	// Millis is the unit's generation time in milliseconds, by the worker's clock.
	Millis int64 `json:"millis"`
	// Loading is the time that the generator took to load beforehand, in milliseconds. Processes that loaded
	// concurrently count once.
	Loading int64 `json:"loading,omitempty"`
	// Meter is the worker's reading after the unit, by which the leader charges the campaign (C14).
	Meter *Meter `json:"meter,omitempty"`
	// Cluster is the ID of the cluster whose round the unit belongs to; empty if unknown.
	Cluster string `json:"cluster,omitempty"`
	// Bytes is the bundle if it was sent inline, and nil if it is staged.
	Bytes []byte `json:"-"`
	// Priority is the campaign's priority, which orders access to a gate's slots. The coordinator sets it.
	Priority int `json:"-"`
	// Direct says that the worker uploaded the bundle into the lake itself, so any machine with the lake can read it.
	// Otherwise, if the lake is a bucket, a staged bundle is on the leader's disk (C19).
	Direct bool `json:"direct,omitempty"`
}

// UploadTarget is where a worker may upload one bundle without passing the leader (C19). It has either a URL, or a
// directory and a draft.
type UploadTarget struct {
	// URL is a presigned URL for a PUT of exactly the requested size.
	URL string
	// Dir is the lake's directory on the leader. Draft is the name of an empty file in the unit's staging area, which
	// the worker fills and renames to Bundle.
	Dir, Draft string
}

// UploadDraftPrefix begins the name of every UploadTarget.Draft.
const UploadDraftPrefix = ".upload-"

// Bundle is the name of the staged tar within a unit's staging area.
const Bundle = "samples.tar"

// Validate rejects a delivery unless its rows are exactly its unit's samples, in order and without overlap.
func (d *Delivery) Validate() error {
	if err := d.Unit.Validate(); err != nil {
		return err
	}
	if d.Meter != nil && d.Meter.Validate() != nil {
		return d.Meter.Validate()
	}
	if len(d.Samples) != d.Unit.Count {
		return invalid.Errorf("samples", "%d rows for a unit of %d samples", len(d.Samples), d.Unit.Count).
			WithRemedy("every sample of a unit needs a row, even a failed one")
	}

	// end is the offset in the bundle at which the previous sample's bytes end.
	end := int64(0)
	for i, s := range d.Samples {
		if want := d.Unit.First + uint64(i); s.Index != want {
			return invalid.Errorf(invalid.Index("samples", i)+".index", "%d; the unit's next index is %d",
				s.Index, want)
		}

		if s.Error != "" && (s.Length != 0 || len(s.Error) > MaxSampleError) {
			return invalid.Errorf(invalid.Index("samples", i)+".error",
				"an error of %d bytes for a sample of %d bytes", len(s.Error), s.Length).
				WithRemedy("a sample that failed has no bytes, and an error of at most %d", MaxSampleError)
		}

		lacksBytes := s.Length <= 0 && s.Error == ""
		if s.Offset < end || lacksBytes || s.Length > sample.MaxSampleBytes {
			return invalid.Errorf(invalid.Index("samples", i), "bytes %d+%d are out of order or out of bounds",
				s.Offset, s.Length).
				WithRemedy("samples must be consecutive and have 1 to %d bytes", sample.MaxSampleBytes)
		}
		end = s.Offset + s.Length
	}

	return nil
}

// MaxPixels limits the size of an image that is decoded for a gate or for display; 8K UHD (7680 x 4320) fits. Without
// a limit, a few bytes of PNG could allocate memory for 65535 x 65535 pixels.
const MaxPixels = 1 << 25

// Verdict is the gates' result for one sample.
type Verdict struct {
	Index    uint64 `json:"index"`
	Accepted bool   `json:"accepted"`
	// Gate and Reason are the gate that rejected the sample and its reason; both are empty if the sample was accepted.
	// Gate is also empty if the generator failed on the sample.
	Gate   string `json:"gate,omitempty"`
	Reason string `json:"reason,omitempty"`
	// Scores are the gates' measurements, sorted by their "gate.score" names.
	Scores []Score `json:"scores,omitempty"`
}

// Standing counts a delivery's samples by the status that they had when the state applied them (I5).
type Standing struct {
	// Only fresh samples count (C10):
	//   - Fresh: the sample's index was still waiting for this attempt.
	//   - Duplicate: this attempt was already committed.
	//   - Stale: the index is at another attempt.
	//   - Closed: the index does not exist, or was abandoned.
	Fresh, Duplicate, Stale, Closed int
	// Rejected counts the fresh samples that a gate rejected, and RejectedAtEnd those after the last accepted sample.
	Rejected, RejectedAtEnd int
	// Again is set if the staged bytes are missing. The worker restages the unit, or drops it so that its indices
	// reopen (C9).
	Again bool
}

// Answer is the final response to a delivery: the status of its samples, or an error. An *Error rejects the delivery
// permanently. After any other error the result is unknown (C10).
type Answer struct {
	Standing Standing
	Err      error
}

// Judged is the gate stage's result for one delivery.
type Judged struct {
	Delivery Delivery
	// Verdicts has one entry per sample of the unit, in index order.
	Verdicts []Verdict
	// Samples has the rows of the accepted samples, and Rejected those of the others.
	Samples  []SampleRow
	Rejected []VerdictRow
	// Packs are the objects that hold the accepted samples' bytes, and at most one of rejected samples (C32).
	Packs []Object
	// Usage is what the gates reported, also if Err is set.
	Usage Usage
	// Err is the reason why the delivery could not be checked: ErrStagingGone (C9), an *Error if the worker's
	// description of it is wrong, or a failure of the gate stage, after which it may be retried.
	Err error
}
