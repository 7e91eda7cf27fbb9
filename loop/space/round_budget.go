package space

import (
	"cmp"
	"math"
	"slices"

	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop/sample"
)

// Budget specifies the samples that one round may generate, and the inputs of its decision that no policy has.
//
// Three things are called pins:
//
//	Budget.Pins            manual overrides of slices in the training mixture (see Override), as are Bans
//	Factor.Pin             fixes a factor at one level in every generated sample; Hold does so for training only
//	EvaluationPlan.Pinned  slices that get evaluation samples in every round
type Budget struct {
	Campaign string `json:"campaign"`
	// Number of the round, from 1.
	Number int `json:"number"`
	// Train is the number of training samples.
	Train      uint64         `json:"train"`
	Evaluation EvaluationPlan `json:"evaluation"`
	// Day is the date of the decision, in days since 1970 UTC, which determines whether a policy's pins and
	// bans have expired. 0 means that the date is unknown; nothing expires then.
	Day int `json:"day,omitempty"`
	// QuotaBy is the factor by whose levels training components are split.
	QuotaBy string `json:"quota_by,omitempty"`
	// Hold fixes factors at one level each in the training components, as if the space pinned them.
	Hold Slice `json:"hold,omitempty"`
	// Make lists the training samples explicitly. Such a round needs no policy or evidence, and ignores
	// Train.
	Make []Request `json:"make,omitempty"`
	// Submitted lists the scenarios that a job chose, under a policy with the strategy submitted.
	Submitted []SubmittedScenario `json:"submitted,omitempty"`
	// Pins and Bans are manual overrides for this round only. They take precedence over the policy's.
	Pins []Override `json:"pins,omitempty"`
	Bans []Override `json:"bans,omitempty"`
	// Observed, if set, makes the round's target follow these observations instead of the space's declared shares.
	Observed *RecentObservations `json:"observed,omitempty"`
	// Photographs records the recent photographs of a campaign that follows them. It changes only the round's notes.
	Photographs []RecentPhotographs `json:"photographs,omitempty"`
	// Releases records the comparisons of the generator's versions. It changes only the round's notes, because the
	// evidence already lacks the outcomes that they exclude.
	Releases []Release `json:"releases,omitempty"`

	// Revision is the [CurrentRevision] of the release that decided the round. Decide does not read it.
	Revision int `json:"revision,omitempty"`
	// Forget makes the tilt discount its earlier steps, so that it can follow a changing deployment.
	Forget bool `json:"forget,omitempty"`
	// TiltsByLikeness marks, with Forget, a campaign that photographs steer. Its tilt stays as it is in a round without
	// a comparison with them, and never fades without a step.
	TiltsByLikeness bool `json:"tilts_by_likeness,omitempty"`
	// AfterSearch marks the first round after a search. The training set starts anew, and so does its coverage.
	AfterSearch bool `json:"after_search,omitempty"`
	// Deficits has, for each level of QuotaBy, the samples that earlier rounds were due to give it but did not; a
	// surplus is negative. The round compensates for them. If it is empty, each component is rounded by itself.
	Deficits []float64 `json:"deficits,omitempty"`
	// TargetQuotas exempts QuotaBy from the floor of strategy hone, so that its levels have their target shares.
	TargetQuotas bool `json:"target_quotas,omitempty"`
	// StatedShares keeps the levels of QuotaBy at their target shares, so that boosts steer only within each level.
	StatedShares bool `json:"stated_shares,omitempty"`
	// KroneckerStart is 1 plus the training scenarios of all earlier rounds, or 0 in a campaign that draws each factor
	// separately: see Component.KroneckerStart.
	KroneckerStart uint64 `json:"kronecker_start,omitempty"`
	// EvenAssets draws assets without replacement. All rounds of a campaign should have the same value.
	EvenAssets bool `json:"even_assets,omitempty"`
	// Block is the campaign's block size, or -1 if the round chooses one. Any value but 0 also makes the tilt allow for
	// the correlation of samples that share a block or a sticky value.
	Block int `json:"block,omitempty"`

	// The remaining fields selected rules of earlier releases, and are stored with their rounds. Decide ignores them.

	Accumulate     bool `json:"accumulate,omitempty"`
	WholeBins      bool `json:"whole_bins,omitempty"`
	CodedNotes     bool `json:"coded_notes,omitempty"`
	KeepZeroShares bool `json:"keep_zero_shares,omitempty"`
	FollowFailures bool `json:"follow_failures,omitempty"`
	ProtectLabels  bool `json:"protect_labels,omitempty"`
}

