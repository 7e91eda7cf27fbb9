package loop

import "math"

// maxDraws limits rejection sampling for one scenario. With an acceptance rate of at least minAcceptance, the
// probability that all draws are rejected is at most e^-65.
const maxDraws = 1 << 16

// Sampler expands a round's sample indices into scenarios and computes the exact density of its mixture. It
// is immutable and safe for concurrent use.
type Sampler struct {
	space *Space
	round *Round
	parts []componentDraw
	// places maps a domain and component number to an index into parts.
	places map[componentName]int
	// train lists the indices of the training components in parts.
	train  []int
	target componentDraw
}

type componentName struct {
	domain Domain
	number int
}

// componentDraw is a component prepared for sampling.
type componentDraw struct {
	space     *Space
	component *Component
	marginals []Marginal
	fixed     Slice
	// classes are the shares of the hidden classes, in the order of mixed; nil if
	// nothing depends on the class.
	mixed   *classDependence
	classes []float64
	// keys holds the scrambling key of each factor's sequence and of the class's. redraw is the key for draws
	// that replace rejected ones.
	keys   []uint64
	redraw uint64
	// sticky describes how samples share each factor's value. It is nil if no factor is sticky.
	sticky []stickyBlock
	// acceptance is the fraction of draws that satisfy the constraints.
	acceptance float64
	// rows holds one sub-component per slice of Component.Cover. If it is set, the other sampling fields are
	// unused.
	rows []componentDraw
	// strata holds a tilted component's sub-components, one per level of the factor by, and choice holds
	// their shares. A stratum with no share is the zero value.
	strata []componentDraw
	by     int
	choice Marginal
}

// NewSampler prepares the round's components. It returns an *Error if the round does not match the space, or
// if the constraints reject almost all draws of a component.
func NewSampler(s *Space, r *Round) (*Sampler, error) {
	for _, marginals := range r.marginals() {
		if err := s.checkMarginals(marginals); err != nil {
			return nil, err
		}
	}
	x := s.feasibility()
	sampler := &Sampler{space: s, round: r, parts: make([]componentDraw, len(r.Components)), places: make(map[componentName]int, len(r.Components))}
	tilted := make(map[*Tilt]*distribution)
	for i := range r.Components {
		c := &r.Components[i]
		t := r.TiltOf(c)
		if t != nil && tilted[t] == nil {
			var err error
			if tilted[t], err = x.distribution(r.over(c), t); err != nil {
				return nil, err
			}
		}
		p, err := newPart(x, r, c, tilted[t])
		if err != nil {
			return nil, err
		}
		sampler.parts[i] = p
		if _, twice := sampler.places[componentName{c.Domain, c.Number}]; twice {
			return nil, refuse("round", "two %s components have the number %d", c.Domain, c.Number)
		}
		sampler.places[componentName{c.Domain, c.Number}] = i
		if c.Domain == Train {
			sampler.train = append(sampler.train, i)
		}
	}
	target, err := newPart(x, r, &Component{Domain: Evaluation, Over: OverTarget}, nil)
	if err != nil {
		return nil, err
	}
	sampler.target = target
	return sampler, nil
}

// newPart prepares a component for sampling. tilted is the component's tilted distribution, or nil if it has
// no tilt.
func newPart(x *feasibility, r *Round, c *Component, tilted *distribution) (componentDraw, error) {
	if len(c.Cover) > 0 {
		p := componentDraw{space: x.space, component: c, rows: make([]componentDraw, len(c.Cover))}
		for i, slice := range c.Cover {
			row := *c
			row.Slice, row.Cover = slice, nil
			var err error
			if p.rows[i], err = newPart(x, r, &row, tilted); err != nil {
				return componentDraw{}, err
			}
		}
		return p, nil
	}
	if c.Canary && r.Canary == nil {
		return componentDraw{}, refuse("round", "a component is of a canary, which the round has not")
	}
	s, over := x.space, r.over(c)
	if over == nil {
		return componentDraw{}, refuse("round", "a component is over the %s, which the round has not", c.Over)
	}
	if tilted != nil && tilted.by < 0 {
		over = tilted.trees[0]
	}
	fixed := c.Fixed()
	for _, p := range fixed {
		if p.Factor < 0 || p.Factor >= len(s.Factors) || p.Level < 0 || p.Run < 0 || p.Run >= len(s.Factors[p.Factor].Levels)-p.Level {
			return componentDraw{}, refuse("round", "a component fixes levels %d to %d of factor %d, which the space does not have", p.Level, p.Last(), p.Factor)
		}
	}
	marginals, _ := s.condition(over, fixed)
	if marginals == nil {
		return componentDraw{}, refuse("round", "component %s has no mass", s.Describe(fixed))
	}
	acceptance, err := x.acceptance(marginals)
	if err != nil {
		return componentDraw{}, err
	}
	stratified := tilted != nil && tilted.by >= 0
	if acceptance < minAcceptance && !stratified {
		return componentDraw{}, refuse("round", "the constraints leave %.2g of component %s", acceptance, s.Describe(fixed)).
			remedy("at least %g is needed", minAcceptance)
	}
	base := hashInts("hone/sequence/1", r.Seed, uint64(c.Domain), uint64(r.Number), uint64(c.Number))
	p := componentDraw{space: s, component: c, marginals: marginals, fixed: fixed, acceptance: acceptance, redraw: mix(base)}
	p.mixed, p.classes = x.mixed, x.mixed.shares(s, marginals)
	p.keys = make([]uint64, s.nodes())
	for f := range p.keys {
		p.keys[f] = mix(base + uint64(f) + 1)
	}
	p.sticky = x.sticky()
	if stratified {
		err = p.stratify(x, tilted)
	}
	return p, err
}

