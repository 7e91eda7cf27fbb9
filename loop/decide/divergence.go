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
// The sum is over the points x. A point is a class of scenarios, within which each part's density relative to the base
// is constant. mass(x) is the probability of x in the base, and m(x) and from(x) are the mixtures'
// densities divided by the base's. A mixture's density is the sum of its parts' densities, weighted by their shares, so
// each point stores the density of each part. The exception is the curriculum, a part that draws from a reweighted
// base: its weights differ from one m to the next, so its density is computed for each.
//
// from is the reference mixture. Throughout the file, x is the index of a point, and i that of a part.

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

	// sliceSamplers has a sampler for each part other than the curriculum, in order. The first is the base's, whose
	// slice is empty. curriculumSamplers has that of from's curriculum and then that of to's, where they have one.
	sliceSamplers, curriculumSamplers []space.ComponentSampler

	points []samplePoint
	codes  [][]space.Code // for each point, the first scenario that fell into it
	// indexOf maps a key (see findOrAddPoint) to the index of its point. key is a scratch buffer for building keys.
	indexOf map[string]int
	key     []byte
}

// partDensity is the density of a part at a point, relative to the base.
type partDensity struct {
	part     int
	relative float64
}

// samplePoint represents all scenarios at which each part has the same density relative to the base.
type samplePoint struct {
	// mass is the base probability that the point represents.
	mass float64
	// draws counts the draws that fell into the point, and proposalDensity is the combined density of all samplers,
	// relative to the base. Together they estimate mass, unless the scenarios are enumerated.
	draws, proposalDensity float64
	// base is the base's own density at the point's first scenario.
	base space.Density
	// parts lists the parts that contain the point. The curriculum part is excluded, because its marginals are blended.
	parts []partDensity
	// referenceDensity is the density of the mixture from, relative to the base.
	referenceDensity float64
}

