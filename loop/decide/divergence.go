package decide

import (
	"math"
	"slices"

	"hone/internal/lists"
	"hone/loop/sample"
	"hone/loop/space"
)

// This file estimates the KL divergence between mixtures, for the trust region (trust_region.go). newDivergence chooses
// weighted points once, and mixtureDivergence.divergence then evaluates any mixture of the same parts at those points:
//
//	KL(m || from) = Σ mass(x) · m(x) · log(m(x)/from(x))
//
// The sum is over the points x. mass(x) is the probability of x in the base, and m(x) and from(x) are the mixtures'
// densities divided by the base's. A mixture's density is the sum of its parts' densities, weighted by their shares, so
// each point stores the density of each part. The exception is the curriculum, a part that draws from a reweighted
// base: its weights differ from one m to the next, so its density is computed for each.

// pointsPerPart is the number of scenarios drawn per mixture part to estimate the KL divergence of two
// mixtures. The estimate is then within .01 nats and 2 % of the exact value, the tolerance of the trust
// region in I9.
//
// If constraints reject draws, the redrawn points are no longer evenly spread and the estimate degrades. In
// that case all scenarios are enumerated with their exact probabilities, provided that they do not outnumber
// the points.
const pointsPerPart = 4096

// mixtureDivergence computes KL(m || from) for any mixture m of a fixed list of parts. It uses the same
// points for every m: either all scenarios, or evenly spread draws from every part.
type mixtureDivergence struct {
	decision *decision
	parts    []mixturePart
	points   []samplePoint
	codes    [][]space.Code // one per point
	// indexOf maps a key to the index of its point. key is a scratch buffer for building keys.
	indexOf map[string]int
	key     []byte
}

// samplePoint represents all scenarios at which each part has the same density relative to the base.
type samplePoint struct {
	// proposalDensity is the combined density of all draws, relative to the base. mass is the base probability that the
	// point represents.
	proposalDensity, mass float64
	base                  space.Density
	// within lists the parts that contain the point, and relative their densities relative to the base. The
	// curriculum part is excluded, because its marginals are blended.
	within   []int
	relative []float64
	// from is the density of the reference mixture, relative to the base.
	from float64
}

// newDivergence chooses the points at which mixtures of the parts are compared. It draws points from every part,
// including the curricula of both mixtures, and weights each by the inverse of the combined density of all
// parts, so that no single part's draws dominate (multiple importance sampling with the balance heuristic:
// Veach 1997).
func (d *decision) newDivergence(parts []mixturePart, from, to mixture) (*mixtureDivergence, error) {
	k := &mixtureDivergence{decision: d, parts: parts, indexOf: make(map[string]int)}

	// List a sampler for each part other than the curriculum, and then one for the curriculum of each mixture.
	var samplers []space.ComponentSampler
	add := func(over space.Over, slice space.Slice, curriculum []space.Marginal) error {
		p, err := d.newPointSampler(len(samplers), over, slice, curriculum)
		samplers = append(samplers, p)
		return err
	}

	for i := range parts {
		if parts[i].over == space.OverCurriculum {
			continue
		}
		if err := add(parts[i].over, parts[i].cell.Slice, nil); err != nil {
			return nil, err
		}
	}

	numSlices := len(samplers)
	for _, m := range []mixture{from, to} {
		if m.curriculum != nil {
			if err := add(space.OverCurriculum, nil, m.curriculum); err != nil {
				return nil, err
			}
		}
	}

	// Enumerated points have their exact masses. Drawn points are counted, and then weighted by importance.
	if k.enumerate(samplers, numSlices) {
		k.computeDensities(samplers[:numSlices], samplers[numSlices:], from)
		return k, nil
	}
	if err := k.draw(samplers, numSlices); err != nil {
		return nil, err
	}

	k.computeDensities(samplers[:numSlices], samplers[numSlices:], from)
	for i := range k.points {
		k.points[i].mass /= k.points[i].proposalDensity * pointsPerPart
	}
	return k, nil
}

// enumerate enumerates every scenario of the base, whose support includes that of all parts. It does so only if
// constraints reject draws and the scenarios do not outnumber the draws, and reports whether it did.
func (k *mixtureDivergence) enumerate(samplers []space.ComponentSampler, numSlices int) bool {
	rejectsDraws := func(p space.ComponentSampler) bool { return p.Acceptance < 1-acceptanceTolerance }
	if !slices.ContainsFunc(samplers, rejectsDraws) {
		return false
	}

	scenarios := samplers[0].Enumerate(len(samplers) * pointsPerPart)
	for x, base := range samplers[0].Densities(scenarios) {
		if base.Scaled > 0 {
			k.point(samplers, numSlices, scenarios[x]).mass += base.Float64()
		}
	}
	return scenarios != nil
}

// acceptanceTolerance is the rounding error allowed in an acceptance rate of 1.
const acceptanceTolerance = 1e-9

// draw samples points from each part. The caller must still divide their masses by the combined density.
func (k *mixtureDivergence) draw(samplers []space.ComponentSampler, numSlices int) error {
	for i := range samplers {
		for x := range uint32(pointsPerPart) {
			scenario, err := space.DrawScenario(k.decision.space, &samplers[i], x)
			if err != nil {
				return err
			}
			k.point(samplers, numSlices, scenario.Codes).mass++
		}
	}
	return nil
}