// stratify divides a component into the strata of its tilt. Its own marginals stay
// untilted: they have the same support.
func (p *componentDraw) stratify(x *feasibility, tilted *distribution) error {
	parts, err := tilted.within(x, p.fixed)
	if err != nil {
		return err
	}
	if len(parts) == 0 {
		return refuse("round", "the constraints leave next to nothing of component %s under the tilt", p.space.Describe(p.fixed))
	}
	stratum := func(part *stratumSlice) componentDraw {
		own := *p
		own.marginals, own.fixed, own.acceptance = part.marginals, part.slice, part.acceptance
		own.classes = x.mixed.shares(p.space, part.marginals)
		return own
	}
	if p.fixed.Level(tilted.by) >= 0 {
		*p = stratum(&parts[0])
		return nil
	}
	strata, weights := make([]componentDraw, len(tilted.trees)), make([]float64, len(tilted.trees))
	for i := range parts {
		strata[parts[i].stratum], weights[parts[i].stratum] = stratum(&parts[i]), parts[i].mass
	}
	p.strata, p.by, p.choice, p.classes = strata, tilted.by, quantise(weights), nil
	return nil
}

// Scenario returns the scenario at an index of a component. The result is the same on every machine and for
// every attempt. Each factor's levels are balanced over any range of indices, except for their dependence on
// other factors; a sticky factor is balanced over the blocks that share its value. Any index below MaxQuota
// is valid. Scenario returns an *Error if the round has no such component.
func (s *Sampler) Scenario(domain Domain, component int, index uint64) (Scenario, error) {
	p := s.part(domain, component)
	if p == nil {
		return Scenario{}, refuse("component", "round %d has no %s component %d", s.round.Number, domain, component)
	}
	if index >= MaxQuota {
		return Scenario{}, refuse("index", "%d is beyond any quota", index)
	}
	return drawScenario(s.space, p, uint32(index))
}

// drawScenario samples each factor from its own low-discrepancy sequence, and redraws until the constraints are
// satisfied (rejection sampling).
func drawScenario(s *Space, p *componentDraw, index uint32) (Scenario, error) {
	if len(p.rows) > 0 {
		return drawScenario(s, p.row(index), index)
	}
	if p.strata != nil {
		level, fraction := p.choice.at(p.point(p.by, index, 0))
		stratum := p.strata[level]
		stratum.sticky = p.sticky
		out, err := drawScenario(s, &stratum, index)
		if err == nil {
			out.Fractions[p.by] = fraction
		}
		return out, err
	}
	out := Scenario{Codes: make([]Code, len(s.Factors)), Fractions: make([]uint32, len(s.Factors))}
	for try := range uint64(maxDraws) {
		class := 0
		if len(s.Classes) > 0 {
			class, _ = p.marginals[s.hidden()].at(p.point(s.hidden(), index, try))
		}
		for f := range s.Factors {
			out.Codes[f], out.Fractions[f] = Absent, 0
			if when := s.Factors[f].When; when != nil {
				if parent := out.Codes[when.Factor]; !parent.IsLevel() || !when.Contains(int(parent)) {
					continue
				}
			}
			level, fraction := s.row(p.marginals, f, out.Codes, class).at(p.point(f, index, try))
			out.Codes[f], out.Fractions[f] = Code(level), fraction
		}
		if s.feasible(out.Codes) {
			return out, nil
		}
	}
	return Scenario{}, refuse("component", "no feasible scenario among %d draws of %s", maxDraws, s.Describe(p.fixed))
}

// row returns the Cover sub-component for an index. Training samples cycle through the sub-components,
// because they must complete the coverage. Evaluation samples pick one at random.
func (p *componentDraw) row(index uint32) *componentDraw {
	n := uint64(len(p.rows))
	if p.component.Domain == Train {
		return &p.rows[uint64(index)%n]
	}
	return &p.rows[uint64(point(mix(p.rows[0].redraw+1), index))*n>>32]
}

