package loop

import "hone/loop/internal/invalid"

// Generator identifies a program that makes samples.
type Generator struct {
	Name    string `json:"name"`
	Version string `json:"version"`
	// Deterministic says that equal seeds give equal bytes on any machine. Only then is
	// a duplicate with other bytes a fault (C12).
	Deterministic bool `json:"deterministic,omitempty"`
}

// Worker is what a worker says of itself when it connects.
type Worker struct {
	// Name stays the same over restarts, and no other worker has it. It also names the
	// worker's staging area.
	Name string `json:"name"`
	// Process tells one process of that name from the next; empty of an older build.
	Process string `json:"process,omitempty"`
	// Slots is how many units it makes at a time.
	Slots int `json:"slots"`
	// Type names the hardware, e.g. "H100". The leader learns rates by type.
	Type string `json:"type,omitempty"`
	// Memory is what its largest graphics card has, in MiB; 0: it has none, or does not say.
	Memory int64 `json:"memory,omitempty"`
	// Pool is the zero value where nobody says; a build without it leaves it out.
	Pool       Pool        `json:"pool,omitzero"`
	Generators []Generator `json:"generators"`
	// Outputs are the members that every sample of a generator has, by the generator's
	// name. Generators that do not say are left out.
	Outputs map[string][]string `json:"outputs,omitempty"`
	// Needs are what its generators need, by their names. Those that do not say are left out.
	Needs map[string]Need `json:"needs,omitempty"`
	// Settings are those that its generators have, by their names. Those that have none are
	// left out, and so are all of an older build, which would not pass settings on.
	Settings map[string]Choices `json:"settings,omitempty"`
	// Tilts says that its build draws tilted rounds (see Round.Tilted).
	Tilts bool `json:"tilts,omitempty"`
	// Paces are how fast it has made samples before, as far as it remembers.
	Paces Paces `json:"paces,omitempty"`
	// Holds are the units that it has made or is making, without a verdict so far. It
	// announces them to whichever node leads (C9).
	Holds []Unit `json:"holds,omitempty"`
}

// Need is what a generator declares that it needs to make samples at its full speed; 0 is not
// said.
type Need struct {
	// Batch is how many samples it makes in the time of one: fewer at once waste the rest.
	Batch int `json:"batch,omitempty"`
	// Memory is what a process of it takes of a graphics card, in MiB.
	Memory int64 `json:"memory,omitempty"`
}

// Validate refuses what no program can need.
func (n Need) Validate() error {
	if n.Batch < 0 || n.Batch > maxBatch {
		return invalid.Errorf("batch", "%d samples at once", n.Batch).WithRemedy("1 to %d, or leave it out", maxBatch)
	}
	if n.Memory < 0 || n.Memory > maxNeededMemory {
		return invalid.Errorf("memory", "%d MiB", n.Memory).WithRemedy("1 to %d MiB, or leave it out", maxNeededMemory)
	}
	return nil
}

// Bounds of a need, beyond which a number is a slip.
const (
	maxBatch        = 1 << 20
	maxNeededMemory = 1 << 24 // MiB: 16 TiB
)

// Card is a graphics card of a worker, and how it fares. A number that it does not report is -1.
type Card struct {
	ID     string `json:"id"`
	Name   string `json:"name"`
	Memory int64  `json:"memory" doc:"What it has, in MiB"`
	Busy   int    `json:"busy" doc:"In which part of the time it computes, in percent"`
	Used   int64  `json:"used" doc:"Memory in use, in MiB"`
	Others int64  `json:"others,omitempty" doc:"What of that programs have taken that are not the worker's, in MiB"`
	// Celsius and Watts are its temperature and what it draws.
	Celsius int `json:"celsius"`
	Watts   int `json:"watts"`
	// Slowed says why it runs below its clock though it has work.
	Slowed string `json:"slowed,omitempty" doc:"Why it runs slower than it could: heat or power"`
	Errors int64  `json:"errors" doc:"Errors of its memory that were not corrected, since its driver was loaded"`
	Fault  string `json:"fault,omitempty" doc:"What its driver reports to be wrong: that it is lost or needs a reset, or the last Xid error"`
}

// AtPowerLimit is what slows a card that is busy and sound.
const AtPowerLimit = "its power limit"

// Lease is the right to make a unit now. Only the leader's memory holds it, and no
// sample is judged by it.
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
	// Gating is set only for the gates, and only if the campaign configures them. Workers never receive it.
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
	// Error is why the generator could not make the sample, in at most MaxSampleError bytes. Such a
	// sample has no bytes and no digest, and is rejected without being shown to a gate (C4).
	Error string `json:"error,omitempty"`
}

