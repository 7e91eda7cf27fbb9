package decide

import (
	"slices"

	"hone/internal/lists"
	"hone/loop/evidence"
	"hone/loop/roundnote"
	"hone/loop/sample"
	"hone/loop/space"
)

// This file implements the trust region, which keeps noisy evidence from swinging the mixture between rounds. step
// lists the parts of the previous and the proposed mixture together (union), and blends their shares as far as
// Shares.TrustRegion allows (approach). divergence.go measures the distance between two mixtures.

// mixtureWeights holds the shares of a list of parts, the base first, and the marginals of the curriculum part, if any.
type mixtureWeights struct {
	shares     []float64
	curriculum []space.Marginal
}

// step moves from the previous mixture towards the proposed one as far as the trust region allows:
// new = (1-λ)·previous + λ·proposed, with the greatest λ for which KL(new || previous) stays within it. The first part
// of the result is the base.
func (d *decision) step(desired proposal) ([]mixturePart, error) {
	parts, curriculum, err := d.proposalParts(desired)
	if err != nil {
		return nil, err
	}

	// Pins, bans and protected shares hold at both ends of the step, and so at every point between them.
	protected := &d.protected
	parts = protected.addMissingParts(d, parts)

	// from is the previous mixture, over the same parts as to. The previous round is comparable if it made training
	// samples, and its base has a marginal for each node (factor or hidden class) of the present space.
	var from mixtureWeights
	to := mixtureWeights{shares(parts), curriculum}
	hasPrevious := d.previous != nil && d.previous.Quota(sample.Train) > 0 &&
		len(d.previous.Base) == space.NumNodes(d.space)
	if hasPrevious {
		parts, from, to, err = d.union(parts, curriculum)
		if err != nil {
			return nil, err
		}
	}

	to.shares = protected.enforce(parts, to.shares)

	// The trust region needs a previous mixture with a share of the base, and another part to move share to or from.
	if hasPrevious && from.shares[0] > 0 && len(parts) > 1 {
		// New pins, bans and protections take effect immediately, as changes to the base do.
		from.shares = protected.enforce(parts, from.shares)
		to, err = d.approach(parts, from, to, protected)
		if err != nil {
			return nil, err
		}
	}

	// No component may have less than space.MinShare. Dropping one can leave a protected slice short, so enforce again.
	to.shares = protected.enforce(parts, dropTinyShares(to.shares))
	var kept []mixturePart
	for i := range parts {
		parts[i].share = to.shares[i]
		if parts[i].share > 0 {
			kept = append(kept, parts[i])
			if parts[i].over == space.OverCurriculum {
				d.round.Curriculum = to.curriculum
			}
		}
	}
	return kept, nil
}

// proposalParts lists the parts of a proposal with their shares, and the marginals of its curriculum.
func (d *decision) proposalParts(desired proposal) (parts []mixturePart, curriculum []space.Marginal, err error) {
	boosted := lists.Sum(shares(desired.boosts))

	// A policy's shares sum to at most 1, so boosts fit up to rounding error. The curriculum gets what the
	// base and the boosts leave.
	available := 1 - d.policy.Shares.Base
	curriculumShare := min(desired.curriculum, available-boosted)
	if curriculumShare >= d.policy.Shares.Smallest {
		curriculum = space.ApplyTilt(d.space, d.round.Base, desired.tilt)

		// The acceptance is the share of draws that satisfy the constraints.
		acceptance, err := d.feasibility.Acceptance(curriculum)
		if err != nil {
			return nil, nil, err
		}
		if acceptance < space.MinAcceptance {
			d.note(roundnote.CurriculumForbidden, acceptance)
			curriculum = nil
		}
	}

	parts = []mixturePart{{over: space.OverBase, share: 1}}
	if curriculum != nil {
		parts = append(parts, mixturePart{
			over:   space.OverCurriculum,
			share:  curriculumShare,
			reason: desired.reason,
			signal: desired.signal,
		})
	}

	for _, b := range desired.boosts {
		b.over = space.OverBase
		parts = append(parts, b)
	}

	for _, b := range parts[1:] {
		parts[0].share -= b.share
	}
	parts[0].share = max(parts[0].share, d.policy.Shares.Base)
	return parts, curriculum, nil
}

// dropTinyShares moves shares below space.MinShare to the base.
func dropTinyShares(shares []float64) []float64 {
	for i := 1; i < len(shares); i++ {
		if shares[i] < space.MinShare {
			shares[0] += shares[i]
			shares[i] = 0
		}
	}
	return shares
}

// shares returns the share of each part.
func shares(parts []mixturePart) []float64 {
	return lists.Map(parts, func(b mixturePart) float64 { return b.share })
}

