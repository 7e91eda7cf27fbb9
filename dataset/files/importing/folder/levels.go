package folder

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"hone/loop"
	"hone/loop/space"
)

// Levels derives factor values from folder names. For example, in night/fog/1.png the folder at depth 0 may name a
// level of the factor weather, and the folder at depth 1 a level of the factor time.
type Levels struct {
	space *loop.Space
	// factors has, for each depth, the index of the factor whose levels name the folders at that depth, or -1. Depth 0
	// is the folder that contains an example, and 1 its parent.
	factors []int
}

// maxDepth limits the number of ancestor folders that are examined.
const maxDepth = 8

// Levels finds the factors whose levels are used as folder names. A depth matches a factor if more than half of its
// folder names are levels of that factor, and no other factor qualifies.
func (f *Folder) Levels(space *loop.Space, ignore []string) Levels {
	levels := Levels{space: space}
	for depth := range maxDepth {
		// Collect the folder names at this depth. The search ends at the first depth that some example lacks.
		names := map[string]bool{}
		for _, e := range f.Examples {
			name, ok := ancestorDir(e.Name, depth)
			if !ok {
				return levels
			}
			names[name] = true
		}

		if len(names) == 0 {
			break
		}

		factor := levels.factorOfFolders(names, ignore)

		levels.factors = append(levels.factors, factor)
		if factor >= 0 {
			first, _ := ancestorDir(f.Examples[0].Name, depth)
			f.Notes = append(f.Notes,
				fmt.Sprintf("Folders such as %q are treated as levels of %s (--ignore %[2]s leaves it unknown).",
					first, space.Factors[factor].Name))
		}
	}

	return levels
}

// FactorOf returns the name of the only factor without folders whose levels match most of some labels, or "".
func (l Levels) FactorOf(labels map[string]bool, ignore []string) string {
	if factor := l.factorOfFolders(labels, ignore); factor >= 0 {
		return l.space.Factors[factor].Name
	}
	return ""
}

// factorOfFolders returns the index of the only factor whose levels match more than half of the folder names, or -1. It
// skips the factors that are numeric, ignored, or already assigned to a depth.
func (l Levels) factorOfFolders(names map[string]bool, ignore []string) int {
	found := -1
	for i := range l.space.Factors {
		factor := &l.space.Factors[i]
		if slices.Contains(l.factors, i) || factor.Kind == space.Numeric || slices.Contains(ignore, factor.Name) {
			continue
		}

		matches := 0
		for name := range names {
			if factor.Level(name) >= 0 {
				matches++
			}
		}

		if 2*matches <= len(names) {
			continue
		}
		if found >= 0 {
			return -1 // ambiguous
		}
		found = i
	}
	return found
}

// Of returns the levels that an example's folder names imply, by factor name.
func (l Levels) Of(example string) map[string]any {
	values := map[string]any{}
	for depth, factor := range l.factors {
		if name, ok := ancestorDir(example, depth); ok && factor >= 0 {
			values[l.space.Factors[factor].Name] = name
		}
	}
	return values
}

// ancestorDir returns the name of the folder at the given depth above an example, if there is one.
func ancestorDir(example string, depth int) (string, bool) {
	folders := strings.Split(path.Dir(example), "/")
	if i := len(folders) - 1 - depth; i >= 0 && folders[i] != "." {
		return folders[i], true
	}
	return "", false
}
