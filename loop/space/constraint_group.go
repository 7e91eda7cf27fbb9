package space

import (
	"math"
	"slices"

	"hone/internal/lists"
)

// This file prepares a space's constraints for acceptanceSum (acceptance.go), which computes the probability that a
// random scenario satisfies them by enumerating combinations of levels. Four reductions keep that enumeration small:
//
//   - Constraints without a factor in common are independent, and form separate groups (constraintGroups).
//   - Levels that no constraint tells apart are enumerated as one (classifyLevels).
//   - Factors are ordered so that partial sums can be memoized under few keys (orderFactors, indexDependencies).
//   - Hidden classes under which a group's factors have equal distributions share one sum (findVariants).
//
// A factor's parents are the earlier factors that determine its presence (When) or its distribution (Given). A row is
// one of a factor's conditional distributions, and Given.Of[l] is the row that level l of the parent selects.
//
// "Class" has two meanings here: an equivalence class is a set of levels of one factor, and the hidden class is the
// space's latent variable. A factor's depth is its position in the order of enumeration.

// constraintGroup is a connected component of constraints: they share factors, directly or through the
// factors' ancestors. factors is in the order in which acceptanceSum enumerates them. A group is derived from
// the space alone. The hidden class is not one of the factors: several groups may depend on it, and they are
// conditionally independent given the class.
type constraintGroup struct {
	// factors and constraints are indices into the space's lists.
	factors     []int
	constraints []int
	// levelClass[i][l] is the equivalence class of level l of factors[i]. Levels are equivalent if no constraint or
	// dependent factor distinguishes them. reps[i] has one representative level per equivalence class.
	levelClass [][]int
	reps       [][]int
	// live[i] lists the constraints with a factor at position i or later. parents[i] lists the factors before
	// i on which a factor at i or later depends. The factors before i affect the later ones only through
	// these two lists. ends[i] lists the constraints whose last factor is at i.
	live    [][]int
	parents [][]int
	ends    [][]int
	// A variant is a set of hidden classes in which the group's factors have the same distributions. variant maps each
	// hidden class to its variant, and variantReps holds a representative hidden class for each variant. Both are nil
	// if the group does not depend on the hidden class.
	variant     []int
	variantReps []int
}

// constraintGroups partitions the constraints into groups with no factor in common, by union-find.
func (s *Space) constraintGroups() []constraintGroup {
	// Following root from a factor leads to the root of its group. find shortens the path as it goes.
	root := lists.Indices(len(s.Factors))
	find := func(f int) int {
		for root[f] != f {
			root[f] = root[root[f]]
			f = root[f]
		}
		return f
	}
	union := func(a, b int) { // the root of a group is its first factor
		a = find(a)
		b = find(b)
		root[max(a, b)] = min(a, b)
	}

	// A factor's parents determine its presence and its distribution, so they join its group.
	involved := make([]bool, len(s.Factors))
	var involve func(f int)
	involve = func(f int) {
		if involved[f] {
			return
		}
		involved[f] = true
		for _, parent := range s.parents(f) {
			union(parent, f)
			involve(parent)
		}
	}

	for i := range s.Constraints {
		sets := s.Constraints[i].sets()
		for _, set := range sets {
			union(sets[0].Factor, set.Factor)
			involve(set.Factor)
		}
	}

	// Make a group of each root, in the order of the factors. position maps a root to its index in groups. A root
	// precedes the other factors of its group, so their group exists when they are reached.
	var groups []constraintGroup
	position := make([]int, len(s.Factors))
	for f := range s.Factors {
		if !involved[f] {
			continue
		}
		r := find(f)
		if r == f {
			position[r] = len(groups)
			groups = append(groups, constraintGroup{})
		}
		groups[position[r]].factors = append(groups[position[r]].factors, f)
	}

	for i := range s.Constraints {
		g := position[find(s.Constraints[i].sets()[0].Factor)]
		groups[g].constraints = append(groups[g].constraints, i)
	}

	for g := range groups {
		groups[g].classifyLevels(s)
		groups[g].orderFactors(s)
		groups[g].indexDependencies(s)
		groups[g].findVariants(s)
	}
	return groups
}

// classifyLevels partitions each factor's levels into equivalence classes, filling in levelClass and reps. A level's
// signature records which level sets contain it, and which row it selects in each dependent factor. Levels with equal
// signatures are equivalent.
func (g *constraintGroup) classifyLevels(s *Space) {
	signatures := make(map[int][][]byte, len(g.factors))
	for _, f := range g.factors {
		signatures[f] = make([][]byte, len(s.Factors[f].Levels))
	}

	// mark appends a digit to the signature of each level of the set's factor: whether the set contains the level.
	mark := func(set *LevelSet) {
		signature := signatures[set.Factor]
		for l := range signature {
			signature[l] = append(signature[l], '0')
		}
		for _, l := range set.Levels {
			signature[l][len(signature[l])-1] = '1'
		}
	}

	for _, c := range g.constraints {
		for _, set := range s.Constraints[c].sets() {
			mark(&set)
		}
	}

	// Dependent factors tell their parent's levels apart too: by being present, and by their row, in two bytes.
	for _, child := range g.factors {
		if when := s.Factors[child].When; when != nil {
			mark(when)
		}
		if given := s.Factors[child].Given; given != nil && given.Factor != Hidden {
			for l, row := range given.Of {
				signatures[given.Factor][l] = append(signatures[given.Factor][l], byte(row), byte(row>>8))
			}
		}
	}

	// Number the distinct signatures. The first level with a signature represents its class.
	for _, f := range g.factors {
		class := make([]int, len(s.Factors[f].Levels))
		var reps []int
		classOf := make(map[string]int)
		for l, signature := range signatures[f] {
			c, ok := classOf[string(signature)]
			if !ok {
				c = len(reps)
				classOf[string(signature)] = c
				reps = append(reps, l)
			}
			class[l] = c
		}

		g.levelClass = append(g.levelClass, class)
		g.reps = append(g.reps, reps)
	}
}

