package deletionlog

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"time"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/partrow"
	"hone/loop"
)

// Store holds the records. Package lake implements it.
type Store interface {
	PutRecord(ctx context.Context, path string, content []byte) error
	// Record returns nil if the file is missing.
	Record(ctx context.Context, path string) ([]byte, error)
	// Records returns the paths of a folder's files, each with the time of its last change.
	Records(ctx context.Context, folder string) (map[string]time.Time, error)
	DeleteRecord(ctx context.Context, path string) error
}

// Record is what a restore needs to repeat a deletion.
type Record struct {
	ID      string             `json:"id"`
	Kind    state.DeletionKind `json:"kind"`
	Name    string             `json:"name,omitempty"`
	Version int                `json:"version,omitempty"`
	Author  string             `json:"author,omitempty"`
	Reason  string             `json:"reason"`
	// At is the state's time when the data was looked up, in Unix microseconds.
	At int64 `json:"at"`
	// Digests are those of the erased samples, or of the deleted assets.
	Digests []loop.Digest `json:"digests,omitempty"`
	Rows    []Rows        `json:"rows,omitempty"`
	Labels  []Label       `json:"labels,omitempty"`
	// Incomplete is set if Rows lacks the rows of a part that could not be read.
	Incomplete bool `json:"incomplete,omitempty"`
}

// Rows are deleted rows that one change has added.
type Rows struct {
	Table loop.PartKind `json:"table"`
	Space string        `json:"space"`
	partrow.Origin
	// Digests is the concatenation of the rows' digests, salted with the deletion's ID. It is empty if no row of the
	// change is left.
	Digests []byte `json:"digests,omitempty"`
}

// Label is a deleted example of a space's label requests.
type Label struct {
	Space    string `json:"space"`
	Position int    `json:"position"`
	// RequestedAt is the time of the example's first request. After a restore, another example may get the position.
	RequestedAt int64 `json:"requested_at"`
}

// RecordOf returns the record of a command, without its digests, rows and labels.
func RecordOf(command *state.Delete, at int64) *Record {
	return &Record{
		ID:      command.ID,
		Kind:    command.Kind,
		Name:    command.Name,
		Version: command.Version,
		Author:  command.Author,
		Reason:  command.Reason,
		At:      at,
	}
}

const (
	recordFolder      = "deletions"
	fingerprintFolder = "erasures"
)

func fileName(id string) string { return fmt.Sprintf("%.16x.json", sha256.Sum256([]byte(id))) }

func recordPath(id string) string { return recordFolder + "/" + fileName(id) }

var fingerprintsPattern = regexp.MustCompile(`^` + fingerprintFolder + `/[0-9a-f]{32}\.json$`)

// FingerprintsPath returns where the fingerprints of a deletion are stored. An erasure that was repeated from its
// fingerprints alone has their path as its ID, because the original ID is lost.
func FingerprintsPath(id string) string {
	if fingerprintsPattern.MatchString(id) {
		return id
	}
	return fingerprintFolder + "/" + fileName(id)
}

// Put durably stores a record.
func Put(ctx context.Context, store Store, r *Record) error {
	content, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return store.PutRecord(ctx, recordPath(r.ID), content)
}

// Remove removes the files of a request that has deleted nothing.
func Remove(ctx context.Context, store Store, id string) error {
	return errors.Join(store.DeleteRecord(ctx, FingerprintsPath(id)), store.DeleteRecord(ctx, recordPath(id)))
}

// Fingerprints returns those of the imported examples that a deletion has erased, or nil if the lake has none.
func Fingerprints(ctx context.Context, store Store, id string) ([]api.Fingerprint, error) {
	return readOptional[[]api.Fingerprint](ctx, store, FingerprintsPath(id))
}

// Digests returns [Record].Digests of a deletion, or nil if the lake has no record.
func Digests(ctx context.Context, store Store, id string) ([]loop.Digest, error) {
	record, err := readOptional[Record](ctx, store, recordPath(id))
	return record.Digests, err
}

func readOptional[T any](ctx context.Context, store Store, path string) (value T, _ error) {
	content, err := store.Record(ctx, path)
	if err == nil && content != nil {
		err = json.Unmarshal(content, &value)
	}
	if err != nil {
		return value, fmt.Errorf("read %s in the lake: %w", path, err)
	}
	return value, nil
}
