package coordinator

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"hone/api"
	"hone/coordinator/operations"
	"hone/coordinator/replica"
	"hone/coordinator/state"
	"hone/loop"
)

// Bounds of an import.
const (
	// maxImportRows bounds a unit's rows.ndjson, in bytes.
	maxImportRows = 64 << 20
	// maxImportMistakes is the maximum number of field errors that a validation error lists.
	maxImportMistakes = 20
	// importPartRows is how many rows a part of imported samples has.
	importPartRows = 65_536
)

// Import atomically creates a dataset version from staged samples. It is idempotent: packs are content-addressed, and
// one log entry commits everything. It returns the version, and whether this request created it.
func (c *Coordinator) Import(ctx context.Context, name string, body *api.Import, at operations.At) (out state.DatasetVersion, created bool, err error) {
	t, err := c.leading()
	if err != nil {
		return out, false, err
	}
	if err := t.checkDatasetName(name); err != nil {
		return out, false, err
	}
	domain, ok := loop.ParseDomain(body.Split)
	if !ok || domain == loop.Probe {
		return out, false, &loop.Error{Field: "split", Problem: fmt.Sprintf("%q; train and evaluation are allowed", body.Split)}
	}
	select {
	case c.importing <- struct{}{}:
		defer func() { <-c.importing }()
	case <-ctx.Done():
		return out, false, ctx.Err()
	}
	i := &importing{t: t, name: name, domain: domain, body: body, at: at}
	for tries := 0; ; tries++ {
		out, created, err = i.run(ctx)
		// ErrStale means a concurrent import or a new lake epoch.
		if err == nil || !errors.Is(err, replica.ErrStale) || tries == 3 {
			break
		}
	}
	if errors.Is(err, replica.ErrStale) {
		err = fmt.Errorf("%w: %w", loop.ErrConflict, err)
	}
	// Keep the staged data after other failures, such as a full disk: the client retries with it, and uploads only the
	// missing units.
	_, refused := errors.AsType[*loop.Error](err)
	_, mistaken := errors.AsType[*api.Problem](err)
	if ctx.Err() == nil && !i.lacks && !errors.Is(err, loop.ErrUnavailable) && (err == nil || refused || mistaken || errors.Is(err, loop.ErrConflict)) {
		i.sweep(ctx)
	}
	return out, created, err
}

// Imported resolves an evaluation set to a version of an imported dataset. set is empty if the dataset is not
// imported.
func Imported(n *replica.Node, space, evalSet string) (set string, version int, err error) {
	set, text, _ := strings.Cut(evalSet, "@")
	version, _ = strconv.Atoi(text) // 0 is no version
	var latest, d state.DatasetVersion
	n.View(func(s *state.State) {
		latest, _ = s.Dataset(set, 0)
		d, _ = s.Dataset(set, max(version, 0))
	})
	switch {
	case latest.Import == nil:
		return "", 0, nil
	case d.Version == 0 || strconv.Itoa(version) != text || version < 1:
		err = &loop.Error{Field: "eval_set", Problem: fmt.Sprintf("%q is not a version of the imported dataset %s", evalSet, set),
			Remedy: fmt.Sprintf("the latest is %s@%d", set, latest.Version)}
	case d.Protected():
		err = &loop.Error{Field: "eval_set", Problem: evalSet + " is protected, and outcomes for its records would be visible in SQL", Remedy: "evaluate on a dataset that is not protected"}
	case d.Import.Space != space:
		err = &loop.Error{Field: "eval_set", Problem: fmt.Sprintf("%s was imported for space %q, not for %q", evalSet, d.Import.Space, space)}
	}
	return set, version, err
}

// importing is the state of one import.
type importing struct {
	t      *term
	name   string
	domain loop.Domain
	body   *api.Import
	space  *loop.Space
	at     operations.At
	lacks  bool // a unit is not staged as the request describes it

	mistakes []api.Mistake
	more     int // field errors beyond the listed ones
}

