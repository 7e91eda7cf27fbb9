package publishing

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"
	"time"

	"hone/api"
	"hone/api/spec/period"
	"hone/coordinator/operations"
	"hone/coordinator/replica"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/loop"
	"hone/loop/evidence"
	"hone/loop/sample"
)

// Bounds of an import.
const (
	// maxImportRows bounds a unit's rows.ndjson, in bytes.
	maxImportRows = 64 << 20
	// maxImportFieldErrors is the maximum number of field errors that a validation error lists.
	maxImportFieldErrors = 20
	// importPartRows is how many rows a part of imported samples has.
	importPartRows = 65_536
)

// ImportResult is the version that has an import's samples.
type ImportResult struct {
	Version state.DatasetVersion
	// Created is false if the version existed. Warning names the erased examples that were left out.
	Created bool
	Warning string
}

// Import atomically creates a dataset version from staged samples. It is idempotent: packs are content-addressed, and
// one log entry commits everything.
//
// The client has uploaded the samples beforehand, in units, as if it were a worker named api.ImportWorker. Each unit
// has the samples' bytes, and a file rows.ndjson that describes them.
func (p *Publisher) Import(
	ctx context.Context, name, privateTo string, body *api.Import, loadErased ErasedExamples,
	progress operations.ProgressFunc,
) (out ImportResult, err error) {
	if err := p.checkRequest(name); err != nil {
		return out, err
	}

	domain, ok := sample.ParseDomain(body.Split)
	if !ok || domain == sample.Probe {
		return out, invalid.Errorf("split", "%q; train and evaluation are allowed", body.Split)
	}

	lifetime, err := period.Parse("expires_in", body.ExpiresIn)
	if err != nil {
		return out, err
	}

	// Imports run one at a time, to bound their memory.
	select {
	case p.importSlot <- struct{}{}:
		defer func() { <-p.importSlot }()
	case <-ctx.Done():
		return out, ctx.Err()
	}

	job := &importJob{
		publisher:  p,
		name:       name,
		privateTo:  privateTo,
		domain:     domain,
		body:       body,
		lifetime:   lifetime,
		loadErased: loadErased,
		progress:   progress,
	}

	const maxRetries = 3
	for retries := 0; ; retries++ {
		out.Version, out.Created, err = job.run(ctx)
		// ErrStale means a concurrent import or a new lake epoch.
		if !errors.Is(err, replica.ErrStale) || retries == maxRetries {
			break
		}
	}

	err = replica.StaleAsConflict(err)

	// Sweep the staged data once the result is final: the import has succeeded, or the request is invalid or conflicts.
	// Keep it after other failures, such as a full disk or a missing unit: the client retries with it, and uploads only
	// the missing units.
	_, rejected := invalid.As(err)
	_, invalidRows := errors.AsType[*api.Problem](err)
	isFinal := err == nil || rejected || invalidRows || errors.Is(err, loop.ErrConflict)
	willRetry := ctx.Err() != nil || job.unitMissing || errors.Is(err, loop.ErrUnavailable)
	if isFinal && !willRetry {
		job.sweep(ctx)
	}
	out.Warning = job.warning()
	return out, err
}

// Imported resolves an evaluation set, NAME@VERSION, to a version of an imported dataset. The version must be a
// positive number in canonical form: not "+1" or "01".
func Imported(n *replica.Node, space, evalSet string) (d state.DatasetVersion, isImported bool, err error) {
	set, versionText, _ := strings.Cut(evalSet, "@")
	version, _ := strconv.Atoi(versionText) // 0 is no version
	var latest state.DatasetVersion
	n.View(func(s *state.State) {
		latest, _ = s.Dataset(set, 0) // version 0 selects the latest
		d, _ = s.Dataset(set, max(version, 0))
	})

	switch {
	case latest.Import == nil:
		return d, false, nil
	case d.Version == 0 || strconv.Itoa(version) != versionText || version < 1:
		err = invalid.Errorf("eval_set", "%q is not a version of the imported dataset %s", evalSet, set).
			WithRemedy("the latest is %s@%d", set, latest.Version)
	case d.Protected():
		err = invalid.Errorf("eval_set", "%s is protected, and outcomes for its records would be visible in SQL",
			evalSet).WithRemedy("evaluate on a dataset that is not protected")
	case d.Import.Space != space:
		err = invalid.Errorf("eval_set", "%s was imported for space %q, not for %q", evalSet, d.Import.Space, space)
	}
	return d, true, err
}