// newDivergence chooses the points at which mixtures of the parts are compared. It draws points from every part,
// including the curricula of both mixtures, and weights each by the inverse of the combined density of all
// parts, so that no single part's draws dominate (multiple importance sampling with the balance heuristic:
// Veach 1997).
func (d *decision) newDivergence(parts []mixturePart, from, to mixtureWeights) (*mixtureDivergence, error) {
	estimator := &mixtureDivergence{decision: d, parts: parts, indexOf: make(map[string]int)}

	var samplers []space.ComponentSampler
	add := func(over space.Over, slice space.Slice, curriculum []space.Marginal) error {
		sampler, err := d.newPointSampler(len(samplers), over, slice, curriculum)
		samplers = append(samplers, sampler)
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
	for _, m := range []mixtureWeights{from, to} {
		if m.curriculum != nil {
			if err := add(space.OverCurriculum, nil, m.curriculum); err != nil {
				return nil, err
			}
		}
	}
	estimator.sliceSamplers = samplers[:numSlices]
	estimator.curriculumSamplers = samplers[numSlices:]

	// If constraints reject draws, enumerate the scenarios of the base, whose support includes that of all parts.
	// Enumerate returns nil if they outnumber the draws.
	var scenarios [][]space.Code
	rejectsDraws := func(p space.ComponentSampler) bool { return p.Acceptance < 1-acceptanceTolerance }
	if slices.ContainsFunc(samplers, rejectsDraws) {
		scenarios = estimator.sliceSamplers[0].Enumerate(len(samplers) * pointsPerPart)
	}
	if scenarios == nil {
		return estimator, estimator.addDrawnPoints(samplers, from)
	}

	// Enumerated scenarios give the points their exact masses.
	for x, base := range estimator.sliceSamplers[0].Densities(scenarios) {
		if base.Scaled > 0 { // Scaled is 0 exactly where a density is 0
			estimator.findOrAddPoint(scenarios[x]).mass += base.Float64()
		}
	}
	estimator.computeDensities(from)
	return estimator, nil
}

// acceptanceTolerance is the rounding error allowed in an acceptance rate of 1.
const acceptanceTolerance = 1e-9

// addDrawnPoints makes the points from draws of each sampler, and estimates their masses by importance weighting.
func (estimator *mixtureDivergence) addDrawnPoints(samplers []space.ComponentSampler, from mixtureWeights) error {
	for i := range samplers {
		for x := range uint32(pointsPerPart) {
			scenario, err := space.DrawScenario(estimator.decision.space, &samplers[i], x)
			if err != nil {
				return err
			}
			estimator.findOrAddPoint(scenario.Codes).draws++
		}
	}

	estimator.computeDensities(from)
	for x := range estimator.points {
		p := &estimator.points[x]
		p.mass = p.draws / (p.proposalDensity * pointsPerPart)
	}
	return nil
}

// findOrAddPoint returns the point that a scenario belongs to. The pointer is valid until the next call.
func (estimator *mixtureDivergence) findOrAddPoint(codes []space.Code) *samplePoint {
	// The key says which slices contain the scenario, since a slice's relative density is constant inside it. That of
	// a curriculum differs for every scenario, so with a curriculum the key also holds the scenario itself.
	estimator.key = estimator.key[:0]
	for j := range estimator.sliceSamplers {
		match := byte(0)
		if estimator.sliceSamplers[j].Fixed.Matches(codes) {
			match = 1
		}
		estimator.key = append(estimator.key, match)
	}

	if len(estimator.curriculumSamplers) > 0 {
		for _, code := range codes {
			estimator.key = append(estimator.key, byte(code), byte(code>>8))
		}
	}

	at, ok := estimator.indexOf[string(estimator.key)]
	if !ok {
		at = len(estimator.points)
		estimator.indexOf[string(estimator.key)] = at
		estimator.points = append(estimator.points, samplePoint{})
		estimator.codes = append(estimator.codes, codes)
	}
	return &estimator.points[at]
}

// newPointSampler prepares a part for drawing points. Sticky factors are disabled, because points that share a
// value would reduce the effective sample size. number is the component's number, which selects its random sequence.
func (d *decision) newPointSampler(
	number int, over space.Over, slice space.Slice, curriculum []space.Marginal,
) (space.ComponentSampler, error) {
	round := space.Round{
		Number:     d.budget.Number,
		Seed:       d.round.Seed,
		Base:       d.round.Base,
		Target:     d.round.Target,
		Curriculum: curriculum,
	}

	// Parts over the base follow the round's tilt, which d.base includes.
	var tilted *space.Distribution
	if over == space.OverBase && d.round.Tilt != nil {
		tilted = d.base
	}

	component := space.Component{Domain: sample.Train, Number: number, Over: over, Slice: slice}
	sampler, err := space.NewComponentSampler(d.feasibility, &round, &component, tilted)
	sampler.Sticky = nil
	return sampler, err
}

// computeDensities fills in the densities of each point: base, parts, referenceDensity and proposalDensity.
func (estimator *mixtureDivergence) computeDensities(from mixtureWeights) {
	for x, base := range estimator.sliceSamplers[0].Densities(estimator.codes) {
		estimator.points[x].base = base
	}

	nextSampler := 0 // of sliceSamplers, which skips the curriculum part
	curriculumDensities := lists.Map(estimator.curriculumSamplers, func(c space.ComponentSampler) []space.Density {
		return c.Densities(estimator.codes)
	})
	for i := range estimator.parts {
		if estimator.parts[i].over == space.OverCurriculum {
			// The curriculum is not stored in the points. Only its contribution to the reference mixture is.
			if from.curriculum != nil {
				for x := range estimator.points {
					p := &estimator.points[x]
					p.referenceDensity += curriculumDensities[0][x].Scale(from.shares[i]).Div(p.base)
				}
			}
			continue
		}

		for x, density := range estimator.sliceSamplers[nextSampler].Densities(estimator.codes) {
			if density.Scaled == 0 {
				continue
			}
			p := &estimator.points[x]
			relative := density.Div(p.base)
			p.parts = append(p.parts, partDensity{i, relative})
			p.proposalDensity += relative
			p.referenceDensity += from.shares[i] * relative
		}
		nextSampler++
	}

	// Points were drawn from the curricula too.
	for j := range curriculumDensities {
		for x := range estimator.points {
			estimator.points[x].proposalDensity += curriculumDensities[j][x].Div(estimator.points[x].base)
		}
	}
}

// divergence returns KL(m || from) in nats, or +Inf if m has a curriculum that cannot be drawn.
func (estimator *mixtureDivergence) divergence(m mixtureWeights) (float64, error) {
	// Prepare m's curriculum, if it has one.
	var curriculum space.ComponentSampler
	curriculumShare := 0.0
	for i := range estimator.parts {
		if estimator.parts[i].over != space.OverCurriculum || m.shares[i] == 0 {
			continue
		}

		acceptance, err := estimator.decision.feasibility.Acceptance(m.curriculum)
		if err != nil {
			return 0, err
		}
		if acceptance < space.MinAcceptance {
			return math.Inf(1), nil
		}

		curriculum, err = estimator.decision.newPointSampler(0, space.OverCurriculum, nil, m.curriculum)
		if err != nil {
			return 0, err
		}
		curriculumShare = m.shares[i]
	}

	var curriculumDensities []space.Density
	if curriculumShare > 0 {
		curriculumDensities = curriculum.Densities(estimator.codes)
	}

	kl := 0.0
	for x := range estimator.points {
		p := &estimator.points[x]
		density := 0.0
		for _, within := range p.parts {
			density += m.shares[within.part] * within.relative
		}

		if curriculumShare > 0 {
			density += curriculumDensities[x].Scale(curriculumShare).Div(p.base)
		}

		// Both mixtures have mass 1, so adding the difference of their densities leaves the total unchanged.
		// It makes every term non-negative, and small where the mixtures are similar.
		term := p.referenceDensity - density
		if density > 0 {
			term += density * math.Log(density/p.referenceDensity)
		}
		kl += p.mass * max(0, term)
	}

	return kl, nil
}
