package wire

import (
	"strings"

	"github.com/fxamacker/cbor/v2"

	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
)

// Version is the frame format version. A peer with another version gets an error and is disconnected. In
// version 1 a delivery held a single unit.
const Version = 2

// Limits on input. The frame size is enforced while reading, not afterwards.
const (
	MaxFrame      = 8 << 20
	MaxHello      = 1 << 20   // before a worker is admitted
	MaxChunk      = 256 << 10 // of a definition: a slow link has ten seconds to send it
	MaxInline     = 1 << 20   // of an inline bundle
	MaxAnnounced  = 4096      // units in a hello
	MaxSlots      = 1024      // of a worker
	maxText       = 4 << 10   // of a problem
	maxLeases     = 4096      // in one frame
	maxGenerators = 256       // generators of a worker
	maxVersion    = 128       // bytes of a generator's version
	MaxGPUs       = 256       // of a worker
)

// Frame is one binary message between a worker and the hub, which is the leader's end of the connection.
//
// Units are identified by ID, as their staging areas are. Exactly one field
// besides Version is set, and its key is the frame type. Keys are never reused; their order and gaps mean nothing.
type Frame struct {
	Version int `cbor:"0,keyasint"`

	// From the worker:
	Hello    *Hello    `cbor:"1,keyasint,omitempty"`
	Credit   *Credit   `cbor:"3,keyasint,omitempty"`
	Delivery *Delivery `cbor:"6,keyasint,omitempty"`
	// Failed gives a unit back: with a Problem it failed, and without one it is only returned.
	Failed *UnitStatus `cbor:"12,keyasint,omitempty"`
	// Drain says that the worker is stopping, and wants no more leases.
	Drain *struct{} `cbor:"13,keyasint,omitempty"`
	// GPUs is GPU telemetry.
	GPUs []loop.Card `cbor:"16,keyasint,omitempty"`
	// Upload is sent only if the hub's greeting offers direct uploads.
	Upload *Upload `cbor:"17,keyasint,omitempty"`
	// Waiting says why a unit's generator waits for an outside service.
	Waiting *UnitStatus `cbor:"75,keyasint,omitempty"`
	// Meters are readings that no delivery carries. A meter is the cumulative counter of what the worker's process has
	// spent on a campaign.
	Meters []loop.Meter `cbor:"19,keyasint,omitempty"`
	// Disk is sent when it changes, and Time every few seconds, but only if the hub's greeting asks for reports.
	Disk *Disk          `cbor:"20,keyasint,omitempty"`
	Time *loop.SlotTime `cbor:"21,keyasint,omitempty"`

	// From the hub:
	Welcome    *Greeting   `cbor:"2,keyasint,omitempty"`
	Definition *Definition `cbor:"4,keyasint,omitempty"`
	Lease      *Leases     `cbor:"5,keyasint,omitempty"`
	// These respond to deliveries. Staged comes first, and one of the others follows.
	//
	//	Staged     the unit is queued for the gates (unrelated to a staged bundle, which is one uploaded separately)
	//	Committed  its verdicts are durable
	//	Again      its bytes were lost, and the unit is open again
	//	Refused    the delivery is invalid
	//	Later      the outcome is unknown, so the worker delivers it again
	Staged    []UnitStatus `cbor:"7,keyasint,omitempty"`
	Committed []UnitStatus `cbor:"8,keyasint,omitempty"`
	Again     []UnitStatus `cbor:"9,keyasint,omitempty"`
	Refused   []UnitStatus `cbor:"10,keyasint,omitempty"`
	Later     []UnitStatus `cbor:"11,keyasint,omitempty"`
	// Bye says that the hub is stopping, and Target responds to an Upload.
	Bye    *struct{} `cbor:"14,keyasint,omitempty"`
	Target *Target   `cbor:"18,keyasint,omitempty"`
	// Error is the last frame before the hub closes.
	Error *Fault `cbor:"15,keyasint,omitempty"`
}

// Hello is the first frame of a connection.
type Hello struct {
	Name string `cbor:"1,keyasint"`
	// Instance is a secret stored in the worker's directory. It distinguishes a reconnecting worker from another
	// one with the same name.
	Instance   string      `cbor:"2,keyasint"`
	Slots      int         `cbor:"3,keyasint"`
	Type       string      `cbor:"4,keyasint,omitempty"` // of its hardware
	Generators []Generator `cbor:"5,keyasint"`
	// Announced lists the IDs of the units that the worker is making, or has finished without getting a verdict.
	Announced []string `cbor:"6,keyasint,omitempty"`
	// Outputs are the members that every sample of a generator has, by its name.
	Outputs map[string][]string `cbor:"7,keyasint,omitempty"`
	// Process changes each time the worker starts.
	Process string `cbor:"8,keyasint,omitempty"`
	Pool    *Pool  `cbor:"9,keyasint,omitempty"`
	// Memory is the memory of the worker's largest GPU, in MiB.
	Memory int64 `cbor:"10,keyasint,omitempty"`
	// Throughput is the worker's past throughput.
	Throughput loop.Paces `cbor:"11,keyasint,omitempty"`
	// GPUsPerSlot is omitted if it is 1. The worker's meters count each of them.
	GPUsPerSlot int `cbor:"19,keyasint,omitempty"`

	// Release is the worker's [hone/api/leadersocket.Release], which implies its features. Workers of the previous
	// release also send the keys 12 to 18, 70, 75 and 85, which must not be reused.
	Release int `cbor:"20,keyasint,omitempty"`
}

