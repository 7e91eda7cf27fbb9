package space

import (
	"slices"

	"hone/internal/invalid"
	"hone/internal/lists"
)

// Scenarios are drawn by rejection sampling: draw each factor's level, and draw again if a constraint is violated.
// The acceptance rate is the probability that one draw is kept. Exact densities and importance weights divide by that
// rate, so this file computes it exactly. A distribution is given as a tree of marginals, one for each factor (see
// tree.go), and the constraints are divided into independent groups (see constraint_group.go).
//
// Two partitions shorten the sums. A level group is a set of one factor's levels that no constraint or dependent factor
// distinguishes. A variant is a set of hidden classes (values of the space's latent variable) under which a constraint
// group has the same distributions. In both, one member stands for all.

// maxAcceptanceWork limits the exact computation of an acceptance rate, in constraint evaluations (about one
// second). Constraints that exceed it couple too many factors.
const maxAcceptanceWork = 1 << 24

// MinAcceptance is the minimum acceptance rate of a component under rejection sampling.
const MinAcceptance = 1e-3

// Feasibility computes how much probability mass satisfies a space's constraints. It depends only on the
// space, is immutable, and is safe for concurrent use.
type Feasibility struct {
	space      *Space
	groups     []constraintGroup
	classIndex *classDependence // which factors depend on the hidden class, for the samplers
}

// NewFeasibility prepares the constraints of a space for computing masses and acceptance rates.
func NewFeasibility(s *Space) *Feasibility {
	return &Feasibility{space: s, groups: s.constraintGroups(), classIndex: s.classDependence()}
}

// Acceptance returns the exact probability that a draw from a tree of marginals satisfies the constraints.
// Constraints that share no factor are independent, so the result is a product over constraint groups. Within
// a group it sums over level combinations, merging levels that no constraint distinguishes. It returns an
// *Error if the work exceeds maxAcceptanceWork.
//
// If factors depend on the hidden class, groups are independent only within each class,
// and the acceptance is the sum over classes of such products.
func (x *Feasibility) Acceptance(marginals []Marginal) (float64, error) {
	work := 0
	return x.countedAcceptance(marginals, &work)
}

// countedAcceptance is like Acceptance, but adds the number of constraint evaluations to *work.
func (x *Feasibility) countedAcceptance(marginals []Marginal, work *int) (float64, error) {
	// Multiply the acceptance rates of the groups that do not depend on the hidden class.
	product := 1.0
	var classDependent []*acceptanceSum
	for i := range x.groups {
		group := newAcceptanceSum(x.space, &x.groups[i], marginals, work)
		if group.dependsOnClass() {
			classDependent = append(classDependent, group)
			continue
		}
		p := group.sum(0)
		if *work > maxAcceptanceWork {
			return 0, group.tooComplexError()
		}
		product *= p
	}

	if len(classDependent) == 0 {
		return product, nil
	}

	// The other groups contribute Σ p(class) · Π p(group accepts | class).
	overClasses := 0.0
	for class := range x.space.Classes {
		p := LevelShare(marginals[x.space.hidden()], class)
		for _, group := range classDependent {
			if p == 0 {
				break
			}
			p *= group.givenClass(class)
			if *work > maxAcceptanceWork {
				return 0, group.tooComplexError()
			}
		}
		overClasses += float64(p) // the conversion prevents a fused multiply-add, whose rounding varies by machine
	}

	return product * overClasses, nil
}

// Mass is the probability of a slice under the marginals, with constraints. By Bayes' rule, that is
// P(slice)·P(accepted | slice)/P(accepted).
func (x *Feasibility) Mass(marginals []Marginal, slice Slice) (float64, error) {
	total, err := x.Acceptance(marginals)
	if err != nil || total == 0 {
		return 0, err
	}

	// conditioned is nil if the slice is impossible, and mass ignores the constraints.
	conditioned, mass := ConditionOn(x.space, marginals, slice)
	if conditioned == nil {
		return 0, nil
	}
	accepted, err := x.Acceptance(conditioned)
	if err != nil {
		return 0, err
	}
	return mass * accepted / total, nil
}

// Drawable reports whether a component restricted to the slice can be drawn by rejection sampling: the slice
// must have positive mass (even if it underflows a float64) and an acceptance rate of at least MinAcceptance.
func (x *Feasibility) Drawable(marginals []Marginal, slice Slice) (bool, error) {
	conditioned, _ := ConditionOn(x.space, marginals, slice)
	if conditioned == nil {
		return false, nil
	}
	accepted, err := x.Acceptance(conditioned)
	return accepted >= MinAcceptance, err
}

// minSliceMass is the minimum mass of a user-requested slice. Below it, importance weights are meaningless.
const minSliceMass = 1e-100

