package spec

import (
	"slices"

	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
)

// readConstraint reads forbid, require, or when with require.
func (d *document) readConstraint(s *loop.Space, n *node, field string) space.Constraint {
	var c space.Constraint
	o := d.object(n, field, "forbid", "require", "when")
	if !o.present() {
		return c
	}

	forbid := o.get("forbid")
	require := o.get("require")
	when := o.get("when")
	read := func(key string, n *node) []space.LevelSet {
		if n == nil {
			return nil
		}
		if n.kind == mapping && len(n.keys) == 0 {
			o.rejectKey(key, "name a factor and its levels", "the mapping is empty")
		}
		return d.readSets(s, n, o.path(key))
	}

	switch {
	case forbid != nil && (require != nil || when != nil):
		d.reject(n, field, "make them two constraints", "forbid cannot be combined with require or when")
	case forbid != nil:
		c.When = read("forbid", forbid) // a constraint without Then forbids When
	case require != nil:
		c.When = read("when", when)
		c.Then = read("require", require)
	default:
		d.reject(n, field, "forbid: {...}, require: {...}, or when: {...} with require: {...}",
			"the constraint neither forbids nor requires")
	}
	return c
}

// readSets reads a mapping from factor to one or more levels. The result is sorted by factor, so the order in the
// document does not matter.
func (d *document) readSets(s *loop.Space, n *node, field string) []space.LevelSet {
	if !d.expect(n, mapping, field, "factor: level, or factor: [level, level]", "a mapping") {
		return nil
	}

	sets := make([]space.LevelSet, 0, len(n.keys))
	for i, key := range n.keys {
		subfield := field + "." + key.text
		f := d.resolveFactor(s, key, subfield)
		if f < 0 {
			continue
		}

		levelNodes := n.items[i].asList()
		if len(levelNodes) == 0 {
			d.reject(n.items[i], subfield, "name at least one", "no level of factor %q is named", key.text)
		}

		set := space.LevelSet{Factor: f}
		seen := make(map[int]bool, len(levelNodes))
		for _, item := range levelNodes {
			l := d.resolveLevel(s, f, item, subfield)
			if l < 0 {
				continue
			}
			if seen[l] {
				d.reject(item, subfield, "name it once", "duplicate level %q", item.text)
				continue
			}
			seen[l] = true
			set.Levels = append(set.Levels, l)
		}

		slices.Sort(set.Levels)
		sets = append(sets, set)
	}

	lists.SortBy(sets, func(set space.LevelSet) int { return set.Factor })
	return sets
}