// approach moves from one mixture towards another as far as the trust region allows, and records the step in the round.
//
// Shares blend linearly, so the divergence is convex in λ and at most λ·KL(to || from). That bound would
// allow λ = limit/KL; bisection finds a λ several times larger. Blending a curriculum's marginals is not
// linear, but bisection only returns a λ that it verified to be within the region.
func (d *decision) approach(
	parts []mixturePart, from, to mixtureWeights, protected *protection,
) (mixtureWeights, error) {
	estimator, err := d.newDivergence(parts, from, to)
	if err != nil {
		return mixtureWeights{}, err
	}

	limit := d.policy.Shares.TrustRegion
	blend := func(lambda float64) mixtureWeights {
		m := mixtureWeights{shares: make([]float64, len(parts)), curriculum: to.curriculum}
		for i := range m.shares {
			fromShare := (1 - lambda) * from.shares[i]
			toShare := lambda * to.shares[i]
			m.shares[i] = fromShare + toShare

			// The two curricula become one, each weighted by what it contributes to the part's share.
			if parts[i].over == space.OverCurriculum && fromShare > 0 {
				m.curriculum = space.Interpolate(d.space, from.curriculum, to.curriculum, toShare/(fromShare+toShare))
			}
		}
		return m
	}

	lambda, err := estimator.largestStep(to, blend, limit)
	if err != nil {
		return mixtureWeights{}, err
	}

	out := blend(lambda)
	stepKL, err := estimator.divergence(out)
	if err != nil {
		return mixtureWeights{}, err
	}

	// Parts that became too small go back to the base, unless that makes the step too
	// large or takes samples from a protected slice. After a full step (λ = 1), the limit is not checked again.
	// The part of a protected or pinned slice is spared, unless the destination has no share for it either.
	dropped := mixtureWeights{slices.Clone(out.shares), out.curriculum}
	for i := 1; i < len(parts); i++ {
		droppable := to.shares[i] == 0 || !isProtectedOrPinned(parts[i].reason)
		if droppable && dropped.shares[i] < d.policy.Shares.Smallest {
			dropped.shares[0] += dropped.shares[i]
			dropped.shares[i] = 0
		}
	}

	droppedKL, err := estimator.divergence(dropped)
	if err != nil {
		return mixtureWeights{}, err
	}
	if (lambda == 1 || droppedKL <= limit) && protected.satisfied(parts, dropped.shares) {
		out = dropped
		stepKL = droppedKL
	}

	d.round.Step = lambda
	d.round.KL = stepKL
	return out, nil
}

// largestStep returns 1 if the divergence of to is within the limit, and otherwise the largest λ for which that of
// blend(λ) is.
func (estimator *mixtureDivergence) largestStep(
	to mixtureWeights, blend func(lambda float64) mixtureWeights, limit float64,
) (float64, error) {
	fullStepKL, err := estimator.divergence(to)
	if err != nil || !(fullStepKL > limit) {
		return 1, err
	}

	low := 0.0
	high := 1.0
	for range 40 { // finds λ to within 2^-40
		middle := (low + high) / 2
		stepKL, err := estimator.divergence(blend(middle))
		if err != nil {
			return 0, err
		}
		if stepKL <= limit {
			low = middle
		} else {
			high = middle
		}
	}
	return low, nil
}

// fadingReason returns the reason of a previous component whose slice is no longer boosted. The slice keeps its
// evidence until its share reaches zero, but loses its value. The result is nil if the slice cannot be drawn any more.
func (d *decision) fadingReason(c *space.Component) (*space.Reason, error) {
	if c.Reason == nil || d.space.ValidateSlice("", c.Slice) != nil {
		return nil, nil //nolint:nilerr // the space no longer has the slice
	}
	drawable, err := d.base.Drawable(d.feasibility, c.Slice)
	if err != nil || !drawable {
		return nil, err
	}

	reason := *c.Reason
	reason.Value = 0
	reason.Protected = 0
	reason.Pin = nil
	return &reason, nil
}

// union merges the parts of the previous and the proposed mixture, and returns their shares in each. Parts that
// quota_by split are recombined. Parts of the previous mixture that the space no longer has, or can no longer
// draw, are omitted.
func (d *decision) union(
	proposed []mixturePart, curriculum []space.Marginal,
) (parts []mixturePart, from, to mixtureWeights, err error) {
	parts = slices.Clone(proposed)
	to = mixtureWeights{shares(parts), curriculum}
	from = mixtureWeights{shares: make([]float64, len(parts))}
	for i := range d.previous.Components {
		c := &d.previous.Components[i]

		// Extensions and the coverage part are outside the trust region, so they get no part here. Each share goes back
		// to where it came from: an extension's to the base, and coverage's to all parts, by the renormalisation below.
		if isExtension(SignalOf(d.previous, c)) {
			from.shares[0] += float64(c.Share) / space.Whole
			continue
		}
		if c.Domain != sample.Train || len(c.Cover) > 0 {
			continue
		}

		// Carry the previous curriculum over to this round's base: recover its tilt, and apply that again.
		if c.Over == space.OverCurriculum && from.curriculum == nil {
			before := space.ApplyTilt(d.space, d.round.Base,
				space.RecoverTilt(d.space, d.previous.Base, d.previous.Curriculum))
			acceptance, err := d.feasibility.Acceptance(before)
			if err != nil {
				return nil, mixtureWeights{}, mixtureWeights{}, err
			}
			if acceptance < space.MinAcceptance {
				continue
			}

			from.curriculum = before
			if to.curriculum == nil { // the part fades out with unchanged marginals
				to.curriculum = before
			}
		}

		// A part that the proposal lacks is added with a share of 0 in it.
		at := slices.IndexFunc(parts, func(b mixturePart) bool {
			return b.over == c.Over && b.cell.Slice.Equal(c.Slice)
		})
		if at < 0 {
			part := mixturePart{over: c.Over, cell: evidence.Cell{Slice: c.Slice}, signal: c.Signal}
			if c.Over == space.OverBase {
				part.reason, err = d.fadingReason(c)
				if err != nil {
					return nil, mixtureWeights{}, mixtureWeights{}, err
				}
				if part.reason == nil {
					continue
				}
			}

			at = len(parts)
			parts = append(parts, part)
			from.shares = append(from.shares, 0)
			to.shares = append(to.shares, 0)
		}
		from.shares[at] += float64(c.Share) / space.Whole
	}

	// Renormalise the previous mixture, because parts may have been omitted.
	total := lists.Sum(from.shares)
	if total == 0 {
		return parts, from, to, nil
	}
	for i := range from.shares {
		from.shares[i] /= total
	}
	return parts, from, to, nil
}
