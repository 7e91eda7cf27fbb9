package spec

import (
	"hone/loop"
	"hone/loop/space"
)

// readDerived reads a derived label. If levels is omitted, it defaults to the levels that the rules name, in order,
// followed by that of otherwise.
func (d *document) readDerived(s *loop.Space, n *node, field string) space.Derived {
	var out space.Derived
	o := d.object(n, field, "name", "levels", "rules", "otherwise")
	o.required().text("name", &out.Name)
	explicitLevels := o.get("levels") != nil

	positions := make(map[string]int)
	for path, n := range o.items("levels", space.MaxLevels) {
		if !d.expectLevelName(n, path) {
			continue
		}
		if _, duplicate := positions[n.text]; duplicate {
			d.reject(n, path, "name it once", "duplicate level %q", n.text)
			continue
		}
		positions[n.text] = len(out.Levels)
		out.Levels = append(out.Levels, n.text)
	}

	// level returns the index of the level that a key names. An unknown name is an error if the levels are listed, and
	// otherwise adds a level.
	level := func(o object, key string) int {
		n := o.getRequired(key)
		if n == nil || !d.expectLevelName(n, o.path(key)) {
			return 0
		}

		l, known := positions[n.text]
		switch {
		case known:
		case explicitLevels:
			if !d.full() {
				o.rejectKey(key, Suggest(n.text, out.Levels), "%q is not one of the levels", n.text)
			}
		default:
			l = len(out.Levels)
			positions[n.text] = l
			d.nodeByPath[indexPath(field+".levels", l)] = n
			out.Levels = append(out.Levels, n.text)
		}
		return l
	}

	for path, n := range o.required().items("rules", space.MaxRules) {
		var rule space.DerivedRule
		r := d.object(n, path, "when", "level")
		if when := r.getRequired("when"); when != nil {
			rule.When = d.readSets(s, when, r.path("when"))
		}
		rule.Level = level(r, "level")
		out.Rules = append(out.Rules, rule)
	}

	out.Otherwise = level(o, "otherwise")
	return out
}
