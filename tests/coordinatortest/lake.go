package coordinatortest

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"hone/api"
	"hone/internal/partrow"
	"hone/loop"
	"hone/loop/sample"
)

// Lake is an in-memory fake with only the methods that a coordinator needs. Like a real lake, it survives node
// restarts.
type Lake struct {
	// Mu guards the maps, which are by object key. Bytes has every object. A part's bytes are only a placeholder: its
	// rows are in Samples or Verdicts.
	Mu       sync.Mutex
	Bytes    map[string][]byte
	Samples  map[string][]loop.SampleRow
	Verdicts map[string][]loop.VerdictRow
	// added has, for each row of a merged part of samples, the sequence that first added it.
	added map[string][]uint64
	// Addressed holds the contents of address objects.
	Addressed map[string][]loop.Address
	staged    map[string][]byte    // workers' uploads, by worker/unit/name
	stagedAt  map[string]time.Time // by worker/unit
	// fail is called before every write of a part, manifest or evidence object.
	fail func(kind string) error
	// After is called after an object is stored, and Listing before a part's packs are listed. Both run without the
	// lock, so they may use the lake.
	After   func(kind string)
	Listing func()
	// Merging is called before parts are merged.
	Merging func()
	// Deletes, if set, intercepts deletions.
	Deletes func(key string)
}

// NewLake returns an empty lake.
func NewLake() *Lake {
	return &Lake{
		Bytes:     map[string][]byte{},
		Samples:   map[string][]loop.SampleRow{},
		added:     map[string][]uint64{},
		Verdicts:  map[string][]loop.VerdictRow{},
		Addressed: map[string][]loop.Address{},
		staged:    map[string][]byte{},
		stagedAt:  map[string]time.Time{},
	}
}

// Put stores content under a key derived from its digest.
func (l *Lake) Put(kind string, epoch uint64, rows int64, content []byte) (o loop.Object, err error) {
	defer func() {
		if l.After != nil && err == nil {
			l.After(kind)
		}
	}()

	l.Mu.Lock()
	defer l.Mu.Unlock()

	if l.fail != nil {
		if err := l.fail(kind); err != nil {
			return loop.Object{}, err
		}
	}

	digest := loop.Digest(sha256.Sum256(content))
	digits := hex.EncodeToString(digest[:])
	o = loop.Object{
		Key:    fmt.Sprintf("%s/%d/%s/%s.bin", kind, epoch, digits[:2], digits),
		Digest: digest,
		Bytes:  int64(len(content)),
		Rows:   rows,
	}
	l.Bytes[o.Key] = content
	return o, nil
}

// WriteSamples puts a part of samples.
func (l *Lake) WriteSamples(
	_ context.Context, epoch uint64, space *loop.Space, rows []loop.SampleRow,
) (loop.Object, error) {
	content := fmt.Appendf(nil, "%s@%d %+v", space.Name, space.Version, rows)
	o, err := l.Put("parts", epoch, int64(len(rows)), content)
	l.Mu.Lock()
	defer l.Mu.Unlock()
	if l.Samples[o.Key] == nil {
		l.Samples[o.Key] = rows
	}
	return o, err
}

// WriteOutcomes fails: no test of this lake has epochs to seal.
func (*Lake) WriteOutcomes(context.Context, uint64, *loop.Space, []loop.PostRows) (loop.Object, error) {
	return loop.Object{}, errors.ErrUnsupported
}

// WriteVerdicts puts a part of verdicts.
func (l *Lake) WriteVerdicts(
	_ context.Context, epoch uint64, space *loop.Space, rows []loop.VerdictRow,
) (loop.Object, error) {
	content, err := json.Marshal([]any{space.Name, space.Version, rows})
	if err != nil {
		return loop.Object{}, err
	}
	o, err := l.Put("parts", epoch, int64(len(rows)), content)
	l.Mu.Lock()
	defer l.Mu.Unlock()
	l.Verdicts[o.Key] = rows
	return o, err
}

// PutEvidence puts an evidence object.
func (l *Lake) PutEvidence(_ context.Context, epoch uint64, lines int64, encoded []byte) (loop.Object, error) {
	return l.Put("evidence", epoch, lines, encoded)
}

