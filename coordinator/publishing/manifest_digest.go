package publishing

import (
	"context"
	"errors"
	"fmt"
	"time"

	"hone/coordinator/state"
	"hone/loop"
)

// A delta of a large version is published without the digest of its manifest, which would cost a pass over all its rows
// (C26). Whatever shows or uses that digest first calls CompleteDigest.

// defaultDigestRows is the default of Options.DigestRows. Hashing that many takes about 0.1 s.
const defaultDigestRows = 1 << 17

// HashTimePerRow estimates how long computing a manifest's digest takes.
const HashTimePerRow = time.Microsecond

// errDamagedManifest means that a version's manifest or addresses cannot be read from the lake.
var errDamagedManifest = errors.New("damaged manifest")

// CompleteDigest gives v the digest and size of its manifest, if it lacks them. The leader computes them once, even if
// the caller gives up meanwhile, and records them. Another node keeps its result in memory.
func (p *Publisher) CompleteDigest(ctx context.Context, v *state.DatasetVersion) error {
	if !v.AwaitsDigest() {
		return nil
	}
	if termCtx, err := p.options.TermContext(); err == nil {
		ctx = termCtx
	}

	manifest, err, _ := p.hashing.Do(v.Manifest.Key, func() (any, error) { return p.computeDigest(ctx, v) })
	if err != nil {
		return fmt.Errorf("compute the digest of %s@%d: %w", v.Name, v.Version, err)
	}
	v.Manifest = manifest.(loop.Object)
	return nil
}

func (p *Publisher) computeDigest(ctx context.Context, v *state.DatasetVersion) (loop.Object, error) {
	var current state.DatasetVersion
	p.node.View(func(s *state.State) { current, _ = s.Dataset(v.Name, v.Version) })
	if !current.Manifest.Digest.IsZero() {
		return current.Manifest, nil
	}

	if known, ok := p.unrecordedDigests.Load(state.DatasetName{Name: v.Name, Version: v.Version}); ok {
		return p.recordDigest(v, known.(loop.Object)), nil
	}

	manifest, isIntact, err := p.options.Parts.(DeltaWriter).HashManifest(ctx, v.Manifest, v.Addresses.Key)
	if err != nil {
		return manifest, err
	}
	if !isIntact {
		p.damagedManifests.Store(v.Campaign, true)
		return manifest, fmt.Errorf("%w: %w", errDamagedManifest, loop.Conflict("lake",
			"the manifest of %[1]s@%[2]d is missing or damaged; restore the lake's folder manifests, "+
				"or run: hone dataset publish NAME --from %[1]s@%[2]d", v.Name, v.Version))
	}
	return p.recordDigest(v, manifest), nil
}

// recordDigest records a version's hashed manifest in the state or, if it cannot, in memory. It returns the manifest.
func (p *Publisher) recordDigest(v *state.DatasetVersion, manifest loop.Object) loop.Object {
	ctx, err := p.options.TermContext()
	if err == nil {
		command := &state.RecordDigest{Name: v.Name, Version: v.Version, Manifest: manifest}
		_, err = p.node.Propose(ctx, state.Command{RecordDigest: command})
	}
	if err != nil {
		p.unrecordedDigests.Store(state.DatasetName{Name: v.Name, Version: v.Version}, manifest)
	}
	return manifest
}

// AddUnrecordedDigests completes the records of versions whose digests only this node knows.
func (p *Publisher) AddUnrecordedDigests(records []loop.DatasetRecord) {
	for i := range records {
		r := &records[i]
		if r.Manifest != "" {
			continue
		}
		if known, ok := p.unrecordedDigests.Load(state.DatasetName{Name: r.Dataset, Version: r.Version}); ok {
			r.Manifest = known.(loop.Object).Digest.String()
		}
	}
}

// CompleteDigests calls CompleteDigest for each version. It skips damaged ones, so that the others can still be listed.
func (p *Publisher) CompleteDigests(ctx context.Context, versions []*state.DatasetVersion) error {
	for _, v := range versions {
		err := errors.Join(ctx.Err(), p.CompleteDigest(ctx, v))
		if errors.Is(err, errDamagedManifest) {
			p.log.Warn("a dataset version is listed without its digest", "error", err)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// CompleteAllDigests records the digest of every version that lacks one.
func (p *Publisher) CompleteAllDigests(ctx context.Context) error {
	var awaiting []*state.DatasetVersion
	p.node.View(func(s *state.State) { awaiting = s.VersionsAwaitingDigests() })
	return p.CompleteDigests(ctx, awaiting)
}

// defersDigest reports whether a campaign's version, which is stored as a delta, is published without its digest. After
// damage was found, the next version is hashed at once, so that it is written in full if it depends on that damage.
func (p *Publisher) defersDigest(command *state.Publish, copiedRows int64) bool {
	isOfRound := command.Name == command.Campaign || command.Revises != 0
	_, isSuspect := p.damagedManifests.LoadAndDelete(command.Campaign)
	isLarge := copiedRows > p.options.DigestRows
	return isOfRound && isLarge && !isSuspect
}