// validateInTarget returns an error if the slice cannot be drawn from the target. remedy is suggested if the slice has
// too little target mass.
func (x *Feasibility) validateInTarget(target []Marginal, field string, slice Slice, remedy string) error {
	if pin := ContradictedPin(x.space, slice); pin != nil {
		return invalid.Errorf(field, "%s is never generated: the space pins %s",
			x.space.Describe(slice), x.space.Describe(Slice{*pin})).
			WithRemedy("remove the pin, or the slice")
	}

	drawable, err := x.Drawable(target, slice)
	_, mass := ConditionOn(x.space, target, slice)
	if err == nil && (!drawable || mass < minSliceMass) {
		err = invalid.Errorf(field,
			"%s has almost no share in the target distribution, or the constraints exclude almost all of it",
			x.space.Describe(slice)).
			WithRemedy("%s", remedy)
	}
	return err
}

// acceptanceSum sums over all combinations of levels of one group's factors: a depth-first enumeration, with one factor
// per depth, that is memoized and stops early once the constraints are decided.
type acceptanceSum struct {
	space *Space
	group *constraintGroup
	// masses[i][r][c] is the mass that row r of the group's i-th factor puts on level group c of its
	// levels (see constraintGroup.levelGroupOf).
	masses [][][]float64
	// codes is the combination so far. Factors that the enumeration has not reached are Unknown.
	codes []Code
	// memo[i] memoizes sums over the factors from i on, keyed by all the state that they depend on. A sum is
	// bit-identical whichever combination computes it first.
	memo []map[string]float64
	// work counts constraint evaluations. Once it exceeds maxAcceptanceWork, sums are meaningless.
	work *int
	// hiddenClass is the class that the sum is conditional on. An entry of sumByVariant is -1 until it is computed.
	hiddenClass  int
	sumByVariant []float64
}

// newAcceptanceSum prepares the enumeration of one group under the marginals.
func newAcceptanceSum(s *Space, g *constraintGroup, marginals []Marginal, work *int) *acceptanceSum {
	a := &acceptanceSum{
		space:  s,
		group:  g,
		codes:  slices.Repeat([]Code{Unknown}, len(s.Factors)),
		work:   work,
		masses: make([][][]float64, len(g.factors)),
		memo:   make([]map[string]float64, len(g.factors)+1),
	}

	// Add up the masses of equivalent levels.
	for i, f := range g.factors {
		levels := NumLevels(s, f)
		a.masses[i] = make([][]float64, len(marginals[f])/levels)
		for r := range a.masses[i] {
			row := MarginalRow(marginals[f], r, levels)
			sums := make([]uint64, len(g.representatives[i]))
			for l, c := range g.levelGroupOf[i] {
				sums[c] += LevelMass(row, l)
			}
			a.masses[i][r] = lists.Map(sums, func(sum uint64) float64 { return float64(sum) / Whole })
		}
		a.memo[i] = make(map[string]float64)
	}
	return a
}

func (a *acceptanceSum) tooComplexError() error {
	return invalid.Errorf("constraints",
		"the constraints couple %d factors too tightly to compute the share of feasible scenarios",
		len(a.group.factors)).
		WithRemedy("use fewer or simpler constraints")
}

// dependsOnClass reports whether the group depends on the hidden class. A marginal with a single row does not, because
// that row applies to all classes.
func (a *acceptanceSum) dependsOnClass() bool {
	for i, f := range a.group.factors {
		if dependsOnClass(a.space.Factors[f]) && len(a.masses[i]) > 1 {
			return true
		}
	}
	return false
}

// givenClass returns the group's acceptance rate given a hidden class.
func (a *acceptanceSum) givenClass(class int) float64 {
	if a.sumByVariant == nil {
		a.sumByVariant = slices.Repeat([]float64{-1}, len(a.group.variantReps))
	}

	v := a.group.variant[class]
	if a.sumByVariant[v] < 0 {
		a.hiddenClass = a.group.variantReps[v]
		for _, memo := range a.memo {
			clear(memo)
		}
		a.sumByVariant[v] = a.sum(0)
	}
	return a.sumByVariant[v]
}

// sum returns the probability that the factors from depth on complete a.codes to a feasible scenario.
func (a *acceptanceSum) sum(depth int) float64 {
	*a.work += 1 + len(a.group.openConstraints[depth])
	if *a.work > maxAcceptanceWork {
		return 0 // abandoned: countedAcceptance makes the same test, and discards the result
	}

	state, result := a.evaluateOpen(depth)
	switch result {
	case satisfied:
		return 1
	case violated:
		return 0
	case undecided:
	}

	if p, ok := a.memo[depth][string(state)]; ok {
		return p
	}

	// Sum over the values of this factor: one representative level for each level group, or Absent.
	total := 0.0
	masses := a.row(depth)
	if masses == nil {
		total = a.assign(depth, Absent)
	} else {
		for c, rep := range a.group.representatives[depth] {
			if masses[c] > 0 {
				// Not fused, so that importance weights are the same on any machine.
				total += float64(masses[c] * a.assign(depth, Code(rep)))
			}
		}
	}

	a.memo[depth][string(state)] = total
	return total
}