// WriteManifest stores a manifest and the addresses of its samples.
func (l *Lake) WriteManifest(
	_ context.Context, epoch uint64, name string, rows int64, samples iter.Seq2[loop.ManifestRow, loop.Address],
) (manifest, addresses loop.Object, err error) {
	var lines, addressLines bytes.Buffer
	fmt.Fprintf(&lines, "{\"hone\":\"manifest/1\",\"name\":%q,\"rows\":%d}\n", name, rows)

	n := int64(0)
	var allAddresses []loop.Address
	for row, address := range samples {
		fmt.Fprintf(&lines,
			"{\"round\":%d,\"component\":%d,\"index\":%d,\"attempt\":%d,\"digest\":%q,\"importance_weight\":%g,\"split\":%q}\n",
			row.Name.Round, row.Name.Component, row.Name.Index, row.Name.Attempt, row.Digest, row.Weight, row.Split)
		fmt.Fprintln(&addressLines, address)
		allAddresses = append(allAddresses, address)
		n++
	}

	if n != rows {
		return manifest, addresses, fmt.Errorf("%d samples of %d", n, rows)
	}
	addresses, err = l.Put("manifests", epoch, rows, addressLines.Bytes())
	if err != nil {
		return manifest, addresses, err
	}

	l.Mu.Lock()
	l.Addressed[addresses.Key] = allAddresses
	l.Mu.Unlock()
	manifest, err = l.Put("manifests", epoch, rows, lines.Bytes())
	return manifest, addresses, err
}

// Stage stores a worker's bytes for the gates.
func (l *Lake) Stage(_ context.Context, worker, unitID, name string, r io.Reader) (int64, error) {
	const limit = 1 << 20
	content, err := io.ReadAll(io.LimitReader(r, limit+1))
	if err != nil {
		return 0, err
	}
	if len(content) > limit {
		return 0, &loop.Error{Field: "body", Problem: "more than 1 MiB"}
	}

	l.Mu.Lock()
	defer l.Mu.Unlock()

	if l.fail != nil {
		if err := l.fail("staging"); err != nil {
			return 0, err
		}
	}
	l.staged[worker+"/"+unitID+"/"+name] = content
	l.stagedAt[worker+"/"+unitID] = time.Now()
	return int64(len(content)), nil
}

// Sweep removes a unit's staged files.
func (l *Lake) Sweep(_ context.Context, worker, unitID string) error {
	l.Mu.Lock()
	defer l.Mu.Unlock()
	maps.DeleteFunc(l.staged, func(key string, _ []byte) bool { return strings.HasPrefix(key, worker+"/"+unitID+"/") })
	return nil
}

// OpenStaged opens a staged file.
func (l *Lake) OpenStaged(_ context.Context, worker, unitID, name string) (io.ReadCloser, int64, error) {
	l.Mu.Lock()
	defer l.Mu.Unlock()
	content, ok := l.staged[worker+"/"+unitID+"/"+name]
	if !ok {
		return nil, 0, fs.ErrNotExist
	}
	return io.NopCloser(bytes.NewReader(content)), int64(len(content)), nil
}

// StagedAt returns the time of a unit's last staged write.
func (l *Lake) StagedAt(_ context.Context, worker, unitID string) (time.Time, error) {
	l.Mu.Lock()
	defer l.Mu.Unlock()
	return l.stagedAt[worker+"/"+unitID], nil
}

// Age backdates a unit's staged files.
func (l *Lake) Age(worker, unitID string, by time.Duration) {
	l.Mu.Lock()
	defer l.Mu.Unlock()
	key := worker + "/" + unitID
	l.stagedAt[key] = l.stagedAt[key].Add(-by)
}

// StagedUnits lists the units that a worker has staged.
func (l *Lake) StagedUnits(_ context.Context, worker string) ([]loop.Unit, error) {
	l.Mu.Lock()
	defer l.Mu.Unlock()
	all := map[string]loop.Unit{}
	for key := range l.staged {
		if rest, ok := strings.CutPrefix(key, worker+"/"); ok {
			id, _, _ := strings.Cut(rest, "/")
			all[id], _ = sample.ParseUnit(id)
		}
	}
	return slices.Collect(maps.Values(all)), nil
}

// Retention reports that nothing is kept, like a directory-backed lake.
func (l *Lake) Retention(context.Context) api.BucketRetention { return api.BucketRetention{} }

// StagingWorkers lists the workers that have staged files.
func (l *Lake) StagingWorkers(context.Context) ([]string, error) {
	l.Mu.Lock()
	defer l.Mu.Unlock()
	all := map[string]bool{}
	for key := range l.staged {
		worker, _, _ := strings.Cut(key, "/")
		all[worker] = true
	}
	return slices.Sorted(maps.Keys(all)), nil
}