// CheckAccuracy is [state.State.CheckAccuracy] on a node's state. evalSet is any name of an evaluation set.
func CheckAccuracy(n *replica.Node, space, evalSet string, examples []string) (err error) {
	if len(examples) == 0 {
		return nil
	}

	set, versionText, _ := strings.Cut(evalSet, "@")
	version, _ := strconv.Atoi(versionText) // 0 is no version
	n.View(func(s *state.State) {
		if refusal := s.CheckAccuracy(space, set, version, examples); refusal != nil {
			err = refusal.Err
		}
	})
	return err
}

// ImportPacked creates a dataset version from samples whose bytes are in the lake already, in packs of the given epoch
// or in packs that are referenced. The first rows may be samples of the latest version, in the order of their names,
// which the new version then shares. It completes the command with those, the others' parts, and the manifest.
func (p *Publisher) ImportPacked(
	ctx context.Context, command state.Import, epoch uint64, space *loop.Space, rows []loop.SampleRow,
) (version int, err error) {
	var kept []loop.Name
	for i := 0; i < len(rows) && rows[i].Name.Round <= command.ExpectedLatest; i++ {
		kept = append(kept, rows[i].Name)
	}
	command.Kept = state.SelectionOf(kept)

	for part := range slices.Chunk(rows[len(kept):], importPartRows) {
		object, err := p.options.Parts.WriteSamples(ctx, epoch, space, part)
		if err != nil {
			return 0, err
		}
		command.Samples = append(command.Samples, object)
	}

	if err := p.writeImportManifest(ctx, &command, epoch, rows); err != nil {
		return 0, err
	}

	event, err := p.node.Propose(ctx, state.Command{Import: &command})
	if err != nil {
		return 0, err
	}
	return event.(state.Published).Version, nil
}

// writeImportManifest records the manifest and the addresses of the rows in the command. It writes deltas if an earlier
// version has some of the samples (C26).
func (p *Publisher) writeImportManifest(
	ctx context.Context, command *state.Import, epoch uint64, rows []loop.SampleRow,
) error {
	rowsOf := func(selection []state.Selected) iter.Seq2[loop.ManifestRow, loop.Address] {
		return func(yield func(loop.ManifestRow, loop.Address) bool) {
			isSelected := orderedContains(selection)
			for _, row := range rows {
				listed := loop.ManifestRow{Name: row.Name, Digest: row.Digest, Weight: 1, Split: command.Domain.String()}
				if isSelected(&state.Selected{Round: row.Name.Round}, row.Name.Index) && !yield(listed, row.Address) {
					return
				}
			}
		}
	}

	snapshot, err := p.node.Snapshot()
	if err != nil {
		return err
	}
	count := int64(len(rows))
	selection := command.Selection(uint64(count) - state.Count(command.Kept))
	base, baseVersion := snapshot.DeltaBase(&state.Publish{Name: command.Name, Version: command.ExpectedLatest + 1})
	copies, fresh := base.Difference(selection)

	if deltas, ok := p.options.Parts.(DeltaWriter); ok && len(copies) > 0 {
		var stored bool
		command.Manifest, command.Addresses, stored, err = deltas.WriteDelta(ctx, epoch,
			base.Manifest.Key, base.Addresses.Key, command.Name, count, copies, rowsOf(fresh))
		if stored {
			command.Manifest, stored, err = deltas.HashManifest(ctx, command.Manifest, command.Addresses.Key)
		}

		// If the base is missing or damaged, the whole manifest is written below.
		if stored || err != nil {
			command.Base = baseVersion
			return err
		}
	}

	command.Manifest, command.Addresses, err = p.options.Parts.WriteManifest(ctx,
		epoch, command.Name, count, rowsOf(selection))
	return err
}