// row returns the masses of the factor at depth given the codes so far, or nil if the factor is absent.
func (a *acceptanceSum) row(depth int) []float64 {
	f := a.group.factors[depth]
	rows := a.masses[depth]
	if !Present(&a.space.Factors[f], a.codes) {
		return nil
	}
	if len(rows) == 1 {
		return rows[0]
	}

	given := a.space.Factors[f].Given
	if given.Factor == Hidden {
		return rows[given.Of[a.hiddenClass]]
	}
	return rows[given.Of[a.codes[given.Factor]]]
}

// assign gives the factor at depth the code, and returns the sum over the remaining factors.
func (a *acceptanceSum) assign(depth int, code Code) float64 {
	f := a.group.factors[depth]
	a.codes[f] = code
	defer func() { a.codes[f] = Unknown }()

	// Check the constraints whose last factor this is.
	for _, c := range a.group.constraintsEndingAt[depth] {
		if a.space.Constraints[c].evaluate(a.codes) == violated {
			return 0
		}
	}
	return a.sum(depth + 1)
}

// evaluateOpen evaluates the constraints that involve a factor at or after depth. state is the memoization key: it
// encodes everything about the earlier factors that affects the remaining ones. That is the state of each of these
// constraints, followed by the codes of the earlier factors that are parents of remaining ones.
func (a *acceptanceSum) evaluateOpen(depth int) (state []byte, overall constraintState) {
	overall = satisfied
	state = make([]byte, 0, 64)
	for _, i := range a.group.openConstraints[depth] {
		c := &a.space.Constraints[i]
		result := c.evaluate(a.codes)
		switch result {
		case violated:
			return nil, violated
		case undecided:
			// A constraint is "if When, then Then". For an undecided one, the key needs to record only whether Then is
			// already violated.
			const undecidedThenFalse = violated // free to reuse, because a real violation returns above
			overall = undecided
			if c.consequent(a.codes) == violated {
				result = undecidedThenFalse
			}
		case satisfied:
		}
		state = append(state, byte(result))
	}

	for _, f := range a.group.rememberedParents[depth] {
		state = append(state, byte(a.codes[f]), byte(a.codes[f]>>8))
	}
	return state, overall
}

// validateFeasible rejects a space whose constraints allow no scenario, or almost none of the target's mass.
// If pins are the cause, the error names them.
func (s *Space) validateFeasible() error {
	err := s.checkAcceptance()
	pins := PinnedLevels(s)
	if err == nil || len(pins) == 0 || s.unpinned().checkAcceptance() != nil {
		return err
	}
	return invalid.Errorf(invalid.Index("factors", pins[0].Factor)+".pin",
		"with %s pinned, the constraints exclude almost every scenario", s.Describe(pins)).
		WithRemedy("pin another level, or change the constraints")
}

// checkAcceptance is validateFeasible without the diagnosis of pins.
func (s *Space) checkAcceptance() error {
	x := NewFeasibility(s)

	// A floor of 1 gives the uniform distribution, in which every scenario has some mass.
	uniform, err := x.Acceptance(BaseMarginals(s, 1))
	if err != nil {
		return err
	}
	if uniform == 0 {
		return invalid.Errorf("constraints", "the constraints contradict each other: no scenario is feasible").
			WithRemedy("remove or relax one of the conflicting constraints")
	}

	target, err := x.Acceptance(TargetMarginals(s))
	if err != nil {
		return err
	}

	if target < MinAcceptance {
		return invalid.Errorf("constraints",
			"the constraints leave %.2g of the target distribution; at least %g is needed", target, MinAcceptance).
			WithRemedy("give forbidden levels a smaller target share")
	}
	return nil
}

// Mass is the probability of a slice in deployment, with constraints.
func (s *Space) Mass(slice Slice) (float64, error) {
	return NewFeasibility(s).Mass(TargetMarginals(s), slice)
}

// ConstrainedFactors marks the factors that occur in a constraint, a condition or a conditional distribution.
func (x *Feasibility) ConstrainedFactors() []bool {
	constrained := make([]bool, len(x.space.Factors))
	for i := range x.space.Constraints {
		for _, set := range x.space.Constraints[i].sets() {
			constrained[set.Factor] = true
		}
	}

	for f := range x.space.Factors {
		if x.space.Factors[f].Given != nil {
			constrained[f] = true
		}
		for _, parent := range x.space.parents(f) {
			constrained[f] = true
			constrained[parent] = true
		}
	}

	return constrained
}

// groupedNodes marks the nodes that some constraint involves. A group is a set of factors that constraints couple, and
// it has variants if it depends on the hidden class.
func (x *Feasibility) groupedNodes() []bool {
	grouped := make([]bool, NumNodes(x.space))
	for _, group := range x.groups {
		for _, f := range group.factors {
			grouped[f] = true
		}
		if group.variant != nil {
			grouped[x.space.hidden()] = true
		}
	}
	return grouped
}
