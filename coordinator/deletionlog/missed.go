package deletionlog

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"time"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/lists"
)

// Missed is a deletion that the lake records and a state lacks.
type Missed struct {
	Record
	// Path is that of its file in the lake.
	Path string
	// Fingerprints is set if they are all that is known of the deletion. At is then the time of their file.
	Fingerprints []api.Fingerprint
	// Damage says why the file cannot be decoded. The deleted data is then unknown.
	Damage error
}

// earlierReason replaces the reason of an erasure of which only the fingerprints are known.
const earlierReason = "an erasure by a release before 0.7, repeated after a restore"

// FindMissed returns the deletions that a state lacks, oldest first. view gives access to the state.
func FindMissed(ctx context.Context, store Store, view func(func(*state.State))) ([]Missed, error) {
	records, err := store.Records(ctx, recordFolder)
	if err != nil {
		return nil, err
	}
	fingerprints, err := store.Records(ctx, fingerprintFolder)
	if err != nil {
		return nil, err
	}

	// Fingerprints matter only for a deletion without a record.
	for file := range records {
		delete(fingerprints, path.Join(fingerprintFolder, path.Base(file)))
	}
	view(func(s *state.State) {
		applied, _ := s.Deletions()
		for i := range applied {
			delete(records, recordPath(applied[i].ID))
			delete(fingerprints, FingerprintsPath(applied[i].ID))
		}
	})

	var all []Missed
	for _, file := range slices.Concat(lists.SortedKeys(records), lists.SortedKeys(fingerprints)) {
		if path.Ext(file) != ".json" { // such as a file that a backup tool has left
			continue
		}
		content, err := store.Record(ctx, file)
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", file, err)
		}

		missed := decodeRecord(file, content)
		if changed, isFingerprints := fingerprints[file]; isFingerprints {
			missed = decodeFingerprints(file, content, changed)
		}
		view(func(s *state.State) {
			if missed.concerns(s) {
				all = append(all, missed)
			}
		})
	}

	slices.SortStableFunc(all, func(a, b Missed) int { return cmp.Compare(a.At, b.At) })
	return all, nil
}

func decodeRecord(file string, content []byte) Missed {
	m := Missed{Path: file}
	m.Damage = json.Unmarshal(content, &m.Record)
	if m.Damage == nil && recordPath(m.ID) != file {
		m.Damage = errors.New("its ID does not match its name")
	}
	return m
}

func decodeFingerprints(file string, content []byte, changed time.Time) Missed {
	m := Missed{Path: file}
	m.Record = Record{
		ID:     FingerprintsPath(file),
		Kind:   state.DeleteSamples,
		Author: state.SystemAuthor,
		Reason: earlierReason,
		At:     changed.UnixMicro(),
	}
	m.Damage = json.Unmarshal(content, &m.Fingerprints)
	if m.ID != file {
		m.Damage = errors.New("its name is not that of an erasure's file")
	}
	return m
}

// concerns reports whether a state must repeat the deletion. A dataset or campaign that is younger than the record only
// shares its name with the deleted one. Any other deletion is always repeated, so that it is listed.
func (m *Missed) concerns(s *state.State) bool {
	switch {
	case m.Damage != nil:
		return true
	case m.Kind == state.DeleteDataset:
		v, exists := s.Dataset(m.Name, m.Version)
		return exists && v.At <= m.At
	case m.Kind == state.DeleteCampaign:
		c, exists := s.Campaign(m.Name)
		return exists && c.At <= m.At
	}
	return true
}

// Subject returns the name of the deleted resource, as the list of deletions shows it.
func (r *Record) Subject() string {
	if r.Version != 0 {
		return state.DatasetName{Name: r.Name, Version: r.Version}.String()
	}
	return r.Name
}
