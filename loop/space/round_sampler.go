package space

import (
	"math"
	"sync"

	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop/sample"
)

// A round is a mixture of components, and a sample is named by its component and an index. This file maps that name to
// a scenario, identically on every machine, and computes a scenario's probability in a component or in the mixture.
//
// A plain component draws each factor's level from a marginal (marginal.go), with a variate from that factor's
// low-discrepancy sequence (round_sequence.go), and draws again if a constraint is violated. Three other kinds of
// component are built on plain ones:
//
//   - A component with Cover or Submitted has a sub-component for each of its slices (coverParts).
//   - A component under a stratified tilt has one for each level of the stratifying factor (strata, round_tilt.go).
//   - A focused component keeps each draw with a probability that depends on the scenario (round_focus.go).
//
// Variates are 32-bit fractions of 1. A scenario's Fractions are too: each is a numeric value's position in its bin.

// maxDraws limits rejection sampling for one scenario. With an acceptance rate of at least MinAcceptance, the
// probability that all draws are rejected is at most e^-65.
const maxDraws = 1 << 16

// Sampler expands a round's sample indices into scenarios and computes the exact density of its mixture. It
// is immutable and safe for concurrent use.
type Sampler struct {
	space      *Space
	round      *Round
	components []ComponentSampler
	// indexOf maps a domain and component number to an index into components.
	indexOf map[componentName]int
	// train lists the indices of the training components in components.
	train  []int
	target ComponentSampler
	// unweighted is set if the training samples have no importance weights: see HasChosenScenarios.
	unweighted bool
	// cellRanks returns the result of rankDraws, which is computed on first use.
	cellRanks func() []cellRanks
}

type componentName struct {
	domain sample.Domain
	number int
}

// ComponentSampler is a component prepared for sampling.
// Its kind is the first of these that applies:
//
//	coverParts is set   draws from one of coverParts
//	focus is set        filters the draws of focus.unfocused, which is of one of the next two kinds
//	strata is set       draws a stratum, and then from its plain sampler
//	otherwise           plain: draws from marginals
type ComponentSampler struct {
	space     *Space
	Component *Component
	// marginals are conditioned on Fixed, the predicates that hold in all of the component's samples.
	marginals []Marginal
	Fixed     Slice
	// shapes distribute numeric values inside their bins.
	shapes []shape
	// focus is nil unless the component is a focused curriculum.
	focus *focusSampler
	// classIndex records which factors depend on the hidden class. classShares are the shares of the hidden classes, in
	// the order of classIndex; nil if nothing depends on the class.
	classIndex  *classDependence
	classShares []float64
	// keys holds the scrambling key of each factor's sequence and of the class's. redrawKey is the key for draws
	// that replace rejected ones.
	keys      []uint64
	redrawKey uint64
	// kronecker holds the coordinates that replace the sequences of some nodes; nil without Component.KroneckerStart.
	kronecker []kroneckerCoordinate
	// assetLevels replaces the sequences of the factors whose levels are single assets.
	assetLevels map[int]levelSequence
	// Sticky describes how samples share each factor's value. It is nil if no factor is sticky.
	Sticky []StickyBlock
	// Acceptance is the fraction of draws that satisfy the constraints.
	Acceptance float64
	// coverParts holds one sub-component per slice of Component.Cover. If it is set, the other sampling fields are
	// unused.
	coverParts []ComponentSampler
	// strata holds a tilted component's sub-components, one per level of the factor by, and strataShares holds
	// their shares. A stratum with no share is the zero value.
	strata       []ComponentSampler
	by           int
	strataShares Marginal
}

// NewSampler prepares the round's components. It returns an *Error if the round does not match the space, or
// if the constraints reject almost all draws of a component.
func NewSampler(s *Space, r *Round) (*Sampler, error) {
	for _, marginals := range r.marginals() {
		if err := s.checkMarginals(marginals); err != nil {
			return nil, err
		}
	}

	feasibility := NewFeasibility(s)
	sampler := &Sampler{
		space:      s,
		round:      r,
		unweighted: HasChosenScenarios(r),
		components: make([]ComponentSampler, len(r.Components)),
		indexOf:    make(map[componentName]int, len(r.Components)),
	}

	// Components with the same tilt share its distribution, which is computed once.
	tilted := make(map[*Tilt]*Distribution)
	for i := range r.Components {
		c := &r.Components[i]
		tilt := r.TiltOf(c)
		if tilt != nil && tilted[tilt] == nil {
			var err error
			tilted[tilt], err = feasibility.Distribution(r.marginalsOf(c), tilt)
			if err != nil {
				return nil, err
			}
		}

		prepared, err := NewComponentSampler(feasibility, r, c, tilted[tilt])
		if err == nil {
			err = prepared.setFocus(r)
		}
		if err != nil {
			return nil, err
		}

		sampler.components[i] = prepared
		name := componentName{c.Domain, c.Number}
		if _, duplicate := sampler.indexOf[name]; duplicate {
			return nil, invalid.Errorf("round", "two %s components have the number %d", c.Domain, c.Number)
		}
		sampler.indexOf[name] = i
		if c.Domain == sample.Train {
			sampler.train = append(sampler.train, i)
		}
	}

	target, err := NewComponentSampler(feasibility, r, &Component{Domain: sample.Evaluation, Over: OverTarget}, nil)
	if err != nil {
		return nil, err
	}
	sampler.target = target
	sampler.cellRanks = sync.OnceValue(sampler.rankDraws)
	return sampler, nil
}