// point returns the uniform variate for a node on the given try at an index.
func (p *componentDraw) point(node int, index uint32, try uint64) uint32 {
	if p.sticky != nil {
		index, try = p.sticky[node].of(index, try)
	}
	if try == 0 {
		return point(p.keys[node], index)
	}
	return uint32(mix(mix(p.redraw^uint64(index)<<16^try)^p.keys[node]) >> 32)
}

// Accepted returns the exact fraction of a component's draws that satisfy the constraints. It is 0 for a
// component with Cover, where each slice has its own acceptance rate.
func (s *Sampler) Accepted(domain Domain, component int) float64 {
	if p := s.part(domain, component); p != nil {
		return p.acceptance
	}
	return 0
}

func (s *Sampler) part(domain Domain, component int) *componentDraw {
	if i, ok := s.places[componentName{domain, component}]; ok {
		return &s.parts[i]
	}
	return nil
}

// density is the exact probability of a complete, feasible scenario in the component.
func (p *componentDraw) density(codes []Code) density {
	if len(p.rows) > 0 {
		sum := density{}
		for i := range p.rows {
			sum = sum.plus(p.rows[i].density(codes))
		}
		sum.of /= float64(len(p.rows))
		return sum
	}
	if p.strata != nil {
		level := int(codes[p.by])
		if level >= len(p.strata) || p.choice.mass(level) == 0 {
			return density{}
		}
		return p.strata[level].density(codes).times(p.choice.share(level))
	}
	d := p.apart(codes)
	if p.classes != nil && d.of > 0 {
		d = d.by(p.mixedDensity(codes))
	}
	return d
}

// apart is the density without the factors that depend on the hidden class.
func (p *componentDraw) apart(codes []Code) density {
	if !p.fixed.Matches(codes) {
		return density{}
	}
	d := density{of: 1 / p.acceptance}
	for f, code := range codes {
		if !code.IsLevel() || p.classes != nil && p.mixed.in[f] {
			continue
		}
		row := p.space.row(p.marginals, f, codes, 0)
		if row == nil {
			return density{}
		}
		d = d.times(row.share(int(code)))
	}
	return d
}

// Target is the exact probability π(x) of a complete, feasible scenario in deployment.
// It is 0 if that is too small for a float64.
func (s *Sampler) Target(codes []Code) float64 { return s.target.density(codes).float64() }

// Density is the exact probability q(x) of a complete, feasible scenario in the training mixture. It is 0 if
// that is too small for a float64.
func (s *Sampler) Density(codes []Code) float64 { return s.density(codes).float64() }

func (s *Sampler) density(codes []Code) density {
	q := density{}
	for _, i := range s.train {
		q = q.plus(s.parts[i].density(codes).times(float64(s.parts[i].component.Share) / whole))
	}
	return q
}

// Weight returns the importance weight w = π(x)/q(x) of a sample of a component. It is positive and finite
// even if π and q underflow a float64, and 0 if the scenario is impossible under either.
//
// q is the distribution that the sample's set was drawn from: the training mixture for training samples and
// evaluation sets of source mixture, the target for source target (so w = 1), and the slice itself for a
// probe or a pinned set.
func (s *Sampler) Weight(domain Domain, component int, codes []Code) float64 {
	p := s.part(domain, component)
	if p == nil {
		return 0
	}
	var q density
	switch {
	case p.component.Source == SourceTarget:
		return 1
	case p.component.Source == SourcePinned || p.component.Source == SourceProbe || domain == Probe:
		q = p.density(codes)
	default:
		q = s.density(codes)
	}
	pi := s.target.density(codes)
	if pi.of == 0 || q.of == 0 {
		return 0
	}
	return max(math.SmallestNonzeroFloat64, pi.over(q))
}

// Draw deterministically draws n scenarios from the target distribution conditioned on a slice, which may be
// empty.
func (s *Space) Draw(slice Slice, n int, seed uint64) ([]Scenario, error) {
	r := Round{Campaign: s.Name, Number: 1, Seed: seed, Base: s.targetMarginals(), Target: s.targetMarginals(),
		Components: []Component{{Domain: Evaluation, Over: OverTarget, Slice: slice, Share: whole, Quota: uint64(n), Source: SourcePinned}}}
	sampler, err := NewSampler(s, &r)
	if err != nil {
		return nil, err
	}
	scenarios := make([]Scenario, n)
	for i := range scenarios {
		if scenarios[i], err = sampler.Scenario(Evaluation, 0, uint64(i)); err != nil {
			return nil, err
		}
	}
	return scenarios, nil
}