// IsStaged reports whether a unit's bundle is staged.
func (l *Lake) IsStaged(worker string, u loop.Unit) bool {
	l.Mu.Lock()
	defer l.Mu.Unlock()
	_, ok := l.staged[worker+"/"+u.ID()+"/"+loop.Bundle]
	return ok
}

// OpenObject reads an object.
func (l *Lake) OpenObject(_ context.Context, key string) (io.ReadCloser, int64, error) {
	l.Mu.Lock()
	defer l.Mu.Unlock()
	content, ok := l.Bytes[key]
	if !ok {
		return nil, 0, fs.ErrNotExist
	}
	return io.NopCloser(bytes.NewReader(content)), int64(len(content)), nil
}

// OpenManifest opens a manifest without the rows before first. Unlike the real lake's, its header still counts them.
func (l *Lake) OpenManifest(ctx context.Context, key string, first int64) (io.ReadCloser, error) {
	manifest, _, err := l.OpenObject(ctx, key)
	if err != nil {
		return nil, err
	}
	content, err := io.ReadAll(manifest)
	lines := slices.Delete(bytes.SplitAfter(content, []byte("\n")), 1, 1+int(first))
	return io.NopCloser(bytes.NewReader(bytes.Join(lines, nil))), err
}

// Rows looks up rows of a manifest.
func (l *Lake) Rows(ctx context.Context, key string, names []loop.Name) (rows []loop.ManifestRow, _ error) {
	manifest, _, err := l.OpenObject(ctx, key)
	if err != nil {
		return nil, err
	}

	for row, err := range api.DecodeManifest(manifest) {
		if err != nil {
			return nil, err
		}
		domain, _ := sample.ParseDomain(row.Split)
		name := loop.Name{Domain: domain, Round: row.Round, Component: row.Component, Index: row.Index}
		if slices.Contains(names, name) {
			name.Attempt = row.Attempt
			rows = append(rows, loop.ManifestRow{Name: name, Digest: row.Digest, Weight: row.Weight, Split: row.Split})
		}
	}
	return rows, nil
}

// Addresses reads an address object.
func (l *Lake) Addresses(ctx context.Context, key string) iter.Seq2[loop.Address, error] {
	return l.AddressesFrom(ctx, key, 0)
}

// AddressesFrom is like Addresses, but omits the rows before first.
func (l *Lake) AddressesFrom(_ context.Context, key string, first int64) iter.Seq2[loop.Address, error] {
	l.Mu.Lock()
	defer l.Mu.Unlock()

	at, ok := l.Addressed[key]
	return func(yield func(loop.Address, error) bool) {
		if !ok {
			yield(loop.Address{}, fs.ErrNotExist)
			return
		}
		for _, a := range at[first:] {
			if !yield(a, nil) {
				return
			}
		}
	}
}

// CurrentKey returns its argument, because ReadRange does not follow a pack to its successor.
func (l *Lake) CurrentKey(key string) string { return key }

// ReadRange reads a part of an object.
func (l *Lake) ReadRange(_ context.Context, key string, offset, length int64) ([]byte, error) {
	l.Mu.Lock()
	defer l.Mu.Unlock()
	content, ok := l.Bytes[key]
	if !ok || offset+length > int64(len(content)) {
		return nil, fs.ErrNotExist
	}
	return content[offset : offset+length], nil
}

// Objects lists the objects of a kind that were put up to an epoch.
func (l *Lake) Objects(_ context.Context, kind string, last uint64) iter.Seq2[loop.Object, error] {
	l.Mu.Lock()
	defer l.Mu.Unlock()

	var all []loop.Object
	for _, key := range slices.Sorted(maps.Keys(l.Bytes)) {
		words := strings.Split(key, "/")
		epoch, _ := strconv.ParseUint(words[1], 10, 64) // a key begins with KIND/EPOCH/
		if words[0] == kind && epoch <= last {
			all = append(all, loop.Object{Key: key, Bytes: int64(len(l.Bytes[key]))})
		}
	}

	return func(yield func(loop.Object, error) bool) {
		for _, o := range all {
			if !yield(o, nil) {
				return
			}
		}
	}
}