// NewComponentSampler prepares a component for sampling. tilted is the component's tilted distribution, or nil if
// it has no tilt.
func NewComponentSampler(x *Feasibility, r *Round, c *Component, tilted *Distribution) (ComponentSampler, error) {
	if len(c.Cover)+len(c.Submitted) > 0 {
		return newCoverSampler(x, r, c, tilted)
	}

	if c.Canary && r.Canary == nil {
		return ComponentSampler{}, invalid.Errorf("round", "a component belongs to a canary, but the round has none")
	}

	s := x.space
	over := r.marginalsOf(c)
	if over == nil {
		return ComponentSampler{}, invalid.Errorf("round", "a component is based on the %s, but the round has none",
			c.Over)
	}

	// A tilt without strata just replaces the marginals and the shapes. One with strata is applied by stratify, below.
	var shapes []shape
	if tilted != nil && !tilted.stratified() {
		shapes = tilted.shapes[0]
		over = tilted.trees[0]
	}

	// Each predicate's levels, Level to Level+Run, must exist. The test subtracts so that it cannot overflow.
	fixed := c.Fixed()
	for _, p := range fixed {
		hasFactor := p.Factor >= 0 && p.Factor < len(s.Factors)
		hasLevels := hasFactor && p.Level >= 0 && p.Run >= 0 && p.Run < len(s.Factors[p.Factor].Levels)-p.Level
		if !hasLevels {
			return ComponentSampler{}, invalid.Errorf("round",
				"a component fixes levels %d to %d of factor %d, which the space does not have",
				p.Level, p.Last(), p.Factor)
		}
	}

	if err := validateExactValues(s, "round", fixed, c.Values); err != nil {
		return ComponentSampler{}, err
	}

	marginals, _ := ConditionOn(s, over, fixed)
	if marginals == nil {
		return ComponentSampler{}, invalid.Errorf("round", "component %s has no mass", s.Describe(fixed))
	}
	acceptance, err := x.Acceptance(marginals)
	if err != nil {
		return ComponentSampler{}, err
	}

	// A stratified component is not drawn from these marginals; stratify checks its strata instead.
	stratified := tilted != nil && tilted.stratified()
	if acceptance < MinAcceptance && !stratified {
		return ComponentSampler{}, invalid.Errorf("round", "the constraints leave %.2g of component %s",
			acceptance, s.Describe(fixed)).
			WithRemedy("at least %g is needed", MinAcceptance)
	}

	// Each component of each round has its own random sequences, derived from the campaign's seed.
	seed := sample.HashInts("hone/sequence/1", r.Seed, uint64(c.Domain), uint64(r.Number), uint64(c.Number))
	p := ComponentSampler{
		space:       s,
		Component:   c,
		marginals:   marginals,
		Fixed:       fixed,
		Acceptance:  acceptance,
		shapes:      shapes,
		classIndex:  x.classIndex,
		classShares: x.classIndex.shares(s, marginals),
		keys:        lists.Tabulate(NumNodes(s), func(f int) uint64 { return sample.Mix64(seed + uint64(f) + 1) }),
		redrawKey:   sample.Mix64(seed),
		kronecker:   kroneckerCoordinates(s, r, c),
		assetLevels: levelSequences(x, r, c),
		Sticky:      x.sticky(),
	}
	if stratified {
		err = p.stratify(x, tilted)
	}
	return p, err
}

