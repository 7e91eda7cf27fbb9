package loop

import (
	"math"
	"slices"
)

// trustPoints is how many drawn scenarios stand for each part of a mixture when the
// divergence of two mixtures is estimated. The estimate is then within .01 nats and 2 %
// of the exact one, and I9 holds the trust region to that.
//
// If constraints reject draws, the redrawn points no longer spread evenly and the
// estimate gets worse. So then every scenario is counted with its exact probability, if
// there are no more scenarios than there would be points.
const trustPoints = 4096

// mixtureDivergence computes KL(m || from) for any mixture m of some parts. It uses the
// same points for all of them: every scenario, or evenly spread points of every part.
type mixtureDivergence struct {
	decision *decision
	parts    []mixturePart
	points   []trustPoint
	codes    [][]Code // of each of the points
	// known finds a point by its key, which is built anew in key for each scenario.
	known map[string]int
	key   []byte
}

// trustPoint stands for all scenarios at which every part has the same density, relative
// to the base.
type trustPoint struct {
	// drawn is the density of all drawn points, over that of the base. mass is how much
	// of the base the point stands for.
	drawn, mass float64
	base        density
	// within are the parts that contain the point, and relative are their densities over
	// the base's. The part over the curriculum is not among them, because its marginals
	// blend.
	within   []int
	relative []float64
	// from is the density, over the base's, of the mixture that others are compared
	// with.
	from float64
}

// compare finds the points at which mixtures of the parts are compared. Points are drawn
// from every part, including the curricula of both mixtures. Each then counts by how
// densely all parts together cover its place, so that no single part's draws dominate
// (the balance heuristic: Veach 1997).
func (d *decision) compare(parts []mixturePart, from, to mixture) (*mixtureDivergence, error) {
	k := &mixtureDivergence{decision: d, parts: parts}
	// Both curricula replace the part that is over one. If there is none, two points in
	// the same slices are alike.
	var drawn []componentDraw
	add := func(over Over, slice Slice, curriculum []Marginal) error {
		p, err := d.trial(len(drawn), over, slice, curriculum)
		drawn = append(drawn, p)
		return err
	}
	for i := range parts {
		if parts[i].over == OverCurriculum {
			continue
		}
		if err := add(parts[i].over, parts[i].cell.slice, nil); err != nil {
			return nil, err
		}
	}
	plain := len(drawn)
	for _, m := range []mixture{from, to} {
		if m.curriculum != nil {
			if err := add(OverCurriculum, nil, m.curriculum); err != nil {
				return nil, err
			}
		}
	}
	k.known = make(map[string]int)
	if k.count(drawn, plain) {
		k.fill(drawn[:plain], drawn[plain:], from)
		return k, nil
	}
	if err := k.draw(drawn, plain); err != nil {
		return nil, err
	}
	k.fill(drawn[:plain], drawn[plain:], from)
	for i := range k.points {
		k.points[i].mass /= k.points[i].drawn * trustPoints
	}
	return k, nil
}

// count makes points of every scenario of the base, which contains those of all parts.
// It does so only if constraints reject draws and there are no more scenarios than
// draws, and reports whether it did.
func (k *mixtureDivergence) count(drawn []componentDraw, plain int) bool {
	if !slices.ContainsFunc(drawn, func(p componentDraw) bool { return p.acceptance < 1-rounding }) {
		return false
	}
	all := drawn[0].list(len(drawn) * trustPoints)
	for x, base := range drawn[0].densities(all) {
		if base.of > 0 {
			k.point(drawn, plain, all[x]).mass += base.float64()
		}
	}
	return all != nil
}

// rounding is how far from 1 the acceptance of a part may lie although nothing is
// rejected.
const rounding = 1e-9

// draw makes points of what it draws from each part. Their masses have yet to be divided
// by how densely all parts were drawn.
func (k *mixtureDivergence) draw(drawn []componentDraw, plain int) error {
	sampler := &Sampler{space: k.decision.space}
	for i := range drawn {
		for x := range uint32(trustPoints) {
			scenario, err := sampler.draw(&drawn[i], x)
			if err != nil {
				return err
			}
			k.point(drawn, plain, scenario.Codes).mass++
		}
	}
	return nil
}