// run makes two passes over the rows: it validates all of them, then packs their bytes.
func (i *importing) run(ctx context.Context) (out state.DatasetVersion, created bool, err error) {
	var latest state.DatasetVersion
	var last int
	i.t.c.node.View(func(s *state.State) {
		last = s.LastVersion(i.name)
		space, _ := s.Space(i.body.Space, 0)
		i.space = space.Space
		latest, _ = s.Dataset(i.name, 0)
	})
	switch {
	case i.space == nil:
		return out, false, loop.NotFound("space", "there is no space %q", i.body.Space)
	case latest.Version > 0 && latest.Import == nil:
		return out, false, loop.Conflict("name", "dataset %q belongs to campaign %q; choose another name", i.name, latest.Campaign)
	case latest.Import != nil && latest.Import.Space != i.body.Space:
		return out, false, loop.Conflict("space", "dataset %q belongs to space %q; choose another name", i.name, latest.Import.Space)
	case latest.Import != nil && latest.Protected() != i.body.Protected:
		return out, false, loop.Conflict("protected", "either all versions of dataset %q are protected, or none; choose another name", i.name)
	}
	content, err := i.content()
	if err != nil {
		return out, false, err
	}
	// A retry after a lost response finds its own version; the staged data is gone by then.
	if latest.Import != nil && latest.Import.Content == content {
		return latest, false, nil
	}
	samples, err := i.judge(ctx)
	if err != nil {
		return out, false, err
	}
	command := state.Import{Name: i.name, ExpectedLatest: last, Space: i.space.Name, Domain: i.domain, Origin: loop.Origin(i.body.Origin), Content: content,
		Protected: i.body.Protected}
	if err := i.pack(ctx, int64(samples), &command); err != nil {
		return out, false, err
	}
	event, err := i.t.c.node.Propose(ctx, state.Command{Import: &command})
	if err != nil {
		return out, false, fmt.Errorf("import %s: %w", i.name, err)
	}
	published := event.(state.Published)
	var version state.DatasetVersion
	i.t.c.node.View(func(s *state.State) { version, _ = s.Dataset(i.name, published.Version) })
	i.t.c.log.Info("imported", "dataset", fmt.Sprintf("%s@%d", i.name, version.Version), "samples", version.Samples)
	return version, !published.Duplicate, nil
}

// content returns a digest of the whole import: the request contains the rows' digests, and the rows those of the
// bytes.
func (i *importing) content() (loop.Digest, error) {
	text, err := json.Marshal(i.body)
	return sha256.Sum256(append([]byte("hone/import/1"), text...)), err
}

// pack packs the staged bytes, writes their rows as parts, and writes the manifest.
func (i *importing) pack(ctx context.Context, samples int64, command *state.Import) error {
	var broken error
	var rows []loop.SampleRow
	epoch := i.t.c.node.Epoch()
	write := func() error {
		if len(rows) == 0 || command.Protected { // protected samples have no rows (C31)
			rows = nil
			return nil
		}
		object, err := i.t.c.o.Parts.WriteSamples(ctx, epoch, i.space, rows)
		if err != nil {
			return err
		}
		command.Samples, rows = append(command.Samples, object), nil
		return nil
	}
	all := func(yield func(loop.ManifestRow, loop.Address) bool) {
		first := uint64(0)
		for n := range i.body.Units {
			unit, err := i.unit(ctx, epoch, n, first, command)
			if err != nil {
				broken = err
				return
			}
			first += uint64(len(unit))
			i.at(int64(first), samples)
			for j := range unit {
				row := &unit[j]
				if !yield(loop.ManifestRow{Name: row.Name, Digest: row.Digest, Weight: 1, Split: i.domain.String()}, row.Address) {
					return
				}
			}
			if rows = append(rows, unit...); len(rows) >= importPartRows {
				if broken = write(); broken != nil {
					return
				}
			}
		}
		broken = write()
	}
	var err error
	command.Manifest, command.Addresses, err = i.t.c.o.Parts.WriteManifest(ctx, epoch, i.name, samples, all)
	if broken != nil {
		err = broken
	}
	if err != nil {
		return fmt.Errorf("import %s: %w", i.name, err)
	}
	return nil
}

// unit packs one unit and returns its rows.
func (i *importing) unit(ctx context.Context, epoch uint64, n int, first uint64, command *state.Import) ([]loop.SampleRow, error) {
	described, err := i.rows(ctx, n, first)
	if err != nil {
		return nil, err
	}
	d := loop.Delivery{Worker: api.ImportWorker, Unit: api.ImportedUnit(i.name, i.domain, first, len(described)), Samples: make([]loop.Staged, len(described))}
	at := int64(0)
	for j := range described {
		d.Samples[j] = loop.Staged{Index: first + uint64(j), Digest: described[j].Digest, Offset: at, Length: described[j].Bytes}
		at += described[j].Bytes
	}
	judged, err := i.t.c.o.Gates.Import(ctx, epoch, d)
	if errors.Is(err, loop.ErrStagingGone) {
		return nil, i.gone(d.Unit.ID())
	}
	if err != nil {
		return nil, err
	}
	for _, p := range judged.Packs {
		command.Packs = append(command.Packs, p.Key)
	}
	for j := range judged.Samples {
		row := &judged.Samples[j]
		row.Name.Round = command.ExpectedLatest + 1
		row.Example, row.Origin = described[j].Example, command.Origin
		row.Scenario, _ = api.ReadScenario(i.space, described[j].Scenario) // already validated
		row.Values = i.values(described[j].Scenario)
	}
	return judged.Samples, nil
}

// sweep removes everything that was ever staged for this dataset. If that fails, the next
// import sweeps again.
func (i *importing) sweep(ctx context.Context) {
	units, err := i.t.c.o.Staging.StagedUnits(ctx, api.ImportWorker)
	for _, u := range units {
		if u.Campaign == i.name {
			err = errors.Join(err, i.t.c.o.Staging.Sweep(ctx, api.ImportWorker, u.ID()))
		}
	}
	if err != nil {
		i.t.c.log.Warn("cannot delete an import's staged data", "dataset", i.name, "error", err)
	}
}