// newCoverSampler prepares a component with Cover or Submitted: a list of slices, each of which gets a sub-component.
func newCoverSampler(x *Feasibility, r *Round, c *Component, tilted *Distribution) (ComponentSampler, error) {
	p := ComponentSampler{space: x.space, Component: c}
	p.coverParts = make([]ComponentSampler, max(len(c.Cover), len(c.Submitted)))
	for i := range p.coverParts {
		part := *c
		part.Cover = nil
		part.Submitted = nil
		if i < len(c.Cover) {
			part.Slice = c.Cover[i]
		} else {
			part.Slice = c.Submitted[i].Slice
			part.Values = c.Submitted[i].Values
		}

		var err error
		p.coverParts[i], err = NewComponentSampler(x, r, &part, tilted)
		if err != nil {
			return ComponentSampler{}, err
		}
	}
	return p, nil
}

// stratify divides a component into the strata of its tilt. Its own marginals stay
// untilted: they have the same support.
func (p *ComponentSampler) stratify(x *Feasibility, tilted *Distribution) error {
	parts, err := tilted.Within(x, p.Fixed)
	if err != nil {
		return err
	}
	if len(parts) == 0 {
		return invalid.Errorf("round", "the constraints exclude almost all of component %s under the tilt",
			p.space.Describe(p.Fixed))
	}

	stratum := func(part *stratumSlice) ComponentSampler {
		sub := *p
		sub.marginals = part.marginals
		sub.Fixed = part.slice
		sub.Acceptance = part.acceptance
		sub.classShares = x.classIndex.shares(p.space, part.marginals)
		sub.shapes = tilted.shapes[part.Stratum]
		return sub
	}

	// A component that fixes the stratum has only that one.
	if p.Fixed.Level(tilted.By) >= 0 {
		*p = stratum(&parts[0])
		return nil
	}

	strata := make([]ComponentSampler, len(tilted.trees))
	weights := make([]float64, len(tilted.trees))
	for _, part := range parts {
		strata[part.Stratum] = stratum(&part)
		weights[part.Stratum] = part.Mass
	}

	p.strata = strata
	p.by = tilted.By
	p.strataShares = Quantise(weights)
	p.classShares = nil // each stratum has its own, and Densities must not batch over the untilted ones
	return nil
}

// Scenario returns the scenario at an index of a component. The result is the same on every machine and for
// every attempt. Each factor's levels are balanced over any range of indices, except for their dependence on
// other factors; a sticky factor is balanced over the blocks that share its value. Any index below MaxQuota
// is valid. Scenario returns an *Error if the round has no such component.
func (s *Sampler) Scenario(domain sample.Domain, component int, index uint64) (Scenario, error) {
	p := s.component(domain, component)
	if p == nil {
		return Scenario{}, invalid.Errorf("component", "round %d has no %s component %d",
			s.round.Number, domain, component)
	}
	if index >= sample.MaxQuota {
		return Scenario{}, invalid.Errorf("index", "%d is beyond any quota", index)
	}
	return s.drawSample(p, uint32(index))
}

// DrawScenario samples each factor from its own low-discrepancy sequence, and redraws until the constraints are
// satisfied (rejection sampling).
func DrawScenario(s *Space, p *ComponentSampler, index uint32) (Scenario, error) {
	if len(p.coverParts) > 0 {
		return DrawScenario(s, p.coverPart(index), index)
	}
	if p.focus != nil {
		return p.focus.draw(index)
	}

	// Draw the stratum first, and then the scenario within it.
	if p.strata != nil {
		level, fraction := InverseCDF(p.strataShares, p.variate(p.by, index, 0))
		stratum := p.strata[level]
		stratum.Sticky = p.Sticky // callers that need independent draws clear Sticky after stratify has copied it
		out, err := DrawScenario(s, &stratum, index)
		if err == nil {
			out.Fractions[p.by] = fraction // the position in the bin comes from the draw that chose the level
		}
		return out, err
	}

	// Draw the hidden class and then the factors, which are ordered so that parents come first.
	out := Scenario{Codes: make([]Code, len(s.Factors)), Fractions: make([]uint32, len(s.Factors))}
	for draw := range uint64(maxDraws) {
		class := 0
		if len(s.Classes) > 0 {
			class, _ = InverseCDF(p.marginals[s.hidden()], p.variate(s.hidden(), index, draw))
		}

		for f := range s.Factors {
			out.Codes[f] = Absent
			out.Fractions[f] = 0
			if when := s.Factors[f].When; when != nil && !when.holds(out.Codes) {
				continue
			}

			level, fraction := InverseCDF(s.row(p.marginals, f, out.Codes, class), p.variate(f, index, draw))
			out.Codes[f] = Code(level)
			out.Fractions[f] = fraction
		}

		if Feasible(s, out.Codes) {
			for i := range p.shapes {
				p.shapes[i].apply(out)
			}
			setExactValues(s, &out, p.Component.Values)
			return out, nil
		}
	}

	return Scenario{}, invalid.Errorf("component", "no feasible scenario among %d draws of %s",
		maxDraws, s.Describe(p.Fixed))
}