// point gives the point that a scenario belongs to. The first parts, plain, are over
// slices and equally dense wherever they contain a scenario. The parts after them are
// curricula, whose density differs between all scenarios.
func (k *mixtureDivergence) point(drawn []componentDraw, plain int, codes []Code) *trustPoint {
	k.key = k.key[:0]
	for j := range drawn[:plain] {
		match := byte(0)
		if drawn[j].fixed.Matches(codes) {
			match = 1
		}
		k.key = append(k.key, match)
	}
	if len(drawn) > plain {
		for _, code := range codes {
			k.key = append(k.key, byte(code), byte(code>>8))
		}
	}
	at, ok := k.known[string(k.key)]
	if !ok {
		at = len(k.points)
		k.known[string(k.key)] = at
		k.points, k.codes = append(k.points, trustPoint{}), append(k.codes, codes)
	}
	return &k.points[at]
}

// trial makes a part to draw points from. Points that share a sticky value would stand
// for fewer, so nothing is sticky.
func (d *decision) trial(number int, over Over, slice Slice, curriculum []Marginal) (componentDraw, error) {
	r := Round{Number: d.budget.Number, Seed: d.round.Seed, Base: d.round.Base, Target: d.round.Target, Curriculum: curriculum}
	var tilted *distribution
	if over == OverBase && d.round.Tilt != nil {
		tilted = d.base
	}
	p, err := newPart(d.feasibility, &r, &Component{Domain: Train, Number: number, Over: over, Slice: slice}, tilted)
	p.sticky = nil
	return p, err
}

// fill computes the densities of the parts at the points. The first of the curricula
// belongs to the mixture from, if that has one.
func (k *mixtureDivergence) fill(plain, curricula []componentDraw, from mixture) {
	for x, base := range plain[0].densities(k.codes) {
		k.points[x].base = base
	}
	tilted := make([][]density, len(curricula))
	for j := range curricula {
		tilted[j] = curricula[j].densities(k.codes)
	}
	for i := range k.parts {
		if k.parts[i].over == OverCurriculum {
			for x := range k.points {
				if p := &k.points[x]; from.curriculum != nil {
					p.from += tilted[0][x].times(from.shares[i]).over(p.base)
				}
			}
			continue
		}
		for x, d := range plain[0].densities(k.codes) {
			if d.of == 0 {
				continue
			}
			p, relative := &k.points[x], d.over(k.points[x].base)
			p.within, p.relative = append(p.within, i), append(p.relative, relative)
			p.drawn += relative
			p.from += from.shares[i] * relative
		}
		plain = plain[1:]
	}
	for j := range tilted {
		for x := range k.points {
			k.points[x].drawn += tilted[j][x].over(k.points[x].base)
		}
	}
}

// of gives KL(m || from) in nats; infinite if m has a curriculum that cannot be drawn.
func (k *mixtureDivergence) of(m mixture) (float64, error) {
	var curriculum componentDraw
	share := 0.0
	for i := range k.parts {
		if k.parts[i].over != OverCurriculum || m.shares[i] == 0 {
			continue
		}
		accepted, err := k.decision.feasibility.acceptance(m.curriculum)
		if err != nil {
			return 0, err
		}
		if accepted < minAcceptance {
			return math.Inf(1), nil
		}
		if curriculum, err = k.decision.trial(0, OverCurriculum, nil, m.curriculum); err != nil {
			return 0, err
		}
		share = m.shares[i]
	}
	var tilted []density
	if share > 0 {
		tilted = curriculum.densities(k.codes)
	}
	kl := 0.0
	for x := range k.points {
		p := &k.points[x]
		q := 0.0
		for at, i := range p.within {
			q += m.shares[i] * p.relative[at]
		}
		if share > 0 {
			q += tilted[x].times(share).over(p.base)
		}
		// Both mixtures have the mass 1, so adding p.from - q changes nothing in total.
		// It makes every term positive, and small where the mixtures are alike.
		term := p.from - q
		if q > 0 {
			term += q * math.Log(q/p.from)
		}
		kl += p.mass * max(0, term)
	}
	return kl, nil
}

// effectivePoints is how many draws of the target Effective averages over. The base
// bounds importance weights, so few suffice.
const effectivePoints = 1024

// Effective is how many samples of deployment a training sample is worth under its
// importance weight w = π/q: (E w)²/E w², which is 1 over the mean of w under the
// target. It is 0 if deployment has something that is never made.
func (s *Sampler) Effective() (float64, error) {
	target := s.target
	target.sticky = nil
	total := 0.0
	for x := range uint32(effectivePoints) {
		scenario, err := s.draw(&target, x)
		if err != nil {
			return 0, err
		}
		q := s.density(scenario.Codes)
		if q.of == 0 {
			return 0, nil // deployment has what is never made
		}
		total += s.target.density(scenario.Codes).over(q)
	}
	return min(1, effectivePoints/total), nil
}
