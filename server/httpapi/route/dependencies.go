package route

import (
	"context"
	"io"
	"iter"

	"hone/api"
	"hone/coordinator"
	"hone/coordinator/deletionlog"
	"hone/internal/partrow"
	"hone/loop"
)

// This file has the interfaces on which the handlers depend. A parameter named atLeast is a sequence, a position in the
// replicated catalogue: the call waits until the analytics view has applied it.

// Gates is the registry of gates. The stage in package gate implements it.
type Gates interface {
	// CheckGates returns an error if a name is not a known gate.
	CheckGates(names []string) error
	// Members returns the known gates, each with the members that it requires in every sample.
	Members() map[string][]string
}

// ConfigurableGates is an optional extension of [Gates] for gates with parameters.
type ConfigurableGates interface {
	// Parameters returns the declared parameters by gate name.
	Parameters() map[string][]loop.GateParameter
	// Pin validates parameters, and pins the datasets that they name to the versions that resolve finds.
	Pin(ctx context.Context, space *loop.Space, names []string, setups loop.GateSetups,
		resolve func(dataset string, version int) (loop.Reference, error)) (loop.GateSetups, error)
	// CheckReferenceSizes rejects a pinned reference that is too small for a gate that cannot run uncalibrated.
	CheckReferenceSizes(space *loop.Space, names []string, gating *loop.Gating) error
	// Status reports on loading and calibration without waiting. If start is set, gates start to load.
	Status(space *loop.Space, names []string, gating *loop.Gating, start bool) []api.GateStatus
}

// GatePool is implemented by [Gates] that have gate machines, as in package gatepool.
type GatePool interface {
	// Describe lists the gates and the machines, and the slots that the queues want.
	Describe(queues []loop.GateQueue) api.GateList
}

// Descriptions has the descriptions of images that the gates and the tilt have cached. Package description
// implements it.
type Descriptions interface {
	// Export returns the cached description of a sample by a method, or nil.
	Export(digest loop.Digest, method string) []byte
}

// Staging stores the files that workers upload for the gates (C19). Package lake implements it.
type Staging interface {
	Stage(ctx context.Context, worker, unitID, name string, r io.Reader) (int64, error)
	OpenStaged(ctx context.Context, worker, unitID, name string) (io.ReadCloser, int64, error)
}

// Objects reads the objects of the lake.
type Objects interface {
	coordinator.Manifests
	deletionlog.Store
	OpenObject(ctx context.Context, key string) (io.ReadCloser, int64, error)
	ReadRange(ctx context.Context, key string, offset, length int64) ([]byte, error)
	// CurrentKey returns the key of a pack or, if a purge has replaced the pack, of its successor.
	CurrentKey(key string) string
	// Addresses yields the addresses of a manifest's samples, in row order.
	Addresses(ctx context.Context, key string) iter.Seq2[loop.Address, error]
	// AddressesFrom and OpenManifest omit the rows before first.
	AddressesFrom(ctx context.Context, key string, first int64) iter.Seq2[loop.Address, error]
	OpenManifest(ctx context.Context, key string, first int64) (io.ReadCloser, error)
	// ScanPart visits the live rows of a part. A missing or corrupt part is a *loop.Damage.
	ScanPart(ctx context.Context, part *loop.Added, visit func(partrow.Row)) error
}

// Samples looks up the generation times, addresses and scenarios of samples. The view in package analytics
// implements it.
type Samples interface {
	// Evidence waits for q.AtLeast, and returns the evidence and the sequence at which it was read.
	Evidence(ctx context.Context, q loop.EvidenceQuery) (loop.Evidence, uint64, error)
	// Locate returns the addresses of committed samples. It omits unknown digests.
	Locate(ctx context.Context, digests []loop.Digest) (map[loop.Digest]loop.Address, error)
	// SamplesOfWorker returns those committed samples of a unit that a worker has delivered.
	SamplesOfWorker(ctx context.Context, worker string, unit loop.Unit, atLeast uint64) ([]loop.KeptSample, error)
	// SamplesByDigest returns the rows of committed samples, as of sequence atLeast or later.
	SamplesByDigest(ctx context.Context, digests []loop.Digest, atLeast uint64) ([]loop.KeptSample, error)
	// ImportedSamples reads samples of an imported dataset, from a place to a last round, and the space that
	// their level codes refer to.
	ImportedSamples(
		ctx context.Context, space, set string, from loop.Place, lastRound, limit int, atLeast uint64,
	) (*loop.Space, []loop.ImportedSample, error)
}

// Assets stores and finds assets. The lake and the view implement it together.
type Assets interface {
	// PutPack stores a tar file of assets, and PutList the list of an import's assets and their addresses.
	PutPack(ctx context.Context, epoch uint64, rows int64, write func(io.Writer) error) (loop.Object, error)
	PutList(ctx context.Context, epoch uint64, rows int64, write func(io.Writer) error) (loop.Object, error)
	// Assets returns the licences and addresses of the assets with these digests. It omits unknown digests.
	Assets(ctx context.Context, digests []loop.Digest, atLeast uint64) ([]loop.StoredAsset, error)
	// AssetPage returns a page of the catalogue.
	AssetPage(ctx context.Context, q api.ListQuery, atLeast uint64) (api.AssetPage, error)
	// SamplesContaining returns the first limit samples that contain any of the assets, and the number of all.
	SamplesContaining(ctx context.Context, assets []loop.Digest, campaign string, limit int, atLeast uint64) ([]loop.KeptSample, int64, error)
	// Stream runs a user's query in a sandbox, and writes all rows.
	Stream(ctx context.Context, query string, atLeast uint64, format string, to io.Writer) error
}

// Queries runs users' SQL. Package analytics implements it with a sandboxed instance.
type Queries interface {
	// Query runs SQL on data that reflects at least the given sequence.
	Query(ctx context.Context, query string, atLeast uint64) (api.Table, error)
	// Sequence returns the catalogue position that the view has reached.
	Sequence() uint64
}