// orderFactors chooses the variable elimination order. It greedily picks the factor that leaves the fewest
// combinations to memoize, always placing parents before their children. Chains and stars of constraints are
// then cheap at any length. It must follow classifyLevels, and reorders factors, levelClass and reps together. Below,
// i and j are positions in the original g.factors.
func (g *constraintGroup) orderFactors(s *Space) {
	position := make(map[int]int, len(g.factors))
	for i, f := range g.factors {
		position[f] = i
	}

	// Two factors are neighbours if they share a constraint, or one is a parent of the other.
	adjacent := lists.Map(g.factors, func(int) []bool { return make([]bool, len(g.factors)) })
	for _, c := range g.constraints {
		sets := s.Constraints[c].sets()
		for _, a := range sets {
			for _, b := range sets {
				adjacent[position[a.Factor]][position[b.Factor]] = a.Factor != b.Factor
			}
		}
	}

	for i, f := range g.factors {
		for _, parent := range s.parents(f) {
			j := position[parent]
			adjacent[i][j] = true
			adjacent[j][i] = true
		}
	}

	// unplaced[i] is how many of i's neighbours have yet to be placed.
	unplaced := lists.Map(adjacent, func(row []bool) int { return lists.Count(row, func(is bool) bool { return is }) })
	placed := make([]bool, len(adjacent))

	// logSize is the logarithm of a factor's number of cases: its equivalence classes, and being absent. The cases of
	// the remembered factors multiply, so their logarithms add up.
	logSize := func(i int) float64 { return math.Log(float64(len(g.reps[i]) + 1)) }
	isUnplaced := func(f int) bool { return !placed[position[f]] }

	ordered := constraintGroup{constraints: g.constraints}
	for range g.factors {
		best := -1
		minCost := math.Inf(1)
		for i, f := range g.factors {
			if placed[i] || slices.ContainsFunc(s.parents(f), isUnplaced) {
				continue
			}

			// A placed factor must be remembered while it has unplaced neighbours. So placing i costs its own number of
			// cases if it has any, and saves those of each placed factor whose last unplaced neighbour it is.
			cost := 0.0
			if unplaced[i] > 0 {
				cost = logSize(i)
			}

			for j := range adjacent {
				if adjacent[i][j] && placed[j] && unplaced[j] == 1 {
					cost -= logSize(j)
				}
			}
			if cost < minCost {
				best = i
				minCost = cost
			}
		}

		placed[best] = true
		for j := range adjacent {
			if adjacent[best][j] {
				unplaced[j]--
			}
		}
		ordered.factors = append(ordered.factors, g.factors[best])
		ordered.levelClass = append(ordered.levelClass, g.levelClass[best])
		ordered.reps = append(ordered.reps, g.reps[best])
	}
	*g = ordered
}

// indexDependencies fills in live, parents and ends.
func (g *constraintGroup) indexDependencies(s *Space) {
	depth := make(map[int]int, len(g.factors))
	for i, f := range g.factors {
		depth[f] = i
	}

	g.live = make([][]int, len(g.factors)+1)
	g.parents = make([][]int, len(g.factors)+1)
	g.ends = make([][]int, len(g.factors))

	// A constraint is live at every depth up to that of its last factor.
	for _, c := range g.constraints {
		last := 0
		for _, set := range s.Constraints[c].sets() {
			last = max(last, depth[set.Factor])
		}
		for i := range last + 1 {
			g.live[i] = append(g.live[i], c)
		}
		g.ends[last] = append(g.ends[last], c)
	}

	// A factor is listed in parents at every depth after its own, up to that of its last child.
	lastChild := make([]int, len(s.Factors))
	for i, f := range g.factors {
		for _, parent := range s.parents(f) {
			lastChild[parent] = max(lastChild[parent], i)
		}
	}

	for i, f := range g.factors {
		for j := i + 1; j <= lastChild[f]; j++ {
			g.parents[j] = append(g.parents[j], f)
		}
	}
}

// findVariants fills in variant and variantReps. Hidden classes have the same variant if they select the same row in
// every factor of the group.
func (g *constraintGroup) findVariants(s *Space) {
	var rows [][]int
	for _, f := range g.factors {
		if given := s.Factors[f].Given; given != nil && given.Factor == Hidden {
			rows = append(rows, given.Of)
		}
	}

	if len(rows) == 0 {
		return
	}

	variantOf := make(map[string]int)
	for class := range s.Classes {
		var key []byte
		for _, rowOfClass := range rows {
			key = append(key, byte(rowOfClass[class]), byte(rowOfClass[class]>>8))
		}

		v, ok := variantOf[string(key)]
		if !ok {
			v = len(g.variantReps)
			variantOf[string(key)] = v
			g.variantReps = append(g.variantReps, class)
		}
		g.variant = append(g.variant, v)
	}
}
