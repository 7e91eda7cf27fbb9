package loop

import (
	"hone/loop/evidence"
	"hone/loop/sample"
)

// This file defines the rows that describe samples, and the queries that read them. A pack is a tar of samples' bytes,
// and a part is a Parquet file of rows. Both are objects in the lake. The catalogue is the log that lists the parts, a
// sequence is a position in that log, and a view is a node's SQL tables as of some sequence.

// Object refers to an immutable, content-addressed object in the lake (the object store).
type Object struct {
	// Key is the whole key, e.g. "parts/1/ab/ab12….parquet", in which 1 is the epoch (C16).
	Key    string `json:"key"`
	Digest Digest `json:"digest"`
	Bytes  int64  `json:"bytes"`
	// Rows is the number of rows of a part, of samples in a pack, or of lines in a
	// manifest.
	Rows int64 `json:"rows"`
}

// Address locates a sample's bytes: consecutive tar entries in a pack.
type Address struct {
	Key    string `json:"key"`
	Offset int64  `json:"offset"`
	Length int64  `json:"length"`
}

// MaxListedLabel bounds the labels that SQL has.
const MaxListedLabel = 1 << 10

// SampleRow is one row of a samples part: the metadata of a sample that passed its gates.
type SampleRow struct {
	Campaign  string
	Name      Name
	Seed      uint64
	Scenario  Scenario
	Weight    float64 // importance weight w = π/q: the density in deployment over that in its round; 0 if unknown
	Digest    Digest
	Address   Address
	Worker    string
	Generator string // name@version
	// Gates lists the gates that the sample passed, as NAME@VERSION joined by commas.
	Gates string
	// Millis is the generation time in milliseconds, and Scores are what the gates measured.
	Millis float64
	Scores []Score
	// Fingerprint is what the gate [DuplicatesGate] or [Gating.RejectsCopies] computed; nil without both.
	Fingerprint []byte
	// Judge is the gate machine that judged the sample; empty for the server.
	Judge string
	// Label is a generated sample's label.json, if that is valid and has at most [MaxListedLabel] bytes.
	Label string
	// Content is [ContentDigest] of an imported sample; zero for others.
	Content Digest
	// Example and Origin are set only for an imported sample: its name in the import, and whether it is real.
	Example string
	Origin  evidence.Origin
	// Values holds an imported sample's exact values of numeric factors, which a fraction only approximates,
	// and NaN for other factors. It is nil for a generated sample.
	Values []float64
}

// VerdictRow is one row of a verdicts part: an attempt that a gate rejected.
type VerdictRow struct {
	Campaign  string
	Name      Name
	Worker    string
	Generator string // name@version
	Gate      string
	Reason    string
	Scenario  Scenario
	Scores    []Score
	// Judge is as in [SampleRow].
	Judge string
	// Millis is the attempt's generation time in milliseconds, or 0 if unknown.
	Millis float64
	// Digest, Address and Gates are as in [SampleRow]. They are set only if the bytes are kept for review (C32).
	Digest  Digest
	Address Address
	Gates   string
}

// ManifestRow is one line of a dataset version's manifest (C26).
type ManifestRow struct {
	Name   Name
	Digest Digest
	Weight float64
	// Split is the domain as text.
	Split string
}

// Selection asks a view for the committed samples of a campaign's rounds.
type Selection struct {
	Space    string
	Campaign string
	Domain   sample.Domain
	// FirstRound and LastRound are both included.
	FirstRound, LastRound int
	// AtLeast is the sequence that the view must have reached.
	AtLeast uint64
}

// DuplicatesGate names the built-in gate that fingerprints samples, and rejects duplicates before publishing (C28).
const DuplicatesGate = "duplicates"

// FingerprintQuery asks a view for a campaign's samples that have a fingerprint, and were committed at a sequence in
// (After, Through]. They are ordered by round, split (evaluation first), attempt, component and index (C28).
type FingerprintQuery struct {
	Space, Campaign string
	After, Through  uint64
	// AtLeast is the sequence that the view must have reached.
	AtLeast uint64
}

// Fingerprinted is a committed sample and its [SampleRow.Fingerprint].
type Fingerprinted struct {
	Name        Name
	Fingerprint []byte
	// Digest is [SampleRow.Digest]; zero if it is unknown.
	Digest Digest
}

// ImportedSample is one sample of an imported dataset version.
type ImportedSample struct {
	// Round is the version that stored the sample. Later versions of a dataset of answers may have it too.
	Round    int
	Index    uint64
	Digest   Digest
	Example  string
	Scenario Scenario
	Values   []float64
	// Content is the [ContentDigest]. It is zero if the sample has none, or was imported by a release that
	// did not store it.
	Content Digest
}

// CommittedSample is a committed sample's manifest row and the location of its bytes.
type CommittedSample struct {
	Row     ManifestRow
	Address Address
}

// Score is one number that a gate measured.
type Score struct {
	Name  string  `json:"name"`
	Value float64 `json:"value"`
}

// KeptSample locates the row of a committed sample (C13).
type KeptSample struct {
	Digest   Digest
	Campaign string
	Name     Name
	// Reference is the sequence of the change that added the row's part, and Row is the row's index in that
	// part.
	Reference uint64
	Row       uint32
	// Imported marks an imported sample. Campaign is then the name of the dataset.
	Imported bool
	// Generator, Gates, Worker and Millis are as in [SampleRow].
	Generator, Gates, Worker string
	Millis                   float64
}
