package decide

import (
	"slices"
	"strings"

	"hone/internal/invalid"
	"hone/loop/evidence"
	"hone/loop/internal/display"
	"hone/loop/sample"
	"hone/loop/space"
)

// Arms holds the policies that a campaign follows: a stable policy and, during a trial, a canary. A round
// with both draws its samples from two mixtures. Each mixture is decided by its own policy from the same
// evidence, and meets that policy's guarantees within its arm.
//
// One model is trained on the samples of both arms, so its progress cannot be attributed to either. Only the
// samples, and the model's failure rates on them, can be compared (see Contrast).
type Arms struct {
	Stable *Policy
	// Canary is nil if there is none.
	Canary *Policy
	// Share is the canary's fraction, in micro-units, of each round's training samples and of the samples
	// that evaluate the mixture.
	Share uint32
}

// Bounds on a canary's share, in micro-units. A smaller share would be uninformative, and a larger one would
// make the canary the campaign's main policy.
const (
	LeastCanary = evidence.MicroUnits / 1000
	MostCanary  = evidence.MicroUnits / 2
)

// ValidateCanary returns an error if share is outside [LeastCanary, MostCanary].
func ValidateCanary(share uint32) error {
	if share < LeastCanary || share > MostCanary {
		percent := func(micros uint32) string { return display.Percent(float64(micros) / evidence.MicroUnits) }
		return invalid.Errorf("canary", "%s is not the share of a canary", percent(share)).
			WithRemedy("%s to %s", percent(LeastCanary), percent(MostCanary))
	}
	return nil
}

// Decide is like the package-level Decide, for a campaign that may have a canary. Each arm steps from its own
// previous mixture and keeps its own memory; a new canary starts from the stable arm's mixture. The stable
// arm chooses the probes, and both arms use their results. A round with fewer than two training samples has
// no canary.
func (a Arms) Decide(
	s *space.Space, previous *space.Round, e *evidence.Evidence, b space.Budget, seed uint64,
) (space.Round, error) {
	return a.DecideEncoded(nil, s, previous, e, sample.Digest{}, b, seed)
}

// DecideEncoded is like Decide, for a caller that has already encoded the evidence. digest is the SHA-256 of that
// encoding; passing it avoids encoding the evidence again. The executor may parallelise the search, and does not affect
// the round.
func (a Arms) DecideEncoded(
	executor evidence.Executor,
	s *space.Space,
	previous *space.Round,
	e *evidence.Evidence,
	digest sample.Digest,
	b space.Budget,
	seed uint64,
) (space.Round, error) {
	return decideFollowing(s, b, func(s *space.Space) (space.Round, error) {
		return a.decideArms(executor, s, previous, e, digest, b, seed)
	})
}

// decideArms decides a round for the target that the given space has.
func (a Arms) decideArms(
	executor evidence.Executor,
	s *space.Space,
	previous *space.Round,
	e *evidence.Evidence,
	digest sample.Digest,
	b space.Budget,
	seed uint64,
) (space.Round, error) {
	// Each arm needs a training sample, and a budget that lists the samples to make follows no policy.
	if a.Canary == nil || b.Train < 2 || len(b.Make) > 0 {
		return decideSingleArm(executor, s, a.Stable, previous, e, digest, b, seed)
	}
	if err := ValidateCanary(a.Share); err != nil {
		return space.Round{}, err
	}

	// Split the training budget, and decide each arm's training components. The stable arm plans all evaluation.
	// Round.Arm extracts one arm of the previous round: the canary for true, and the stable arm for false.
	stableBudget := b
	canaryBudget := b
	canaryBudget.Train = canarySamples(b.Train, a.Share)
	canaryBudget.Evaluation = space.EvaluationPlan{}
	stableBudget.Train -= canaryBudget.Train
	d, err := decideTraining(executor, s, a.Stable, previous.Arm(false), a.Stable.evidenceFor(e), stableBudget, seed)
	if err != nil {
		return space.Round{}, err
	}

	d.round.Evidence = roundDigest(e, digest)

	// A canary continues from its own previous mixture only if the previous round tried the same policy version.
	continuing := previous != nil && previous.Canary != nil && previous.Canary.PolicyVersion == a.Canary.Version
	canaryDecision, err := decideTraining(executor, s, a.Canary,
		previous.Arm(continuing), a.Canary.evidenceFor(e), canaryBudget, seed)
	if err != nil {
		if invalidErr, ok := invalid.As(err); ok {
			prefixed := *invalidErr
			prefixed.Problem = "the canary: " + invalidErr.Problem
			return space.Round{}, &prefixed
		}
		return space.Round{}, err
	}

	// Merge the canary into the stable arm's round, and complete that under the whole budget.
	if err := joinArms(d.round, canaryDecision.round, a.Share); err != nil {
		return space.Round{}, err
	}

	d.budget = b
	d.explainJoined()
	return d.complete()
}

