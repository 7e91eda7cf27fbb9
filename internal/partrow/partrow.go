// Package partrow describes a row of a part to the packages that do not read Parquet themselves.
package partrow

// Origin identifies the change that first added a row. Compaction keeps it.
type Origin struct {
	Sequence uint64 `json:"sequence"`
	// At is in Unix microseconds. It distinguishes the changes of histories that have diverged in a restore.
	At int64 `json:"at"`
}

// Row is a live row of a part. It is valid only during the call that receives it.
type Row interface {
	// Position is the row's number in its part, from 0.
	Position() uint32
	Origin() Origin
	// Text returns the value of a column, or "" if it has none.
	Text(column string) string
	// Digest returns a hash of a salt and all the row's values. Compaction does not change it.
	Digest(salt string) [8]byte
}