// coverPart returns the Cover sub-component for an index. Training samples cycle through the sub-components,
// so that every slice gets a sample. Evaluation samples pick one at random, from a sequence with a key of its own.
func (p *ComponentSampler) coverPart(index uint32) *ComponentSampler {
	n := uint64(len(p.coverParts))
	if p.Component.Domain == sample.Train {
		return &p.coverParts[uint64(index)%n]
	}
	variate := point(sample.Mix64(p.coverParts[0].redrawKey+1), index)
	return &p.coverParts[(uint64(variate)*n)>>32] // scales the variate to the range 0 to n-1
}

// variate returns the uniform variate for a node at an index. draw counts the draws that were rejected there. The first
// draw takes its point of the low-discrepancy sequence, and later ones a hash of the index, the draw and the node.
func (p *ComponentSampler) variate(node int, index uint32, draw uint64) uint32 {
	if p.Sticky != nil {
		index, draw = p.Sticky[node].sharedDraw(index, draw)
	}
	if p.assetLevels != nil {
		if levels, ok := p.assetLevels[node]; ok && (draw == 0 || levels.unconstrained) {
			return levels.at(index)
		}
	}
	if draw == 0 {
		if p.kronecker != nil && p.kronecker[node].step != 0 {
			return p.kronecker[node].at(index)
		}
		return point(p.keys[node], index)
	}
	drawKey := sample.Mix64(p.redrawKey ^ (uint64(index) << 16) ^ draw) // draw is below maxDraws, which is 2^16
	return uint32(sample.Mix64(drawKey^p.keys[node]) >> 32)
}

// Accepted returns the exact fraction of a component's draws that satisfy the constraints. It is 0 for a
// component with Cover, where each slice has its own acceptance rate.
func (s *Sampler) Accepted(domain sample.Domain, component int) float64 {
	if p := s.component(domain, component); p != nil {
		return p.Acceptance
	}
	return 0
}

func (s *Sampler) component(domain sample.Domain, component int) *ComponentSampler {
	if i, ok := s.indexOf[componentName{domain, component}]; ok {
		return &s.components[i]
	}
	return nil
}

// Density is the exact probability of a complete, feasible scenario in the component.
func (p *ComponentSampler) Density(codes []Code) Density { return p.densityAt(Scenario{Codes: codes}) }

// densityAt is Density times the density of the scenario's positions inside their bins, if it has Fractions.
func (p *ComponentSampler) densityAt(x Scenario) Density {
	codes := x.Codes
	if len(p.coverParts) > 0 {
		sum := Density{}
		for i := range p.coverParts {
			sum = sum.Add(p.coverParts[i].densityAt(x))
		}
		sum.Scaled /= float64(len(p.coverParts))
		return sum
	}

	if p.strata != nil {
		level := int(codes[p.by])
		if level >= len(p.strata) || LevelMass(p.strataShares, level) == 0 {
			return Density{}
		}
		return p.strata[level].densityAt(x).Scale(LevelShare(p.strataShares, level))
	}

	// Multiply the terms: the factors that do not depend on the hidden class, those that do, the focus's relative
	// probability of keeping the draw, and the positions in the bins. d.Scaled is 0 only if the density is.
	d := p.classFreeDensity(codes)
	if p.classShares != nil && d.Scaled > 0 {
		d = d.Mul(p.sumOverClasses(codes))
	}
	if p.focus != nil && d.Scaled > 0 {
		meanKept := float64(p.focus.sumKept()) / focusDraws
		d = d.Scale(float64(p.focus.Kept(p.space, x)) / meanKept)
	}

	if x.Fractions != nil && d.Scaled > 0 {
		for i := range p.shapes {
			d = d.Scale(p.shapes[i].density(x))
		}
	}
	return d
}

// classFreeDensity is the density without the factors that depend on the hidden class.
func (p *ComponentSampler) classFreeDensity(codes []Code) Density {
	if !p.Fixed.Matches(codes) {
		return Density{}
	}

	// Rejection sampling divides every feasible scenario's probability by the acceptance rate.
	d := Density{Scaled: 1 / p.Acceptance}
	for f, code := range codes {
		if !code.IsLevel() || (p.classShares != nil && p.classIndex.dependent[f]) {
			continue
		}
		// The last argument, the class, is unused: no factor that is left depends on it.
		row := p.space.row(p.marginals, f, codes, 0)
		if row == nil {
			return Density{}
		}
		d = d.Scale(LevelShare(row, int(code)))
	}
	return d
}