// explainJoined rewrites the reasons after two arms are joined, because they state shares of the round.
func (d *decision) explainJoined() {
	for i := range d.round.Components {
		c := &d.round.Components[i]
		switch {
		case c.Reason == nil: // the base has no sentence
		case c.Replay:
			c.Reason.Sentence = strings.Replace(c.Reason.Sentence, " of the round ", " of its arm ", 1)
		case len(c.Slice) > 0 && !hasOwnSentence(c, c.Signal):
			c.Reason.Sentence = explain(d.space, c)
			if c.Reason.Pin != nil || c.Reason.Protected > 0 {
				c.Reason.Sentence += " Pins and protected shares apply within each arm."
			}
		}
	}
}

// evidenceFor returns the evidence as this policy would have queried it: without generation times, unless the
// policy uses them.
func (p *Policy) evidenceFor(e *evidence.Evidence) *evidence.Evidence {
	timed := func(m evidence.Made) bool { return m.Millis != 0 }
	usesTimes := p.Value.Cost && p.Value.Time
	if e == nil || usesTimes || !slices.ContainsFunc(e.Made, timed) {
		return e
	}

	untimed := *e
	untimed.Made = slices.Clone(e.Made)
	for i := range untimed.Made {
		untimed.Made[i].Millis = 0
	}
	return &untimed
}

// canarySamples returns the canary's number of n samples: its share rounded down, but at least 1 if n >= 2.
func canarySamples(n uint64, share uint32) uint64 {
	if n < 2 {
		return 0
	}
	return max(1, n*uint64(share)/evidence.MicroUnits)
}

// joinArms appends the training components of the canary's round to r, and rescales each arm's shares to sum to
// its fraction of all samples. Components' shares are fixed-point numbers in which space.Whole, 2^32, stands for 1.
// share is Arms.Share, and is only recorded.
func joinArms(r *space.Round, canary *space.Round, share uint32) error {
	canaryQuota := canary.Quota(sample.Train)
	totalQuota := canaryQuota + r.Quota(sample.Train)
	canaryShare := canaryQuota * space.Whole / totalQuota // canaryQuota is at most half of totalQuota, so below 2^31

	for _, arm := range []struct {
		components []space.Component
		share      uint64
	}{
		{r.Components, space.Whole - canaryShare},
		{canary.Components, canaryShare},
	} {
		// Every component needs a share of at least one unit.
		if uint64(len(arm.components)) > arm.share {
			return invalid.Errorf("canary", "%d components are too many for a share of %d/2^32",
				len(arm.components), arm.share).
				WithRemedy("a greater share, or a quota_by of fewer levels")
		}
		space.Apportion(arm.components, arm.share)
	}

	for _, c := range canary.Components {
		c.Number = len(r.Components)
		c.Canary = true
		r.Components = append(r.Components, c)
	}

	r.Canary = &space.CanaryArm{
		PolicyVersion: canary.PolicyVersion,
		Strategy:      canary.Strategy,
		Share:         share,
		Curriculum:    canary.Curriculum,
		Tilt:          canary.Tilt,
		Focus:         canary.Focus,
		Step:          canary.Step,
		KL:            canary.KL,
		Memory:        canary.Memory,
		Notes:         canary.Notes,
		CodedNotes:    canary.CodedNotes,
	}

	// The canary's base is stored only if it differs from the stable arm's.
	if !slices.EqualFunc(r.Base, canary.Base, slices.Equal[space.Marginal]) {
		r.Canary.Base = canary.Base
	}
	return nil
}
