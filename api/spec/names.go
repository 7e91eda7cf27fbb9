package spec

import (
	"hone/loop"
	spaces "hone/loop/space"
)

// This file resolves the names of factors and levels in a document to their indices in the space.

// resolveFactor returns the index of the factor that a key names, or records an error and returns -1.
func (d *document) resolveFactor(space *loop.Space, key *node, field string) int {
	f := space.Factor(key.text)
	if f < 0 && !d.full() {
		d.reject(key, field, Suggest(key.text, spaces.FactorNames(space)), "there is no factor %q", key.text)
	}
	return f
}

// resolveLevel returns the index of the factor's level that a scalar names, or -1 after an error. A document may name
// thousands of levels of a factor that has thousands, so they are indexed.
func (d *document) resolveLevel(space *loop.Space, factor int, n *node, field string) int {
	f := &space.Factors[factor]
	if d.levels[factor] == nil {
		if d.levels == nil {
			d.levels = make(map[int]map[string]int)
		}
		index := make(map[string]int, len(f.Levels))
		for l := range f.Levels {
			index[f.Levels[l].Name] = l
		}
		d.levels[factor] = index
	}

	return d.findLevel(f, n, field, func(name string) int {
		if l, ok := d.levels[factor][name]; ok {
			return l
		}
		return -1
	})
}

// resolveLevelOf is like resolveLevel, for a factor that is still being read, and so is not in the space yet. It uses
// no index.
func (d *document) resolveLevelOf(f *loop.Factor, n *node, field string) int {
	return d.findLevel(f, n, field, f.Level)
}

// findLevel implements both of the above. lookup returns the index of a level's name, or -1.
func (d *document) findLevel(f *loop.Factor, n *node, field string, lookup func(name string) int) int {
	if !d.expectLevelName(n, field) {
		return -1
	}
	l := lookup(n.text)
	if l < 0 && len(f.Levels) > 0 && !d.full() { // a factor without levels already has an error
		d.reject(n, field, Suggest(n.text, spaces.LevelNames(f)), "factor %q has no level %q", f.Name, n.text)
	}
	return l
}
