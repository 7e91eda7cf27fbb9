package space

import (
	"slices"

	"hone/internal/invalid"
	"hone/internal/lists"
)

// A distribution over a space's scenarios, before constraints, is a tree of marginals: a Bayesian network in which each
// factor's shares depend on at most one parent, an earlier factor or the hidden class. The tree is a []Marginal with an
// entry for each node: p(level | parent's level) for each factor, and then p(class) if the space has classes.
//
// A row is one distribution over a node's levels. A node with a parent has its rows one after another in its Marginal,
// and [Given.Of] says which row applies at each level of the parent, or None if the node is absent there. So a Marginal
// that is longer than the node's number of levels has several rows. One with a single row applies at every level.
//
// Nodes are numbered like the factors, and s.hidden(), the number of factors, is the node of the hidden class.

// MarginalRow returns row r of a marginal with the given number of levels.
func MarginalRow(m Marginal, r, levels int) Marginal {
	if len(m) == levels {
		return m
	}
	return m[r*levels : (r+1)*levels]
}

// mapRows returns a marginal in which every row is replaced by the result of transform.
func (m Marginal) mapRows(levels int, transform func(r int, row Marginal) Marginal) Marginal {
	out := make(Marginal, 0, len(m))
	for r := range len(m) / levels {
		out = append(out, transform(r, MarginalRow(m, r, levels))...)
	}
	return out
}

// row returns factor f's distribution given the codes of earlier factors and the hidden class, or nil if the
// factor cannot be present there.
func (s *Space) row(marginals []Marginal, f int, codes []Code, class int) Marginal {
	levels := len(s.Factors[f].Levels)
	if len(marginals[f]) == levels {
		return marginals[f]
	}

	g := s.Factors[f].Given
	parentLevel := class
	if g.Factor != Hidden {
		parentLevel = int(codes[g.Factor])
		if parentLevel >= len(g.Of) { // absent or unknown
			return nil
		}
	}
	if g.Of[parentLevel] == None {
		return nil
	}
	return MarginalRow(marginals[f], g.Of[parentLevel], levels)
}

// checkMarginals checks that the marginals form a valid tree over the space.
func (s *Space) checkMarginals(marginals []Marginal) error {
	if len(marginals) != NumNodes(s) {
		return invalid.Errorf("round", "%d marginals for a space of %d factors", len(marginals), len(s.Factors))
	}

	// A marginal has one row, or all the rows of its factor's Given. Each row must be a distribution.
	for f, m := range marginals {
		levels := NumLevels(s, f)
		valid := len(m) == levels
		if f < s.hidden() && s.Factors[f].Given != nil {
			valid = valid || len(m) == levels*len(s.Factors[f].Given.Rows)
		}

		for r := 0; valid && r < len(m); r += levels {
			valid = m[r : r+levels].valid()
		}

		if !valid && f == s.hidden() {
			return invalid.Errorf("round", "the marginal of the classes does not match the number of classes")
		}
		if !valid {
			return invalid.Errorf("round", "the marginals of factor %q do not match its levels", s.Factors[f].Name)
		}
	}

	return nil
}

// TargetMarginals returns the marginals of the space's target distribution.
func TargetMarginals(s *Space) []Marginal { return BaseMarginals(s, 0) }

// BaseMarginals mixes the target with the uniform distribution, in every row and for the classes:
// (1-floor)·target + floor/levels. A pinned factor has all its mass on one level, regardless of target and floor.
func BaseMarginals(s *Space, floor float64) []Marginal {
	marginals := make([]Marginal, NumNodes(s))
	for f := range s.Factors {
		factor := &s.Factors[f]
		switch {
		case factor.Pin != nil:
			marginals[f] = pointMass(len(factor.Levels), *factor.Pin)
		case factor.Given == nil:
			marginals[f] = mixUniform(len(factor.Levels), floor, func(l int) float64 { return factor.Levels[l].Target })
		case floor == 1:
			// A floor of 1 makes all rows uniform, so one is enough.
			marginals[f] = mixUniform(len(factor.Levels), floor, func(int) float64 { return 0 })
		default:
			marginals[f] = make(Marginal, 0, len(factor.Given.Rows)*len(factor.Levels))
			for _, row := range factor.Given.Rows {
				mixed := mixUniform(len(row), floor, func(l int) float64 { return row[l] })
				marginals[f] = append(marginals[f], mixed...)
			}
		}
	}

	if len(s.Classes) > 0 {
		marginals[s.hidden()] = mixUniform(len(s.Classes), floor, func(k int) float64 { return s.Classes[k] })
	}
	return marginals
}