// Packs lists the packs that a part of samples references.
func (l *Lake) Packs(
	_ context.Context, key string, _ map[string]bool, expired map[string]int,
) (packs []string, err error) {
	if l.Listing != nil {
		l.Listing()
	}

	l.Mu.Lock()
	defer l.Mu.Unlock()

	if _, ok := l.Bytes[key]; !ok {
		return nil, fs.ErrNotExist
	}

	for _, row := range l.Samples[key] {
		if row.Name.Round > expired[row.Campaign] {
			packs = append(packs, row.Address.Key)
		}
	}
	for _, at := range l.Addressed[key] {
		packs = append(packs, at.Key)
	}
	return packs, nil
}

// Bases returns nothing, because this lake stores no deltas.
func (l *Lake) Bases(context.Context, string) ([]string, error) { return nil, nil }

// Merge merges parts of one kind, and returns the new part and the number of parts that it has dealt with. The object
// is zero if no rows are left. It skips outcome parts, which have no real rows in tests, by dealing with one and no
// object.
func (l *Lake) Merge(_ context.Context, epoch uint64, parts []loop.Added) (loop.Object, int, error) {
	if l.Merging != nil {
		l.Merging()
	}

	// Collect the rows that are not void. The merged object's bytes only describe its inputs, to give it a unique key.
	kind := parts[0].Part.Kind
	content := ""
	var samples []loop.SampleRow
	var added []uint64
	var verdicts []loop.VerdictRow
	for _, p := range parts {
		content += fmt.Sprintln(p)
		if kind == loop.OutcomeParts || p.Part.Kind != kind {
			return loop.Object{}, 1, nil
		}

		l.Mu.Lock()
		if l.Bytes[p.Part.Object.Key] == nil {
			l.Mu.Unlock()
			return loop.Object{}, 0, &loop.Damage{Key: p.Part.Object.Key, Err: fs.ErrNotExist}
		}

		for i, row := range l.Samples[p.Part.Object.Key] {
			if !slices.Contains(p.Part.Void, uint32(i)) {
				samples = append(samples, row)
				added = append(added, l.firstAdded(p.Part.Object.Key, i, p.Reference))
			}
		}

		for i, row := range l.Verdicts[p.Part.Object.Key] {
			if !slices.Contains(p.Part.Void, uint32(i)) {
				verdicts = append(verdicts, row)
			}
		}
		l.Mu.Unlock()
	}

	if len(samples)+len(verdicts) == 0 {
		return loop.Object{}, len(parts), nil
	}

	o, err := l.Put("parts", epoch, int64(len(samples)+len(verdicts)), []byte(content))
	l.Mu.Lock()
	defer l.Mu.Unlock()

	if kind == loop.SampleParts {
		l.Samples[o.Key] = samples
		l.added[o.Key] = added
	} else {
		l.Verdicts[o.Key] = verdicts
	}
	return o, len(parts), err
}

// firstAdded returns the sequence that first added a row of a part. Unless the part was merged from others, that is
// reference, the sequence of the part itself. The caller holds Mu.
func (l *Lake) firstAdded(key string, row int, reference uint64) uint64 {
	if added := l.added[key]; added != nil {
		return added[row]
	}
	return reference
}

// PartOf returns the part that a change adds or substitutes for others.
func PartOf(c *loop.Change) *loop.Part {
	if c.Replace != nil {
		return &c.Replace.Part
	}
	return c.Part
}

// Delete removes an object.
func (l *Lake) Delete(_ context.Context, key string) error {
	if l.Deletes != nil {
		l.Deletes(key)
		return nil
	}
	l.Mu.Lock()
	defer l.Mu.Unlock()
	delete(l.Bytes, key)
	return nil
}

// Erase fails: the tests of erasure use a real lake.
func (l *Lake) Erase(context.Context, uint64, string, []loop.Address) (loop.Object, error) {
	return loop.Object{}, errors.ErrUnsupported
}

// UnusedRanges fails, like Erase.
func (l *Lake) UnusedRanges(context.Context, []loop.Part, uint64, bool) (map[string][]loop.Address, error) {
	return nil, errors.ErrUnsupported
}

// ScanPart visits no row.
func (l *Lake) ScanPart(context.Context, *loop.Added, func(partrow.Row)) error { return nil }

// PutRecord stores nothing.
func (l *Lake) PutRecord(context.Context, string, []byte) error { return nil }

// Record returns none.
func (l *Lake) Record(context.Context, string) ([]byte, error) { return nil, nil }

// Records returns none.
func (l *Lake) Records(context.Context, string) (map[string]time.Time, error) { return nil, nil }

// DeleteRecord does nothing.
func (l *Lake) DeleteRecord(context.Context, string) error { return nil }
