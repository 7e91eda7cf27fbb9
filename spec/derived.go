package spec

import "hone/loop"

// readDerived reads a derived label. If levels is omitted, it defaults to the levels that the rules name, in order,
// followed by that of otherwise.
func (d *document) readDerived(s *loop.Space, n *node, field string) loop.Derived {
	var out loop.Derived
	o := d.object(n, field, "name", "levels", "rules", "otherwise")
	o.required().text("name", &out.Name)
	named := o.get("levels") != nil
	positions := make(map[string]int)
	for i, n := range o.some("levels", loop.MaxLevels) {
		here := at(o.path("levels"), i)
		if !n.scalar() {
			d.reject(n, here, "", "the name of a level is expected, not %s", n.kind)
			continue
		}
		if _, twice := positions[n.text]; twice {
			d.reject(n, here, "name it once", "duplicate level %q", n.text)
			continue
		}
		positions[n.text] = len(out.Levels)
		out.Levels = append(out.Levels, n.text)
	}
	level := func(o object, key string) int {
		n := o.need(key)
		if n == nil {
			return 0
		}
		if !n.scalar() {
			d.reject(n, o.path(key), "", "the name of a level is expected, not %s", n.kind)
			return 0
		}
		l, known := positions[n.text]
		switch {
		case known:
		case named:
			if !d.full() {
				d.reject(n, o.path(key), Suggest(n.text, out.Levels), "%q is not one of the levels", n.text)
			}
		default:
			l = len(out.Levels)
			positions[n.text] = l
			d.places[at(field+".levels", l)] = n
			out.Levels = append(out.Levels, n.text)
		}
		return l
	}
	for i, n := range o.required().some("rules", loop.MaxRules) {
		var rule loop.DerivedRule
		r := d.object(n, at(o.path("rules"), i), "when", "level")
		if when := r.need("when"); when != nil {
			rule.When = d.readSets(s, when, r.path("when"))
		}
		rule.Level = level(r, "level")
		out.Rules = append(out.Rules, rule)
	}
	out.Otherwise = level(o, "otherwise")
	return out
}