// Pool is a worker's [loop.Pool].
type Pool struct {
	Name        string  `cbor:"1,keyasint"`
	Price       float64 `cbor:"2,keyasint,omitempty"` // per hour, for all its slots
	Preemptions float64 `cbor:"3,keyasint,omitempty"` // per machine hour
}

// Generator identifies a generator.
type Generator struct {
	Name          string `cbor:"1,keyasint"`
	Version       string `cbor:"2,keyasint"`
	Deterministic bool   `cbor:"3,keyasint,omitempty"`

	// Only a hello has the rest.

	// Batch is the number of samples that it makes in the time of one, and Memory the GPU memory of a process, in MiB.
	Batch  int   `cbor:"4,keyasint,omitempty"`
	Memory int64 `cbor:"5,keyasint,omitempty"`
	// Settings are the settings that it declares, which a campaign can choose.
	Settings loop.Choices `cbor:"6,keyasint,omitempty"`
}

// Greeting tells the worker that it has been admitted.
type Greeting struct {
	// MaxInline is the maximum size in bytes of a bundle that is sent inline instead of staged; 0 means that every
	// bundle is staged.
	MaxInline int `cbor:"1,keyasint,omitempty"`
	// Cluster is the ID of the cluster that leases the units.
	Cluster string `cbor:"2,keyasint,omitempty"`
	// Direct offers uploads directly into the lake.
	Direct bool `cbor:"5,keyasint,omitempty"`
	// Reports asks for the frames Disk and Time, which a hub of the previous release would reject.
	Reports bool `cbor:"7,keyasint,omitempty"`
}

// Disk is the state of the disk of a worker's spool. A connection begins with the zero value.
type Disk struct {
	// Full means that the worker is idle, and requests no unit until the disk has room.
	Full bool `cbor:"1,keyasint,omitempty"`
	// MaxUnitBytes limits the size of the worker's units, unless it is 0.
	MaxUnitBytes uint64 `cbor:"2,keyasint,omitempty"`
}

// Upload requests a Target for a bundle of Size bytes. Without a size, it is the heartbeat of an upload in progress.
type Upload struct {
	Unit string `cbor:"1,keyasint"`
	Size int64  `cbor:"2,keyasint,omitempty"`
}

// Target is the response to an Upload: a [loop.UploadTarget], or the reason why there is none.
type Target struct {
	Unit    string `cbor:"1,keyasint"`
	URL     string `cbor:"2,keyasint,omitempty"` // presigned, for a PUT; or else:
	Dir     string `cbor:"3,keyasint,omitempty"` // the lake's directory on the leader
	Draft   string `cbor:"4,keyasint,omitempty"` // an empty file in the unit's staging area, for the worker to fill
	Problem string `cbor:"5,keyasint,omitempty"`
}

// Credit says that the worker can accept this many more units.
type Credit struct {
	Free int `cbor:"1,keyasint"`
}

// Definition is a chunk of a round's definition, in the JSON of package loop: the types define that encoding,
// and it is canonical for the round. The chunks of a definition are consecutive, and Last marks the final one.
type Definition struct {
	Campaign string `cbor:"1,keyasint"`
	Round    int    `cbor:"2,keyasint"`
	JSON     []byte `cbor:"3,keyasint"`
	Last     bool   `cbor:"4,keyasint,omitempty"`
}

// Leases assigns units to the worker.
type Leases struct {
	Leases []Lease `cbor:"1,keyasint"`
}

// Lease names a unit and the generator that must make it.
type Lease struct {
	Unit      string `cbor:"1,keyasint"`
	Generator string `cbor:"2,keyasint"`
}

// Delivery carries one or more finished units of one generator, with at most sample.MaxUnit samples in total.
// Rows is an Arrow IPC stream with a row per sample.
type Delivery struct {
	Worker    string         `cbor:"1,keyasint"`
	Generator Generator      `cbor:"3,keyasint"`
	Rows      []byte         `cbor:"5,keyasint"`
	Units     []FinishedUnit `cbor:"7,keyasint"`
}

// FinishedUnit is one unit of a delivery. Millis is its working time. Bundle is the archive of its samples, or empty if
// that was staged (uploaded separately).
type FinishedUnit struct {
	Unit   string `cbor:"1,keyasint"`
	Millis int64  `cbor:"2,keyasint"`
	Bundle []byte `cbor:"3,keyasint,omitempty"`
	// Loading is the load time charged to the unit, in addition to Millis.
	Loading int64 `cbor:"4,keyasint,omitempty"`
	// Errors lists the failed samples, whose rows have no bytes.
	Errors []SampleError `cbor:"5,keyasint,omitempty"`
	// Direct says that the bundle was uploaded to a Target.
	Direct bool `cbor:"6,keyasint,omitempty"`
	// Meter is the worker's reading after the unit.
	Meter *loop.Meter `cbor:"7,keyasint,omitempty"`
}

