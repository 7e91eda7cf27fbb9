package coordinatortest

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"slices"
	"strings"
	"sync"
	"time"

	"hone/api"
	"hone/coordinator/replica"
	"hone/coordinator/state"
	"hone/loop"
)

// View is a fake view that reads only the catalogue and the lake, so it also serves as an independent oracle for which
// samples are committed.
type View struct {
	Node *replica.Node
	Lake *Lake

	mu sync.Mutex
	// Asked lists the calls of Evidence, and EvidenceOf, if set, computes their results.
	Asked      []loop.EvidenceQuery
	EvidenceOf func(loop.EvidenceQuery) (loop.Evidence, error)
	// Hide omits a sample, to simulate a faulty view.
	Hide func(loop.SampleRow) bool
	// Scanned lists the calls of Fingerprints, and BeforeScan may delay or fail them.
	Scanned    []loop.FingerprintQuery
	BeforeScan func(context.Context, loop.FingerprintQuery) error
	// Tables maps substrings of queries to their results.
	Tables map[string]api.Table
	// QueryTime is how long each query takes.
	QueryTime time.Duration
}

// Set changes the fake under its lock, so it is safe while the coordinator runs.
func (v *View) Set(change func(*View)) {
	v.mu.Lock()
	defer v.mu.Unlock()
	change(v)
}

// await waits until the catalogue has reached a sequence.
func (v *View) await(ctx context.Context, atLeast uint64) error {
	for atLeast > 0 && v.Sequence() < atLeast {
		if _, err := v.Node.Changes(ctx, atLeast-1, 1); err != nil {
			return err
		}
	}
	return nil
}

// Sequence returns the catalogue's last sequence.
func (v *View) Sequence() uint64 {
	if changes := v.Changes(); len(changes) > 0 {
		return changes[len(changes)-1].Sequence
	}
	return 0
}

// Changes returns the whole catalogue.
func (v *View) Changes() []loop.Change {
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	changes, _ := v.Node.Changes(ended, 0, 1<<30) // the cancelled context prevents waiting on an empty catalogue
	return changes
}

// Rows returns all sample rows in the catalogue that are not void.
func (v *View) Rows() []loop.SampleRow {
	changes := v.Changes()

	// A void row is a revoked one. void has them by the sequence of their part, and by position.
	void := map[uint64]map[uint32]bool{}
	markVoid := func(reference uint64, rows []uint32) {
		if void[reference] == nil {
			void[reference] = map[uint32]bool{}
		}
		for _, row := range rows {
			void[reference][row] = true
		}
	}

	for _, c := range changes {
		if part := PartOf(&c); part != nil {
			markVoid(c.Sequence, part.Void)
		}
		if c.Void != nil {
			markVoid(c.Void.Reference, c.Void.Rows)
		}
	}

	v.Lake.Mu.Lock()
	defer v.Lake.Mu.Unlock()

	var rows []loop.SampleRow
	for _, c := range changes {
		part := PartOf(&c)
		if part == nil || part.Kind != loop.SampleParts {
			continue
		}
		for i, row := range v.Lake.Samples[part.Object.Key] {
			if !void[c.Sequence][uint32(i)] {
				rows = append(rows, row)
			}
		}
	}
	return rows
}

// Evidence returns the result of EvidenceOf, or empty evidence if that is nil.
func (v *View) Evidence(ctx context.Context, q loop.EvidenceQuery) (loop.Evidence, uint64, error) {
	v.mu.Lock()
	v.Asked = append(v.Asked, q)
	evidenceOf := v.EvidenceOf
	v.mu.Unlock()

	if err := v.await(ctx, q.AtLeast); err != nil {
		return loop.Evidence{}, 0, err
	}
	if evidenceOf == nil {
		return loop.Evidence{}, v.Sequence(), nil
	}
	e, err := evidenceOf(q)
	return e, v.Sequence(), err
}

