package decide

import (
	"slices"

	"hone/internal/lists"
	"hone/loop/space"
)

// maxDerivedSlices limits the slices into which the rules of a derived label may divide the space.
const maxDerivedSlices = 2048

// slicesOfClasses returns, for each level of a factor or derived label, disjoint slices that make up its scenarios. It
// returns nil if a derived label needs too many.
func slicesOfClasses(s *space.Space, name string) [][]space.Slice {
	if factor := s.Factor(name); factor >= 0 {
		return lists.Tabulate(len(s.Factors[factor].Levels), func(level int) []space.Slice {
			return []space.Slice{{{Factor: factor, Level: level}}}
		})
	}

	// Split the space by one factor after another, until each slice has one label.
	derived := slices.IndexFunc(s.Derived, func(d space.Derived) bool { return d.Name == name })
	byClass := make([][]space.Slice, len(s.Derived[derived].Levels))
	queue := []space.Slice{nil}
	for i := 0; i < len(queue); i++ {
		slice := queue[i]
		if len(queue) > maxDerivedSlices || len(slice) > space.MaxOrder {
			return nil
		}

		codes := codesOfSlice(s, slice)
		if class := s.Derive(codes)[derived]; class.IsLevel() {
			byClass[class] = append(byClass[class], slice)
			continue
		}
		factor := undecidedFactor(s, &s.Derived[derived], codes)
		for level := range s.Factors[factor].Levels {
			queue = append(queue, slice.With(space.Predicate{Factor: factor, Level: level}))
		}
	}
	return byClass
}

// codesOfSlice returns what a slice says about each factor: a level, Absent or Unknown.
func codesOfSlice(s *space.Space, slice space.Slice) []space.Code {
	codes := slices.Repeat([]space.Code{space.Unknown}, len(s.Factors))
	for f, factor := range s.Factors { // a condition names an earlier factor
		if level := slice.Level(f); level >= 0 {
			codes[f] = space.Code(level)
		} else if factor.When != nil && excludes(codes, *factor.When) {
			codes[f] = space.Absent
		}
	}
	return codes
}

// excludes reports whether the codes are known to lie outside a set of levels.
func excludes(codes []space.Code, set space.LevelSet) bool {
	return codes[set.Factor] != space.Unknown && !set.Contains(int(codes[set.Factor]))
}

// undecidedFactor returns an unknown factor that the first possible rule depends on. The label must be unknown.
func undecidedFactor(s *space.Space, label *space.Derived, codes []space.Code) int {
	rule := lists.Find(label.Rules, func(rule *space.DerivedRule) bool {
		return !slices.ContainsFunc(rule.When, func(set space.LevelSet) bool { return excludes(codes, set) })
	})

	// A slice cannot say that a factor is absent, so a conditional factor comes after the one in its condition.
	isUnknown := func(set *space.LevelSet) bool { return set != nil && codes[set.Factor] == space.Unknown }
	set := lists.Find(rule.When, isUnknown)
	for isUnknown(s.Factors[set.Factor].When) {
		set = s.Factors[set.Factor].When
	}
	return set.Factor
}
