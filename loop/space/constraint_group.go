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
//   - Levels that no constraint tells apart are enumerated as one (groupLevels).
//   - Factors are ordered so that partial sums can be memoized under few keys (orderFactors, indexDependencies).
//   - Hidden classes under which a group's factors have equal distributions share one sum (findVariants).
//
// A factor's parents are the earlier factors that determine its presence (When) or its distribution (Given). A row is
// one of a factor's conditional distributions, and Given.Of[l] is the row that level l of the parent selects.
//
// Levels of a factor that are enumerated as one form a level group. A class is always a value of the hidden class, the
// space's latent variable. A factor's depth is its position in the order of enumeration.

// constraintGroup is a connected component of constraints: they share factors, directly or through the
// factors' ancestors. factors is in the order in which acceptanceSum enumerates them. A group is derived from
// the space alone. The hidden class is not one of the factors: several groups may depend on it, and they are
// conditionally independent given the class.
type constraintGroup struct {
	// factors and constraints are indices into the space's lists.
	factors     []int
	constraints []int
	// levelGroupOf[i][l] is the level group of level l of factors[i], and representatives[i] has one level of each.
	levelGroupOf    [][]int
	representatives [][]int
	// The factors before depth i affect the later ones only through openConstraints[i], which have a factor at depth i
	// or later, and rememberedParents[i], the earlier factors on which one at depth i or later depends.
	openConstraints   [][]int
	rememberedParents [][]int
	// constraintsEndingAt[i] lists the constraints whose last factor is at depth i.
	constraintsEndingAt [][]int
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
		// Each step needs the one before it. orderFactors keeps only the fields that are set by then.
		groups[g].groupLevels(s)
		groups[g].orderFactors(s)
		groups[g].indexDependencies(s)
		groups[g].findVariants(s)
	}
	return groups
}

// groupLevels partitions each factor's levels, filling in levelGroupOf and representatives. A level's
// signature records which level sets contain it, and which row it selects in each dependent factor. Levels with equal
// signatures are equivalent.
func (g *constraintGroup) groupLevels(s *Space) {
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

	// Number the distinct signatures. The first level with a signature represents its level group.
	for _, f := range g.factors {
		groupOfLevel, reps := groupEqual(signatures[f])

		g.levelGroupOf = append(g.levelGroupOf, groupOfLevel)
		g.representatives = append(g.representatives, reps)
	}
}

// groupEqual numbers the distinct signatures in order of appearance. It returns the number of each signature, and for
// each number the index of the first signature that has it.
func groupEqual(signatures [][]byte) (groupOf, representatives []int) {
	groupOfSignature := make(map[string]int)
	for i, signature := range signatures {
		group, ok := groupOfSignature[string(signature)]
		if !ok {
			group = len(representatives)
			groupOfSignature[string(signature)] = group
			representatives = append(representatives, i)
		}
		groupOf = append(groupOf, group)
	}
	return groupOf, representatives
}

// orderFactors chooses the variable elimination order. It greedily picks the factor that leaves the fewest
// combinations to memoize, always placing parents before their children. Chains and stars of constraints are
// then cheap at any length: once the hub of a star is placed, only the hub is remembered while its leaves follow.
//
// It reorders factors, levelGroupOf and representatives together. i and j are positions in the original g.factors.
func (g *constraintGroup) orderFactors(s *Space) {
	position := make(map[int]int, len(g.factors))
	for i, f := range g.factors {
		position[f] = i
	}

	adjacent := g.adjacency(s, position)

	// unplaced[i] is how many of i's neighbours have yet to be placed.
	unplaced := lists.Map(adjacent, func(row []bool) int { return lists.Count(row, func(is bool) bool { return is }) })
	placed := make([]bool, len(adjacent))

	// logSize is the logarithm of a factor's number of cases: its level groups, and being absent. The cases of
	// the remembered factors multiply, so their logarithms add up.
	logSize := func(i int) float64 { return math.Log(float64(len(g.representatives[i]) + 1)) }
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
		ordered.levelGroupOf = append(ordered.levelGroupOf, g.levelGroupOf[best])
		ordered.representatives = append(ordered.representatives, g.representatives[best])
	}
	*g = ordered
}

// adjacency marks the pairs of positions whose factors are neighbours: they share a constraint, or one is a parent of
// the other. position maps a factor to its index in g.factors.
func (g *constraintGroup) adjacency(s *Space, position map[int]int) [][]bool {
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
	return adjacent
}

// indexDependencies fills in openConstraints, rememberedParents and constraintsEndingAt.
func (g *constraintGroup) indexDependencies(s *Space) {
	depth := make(map[int]int, len(g.factors))
	for i, f := range g.factors {
		depth[f] = i
	}

	g.openConstraints = make([][]int, len(g.factors)+1)
	g.rememberedParents = make([][]int, len(g.factors)+1)
	g.constraintsEndingAt = make([][]int, len(g.factors))

	// A constraint is open at every depth up to that of its last factor.
	for _, c := range g.constraints {
		last := 0
		for _, set := range s.Constraints[c].sets() {
			last = max(last, depth[set.Factor])
		}
		for i := range last + 1 {
			g.openConstraints[i] = append(g.openConstraints[i], c)
		}
		g.constraintsEndingAt[last] = append(g.constraintsEndingAt[last], c)
	}

	// A factor is remembered at every depth after its own, up to that of its last child.
	lastChild := make([]int, len(s.Factors))
	for i, f := range g.factors {
		for _, parent := range s.parents(f) {
			lastChild[parent] = max(lastChild[parent], i)
		}
	}

	for i, f := range g.factors {
		for j := i + 1; j <= lastChild[f]; j++ {
			g.rememberedParents[j] = append(g.rememberedParents[j], f)
		}
	}
}

// findVariants fills in variant and variantReps. Hidden classes have the same variant if they select the same row in
// every factor of the group.
func (g *constraintGroup) findVariants(s *Space) {
	var rows [][]int
	for _, f := range g.factors {
		if dependsOnClass(s.Factors[f]) {
			rows = append(rows, s.Factors[f].Given.Of)
		}
	}

	if len(rows) == 0 {
		return
	}

	signatures := make([][]byte, len(s.Classes))
	for _, rowOfClass := range rows {
		for class := range signatures {
			signatures[class] = append(signatures[class], byte(rowOfClass[class]), byte(rowOfClass[class]>>8))
		}
	}
	g.variant, g.variantReps = groupEqual(signatures)
}