// mixUniform mixes shares with the uniform distribution, which gets weight floor, and quantises the result.
func mixUniform(levels int, floor float64, share func(l int) float64) Marginal {
	weights := make([]float64, levels)
	for l := range weights {
		// The conversion prevents a fused multiply-add, which only some machines have, so a base-only round
		// is identical on all machines.
		weights[l] = float64((1-floor)*share(l)) + floor/float64(levels)
	}
	return Quantise(weights)
}

// ConditionOn returns a copy of the marginals conditioned on a slice. Ancestors of the slice's factors are
// restricted to levels at which the slice can occur, and are updated by Bayes' rule. mass is the probability
// of the slice before constraints. out is nil if the slice has no mass.
func ConditionOn(s *Space, marginals []Marginal, slice Slice) (out []Marginal, mass float64) {
	c := newConditioning(s, marginals)
	for i := len(slice) - 1; i >= 0; i-- {
		if !c.fix(slice[i]) {
			return nil, 0
		}
	}
	if !c.propagate() {
		return nil, 0
	}
	return c.out, c.mass
}

// conditioning is the state of one call of ConditionOn. It performs the upward pass of belief propagation: each
// factor sends a likelihood to its parents.
//
// A factor may have two parents: one determines its presence, the other its distribution. Each receives a
// separate likelihood, which is valid because a factor is present wherever its children are. The result is
// therefore exact and is a tree of the same form.
type conditioning struct {
	space *Space
	// out holds the marginals as conditioned so far, and mass the probability of the conditions that they reflect.
	out  []Marginal
	mass float64
	// mustBePresent[f] reports whether the conditions require factor f to be present.
	mustBePresent []bool
	// likelihood[node][l] is the likelihood of the conditions given level l of the node. likelihood[node] is nil if
	// the likelihood is constant.
	likelihood [][]float64
}

// fix conditions on a predicate. It returns false if the predicate has no mass.
func (c *conditioning) fix(p Predicate) bool {
	levels := NumLevels(c.space, p.Factor)
	c.mustBePresent[p.Factor] = true

	// With several rows, the predicate also says something about the parent. Record it as a likelihood, for propagate.
	if len(c.out[p.Factor]) > levels {
		c.keepLevels(p.Factor, func(l int) bool { return p.Holds(Code(l)) })
		return true
	}

	// With a single row, restrict it to the predicate's run of adjacent levels, or to its only level.
	if p.Run > 0 {
		return c.restrict(p.Factor, p.set())
	}

	c.mass *= LevelShare(c.out[p.Factor], p.Level)
	if LevelMass(c.out[p.Factor], p.Level) == 0 {
		return false
	}
	c.out[p.Factor] = pointMass(levels, p.Level)
	return true
}

// propagate passes likelihoods from the last node to the first. Factors are in topological order, so one pass
// suffices. It returns false if the conditions have no mass.
func (c *conditioning) propagate() bool {
	s := c.space
	for f := s.hidden() - 1; f >= 0; f-- {
		if !c.mustBePresent[f] {
			continue
		}
		if c.likelihood[f] != nil && !c.absorb(f) {
			return false
		}

		// f is present, so the factor that its condition names must be at one of the condition's levels.
		when := s.Factors[f].When
		if when == nil {
			continue
		}

		parent := when.Factor
		c.mustBePresent[parent] = true
		if len(c.out[parent]) > len(s.Factors[parent].Levels) { // several rows, as in fix
			c.keepLevels(parent, when.Contains)
			continue
		}
		if !c.restrict(parent, when) {
			return false
		}
	}

	// The hidden class is the root, so it comes last.
	if len(s.Classes) == 0 || c.likelihood[s.hidden()] == nil {
		return true
	}
	return c.absorb(s.hidden())
}

// restrict excludes all levels outside a set, for a node with a single row. It returns false if the set has no mass.
func (c *conditioning) restrict(node int, set *LevelSet) bool {
	c.mass *= float64(c.out[node].massOf(set)) / Whole
	c.out[node] = c.out[node].restrict(set)
	return c.out[node] != nil
}

