package loop

import (
	"fmt"
	"time"

	"hone/internal/invalid"
	"hone/loop/sample"
)

// This file defines the data of manual review, in which a user inspects samples that a gate (an automatic quality
// check) has flagged or rejected. Queries go to a view: a node's SQL tables, as of a position (sequence) in the
// catalogue.
//
// A sample's place is its round, domain, component and index. Each attempt at a place is a new sample, made after a
// gate rejected the previous one. The accepted attempt is committed to the dataset.

// ReviewVerdict is a reviewer's judgement of one sample (C32).
type ReviewVerdict string

// The verdicts. All but ReviewAccept withdraw a committed sample.
const (
	ReviewAccept     ReviewVerdict = "accept"
	ReviewReject     ReviewVerdict = "reject"
	ReviewWrongLabel ReviewVerdict = "wrong_label"
)

// Validate rejects an unknown verdict.
func (v ReviewVerdict) Validate() error {
	if v != ReviewAccept && v != ReviewReject && v != ReviewWrongLabel {
		return invalid.Errorf("verdict", "%q is not a judgement", string(v)).WithRemedy("accept, reject or wrong_label")
	}
	return nil
}

// ParseKey is the inverse of [Name.Key]. It tries each domain, and accepts only a key that formats back to itself.
func ParseKey(key string) (Name, error) {
	var n Name
	var initial rune // the domain's letter, which the comparison below checks
	_, err := fmt.Sscanf(key, "r%d-%c%d-i%d-a%d", &n.Round, &initial, &n.Component, &n.Index, &n.Attempt)
	inRange := min(n.Round-1, n.Component, n.Attempt) >= 0 // rounds count from 1, the others from 0
	if err == nil && inRange {
		for _, domain := range []sample.Domain{sample.Train, sample.Probe, sample.Evaluation} {
			n.Domain = domain
			if n.Key() == key {
				return n, nil
			}
		}
	}
	return Name{}, invalid.Errorf("sample", "%q is not the name of a sample", key).
		WithRemedy("a name such as r3-t2-i17-a0, as hone review lists it")
}

// ReviewQuery asks a view for the rows from which a campaign's review queue is derived. The result is the union of
// what Places, Flags and Rejected select.
type ReviewQuery struct {
	Space, Campaign string
	// AtLeast is the sequence that the view must have reached.
	AtLeast uint64
	// Places selects the committed samples with these names, whatever their attempt.
	Places []Name
	Flags  []ReviewFlag
	// Rejected selects the rejected attempts whose bytes were kept.
	Rejected bool
	// Only is a hint that the caller needs just the rows at Places, and their positions among the samples that each
	// flag selects. A view may then omit:
	//
	//   - the other rejected attempts
	//   - the flags that none of those rows has
	//   - the flagged samples that come after those rows
	Only bool
}

// ReviewFlag selects committed samples that a gate has flagged for review, by giving them the value 1 for the score
// named Score. In each stratum (combination of the levels of By) it takes the first by round, index, split and
// component: an order that depends neither on scores nor on timing.
type ReviewFlag struct {
	// Score is GATE.NAME.
	Score string
	// Gate, unless it is empty, must be an element of [SampleRow.Gates].
	Gate string
	// By names the factors whose levels define the strata.
	By []string
	// PerStratum and Total limit the result. Total removes the last samples of the largest strata.
	PerStratum, Total int
}

// ReviewRow is a committed sample, or a rejected attempt whose bytes were kept.
type ReviewRow struct {
	Name    Name
	Digest  Digest
	Address Address
	Scores  []Score
	// Generator and Gates are as in [SampleRow].
	Generator, Gates string
	// Reference and Row locate the row, as in [KeptSample].
	Reference uint64
	Row       uint32
	// RejectedBy and Reason are the gate's verdict on a rejected attempt.
	RejectedBy, Reason string
	// Flag is the position in ReviewQuery.Flags of the flag that selected the row, or -1. A row appears once for each
	// flag, in that flag's order.
	Flag int
}

// GateStrata describes how a calibrated gate is stratified, and what its calibration lacks (C30).
type GateStrata struct {
	// Label is the gate's element of [SampleRow.Gates].
	Label string
	// By names the factors whose levels define the strata.
	By []string
	// Needed is the number of scores that calibrate a stratum.
	Needed int
	// Missing returns how many more scores the stratum with these levels needs.
	Missing func(levels map[string]string) int
}

// ReviewRecord is a reviewer's verdict, as a row for SQL.
type ReviewRecord struct {
	Campaign  string `json:"campaign"`
	Sample    string `json:"sample"`
	Digest    string `json:"digest"`
	Round     int    `json:"round"`
	Split     string `json:"split"`
	Component int    `json:"component"`
	Index     uint64 `json:"index"`
	Attempt   int    `json:"attempt"`
	Verdict   string `json:"verdict"`
	Author    string `json:"author"`
	Reason    string `json:"reason"`
	// Queues lists why the sample was queued for review; it is empty if the reviewer chose it. RejectedBy is the gate
	// that had rejected it, if any.
	Queues     []string `json:"queues"`
	RejectedBy string   `json:"rejected_by"`
	// Calibrates is set if the sample's scores are passed to the gates for calibration. Overruled is set if the sample
	// has a later review, which counts instead.
	Calibrates bool      `json:"calibrates"`
	Overruled  bool      `json:"overruled"`
	At         time.Time `json:"reviewed_at"`
}