// importJob is the state of one import.
type importJob struct {
	publisher   *Publisher
	name        string
	privateTo   string // see [state.Import]
	domain      sample.Domain
	body        *api.Import
	lifetime    time.Duration
	space       *loop.Space
	progress    operations.ProgressFunc
	unitMissing bool // a unit is not staged as the request describes it

	loadErased ErasedExamples
	// omitted has the positions of the erased examples in the request, and erasedNames their names.
	omitted     map[uint64]bool
	erasedNames []string

	fieldErrors    []api.Mistake
	unlistedErrors int // field errors beyond the listed ones
}

// run makes two passes over the rows: it validates all of them, then packs their bytes.
func (i *importJob) run(ctx context.Context) (out state.DatasetVersion, created bool, err error) {
	var latest state.DatasetVersion
	var lastNumber int // unlike latest.Version, it counts deleted versions, whose numbers are never used again
	i.publisher.node.View(func(s *state.State) {
		lastNumber = s.LastVersion(i.name)
		space, _ := s.Space(i.body.Space, 0)
		i.space = space.Space
		latest, _ = s.Dataset(i.name, 0)
	})

	switch {
	case i.space == nil:
		return out, false, loop.NotFound("space", "there is no space %q", i.body.Space)
	case latest.Version > 0 && latest.Import == nil:
		return out, false, loop.Conflict("name", "dataset %q belongs to campaign %q; choose another name",
			i.name, latest.Campaign)
	case latest.Import != nil && latest.Import.Space != i.body.Space:
		return out, false, loop.Conflict("space", "dataset %q belongs to space %q; choose another name",
			i.name, latest.Import.Space)
	case latest.Import != nil && latest.Protected() != i.body.Protected:
		return out, false, loop.Conflict("protected",
			"either all versions of dataset %q are protected, or none; choose another name", i.name)
	}

	content, err := i.contentDigest()
	if err != nil {
		return out, false, err
	}

	// A retry after a lost response finds its own version; the staged data is gone by then.
	if latest.Import != nil && latest.Import.Content == content {
		return latest, false, nil
	}
	samples, err := i.validateRows(ctx)
	if err != nil {
		return out, false, err
	}

	// A later erasure closes this epoch, so the command is then stale, and the next attempt sees the erasure.
	epoch := i.publisher.node.Epoch()
	if err := i.findErased(ctx); err != nil {
		return out, false, err
	}

	command := state.Import{
		Name:           i.name,
		ExpectedLatest: lastNumber,
		Space:          i.space.Name,
		Domain:         i.domain,
		Origin:         evidence.Origin(i.body.Origin),
		Content:        content,
		Protected:      i.body.Protected,
		Lifetime:       i.lifetime.Microseconds(),
		PrivateTo:      i.privateTo,
	}
	if err := i.pack(ctx, epoch, int64(samples)-int64(len(i.omitted)), &command); err != nil {
		return out, false, err
	}

	event, err := i.publisher.node.Propose(ctx, state.Command{Import: &command})
	if err != nil {
		return out, false, fmt.Errorf("import %s: %w", i.name, err)
	}

	published := event.(state.Published)
	var version state.DatasetVersion
	i.publisher.node.View(func(s *state.State) { version, _ = s.Dataset(i.name, published.Version) })
	i.publisher.log.Info("imported", "dataset", humanize.Versioned(i.name, version.Version), "samples", version.Samples)
	return version, !published.Duplicate, nil
}

// contentDigest returns a digest of the whole import: the request contains the rows' digests, and the rows those of the
// bytes.
func (i *importJob) contentDigest() (loop.Digest, error) {
	content := *i.body
	content.ExpiresIn = "" // the same files are no new day's, however long they are kept
	encoded, err := json.Marshal(content)
	return sha256.Sum256(append([]byte("hone/import/1"), encoded...)), err
}