// Committed yields the samples of a selection in their order.
func (v *View) Committed(ctx context.Context, s loop.Selection, _ ...uint64) iter.Seq2[loop.CommittedSample, error] {
	return func(yield func(loop.CommittedSample, error) bool) {
		if err := v.await(ctx, s.AtLeast); err != nil {
			yield(loop.CommittedSample{}, err)
			return
		}

		v.mu.Lock()
		hide := v.Hide
		v.mu.Unlock()

		rows := v.Rows()
		slices.SortFunc(rows, func(a, b loop.SampleRow) int {
			return cmp.Or(cmp.Compare(a.Name.Round, b.Name.Round), cmp.Compare(a.Name.Component, b.Name.Component),
				cmp.Compare(a.Name.Index, b.Name.Index))
		})

		for _, row := range rows {
			n := row.Name
			inRounds := s.FirstRound <= n.Round && n.Round <= s.LastRound
			if row.Campaign != s.Campaign || n.Domain != s.Domain || !inRounds {
				continue
			}
			if hide != nil && hide(row) {
				continue
			}

			sample := loop.CommittedSample{
				Row:     loop.ManifestRow{Name: n, Digest: row.Digest, Weight: row.Weight, Split: n.Domain.String()},
				Address: row.Address,
			}
			if !yield(sample, nil) {
				return
			}
		}
	}
}

// Locate finds committed samples by their digests.
func (v *View) Locate(_ context.Context, digests []loop.Digest) (map[loop.Digest]loop.Address, error) {
	at := map[loop.Digest]loop.Address{}
	for _, row := range v.Rows() {
		if slices.Contains(digests, row.Digest) {
			at[row.Digest] = row.Address
		}
	}
	return at, nil
}

// SamplesByDigest finds the rows of committed samples.
func (v *View) SamplesByDigest(
	ctx context.Context, digests []loop.Digest, atLeast uint64,
) ([]loop.KeptSample, error) {
	return v.samplesThat(ctx, atLeast, func(r *loop.SampleRow) bool { return slices.Contains(digests, r.Digest) })
}

// SamplesOfWorker finds those committed samples of a unit that a worker has delivered.
func (v *View) SamplesOfWorker(ctx context.Context, worker string, u loop.Unit, atLeast uint64) ([]loop.KeptSample, error) {
	return v.samplesThat(ctx, atLeast, func(r *loop.SampleRow) bool {
		offset := r.Name.Index - u.First
		isInUnit := r.Campaign == u.Campaign && offset < uint64(u.Count) && r.Name == u.Name(int(offset))
		return isInUnit && r.Worker == worker
	})
}

func (v *View) samplesThat(
	ctx context.Context, atLeast uint64, matches func(*loop.SampleRow) bool,
) (kept []loop.KeptSample, err error) {
	if err := v.await(ctx, atLeast); err != nil {
		return nil, err
	}

	v.eachRow(func(r *loop.SampleRow, reference uint64, row uint32, _ uint64) {
		if matches(r) {
			kept = append(kept, loop.KeptSample{
				Digest:    r.Digest,
				Campaign:  r.Campaign,
				Name:      r.Name,
				Reference: reference,
				Row:       row,
				Imported:  r.Example != "",
			})
		}
	})
	return kept, nil
}

// eachRow visits the committed samples, with their positions and the sequences that first added them.
func (v *View) eachRow(visit func(r *loop.SampleRow, reference uint64, row uint32, added uint64)) {
	// Rows leaves out the void rows, but has no positions. So collect its names, and find them in the parts again.
	counted := map[string]bool{}
	for _, row := range v.Rows() {
		counted[row.Campaign+row.Name.Key()] = true
	}

	changes := v.Changes()
	v.Lake.Mu.Lock()
	defer v.Lake.Mu.Unlock()

	for _, c := range changes {
		if part := PartOf(&c); part != nil && part.Kind == loop.SampleParts {
			for i, r := range v.Lake.Samples[part.Object.Key] {
				if counted[r.Campaign+r.Name.Key()] && !slices.Contains(part.Void, uint32(i)) {
					visit(&r, c.Sequence, uint32(i), v.Lake.firstAdded(part.Object.Key, i, c.Sequence))
				}
			}
		}
	}
}

