package space

import "slices"

// Feasible reports whether a complete scenario satisfies every constraint.
func Feasible(s *Space, codes []Code) bool {
	for i := range s.Constraints {
		if s.Constraints[i].evaluate(codes) == violated {
			return false
		}
	}
	return true
}

// constraintState is the three-valued result of evaluating a constraint while some codes may be Unknown.
type constraintState byte

const (
	undecided constraintState = iota
	satisfied
	violated
)

// evaluate evaluates the constraint. For a complete scenario the result is satisfied or violated, never undecided.
func (c *Constraint) evaluate(codes []Code) constraintState {
	when := conjunction(c.When, codes)
	if when == violated {
		return satisfied
	}

	then := c.consequent(codes)
	switch {
	case then == satisfied:
		return satisfied
	case when == satisfied:
		return then
	default:
		return undecided
	}
}

// consequent evaluates the constraint's consequent. An empty Then forbids When, so it is always violated.
func (c *Constraint) consequent(codes []Code) constraintState {
	if len(c.Then) == 0 {
		return violated
	}
	return conjunction(c.Then, codes)
}

// conjunction evaluates whether all sets hold. A set is false where its factor is absent.
func conjunction(sets []LevelSet, codes []Code) constraintState {
	state := satisfied
	for i := range sets {
		switch code := codes[sets[i].Factor]; {
		case code == Unknown:
			state = undecided
		case code == Absent || !sets[i].Contains(int(code)):
			return violated
		}
	}
	return state
}

// sets lists the level sets of both sides.
func (c *Constraint) sets() []LevelSet {
	return slices.Concat(c.When, c.Then)
}

// isRetired reports whether a constraint forbids a level in every scenario.
func (s *Space) isRetired(factor, level int) bool {
	return slices.ContainsFunc(s.Constraints, func(c Constraint) bool {
		return len(c.Then) == 0 && len(c.When) == 1 && c.When[0].Factor == factor && c.When[0].Contains(level)
	})
}