// pack packs the staged bytes, writes their rows as parts, and writes the manifest.
func (i *importJob) pack(ctx context.Context, epoch uint64, samples int64, command *state.Import) error {
	var iterErr error
	var rows []loop.SampleRow

	// flush writes the collected rows as a part.
	flush := func() error {
		if len(rows) == 0 || command.Protected { // protected samples have no rows (C31)
			rows = nil
			return nil
		}

		object, err := i.publisher.options.Parts.WriteSamples(ctx, epoch, i.space, rows)
		if err != nil {
			return err
		}
		command.Samples = append(command.Samples, object)
		rows = nil
		return nil
	}

	// WriteManifest drives the work: as it pulls rows, each unit is packed, and full parts are written. An iterator
	// cannot return an error, so iterErr carries it.
	manifestRows := func(yield func(loop.ManifestRow, loop.Address) bool) {
		var first, packed uint64
		for n, unit := range i.body.Units {
			unitRows, err := i.packUnit(ctx, epoch, n, first, packed, command)
			if err != nil {
				iterErr = err
				return
			}

			first += uint64(unit.Samples)
			packed += uint64(len(unitRows))
			i.progress(int64(packed), samples)
			for j := range unitRows {
				row := &unitRows[j]
				listed := loop.ManifestRow{Name: row.Name, Digest: row.Digest, Weight: 1, Split: i.domain.String()}
				if !yield(listed, row.Address) {
					return
				}
			}

			rows = append(rows, unitRows...)
			if len(rows) >= importPartRows {
				iterErr = flush()
				if iterErr != nil {
					return
				}
			}
		}
		iterErr = flush()
	}

	var err error
	command.Manifest, command.Addresses, err = i.publisher.options.Parts.WriteManifest(ctx,
		epoch, i.name, samples, manifestRows)
	if err := cmp.Or(iterErr, err); err != nil {
		return fmt.Errorf("import %s: %w", i.name, err)
	}
	return nil
}

// packUnit packs the n-th unit, whose first sample has the position first in the request. packed counts the samples
// that the version has so far. It adds the packs to the command, and returns the rows of the samples that are not omitted.
func (i *importJob) packUnit(
	ctx context.Context, epoch uint64, n int, first, packed uint64, command *state.Import,
) ([]loop.SampleRow, error) {
	importRows, err := i.readRows(ctx, n, first)
	if err != nil {
		return nil, err
	}

	// The gate stage packs deliveries, so the unit is described as one. Its samples lie back to back in staging.
	d := loop.Delivery{
		Worker:  api.ImportWorker,
		Unit:    api.ImportedUnit(i.name, i.domain, first, len(importRows)),
		Samples: make([]loop.Staged, len(importRows)),
	}

	offset := int64(0)
	for j := range importRows {
		d.Samples[j] = loop.Staged{
			Index:  first + uint64(j),
			Digest: importRows[j].Digest,
			Offset: offset,
			Length: importRows[j].Bytes,
		}
		offset += importRows[j].Bytes
	}

	judged, err := i.publisher.options.Packer.Import(ctx, epoch, d, i.omitted, packed)
	if errors.Is(err, loop.ErrStagingGone) {
		return nil, i.unitMissingError(d.Unit.ID())
	}
	if err != nil {
		return nil, err
	}

	for _, pack := range judged.Packs {
		command.Packs = append(command.Packs, pack.Key)
	}

	// Add what only the request knows. An import's version number takes the place of the round.
	var keptRows []api.ImportRow
	for j, row := range importRows {
		if !i.omitted[first+uint64(j)] {
			keptRows = append(keptRows, row)
		}
	}
	for j := range judged.Samples {
		row := &judged.Samples[j]
		row.Name.Round = command.ExpectedLatest + 1
		row.Example = keptRows[j].Example
		row.Origin = command.Origin
		row.Scenario, _ = api.ReadScenario(i.space, keptRows[j].Scenario) // already validated
		row.Values = i.values(keptRows[j].Scenario)
	}
	return judged.Samples, nil
}

// sweep removes everything that was ever staged for this dataset. If that fails, the next
// import sweeps again.
func (i *importJob) sweep(ctx context.Context) {
	units, err := i.publisher.options.Staging.StagedUnits(ctx, api.ImportWorker)
	for _, u := range units {
		if u.Campaign == i.name {
			err = errors.Join(err, i.publisher.options.Staging.Sweep(ctx, api.ImportWorker, u.ID()))
		}
	}
	if err != nil {
		i.publisher.log.Warn("cannot delete an import's staged data", "dataset", i.name, "error", err)
	}
}
