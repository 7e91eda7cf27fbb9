package leader

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"

	"hone/coordinator/state"
	"hone/dataset/media/quality/fingerprint"
	"hone/loop"
)

// RunStore keeps the index of one campaign's kept samples (C28).
type RunStore interface {
	// Index returns the present index.
	Index() state.DuplicateIndex
	// Read passes the file of a run to read. A missing file is a fingerprint.ErrDamagedRun.
	Read(run state.Run, read func(file io.ReaderAt) error) error
	// Update applies a command, after adding a run of the entries that entries returns, unless there are none. It calls
	// entries again if it must store the run again.
	Update(command state.UpdateIndex, entries func() []fingerprint.Entry) error
}

// MemoryRuns is a RunStore for one term, without a lake. The zero value is empty.
type MemoryRuns struct {
	index state.DuplicateIndex
	files map[string][]byte
}

// Index implements [RunStore].
func (m *MemoryRuns) Index() state.DuplicateIndex { return m.index }

// Read implements [RunStore].
func (m *MemoryRuns) Read(run state.Run, read func(io.ReaderAt) error) error {
	return read(bytes.NewReader(m.files[run.Key]))
}

// Update implements [RunStore].
func (m *MemoryRuns) Update(command state.UpdateIndex, entries func() []fingerprint.Entry) error {
	if m.files == nil {
		m.files = map[string][]byte{}
	}

	if added := entries(); len(added) > 0 {
		var file bytes.Buffer
		if err := fingerprint.WriteRun(&file, added); err != nil {
			return err
		}
		command.Added = &state.Run{Key: fmt.Sprint(command.Updates), Samples: len(added)}
		m.files[command.Added.Key] = file.Bytes()
	}

	for _, run := range command.Removed {
		delete(m.files, run.Key)
	}
	m.index = m.index.Updated(&command)
	return nil
}

// RunIndex searches and changes the runs of a campaign.
type RunIndex struct {
	Campaign string
	Store    RunStore
	// Withdrawn reports whether a sample is no longer committed. Such a sample matches nothing.
	Withdrawn func(loop.Name) bool
}

// read opens a run of an index. If the run is damaged, read discards the index, so that the next pass rebuilds it. That
// fails as stale if the run has only been replaced meanwhile.
func (x *RunIndex) read(index *state.DuplicateIndex, run state.Run, read func(*fingerprint.Run) error) error {
	err := x.Store.Read(run, func(file io.ReaderAt) error {
		opened, err := fingerprint.OpenRun(file)
		if err != nil {
			return err
		}
		return read(opened)
	})
	if errors.Is(err, fingerprint.ErrDamagedRun) {
		return cmp.Or(x.discard(index), fmt.Errorf("%s: %w; the index is rebuilt", run.Key, err))
	}
	return err
}

// discard empties an index.
func (x *RunIndex) discard(index *state.DuplicateIndex) error {
	return x.replace(index, index.Runs, nil, 0)
}

// replace replaces runs of an index by one with those of the entries that are not withdrawn.
//
// The store asks for the entries after it has read the lake's epoch, and an erasure closes that epoch. So a stored run
// never has a sample that was erased before (C35).
func (x *RunIndex) replace(
	index *state.DuplicateIndex, removed []state.Run, entries []fingerprint.Entry, through uint64,
) error {
	command := state.UpdateIndex{Campaign: x.Campaign, Updates: index.Updates, Removed: removed, Through: through}
	return x.Store.Update(command, func() []fingerprint.Entry {
		entries = slices.DeleteFunc(entries, x.isWithdrawn)
		return entries
	})
}

func (x *RunIndex) isWithdrawn(e fingerprint.Entry) bool { return x.Withdrawn(e.Name) }

// appendEntries appends the entries of a run.
func (x *RunIndex) appendEntries(
	entries []fingerprint.Entry, index *state.DuplicateIndex, run state.Run,
) ([]fingerprint.Entry, error) {
	err := x.read(index, run, func(opened *fingerprint.Run) (err error) {
		entries, err = opened.AppendEntries(entries)
		return err
	})
	return entries, err
}

// add stores entries as a new run, and sets the index's Through.
//
// The new run absorbs the smallest runs while each has at most twice its entries, and it stays within
// fingerprint.MaxRun. So a few entries rewrite only a few others, on average; there are at most about 20 runs that
// are less than half full; and a large campaign's full runs are never rewritten.
func (x *RunIndex) add(index *state.DuplicateIndex, entries []fingerprint.Entry, through uint64) (err error) {
	bySize := slices.Clone(index.Runs)
	slices.SortStableFunc(bySize, func(a, b state.Run) int { return a.Samples - b.Samples })

	var absorbed []state.Run
	for _, run := range bySize {
		if run.Samples > 2*len(entries) || len(entries)+run.Samples > fingerprint.MaxRun {
			break
		}
		entries, err = x.appendEntries(entries, index, run)
		if err != nil {
			return err
		}
		absorbed = append(absorbed, run)
	}
	return x.replace(index, absorbed, entries, through)
}

// DropWithdrawn rewrites the runs that have a withdrawn sample, such as an erased one (C35). A concurrent pass may
// absorb a run, and then drops such samples itself.
func (x *RunIndex) DropWithdrawn() (err error) {
	var entries []fingerprint.Entry
	index := x.Store.Index()
	for _, run := range index.Runs {
		if !slices.Contains(index.Runs, run) {
			continue
		}

		entries, err = x.appendEntries(entries[:0], &index, run)
		if errors.Is(err, fingerprint.ErrDamagedRun) { // all runs are discarded
			return nil
		} else if err != nil {
			return err
		}
		if !slices.ContainsFunc(entries, x.isWithdrawn) {
			continue
		}

		if err := x.replace(&index, []state.Run{run}, entries, index.Through); err != nil {
			return err
		}
		index = x.Store.Index()
	}
	return nil
}