// Target is the exact probability π(x) of a complete, feasible scenario in deployment.
// It is 0 if that is too small for a float64.
func (s *Sampler) Target(codes []Code) float64 { return s.target.Density(codes).Float64() }

// Density is the exact probability q(x) of a complete, feasible scenario in the training mixture. It is 0 if
// that is too small for a float64.
func (s *Sampler) Density(codes []Code) float64 { return MixtureDensity(s, codes).Float64() }

// MixtureDensity returns the probability of a complete, feasible scenario in the round's training mixture.
func MixtureDensity(s *Sampler, codes []Code) Density {
	return MixtureDensityAt(s, Scenario{Codes: codes})
}

// MixtureDensityAt is MixtureDensity times the density of the scenario's positions inside their bins.
func MixtureDensityAt(s *Sampler, x Scenario) Density {
	q := Density{}
	for _, i := range s.train {
		q = q.Add(s.components[i].densityAt(x).Scale(float64(s.components[i].Component.Share) / Whole))
	}
	return q
}

// Weight is the mean ScenarioWeight of the samples with these levels. The two differ only if the round has a
// TiltedFactor.Shape.
func (s *Sampler) Weight(domain sample.Domain, component int, codes []Code) float64 {
	return s.ScenarioWeight(domain, component, Scenario{Codes: codes})
}

// ScenarioWeight returns the importance weight w = π(x)/q(x) of a sample of a component. It is positive and finite
// even if π and q underflow a float64, and 0 if the scenario is impossible under either. It is also 0, for
// unknown, for the training samples of a round with exact values or submitted scenarios.
//
// q is the distribution that the sample's set was drawn from: the training mixture for training samples and
// evaluation sets of source mixture, the target for source target (so w = 1), and the slice itself for a
// probe or a pinned set, which is an evaluation set restricted to one slice.
func (s *Sampler) ScenarioWeight(domain sample.Domain, component int, x Scenario) float64 {
	p := s.component(domain, component)
	if p == nil || !HasWeights(s, domain) {
		return 0
	}

	var q Density
	switch {
	case p.Component.Source == SourceTarget:
		return 1
	case p.Component.Source == SourcePinned || p.Component.Source == SourceProbe || domain == sample.Probe:
		q = p.densityAt(x)
	default:
		q = MixtureDensityAt(s, x)
	}

	pi := s.target.Density(x.Codes)
	if pi.Scaled == 0 || q.Scaled == 0 {
		return 0
	}
	return max(math.SmallestNonzeroFloat64, pi.Div(q))
}

// Draw deterministically draws n scenarios from the target distribution conditioned on a slice, which may be
// empty.
func (s *Space) Draw(slice Slice, n int, seed uint64) ([]Scenario, error) {
	r := Round{
		Campaign: s.Name,
		Number:   1,
		Seed:     seed,
		Base:     TargetMarginals(s),
		Target:   TargetMarginals(s),
		Components: []Component{{
			Domain: sample.Evaluation,
			Over:   OverTarget,
			Slice:  slice,
			Share:  Whole,
			Quota:  uint64(n),
			Source: SourcePinned,
		}},
	}
	sampler, err := NewSampler(s, &r)
	if err != nil {
		return nil, err
	}

	scenarios := make([]Scenario, n)
	for i := range scenarios {
		scenarios[i], err = sampler.Scenario(sample.Evaluation, 0, uint64(i))
		if err != nil {
			return nil, err
		}
	}
	return scenarios, nil
}

// These accessors are functions, because methods of Sampler would be part of the API of package loop.
// Callers must not modify the results.

// Of returns the space of a sampler.
func Of(s *Sampler) *Space { return s.space }

// HasWeights reports whether the round's samples of a domain have importance weights.
func HasWeights(s *Sampler, domain sample.Domain) bool {
	return domain != sample.Train || !s.unweighted
}

// RoundOf returns the round of a sampler.
func RoundOf(s *Sampler) *Round { return s.round }

// ComponentSamplers returns the samplers of all components of the round.
func ComponentSamplers(s *Sampler) []ComponentSampler { return s.components }

// TrainingIndices returns the indices of the training components in ComponentSamplers.
func TrainingIndices(s *Sampler) []int { return s.train }

// TargetSampler returns the sampler of the target distribution.
func TargetSampler(s *Sampler) *ComponentSampler { return &s.target }
