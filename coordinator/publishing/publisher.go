package publishing

import (
	"cmp"
	"context"
	"io"
	"iter"
	"log/slog"
	"sync"

	"golang.org/x/sync/singleflight"

	"hone/coordinator/replica"
	"hone/coordinator/state"
	"hone/internal/invalid"
	"hone/loop"
	"hone/loop/sample"
)

// Writer writes the objects of a version, which must be durable before they are proposed (C17). Package lake implements it.
type Writer interface {
	WriteSamples(ctx context.Context, epoch uint64, space *loop.Space, rows []loop.SampleRow) (loop.Object, error)
	// WriteManifest writes a manifest and the address object beside it (C26).
	WriteManifest(ctx context.Context, epoch uint64, name string, rows int64, samples iter.Seq2[loop.ManifestRow, loop.Address]) (manifest, addresses loop.Object, err error)
}

// DeltaWriter is an optional extension of [Writer]. Package lake implements it.
type DeltaWriter interface {
	// WriteDelta is like WriteManifest, but copies rows from the two objects with the given keys; samples yields only
	// the other rows. It stores nothing if those objects cannot be opened. The manifest has no digest or size.
	WriteDelta(ctx context.Context, epoch uint64, baseManifest, baseAddresses, name string, rows int64, copies []state.Copied, samples iter.Seq2[loop.ManifestRow, loop.Address]) (manifest, addresses loop.Object, stored bool, err error)
	// HashManifest returns the manifest with its digest and size, unless it or the address object is damaged.
	HashManifest(ctx context.Context, manifest loop.Object, addresses string) (_ loop.Object, isIntact bool, _ error)
}

// Staging holds the bytes that an importer has uploaded. Package lake implements it.
type Staging interface {
	OpenStaged(ctx context.Context, worker, unitID, name string) (io.ReadCloser, int64, error)
	Sweep(ctx context.Context, worker, unitID string) error
	StagedUnits(ctx context.Context, worker string) ([]loop.Unit, error)
}

// Packer turns staged bytes into packs. Package gate's Stage implements it.
type Packer interface {
	// Import rehashes and packs staged samples that Hone did not generate. It leaves out the omitted indices, and numbers
	// the other samples from first.
	Import(ctx context.Context, epoch uint64, d loop.Delivery, omitted map[uint64]bool, first uint64) (loop.Judged, error)
}

// View reads the rows of committed samples. Package analytics implements it.
type View interface {
	// Committed yields samples in the order of (round, component, index).
	// If indices are given, it may omit the samples with other indices.
	Committed(ctx context.Context, s loop.Selection, indices ...uint64) iter.Seq2[loop.CommittedSample, error]
}

// Options configure a publisher.
type Options struct {
	Node    *replica.Node
	Parts   Writer
	Staging Staging
	Packer  Packer
	View    View
	Logger  *slog.Logger
	// TermContext returns a context that ends with the node's term of leadership, or an error on a follower.
	TermContext func() (context.Context, error)
	// DigestRows is the largest number of copied rows with which a campaign's version gets the digest of its manifest
	// when it is published, and not on request (C26). Default 131,072.
	DigestRows int64
}

// Publisher builds dataset versions. Its methods may be called concurrently.
type Publisher struct {
	options Options
	node    *replica.Node
	log     *slog.Logger

	// importSlot is a semaphore that allows one import at a time. This bounds memory, and versions are sequential
	// anyway.
	importSlot chan struct{}
	// hashing computes the digests of manifests, by key. damagedManifests has the campaigns for which that has failed.
	hashing          singleflight.Group
	damagedManifests sync.Map
	// unrecordedDigests has the manifests that this node has hashed while it could not record that, by state.DatasetName.
	unrecordedDigests sync.Map
}

// New returns a publisher, which starts nothing.
func New(o Options) *Publisher {
	o.DigestRows = cmp.Or(o.DigestRows, defaultDigestRows)
	return &Publisher{options: o, node: o.Node, log: o.Logger, importSlot: make(chan struct{}, 1)}
}

// PauseImports keeps imports from starting until resume is called. It fails if one is running.
func (p *Publisher) PauseImports() (resume func(), ok bool) {
	select {
	case p.importSlot <- struct{}{}:
		return func() { <-p.importSlot }, true
	default:
		return nil, false
	}
}

// checkRequest rejects a request to a follower, an invalid name, and a name that is reserved for a campaign's rounds.
func (p *Publisher) checkRequest(name string) (err error) {
	if _, err := p.options.TermContext(); err != nil {
		return err
	}
	if !sample.ValidName(name) {
		return invalid.NotAName("name", name).
			WithRemedy(invalid.NameRule)
	}

	p.node.View(func(s *state.State) {
		if campaign := s.CampaignPublishing(name); campaign != "" {
			err = loop.Conflict("name", "%q is reserved for the rounds of campaign %q; choose another name",
				name, campaign)
		}
	})
	return err
}
