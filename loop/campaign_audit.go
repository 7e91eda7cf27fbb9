package loop

import (
	"context"
	"fmt"
	"iter"
)

// Audit is the result of a membership-inference audit of a dataset version (C31). The audit measures how well an
// attacker who has the samples can tell the records that the generator was trained on (members) from others. It holds
// only aggregates.
type Audit struct {
	Protected  string  `json:"protected" cbor:"1,keyasint" example:"patients@1" doc:"The records that the generator was trained on"`
	Holdout    string  `json:"holdout" cbor:"2,keyasint" example:"holdout@1" doc:"Records of the same population that it was not trained on"`
	Members    int     `json:"members" cbor:"3,keyasint" doc:"The protected records that were attacked"`
	NonMembers int     `json:"non_members" cbor:"4,keyasint" doc:"The holdout records that were attacked"`
	Samples    uint64  `json:"samples" cbor:"5,keyasint" doc:"The samples that the attacks used. If the version has more, the rate is an underestimate"`
	Attack     string  `json:"attack" cbor:"6,keyasint" enum:"nearest,rim,margin,hole" doc:"The attack with the highest upper limit"`
	TPR        float64 `json:"tpr" cbor:"7,keyasint" doc:"The best attack's true-positive rate at 1% false positives. Guessing gives 0.01"`
	Lower      float64 `json:"lower" cbor:"8,keyasint" doc:"The lower limit of the rate's 95% confidence interval"`
	Upper      float64 `json:"upper" cbor:"9,keyasint" doc:"The upper limit of the rate's 95% confidence interval"`
	Bound      float64 `json:"max_tpr,omitempty" cbor:"10,keyasint,omitempty" doc:"The bound on the upper limit that the campaign required, if any"`
}

// Exceeded reports whether the audit forbids publishing the version: there is a bound, and the upper limit is above it
// or is NaN.
func (a *Audit) Exceeded() bool { return a != nil && a.Bound > 0 && !(a.Upper <= a.Bound) }

// Describe summarises the audit of a version with that many samples. It is empty for a nil audit.
func (a *Audit) Describe(samples uint64) string {
	if a == nil {
		return ""
	}

	text := fmt.Sprintf("%.1f%% true positives at 1%% false positives (95%% CI %.1f%% to %.1f%%",
		100*a.TPR, 100*a.Lower, 100*a.Upper)
	if a.Bound > 0 {
		text += fmt.Sprintf(", max_tpr %.4g%%", 100*a.Bound)
	}

	text += fmt.Sprintf("); attack %s on %d records of %s and %d of %s",
		a.Attack, a.Members, a.Protected, a.NonMembers, a.Holdout)
	if a.Samples < samples {
		text += fmt.Sprintf("; an underestimate, from %d of %d samples", a.Samples, samples)
	}
	return text
}

// Auditing is an audit in progress. Its result does not depend on the order of the samples. It is not safe for
// concurrent use.
type Auditing interface {
	// Limit is the most samples of a version that should be added.
	Limit() uint64
	// Add adds samples, each as [AppendSample] encodes it. After an error the audit must be discarded.
	Add(ctx context.Context, samples iter.Seq2[[]byte, error]) error
	// Result evaluates the samples that were added so far.
	Result() Audit
}