// SampleError is the reason why a sample failed.
type SampleError struct {
	Index uint64 `cbor:"1,keyasint"`
	Error string `cbor:"2,keyasint"`
}

// SampleErrors lists the errors of the failed samples.
func SampleErrors(samples []loop.Staged) (errs []SampleError) {
	for i := range samples {
		if s := &samples[i]; s.Error != "" {
			errs = append(errs, SampleError{s.Index, s.Error})
		}
	}
	return errs
}

// UnitStatus is a response, or a failure report, for one unit.
type UnitStatus struct {
	Unit    string        `cbor:"1,keyasint"`
	Problem string        `cbor:"2,keyasint,omitempty"`
	Counts  *SampleCounts `cbor:"3,keyasint,omitempty"`
	// Usage is what the generator reported for a unit that is returned.
	Usage loop.Usage `cbor:"75,keyasint,omitempty"`
}

// SampleCounts counts a committed unit's samples by status; [loop.Standing] defines the statuses.
type SampleCounts struct {
	Fresh         int `cbor:"1,keyasint,omitempty"`
	Duplicate     int `cbor:"2,keyasint,omitempty"`
	Stale         int `cbor:"3,keyasint,omitempty"`
	Closed        int `cbor:"4,keyasint,omitempty"`
	Rejected      int `cbor:"5,keyasint,omitempty"`
	RejectedAtEnd int `cbor:"6,keyasint,omitempty"`
}

// Fault is the reason why the hub closes a connection.
type Fault struct {
	// Final means that the same hello would be rejected again.
	Final   bool   `cbor:"1,keyasint,omitempty"`
	Field   string `cbor:"2,keyasint,omitempty"`
	Problem string `cbor:"3,keyasint"`
	Remedy  string `cbor:"4,keyasint,omitempty"`
}

func (f *Fault) Error() string {
	return (&loop.Error{Field: f.Field, Problem: f.Problem, Remedy: f.Remedy}).Error()
}

// FaultOf converts an error for the peer: either a validation error that the peer must fix, or a local failure.
func FaultOf(err error, final bool) *Fault {
	f := &Fault{Final: final, Problem: Clip(err.Error())}
	if fieldErr, ok := invalid.As(err); ok {
		f.Field = Clip(fieldErr.Field)
		f.Problem = Clip(fieldErr.Problem)
		f.Remedy = Clip(fieldErr.Remedy)
	}
	return f
}

// Clip returns a string as a frame allows it: valid UTF-8, as CBOR requires, and of bounded length.
func Clip(s string) string {
	s = strings.ToValidUTF8(s, "\uFFFD")
	return strings.ToValidUTF8(s[:min(len(s), maxText)], "") // drops a character that the cut splits
}

var (
	encMode = must(cbor.EncOptions{}.EncMode())
	decMode = must(cbor.DecOptions{
		DupMapKey:        cbor.DupMapKeyEnforcedAPF,
		IndefLength:      cbor.IndefLengthForbidden,
		TagsMd:           cbor.TagsForbidden,
		MaxNestedLevels:  8,
		MaxArrayElements: maxLeases,
		MaxMapPairs:      maxLeases, // more than maxGenerators, so that the error for too many names that limit
	}.DecMode())
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// Encode returns the bytes of a frame, with the current version.
func Encode(f Frame) []byte {
	f.Version = Version
	// Nothing in a frame can fail to encode.
	return must(encMode.Marshal(f))
}

// Decode parses one frame, and rejects it unless it has this version and exactly one type. It does not validate
// the contents.
func Decode(b []byte) (Frame, error) {
	var f Frame
	if err := decMode.Unmarshal(b, &f); err != nil { // perhaps a frame of another version
		var other struct {
			Version int `cbor:"0,keyasint"`
		}
		if decMode.Unmarshal(b, &other) != nil || other.Version == 0 || other.Version == Version {
			return Frame{}, invalid.Errorf("", "not a frame: %v", err)
		}
		f.Version = other.Version
	}

	if f.Version != Version {
		return Frame{}, invalid.Errorf("version", "frame of version %d", f.Version).
			WithRemedy("this end speaks version %d: use equal builds", Version)
	}

	present := []bool{
		// From the worker:
		f.Hello != nil, f.Credit != nil, f.Delivery != nil, f.Failed != nil, f.Drain != nil,
		f.GPUs != nil, f.Upload != nil, f.Waiting != nil, f.Meters != nil, f.Disk != nil, f.Time != nil,
		// From the hub:
		f.Welcome != nil, f.Definition != nil, f.Lease != nil, f.Staged != nil, f.Committed != nil,
		f.Again != nil, f.Refused != nil, f.Later != nil, f.Bye != nil, f.Target != nil, f.Error != nil,
	}
	if kinds := lists.Count(present, func(set bool) bool { return set }); kinds != 1 {
		return Frame{}, invalid.Errorf("", "a frame of %d known kinds; it has exactly one", kinds)
	}
	return f, nil
}