// CurrentRevision numbers the decision procedure. Raise it with any change that gives another round for the same inputs,
// so that a replay can tell an earlier release's round from a fault (I4).
const CurrentRevision = 6

// EvaluationPlan gives the number of evaluation samples per round for each source.
type EvaluationPlan struct {
	Target  uint64 `json:"target,omitempty" ref:"count" doc:"Samples per round from the target distribution."`
	Mixture uint64 `json:"mixture,omitempty" ref:"count" doc:"Samples per round from the round's own mixture."`
	// Probe is the number of samples drawn from slices suspected of failing, to confirm the suspicion. If no
	// slice is suspected they are drawn from the target, so that the plan's total is always exact.
	Probe  uint64   `json:"probe,omitempty" ref:"count" doc:"Samples per round from slices suspected of failing, to confirm the suspicion; from the target if there are none."`
	Pinned []Pinned `json:"pinned,omitempty" doc:"Samples per round from slices named here."`
}

// Samples returns the number of samples that the plan requests in each round.
func (e *EvaluationPlan) Samples() uint64 {
	return e.Target + e.Mixture + e.Probe + lists.SumOf(e.Pinned, func(p Pinned) uint64 { return p.Count })
}

// ValidateEvaluationPlan rejects counts that exceed a component's maximum quota, and pinned slices that cannot be drawn
// from the target.
func ValidateEvaluationPlan(e *EvaluationPlan, s *Space) error {
	for _, c := range []struct {
		field string
		count uint64
	}{
		{"evaluation.target", e.Target},
		{"evaluation.mixture", e.Mixture},
		{"evaluation.probe", e.Probe},
	} {
		if c.count >= sample.MaxQuota {
			return invalid.TooMany(c.field, c.count, "samples", sample.MaxQuota-1)
		}
	}

	// If no slice is suspected, the target component also takes the probe samples.
	if e.Target+e.Probe >= sample.MaxQuota {
		return invalid.Errorf("evaluation.probe",
			"%d samples in addition to %d of the target; at most %d are allowed together",
			e.Probe, e.Target, sample.MaxQuota-1)
	}

	if len(e.Pinned) == 0 {
		return nil
	}

	x := NewFeasibility(s)
	target := TargetMarginals(s)
	for i, p := range e.Pinned {
		field := invalid.Index("evaluation.pinned", i)
		if err := s.ValidateSlice(field+".slice", p.Slice); err != nil {
			return err
		}
		if p.Count == 0 || p.Count >= sample.MaxQuota {
			return invalid.Errorf(field+".count", "%d samples of %s; 1 to %d are allowed",
				p.Count, s.Describe(p.Slice), sample.MaxQuota-1)
		}

		err := x.validateInTarget(target, field+".slice", p.Slice, "pin a slice whose levels have a target share")
		if err != nil {
			return err
		}
	}

	return nil
}

// Pinned asks for Count evaluation samples of a slice, distributed as in deployment.
type Pinned struct {
	Slice Slice  `json:"slice" required:"true" ref:"slice" doc:"The slice."`
	Count uint64 `json:"count" required:"true" schema:"minimum: 1, maximum: 4294967295" doc:"The number of samples per round."`
}

// Request asks for Count samples of a slice, in a campaign with an explicit scenario list. The slice may fix
// any number of factors, or none; the others are drawn from the target.
type Request struct {
	Slice Slice  `json:"slice,omitempty" key:"where" read:"predicates" doc:"The levels to fix, for any number of factors. low..high is a range of ordered levels, and a number is the exact value of a numeric factor."`
	Count uint64 `json:"count" required:"true" schema:"minimum: 1, maximum: 4294967295" doc:"The number of samples."`
	// Values narrows some bins of Slice to one number each.
	Values []ExactValue `json:"values,omitempty"`
}

// MaxRequests bounds the requests of a campaign, and its components after quota_by has
// split them.
const MaxRequests = 10_000