// MaxSampleError bounds Staged.Error, in bytes.
const MaxSampleError = 200

// Delivery is a unit that a worker has finished: its bytes, and a row per sample. The
// bytes are one tar, Bundle, in the unit's staging area. Small ones come with the
// delivery.
type Delivery struct {
	Worker    string    `json:"worker"`
	Unit      Unit      `json:"unit"`
	Generator Generator `json:"generator"`
	Samples   []Staged  `json:"samples"`
	// Millis is how long the unit took, in milliseconds of the worker's clock.
	Millis int64 `json:"millis"`
	// Loading is how long its generator took to load before that, in milliseconds. It
	// counts once for everything that was loaded together.
	Loading int64 `json:"loading,omitempty"`
	// Cluster is the one whose round the unit belongs to; empty if nobody knows.
	Cluster string `json:"cluster,omitempty"`
	// Bytes is the bundle if it came with the delivery, and nil if it is staged.
	Bytes []byte `json:"-"`
	// Priority is that of its campaign, by which samples get the slots of a gate. The coordinator sets it.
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

// Validate refuses a delivery whose rows are not exactly its unit's samples, in order
// and without overlap.
func (d *Delivery) Validate() error {
	if err := d.Unit.Validate(); err != nil {
		return err
	}
	if len(d.Samples) != d.Unit.Count {
		return invalid.Errorf("samples", "%d rows for a unit of %d samples", len(d.Samples), d.Unit.Count).
			WithRemedy("every sample of a unit has a row, also one that failed")
	}
	end := int64(0)
	for i, s := range d.Samples {
		if want := d.Unit.First + uint64(i); s.Index != want {
			return invalid.Errorf(invalid.Index("samples", i)+".index", "%d; the unit's next index is %d", s.Index, want)
		}
		if s.Error != "" && (s.Length != 0 || len(s.Error) > MaxSampleError) {
			return invalid.Errorf(invalid.Index("samples", i)+".error", "an error of %d bytes for a sample of %d bytes", len(s.Error), s.Length).
				WithRemedy("a sample that failed has no bytes, and an error of at most %d", MaxSampleError)
		}
		if s.Offset < end || s.Length <= 0 && s.Error == "" || s.Length > MaxSampleBytes {
			return invalid.Errorf(invalid.Index("samples", i), "bytes %d+%d are out of order or out of bounds", s.Offset, s.Length).
				WithRemedy("samples lie one after another and have 1 to %d bytes", MaxSampleBytes)
		}
		end = s.Offset + s.Length
	}
	return nil
}

// MaxPixels bounds a picture that is decoded to be judged or shown: 8K UHD, 7680 x 4320,
// fits. Otherwise a few bytes of PNG could claim memory for 65535 x 65535.
const MaxPixels = 1 << 25

// Verdict is what the gates say of one sample.
type Verdict struct {
	Index    uint64 `json:"index"`
	Accepted bool   `json:"accepted"`
	// Gate and Reason say which gate sent the sample back, and why; both are empty if it
	// was accepted. Gate is empty, too, if the generator failed at the sample.
	Gate   string `json:"gate,omitempty"`
	Reason string `json:"reason,omitempty"`
	// Scores are what the gates measured, by "gate.score" name, ascending.
	Scores []Score `json:"scores,omitempty"`
}

// Standing counts how a delivery's samples stood when the state applied them (I5).
type Standing struct {
	Fresh, Duplicate, Stale, Closed int
	// Rejected counts the fresh ones that a gate sent back.
	Rejected int
	// Again says that the staged bytes are gone. The worker drops the unit, and its
	// indices are open again (C9).
	Again bool
}

// Answer is the last word on a delivery: how its samples stood, or an error. An *Error
// refuses the delivery for good. After any other error nobody knows what became of it
// (C10).
type Answer struct {
	Standing Standing
	Err      error
}

// Judged is what the gate stage makes of one delivery.
type Judged struct {
	Delivery Delivery
	// Verdicts has one entry per sample of the unit, in index order.
	Verdicts []Verdict
	// Samples are the rows of the accepted ones, Rejected those of the others.
	Samples  []SampleRow
	Rejected []VerdictRow
	// Packs are the objects that hold the accepted samples' bytes.
	Packs []Object
	// Err says why the delivery could not be judged: ErrStagingGone (C9), an *Error if
	// the worker described it falsely, or a failure of the gate stage, after which it
	// may be judged again.
	Err error
}