// SamplesByName finds the rows of a campaign's committed samples.
func (v *View) SamplesByName(
	ctx context.Context, _, campaign string, names []loop.Name, atLeast uint64,
) (map[loop.Name]loop.KeptSample, error) {
	if err := v.await(ctx, atLeast); err != nil {
		return nil, err
	}

	rows := map[loop.Name]loop.KeptSample{}
	v.eachRow(func(r *loop.SampleRow, reference uint64, row uint32, _ uint64) {
		if r.Campaign == campaign && slices.Contains(names, r.Name) {
			rows[r.Name] = loop.KeptSample{
				Digest:    r.Digest,
				Campaign:  campaign,
				Name:      r.Name,
				Reference: reference,
				Row:       row,
				Worker:    r.Worker,
			}
		}
	})
	return rows, nil
}

// Fingerprints yields the fingerprints of a query in its order.
func (v *View) Fingerprints(ctx context.Context, q loop.FingerprintQuery) iter.Seq2[loop.Fingerprinted, error] {
	return func(yield func(loop.Fingerprinted, error) bool) {
		v.mu.Lock()
		v.Scanned = append(v.Scanned, q)
		hook := v.BeforeScan
		v.mu.Unlock()

		err := v.await(ctx, q.AtLeast)
		if err == nil && hook != nil {
			err = hook(ctx, q)
		}
		if err != nil {
			yield(loop.Fingerprinted{}, err)
			return
		}

		var all []loop.Fingerprinted
		v.eachRow(func(r *loop.SampleRow, _ uint64, _ uint32, added uint64) {
			if r.Campaign == q.Campaign && r.Fingerprint != nil && q.After < added && added <= q.Through {
				all = append(all, loop.Fingerprinted{Name: r.Name, Fingerprint: r.Fingerprint})
			}
		})

		slices.SortFunc(all, func(x, y loop.Fingerprinted) int {
			a := x.Name
			b := y.Name
			// The domains are in descending order, which puts evaluation before training (C28).
			return cmp.Or(a.Round-b.Round, int(b.Domain)-int(a.Domain), a.Attempt-b.Attempt,
				a.Component-b.Component, cmp.Compare(a.Index, b.Index))
		})

		for _, sample := range all {
			if !yield(sample, nil) {
				return
			}
		}
	}
}

// ImportedSamples reads the samples of an imported version. Their rows have the dataset in place of a campaign, and the
// version in place of a round.
func (v *View) ImportedSamples(
	ctx context.Context, space, set string, from loop.Place, lastRound, limit int, atLeast uint64,
) (latestSpace *loop.Space, samples []loop.ImportedSample, err error) {
	if err := v.await(ctx, atLeast); err != nil {
		return nil, nil, err
	}

	v.Node.View(func(s *state.State) {
		latest, _ := s.Space(space, 0)
		latestSpace = latest.Space
	})

	for _, row := range v.Rows() {
		isReached := row.Name.Round > from.Round || (row.Name.Round == from.Round && row.Name.Index >= from.Index)
		if row.Campaign == set && isReached && row.Name.Round <= lastRound && len(samples) < limit {
			samples = append(samples, loop.ImportedSample{
				Round:    row.Name.Round,
				Index:    row.Name.Index,
				Digest:   row.Digest,
				Example:  row.Example,
				Scenario: row.Scenario,
			})
		}
	}
	return latestSpace, samples, nil
}

// Query stands in for analysts' SQL. It answers "select 1", rejects "selec" as a syntax error, and looks any other
// query up in Tables. Without a match it fails with an internal error.
func (v *View) Query(ctx context.Context, query string, atLeast uint64) (api.Table, error) {
	var duration time.Duration
	v.Set(func(v *View) { duration = v.QueryTime })
	if duration > 0 {
		select {
		case <-time.After(duration):
		case <-ctx.Done():
			return api.Table{}, ctx.Err()
		}
	}

	switch query {
	case "select 1":
		return api.Table{Columns: []string{"1"}, Rows: [][]any{{1}}, Sequence: max(atLeast, v.Sequence())}, nil
	case "selec":
		return api.Table{}, &loop.Error{Field: "query", Problem: "syntax error at selec"}
	}

	v.mu.Lock()
	defer v.mu.Unlock()

	for substring, table := range v.Tables {
		if strings.Contains(query, substring) {
			return table, nil
		}
	}
	return api.Table{}, errors.New("the analysts' instance is on fire")
}