// point returns the point that a scenario belongs to. The first numSlices samplers are those of slices, whose density
// relative to the base is constant where it is positive. The remaining ones are those of curricula, whose relative
// density differs for every scenario.
func (k *mixtureDivergence) point(samplers []space.ComponentSampler, numSlices int, codes []space.Code) *samplePoint {
	// The key says which slices contain the scenario. With a curriculum, it also holds the scenario itself.
	k.key = k.key[:0]
	for j := range samplers[:numSlices] {
		match := byte(0)
		if samplers[j].Fixed.Matches(codes) {
			match = 1
		}
		k.key = append(k.key, match)
	}

	if len(samplers) > numSlices {
		for _, code := range codes {
			k.key = append(k.key, byte(code), byte(code>>8))
		}
	}

	at, ok := k.indexOf[string(k.key)]
	if !ok {
		at = len(k.points)
		k.indexOf[string(k.key)] = at
		k.points = append(k.points, samplePoint{})
		k.codes = append(k.codes, codes)
	}
	return &k.points[at]
}

// newPointSampler prepares a part for drawing points. Sticky factors are disabled, because points that share a
// value would reduce the effective sample size.
func (d *decision) newPointSampler(
	number int, over space.Over, slice space.Slice, curriculum []space.Marginal,
) (space.ComponentSampler, error) {
	r := space.Round{
		Number:     d.budget.Number,
		Seed:       d.round.Seed,
		Base:       d.round.Base,
		Target:     d.round.Target,
		Curriculum: curriculum,
	}

	var tilted *space.Distribution
	if over == space.OverBase && d.round.Tilt != nil {
		tilted = d.base
	}

	component := space.Component{Domain: sample.Train, Number: number, Over: over, Slice: slice}
	p, err := space.NewComponentSampler(d.feasibility, &r, &component, tilted)
	p.Sticky = nil
	return p, err
}

// computeDensities computes the densities of the parts at the points. The first of the curricula
// belongs to the mixture from, if that has one.
//
// sliceSamplers has one sampler per part other than the curriculum, in order. The loop consumes them, so
// sliceSamplers[0] is the base's at first, and then always that of the current part.
func (k *mixtureDivergence) computeDensities(sliceSamplers, curricula []space.ComponentSampler, from mixture) {
	for x, base := range sliceSamplers[0].Densities(k.codes) {
		k.points[x].base = base
	}

	curriculumDensities := lists.Map(curricula, func(c space.ComponentSampler) []space.Density {
		return c.Densities(k.codes)
	})
	for i := range k.parts {
		if k.parts[i].over == space.OverCurriculum {
			for x := range k.points {
				if from.curriculum != nil {
					p := &k.points[x]
					p.from += curriculumDensities[0][x].Scale(from.shares[i]).Div(p.base)
				}
			}
			continue
		}

		for x, density := range sliceSamplers[0].Densities(k.codes) {
			if density.Scaled == 0 {
				continue
			}
			p := &k.points[x]
			relative := density.Div(p.base)
			p.within = append(p.within, i)
			p.relative = append(p.relative, relative)
			p.proposalDensity += relative
			p.from += from.shares[i] * relative
		}
		sliceSamplers = sliceSamplers[1:]
	}

	// Points were drawn from the curricula too.
	for j := range curriculumDensities {
		for x := range k.points {
			k.points[x].proposalDensity += curriculumDensities[j][x].Div(k.points[x].base)
		}
	}
}

// divergence returns KL(m || from) in nats, or +Inf if m has a curriculum that cannot be drawn.
func (k *mixtureDivergence) divergence(m mixture) (float64, error) {
	// Prepare m's curriculum, if it has one.
	var curriculum space.ComponentSampler
	curriculumShare := 0.0
	for i := range k.parts {
		if k.parts[i].over != space.OverCurriculum || m.shares[i] == 0 {
			continue
		}

		acceptance, err := k.decision.feasibility.Acceptance(m.curriculum)
		if err != nil {
			return 0, err
		}
		if acceptance < space.MinAcceptance {
			return math.Inf(1), nil
		}

		curriculum, err = k.decision.newPointSampler(0, space.OverCurriculum, nil, m.curriculum)
		if err != nil {
			return 0, err
		}
		curriculumShare = m.shares[i]
	}

	var curriculumDensities []space.Density
	if curriculumShare > 0 {
		curriculumDensities = curriculum.Densities(k.codes)
	}

	kl := 0.0
	for x := range k.points {
		p := &k.points[x]
		density := 0.0
		for j, i := range p.within {
			density += m.shares[i] * p.relative[j]
		}

		if curriculumShare > 0 {
			density += curriculumDensities[x].Scale(curriculumShare).Div(p.base)
		}

		// Both mixtures have mass 1, so adding p.from - density leaves the total unchanged. It makes every term
		// non-negative, and small where the mixtures are similar.
		term := p.from - density
		if density > 0 {
			term += density * math.Log(density/p.from)
		}
		kl += p.mass * max(0, term)
	}

	return kl, nil
}
