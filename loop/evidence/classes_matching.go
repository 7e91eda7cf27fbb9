package evidence

import (
	"slices"
	"strings"

	"hone/internal/lists"
	"hone/loop/space"
)

// ClassFactor returns the factor or derived label whose levels the distinct labels name, or "" if there is none.
//
// A candidate of [space.ClassFactor] needs two matches. Any other must be the only one that matches most labels.
func ClassFactor(s *space.Space, quotaBy string, labels []string) string {
	candidates := lists.Map(s.Derived, func(d space.Derived) string { return d.Name })
	for _, factor := range s.Factors {
		if factor.Kind != space.Numeric {
			candidates = append(candidates, factor.Name)
		}
	}
	matches := func(factor string) int {
		return lists.Count(MatchClasses(ClassNames(s, factor), labels), func(level int) bool { return level >= 0 })
	}

	spell := func(name string) string {
		factor, _ := lists.First(candidates, func(factor string) bool { return strings.EqualFold(factor, name) })
		return factor
	}
	declared := space.ClassFactor(space.ClassForResults, quotaBy, func(name string) bool {
		return spell(name) != "" && matches(spell(name)) >= min(2, len(labels))
	})
	if declared != "" {
		return spell(declared)
	}

	// Labels such as yes and no would match an unrelated factor by chance.
	isSpecific := func(label string) bool {
		return !slices.Contains([]string{"0", "1", "no", "yes", "false", "true"}, strings.ToLower(label))
	}
	fitting := lists.Filter(candidates, func(factor string) bool { return 2*matches(factor) > len(labels) })
	if len(fitting) != 1 || !slices.ContainsFunc(labels, isSpecific) {
		return ""
	}
	return fitting[0]
}

// MatchClasses returns the index of each label among the levels, or -1, by [Classes.Spell].
func MatchClasses(levels, labels []string) []int {
	classes := NewClasses(nil /* renamed */, levels)
	indices := make(map[string]int, len(levels))
	for i, level := range levels {
		indices[level] = i
	}

	return lists.Map(labels, func(label string) int {
		if level, isLevel := indices[classes.Spell(label)]; isLevel {
			return level
		}
		return -1
	})
}
