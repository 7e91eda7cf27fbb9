package space

// Feasible reports whether a complete scenario satisfies every constraint.
func Feasible(s *Space, codes []Code) bool {
	for i := range s.Constraints {
		if s.Constraints[i].judge(codes) == violated {
			return false
		}
	}
	return true
}

// constraintState is the three-valued result of evaluating a constraint while some codes may be Unknown.
type constraintState byte

const (
	open constraintState = iota
	satisfied
	violated
)

// judge evaluates the constraint. For a complete scenario the result is satisfied or violated, never open.
func (c *Constraint) judge(codes []Code) constraintState {
	when := conjunction(c.When, codes)
	if when == violated {
		return satisfied
	}
	then := c.then(codes)
	switch {
	case then == satisfied:
		return satisfied
	case when == satisfied:
		return then
	default:
		return open
	}
}

// then evaluates the constraint's consequent. An empty Then forbids When, so it is always violated.
func (c *Constraint) then(codes []Code) constraintState {
	if len(c.Then) == 0 {
		return violated
	}
	return conjunction(c.Then, codes)
}

// conjunction evaluates whether all sets hold. A set is false where its factor is absent.
func conjunction(sets []LevelSet, codes []Code) constraintState {
	all := satisfied
	for i := range sets {
		switch code := codes[sets[i].Factor]; {
		case code == Unknown:
			all = open
		case code == Absent || !sets[i].Contains(int(code)):
			return violated
		}
	}
	return all
}

// sets lists the level sets of both sides.
func (c *Constraint) sets() []LevelSet {
	return append(append([]LevelSet(nil), c.When...), c.Then...)
}