// keepLevels excludes all levels of a node for which keep returns false. It only zeroes their likelihood, which absorb
// applies to the rows later.
func (c *conditioning) keepLevels(node int, keep func(l int) bool) {
	if c.likelihood[node] == nil {
		c.likelihood[node] = Ones(NumLevels(c.space, node))
	}
	for l := range c.likelihood[node] {
		if !keep(l) {
			c.likelihood[node][l] = 0
		}
	}
}

// absorb multiplies a node's rows by the likelihood of its levels and renormalizes them. If the node has
// several rows, their normalising constants become a likelihood on its parent. It returns false if the conditions have
// no mass.
func (c *conditioning) absorb(node int) bool {
	s := c.space
	levels := NumLevels(c.space, node)
	likelihood := c.likelihood[node]

	// Apply Bayes' rule to each row.
	rows := len(c.out[node]) / levels
	normaliser := make([]float64, rows) // the probability of the conditions, by row
	posterior := make(Marginal, 0, len(c.out[node]))
	weights := make([]float64, levels)
	for r := range rows {
		row := MarginalRow(c.out[node], r, levels)
		for l := range weights {
			weights[l] = float64(LevelShare(row, l) * likelihood[l]) // not fused: see mixUniform
			normaliser[r] += weights[l]
		}
		if normaliser[r] == 0 { // the conditions exclude this row, so it is never drawn and can stay as it is
			posterior = append(posterior, row...)
			continue
		}
		posterior = append(posterior, Quantise(weights)...)
	}

	c.out[node] = posterior
	if rows == 1 {
		c.mass *= normaliser[0]
		return normaliser[0] > 0
	}

	// The likelihood of a level of the parent is the normaliser of the row that this level selects.
	parent := s.parentNode(node)
	if parent < s.hidden() {
		c.mustBePresent[parent] = true
	}
	if c.likelihood[parent] == nil {
		c.likelihood[parent] = Ones(NumLevels(s, parent))
	}

	for l, r := range s.Factors[node].Given.Of {
		if r == None {
			c.likelihood[parent][l] = 0
		} else {
			c.likelihood[parent][l] *= normaliser[r]
		}
	}
	return true
}

// Ones is a list of n ones.
func Ones(n int) []float64 { return slices.Repeat([]float64{1}, n) }

// PerLevel returns a table of zeros, by factor and level.
func PerLevel[T any](s *Space) [][]T {
	return lists.Map(s.Factors, func(f Factor) []T { return make([]T, len(f.Levels)) })
}

// Shares returns each factor's marginal level shares among the scenarios in which it is present, before
// constraints. It returns nil if marginals is not a valid tree over the space.
func (s *Space) Shares(marginals []Marginal) [][]float64 {
	if s.checkMarginals(marginals) != nil {
		return nil
	}
	return lists.Tabulate(len(s.Factors), func(f int) []float64 { return NodeShares(s, marginals, f) })
}

// NodeShares returns the marginal level shares of one node where it is present. All are 0 if it never is.
func NodeShares(s *Space, marginals []Marginal, node int) []float64 {
	levels := NumLevels(s, node)
	if len(marginals[node]) == levels {
		return lists.Tabulate(levels, func(l int) float64 { return LevelShare(marginals[node], l) })
	}

	shares := make([]float64, levels)

	// Condition on this factor being present, which may change its parent's shares.
	c := newConditioning(s, marginals)
	c.mustBePresent[node] = true
	if !c.propagate() {
		return shares
	}

	// Average the rows, weighted by the shares of the parent's levels.
	for parentLevel, p := range NodeShares(s, c.out, s.parentNode(node)) {
		r := s.Factors[node].Given.Of[parentLevel]
		if p == 0 || r == None {
			continue
		}
		row := MarginalRow(c.out[node], r, levels)
		for l := range shares {
			shares[l] += float64(p * LevelShare(row, l)) // not fused: see mixUniform
		}
	}
	return shares
}

// newConditioning starts a conditioning of a copy of the marginals.
func newConditioning(s *Space, marginals []Marginal) conditioning {
	return conditioning{
		space:         s,
		out:           slices.Clone(marginals),
		mass:          1,
		mustBePresent: make([]bool, NumNodes(s)),
		likelihood:    make([][]float64, NumNodes(s)),
	}
}