// Requested returns the total count of the requests, capped at MaxQuota.
func Requested(requests []Request) (n uint64) {
	for _, r := range requests {
		n += r.Count
		if n >= sample.MaxQuota || r.Count >= sample.MaxQuota { // a huge Count may have made n wrap around
			return sample.MaxQuota
		}
	}
	return n
}

// ValidateQuotaBy rejects a factor by which quotas cannot be split. An empty name requests no split.
func ValidateQuotaBy(s *Space, name string) error {
	f := s.Factor(name)
	switch {
	case name == "":
	case f < 0:
		return invalid.Errorf("quota_by", "space %q has no factor %q", s.Name, name)
	case s.Factors[f].When != nil:
		return invalid.Errorf("quota_by", "factor %q is conditional, so it has no level in some samples", name).
			WithRemedy("split by a factor that is always present")
	case len(s.Factors[f].Levels) > MaxQuotaLevels:
		return invalid.Errorf("quota_by", "factor %q has %d levels; at most %d can be counted exactly",
			name, len(s.Factors[f].Levels), MaxQuotaLevels)
	}
	return nil
}

// ValidateRequests rejects requests that no component can satisfy.
func ValidateRequests(s *Space, requests []Request) error {
	if len(requests) > MaxRequests {
		return invalid.TooMany("make", len(requests), "requests", MaxRequests).
			WithRemedy("merge requests for the same scenario, or split them across campaigns")
	}

	x := NewFeasibility(s)
	target := TargetMarginals(s)
	for i, r := range requests {
		field := invalid.Index("make", i)
		if r.Count == 0 || r.Count >= sample.MaxQuota {
			return invalid.Errorf(field+".count", "%d samples of %s; 1 to %d are allowed",
				r.Count, s.Describe(r.Slice), sample.MaxQuota-1)
		}
		if err := ValidatePredicates(s, field+".where", r.Slice); err != nil {
			return err
		}
		if err := validateExactValues(s, field+".where", r.Slice, r.Values); err != nil {
			return err
		}

		err := x.validateInTarget(target, field+".where", r.Slice, "request levels that have a target share")
		if err != nil {
			return err
		}
	}

	return nil
}

// ValidateBudget rejects a budget that no round can satisfy. Campaign.Validate makes the same checks earlier, with
// the field names of the user's document.
func ValidateBudget(b *Budget, s *Space) error {
	if b.Number < 1 {
		return invalid.Errorf("budget.number", "rounds count from 1, got %d", b.Number)
	}
	if b.Train >= sample.MaxQuota {
		return invalid.TooMany("budget.train", b.Train, "samples", sample.MaxQuota-1)
	}

	// Return the first error.
	return cmp.Or(
		ValidateBlock(b.Block),
		ValidateQuotaBy(s, b.QuotaBy),
		validateDeficits(b, s),
		ValidateHold(s, b.Hold),
		ValidateRequests(s, b.Make),
		ValidateEvaluationPlan(&b.Evaluation, s),
	)
}

// ValidateBlock rejects a block that does not fit into a unit.
func ValidateBlock(size int) error {
	if size < BlockAuto || size > sample.MaxUnit {
		return invalid.Errorf("block", "%d samples per block", size).WithRemedy("auto, or 1 to %d", sample.MaxUnit)
	}
	return nil
}

// validateDeficits rejects deficits that are not one number of samples for each level of the quota_by factor.
func validateDeficits(b *Budget, s *Space) error {
	if len(b.Deficits) == 0 {
		return nil
	}

	factor := s.Factor(b.QuotaBy)
	isInvalid := func(deficit float64) bool { return !(math.Abs(deficit) < float64(sample.MaxQuota)) } // also NaN
	if factor < 0 || len(b.Deficits) != len(s.Factors[factor].Levels) || slices.ContainsFunc(b.Deficits, isInvalid) {
		return invalid.Errorf("budget.deficits", "one number of samples for each level of quota_by is expected")
	}
	return nil
}

// DueSamples returns a training component's exact share of a round of n training samples. Its Quota is a whole number.
func DueSamples(c *Component, n uint64) float64 { return float64(c.Share) * float64(n) / Whole }

// MaxQuotaLevels limits the levels of the quota_by factor, because every component is split once per level.
const MaxQuotaLevels = 1_000

// Amended reports whether the budget has single-round pins or bans.
func (b *Budget) Amended() bool { return len(b.Pins)+len(b.Bans) > 0 }
