package spec

import (
	"math"
	"slices"

	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
)

// A space lists factors (weather), their levels (fog) and the levels' target shares. The accessors are those of
// object.go: they record errors in the document, and leave a field unchanged if its key is missing. Entries that are
// added to d.nodeByPath let an error of Space.Validate, which names a path in the parsed space, point into the
// document.

// ParseSpace parses a space document. Each factor's shares must sum to 1. A factor that has no shares and depends on no
// other is uniform.
func ParseSpace(doc []byte) (loop.Space, error) {
	d, root, err := openDocument(doc, "name", "description", "owner", "factors", "target",
		"constraints", "risks", "protected", "failure_limits", "derived", "tasks", "approve", "visibility",
		"store_answers")
	if err != nil {
		return loop.Space{}, err
	}

	var s loop.Space
	root.required().text("name", &s.Name)
	root.text("description", &s.Description)
	root.text("owner", &s.Owner)
	choose(root, "approve", "an approval mode", &s.Approve, space.ApproveRequired)
	choose(root, "visibility", "a visibility", &s.Visibility, "public", "private")
	// This key has no effect. Stored documents have it, and are parsed again for a rollback or a retarget.
	choose(root, "store_answers", "a way of storing answers", &s.StoreAnswers, "once")
	for i, n := range root.required().boundedList("factors", space.MaxFactors) {
		s.Factors = append(s.Factors, d.readFactor(&s, n, indexPath("factors", i)))
		d.readGiven(&s, i, n) // shares that depend on an earlier factor
	}

	// Tables, samplers and earlier releases need a factor, so a generator without parameters gets a constant one.
	if len(s.Factors) == 0 && root.get("factors") != nil {
		_, constant, _ := openDocument([]byte("factor: "+constantFactor), "factor") // a valid document
		s.Factors = append(s.Factors, d.readFactor(&s, constant.get("factor"), "factors"))
	}

	if target := root.get("target"); target != nil {
		d.readTarget(&s, target)
	}

	for path, n := range root.items("constraints", space.MaxConstraints) {
		s.Constraints = append(s.Constraints, d.readConstraint(&s, n, path))
	}

	// Retired levels become further constraints, after those of the document.
	for i, n := range root.boundedList("factors", space.MaxFactors) {
		d.readRetired(&s, i, n)
	}

	for path, n := range root.items("risks", space.MaxRisks) {
		risk := space.Risk{}
		risk.Slice, risk.Reason = d.readWeightedSlice(&s, n, path, "weight", &risk.Weight)
		s.Risks = append(s.Risks, risk)
	}

	for path, n := range root.items("protected", space.MaxProtected) {
		protected := space.Protected{}
		protected.Slice, protected.Reason = d.readWeightedSlice(&s, n, path, "share", &protected.Share)
		s.Protected = append(s.Protected, protected)
	}

	for path, n := range root.items("failure_limits", space.MaxFailureLimits) {
		s.FailureLimits = append(s.FailureLimits, d.readFailureLimit(&s, n, path))
	}

	for path, n := range root.items("derived", space.MaxDerived) {
		s.Derived = append(s.Derived, d.readDerived(&s, n, path))
	}

	for path, n := range root.items("tasks", space.MaxTasks) {
		s.Tasks = append(s.Tasks, d.readTask(n, path))
	}
	if err := d.validated(s.Validate); err != nil {
		return loop.Space{}, err
	}
	return s, nil
}

// readWeightedSlice reads a slice with a number and a reason: a risk weight, or a protected slice with its share.
func (d *document) readWeightedSlice(
	s *loop.Space, n *node, field, key string, to *float64,
) (slice loop.Slice, reason string) {
	o := d.object(n, field, "slice", key, "reason")
	slice = o.required().slice("slice", s)
	o.required().number(key, to)
	o.text("reason", &reason)
	return slice, reason
}

func (d *document) readFailureLimit(s *loop.Space, n *node, field string) (limit space.FailureLimit) {
	o := d.object(n, field, "slice", "at_most", "reason")
	if slice := o.get("slice"); slice != nil {
		limit.Slice, limit.Label = d.readSliceWithClass(s, slice, o.path("slice"))
	}
	o.required().number("at_most", &limit.AtMost)
	o.text("reason", &limit.Reason)
	return limit
}

// readSliceWithClass reads a slice whose key label names a true class, unless the space has a column of that name.
func (d *document) readSliceWithClass(s *loop.Space, n *node, field string) (slice loop.Slice, class string) {
	i := slices.IndexFunc(n.keys, func(key *node) bool { return key.text == "label" })
	if i < 0 || s.HasColumn("label") {
		return d.readSlice(s, n, field), ""
	}

	label := n.items[i]
	if !label.isScalar() || label.text == "" {
		d.reject(label, field+".label", "write one limit for each class", "it is not the name of a class")
	}
	if len(n.keys) == 1 {
		return nil, label.text
	}

	factors := *n
	factors.keys = slices.Concat(n.keys[:i], n.keys[i+1:])
	factors.items = slices.Concat(n.items[:i], n.items[i+1:])
	return d.readSlice(s, &factors, field), label.text
}

// integerKind is how a document declares a numeric factor with [loop.Factor.Integer].
const integerKind space.Kind = "integer"

// constantFactor stands for an empty list of factors.
const constantFactor = "{name: variant, levels: [default]}"

// readFactor reads a factor. s holds the preceding factors, which its condition may refer to.
func (d *document) readFactor(s *loop.Space, n *node, field string) loop.Factor {
	f := loop.Factor{Kind: space.Categorical}
	o := d.object(n, field, "name", "kind", "levels", "edges", "range", "target", "when", "given", "scale", "pin",
		"sticky", "tilt", "was", "retired", "earlier", "assets", "camera", "limits")
	if !o.present() {
		return f
	}

	o.required().text("name", &f.Name)
	o.text("was", &f.Was)
	o.text("camera", &f.Camera)

	// Edges or a range make the factor numeric by default.
	if o.get("edges") != nil || o.get("range") != nil {
		f.Kind = space.Numeric
	}
	choose(o, "kind", "a kind", &f.Kind, space.Categorical, space.Ordinal, space.Numeric, integerKind)
	if f.Kind == integerKind {
		f.Kind = space.Numeric
		f.Integer = true
	}

	choose(o, "scale", "a scale", &f.Scale, space.Linear, space.Log, space.Circular)
	o.smallCount("sticky", math.MaxInt32, &f.Sticky)
	if o.get("tilt") != nil { // nil, the default, differs from both true and false
		f.Tilt = new(bool)
		o.bool("tilt", f.Tilt)
	}

	d.readFactorLevels(o, &f)
	if limits := o.get("limits"); limits != nil {
		f.Limits = d.readLimits(limits, o.path("limits"))
	}
	if assets := o.get("assets"); assets != nil {
		f.Assets = d.readAssets(s, assets, o.path("assets"))
	}
	if earlier := o.get("earlier"); earlier != nil {
		f.Earlier = earlier.text
		if !earlier.isScalar() {
			o.rejectKey("earlier", "omit it if the earlier samples differ", "one level or value is expected")
		}
	}
	if pin := o.get("pin"); pin != nil {
		if l := d.resolveLevelOf(&f, pin, o.path("pin")); l >= 0 {
			f.Pin = &l
		}
	}

	// when makes the factor exist only at some levels of one earlier factor. readSets returns a set for each valid key,
	// and reports the other errors itself.
	if when := o.get("when"); when != nil {
		sets := d.readSets(s, when, o.path("when"))
		if len(sets) == 1 {
			f.When = &sets[0]
		} else if when.kind == mapping && len(when.keys) != 1 {
			o.rejectKey("when", "name one factor and its levels", "a condition is on one factor, not %d",
				len(when.keys))
		}
	}
	return f
}

// readFactorLevels sets f.Levels from exactly one of the keys range, edges and levels. An asset factor may have none of
// them. It needs f's kind and scale.
func (d *document) readFactorLevels(o object, f *loop.Factor) {
	levels := o.get("levels")
	edges := o.get("edges")
	bounds := o.get("range")
	switch {
	case bounds != nil && (levels != nil || edges != nil):
		o.rejectKey("range", "give only one of levels, edges and range", "the factor has levels already")
	case bounds != nil && f.Kind != space.Numeric:
		o.rejectKey("range", "set kind: numeric, or name levels", "only a numeric factor has a range")
	case bounds != nil:
		f.Levels = d.readRange(o, bounds, f)
	case levels != nil && edges != nil:
		o.rejectKey("edges", "give either levels or edges", "the factor has levels already")
	case edges != nil && f.Kind != space.Numeric:
		o.rejectKey("edges", "set kind: numeric, or name levels", "only a numeric factor has edges")
	case edges != nil:
		f.Levels = d.readBins(o, edges)
	case levels != nil && f.Integer && len(levels.items) > 0 && levels.items[0].isScalar():
		o.rejectKey("levels", "give it a range, or set kind: ordinal to keep these values",
			"an integer factor has no list of values")
	case levels != nil:
		if target := o.get("target"); target != nil {
			o.rejectKey("target", "give each level its share", "a list of shares goes with edges")
		}
		f.Levels = d.readLevels(o, levels)
	case o.get("assets") != nil:
		f.Levels = []loop.Level{{Name: space.AnyAsset, Target: 1}}
	default:
		d.reject(o.node, o.path("levels"), "name levels, or give edges or a range", "the factor has no levels")
	}
}

// readRetired adds a constraint that forbids factor i's retired levels, which are kept only for historical data.
func (d *document) readRetired(s *loop.Space, i int, n *node) {
	retired := child(n, "retired")
	if retired == nil {
		return
	}

	field := indexPath("factors", i) + ".retired"
	if retired.kind != sequence || len(retired.items) == 0 {
		d.reject(retired, field, "for example [old]", "a list of levels is expected")
		return
	}

	set := space.LevelSet{Factor: i}
	for l, item := range retired.items {
		level := d.resolveLevelOf(&s.Factors[i], item, indexPath(field, l))
		if level >= 0 {
			set.Levels = lists.AppendUnique(set.Levels, level)
		}
	}

	slices.Sort(set.Levels)

	// A constraint without Then forbids its When.
	s.Constraints = append(s.Constraints, space.Constraint{When: []space.LevelSet{set}})
}

// readLevels reads levels as a mapping from name to share, as a list of names,
// or as a list of mappings.
func (d *document) readLevels(o object, n *node) []loop.Level {
	field := o.path("levels")
	if n.kind != mapping && n.kind != sequence {
		d.reject(n, field, "a list of names, or a mapping from name to share", "levels are expected, not %s", n.kind)
		return nil
	}

	levels := make([]loop.Level, len(n.items))
	var shareNodes []*node // the node of each level's share, or nil
	for i, item := range n.items {
		subfield := indexPath(field, i)
		level := &levels[i]
		d.nodeByPath[subfield] = item
		var share *node
		switch {
		case n.kind == mapping: // {low: 0.2, day: 0.8}
			level.Name = n.keys[i].text
			share = item
			d.nodeByPath[subfield+".name"] = n.keys[i]
			d.nodeByPath[subfield+".target"] = item
			d.readShare(item, subfield+".target", &level.Target)
		case item.isScalar(): // [low, day]
			level.Name = item.text
		default: // [{name: low, target: 0.2}, ...]
			entry := d.object(item, subfield, "name", "target", "low", "high", "was")
			if name := entry.getRequired("name"); name != nil && d.expectLevelName(name, entry.path("name")) {
				level.Name = name.text
			}

			share = entry.get("target")
			if share != nil {
				d.readShare(share, entry.path("target"), &level.Target)
			}
			entry.text("was", &level.Was)
			entry.number("low", &level.Low)
			entry.number("high", &level.High)
		}
		shareNodes = append(shareNodes, share)
	}

	d.completeShares(n, field, levels, shareNodes)
	return levels
}

func (d *document) readShare(n *node, field string, to *float64) {
	if d.readNumber(n, field, to) && *to < 0 {
		d.reject(n, field, "0 or more", "%s is not a share", n.text)
	}
}

// completeShares makes the levels uniform if none has a share. Otherwise it requires shares for all levels, summing to
// 1. n has an item for each level, and shares has the node of each level's share, or nil.
func (d *document) completeShares(n *node, field string, levels []loop.Level, shares []*node) {
	given := lists.Count(shares, func(s *node) bool { return s != nil })
	if given == 0 {
		for i := range levels {
			levels[i].Target = 1 / float64(len(levels))
		}
		return
	}

	sum := 0.0
	for i, s := range shares {
		if s == nil {
			d.reject(n.items[i], indexPath(field, i), "give all of them or none",
				"level %q has no target share, but others do", levels[i].Name)
		}
		sum += levels[i].Target
	}

	if given == len(levels) && math.Abs(sum-1) > 1e-6 {
		d.reject(n, field, "they must sum to 1", "the target shares sum to %.8g", sum)
	}
}

// readBins makes the levels of a numeric factor from its edges.
func (d *document) readBins(o object, n *node) []loop.Level {
	field := o.path("edges")
	if n.kind != sequence || len(n.items) < 2 {
		d.reject(n, field, "for example [0, 10, 20]", "a list of two or more edges is expected")
		return nil
	}
	if len(n.items) > space.MaxLevels+1 {
		d.reject(n, field, "", "more than %d edges", space.MaxLevels+1)
		return nil
	}

	edges := make([]float64, len(n.items))
	for i, item := range n.items {
		if !d.readNumber(item, indexPath(field, i), &edges[i]) {
			return nil
		}
		if i > 0 && edges[i] <= edges[i-1] {
			d.reject(item, indexPath(field, i), "edges ascend", "%s is not above the edge before it", item.text)
			return nil
		}
	}

	// The document has no list of levels, so bins stands in for it in the positions of errors.
	levels := make([]loop.Level, len(edges)-1)
	bins := &node{kind: sequence, line: n.line, column: n.column, items: n.items[:len(levels)]}
	shares := make([]*node, len(levels))
	for i := range levels {
		levels[i] = loop.Level{Name: binName(edges[i], edges[i+1]), Low: edges[i], High: edges[i+1]}
		d.nodeByPath[indexPath(o.path("levels"), i)] = n.items[i]
	}

	if target := o.get("target"); target != nil {
		if target.kind != sequence || len(target.items) != len(levels) {
			o.rejectKey("target", "one share per bin", "a list of %d shares is expected for %d edges",
				len(levels), len(edges))
			return levels
		}

		for i, item := range target.items {
			shares[i] = item
			d.nodeByPath[indexPath(o.path("levels"), i)+".target"] = item
			d.readShare(item, indexPath(o.path("target"), i), &levels[i].Target)
		}
		bins.line = target.line
		bins.column = target.column
	}

	d.nodeByPath[o.path("levels")] = bins
	d.completeShares(bins, o.path("target"), levels, shares)
	return levels
}

// binName is the name of a bin that is given by its edges.
func binName(low, high float64) string {
	return "[" + humanize.Edge(low) + "," + humanize.Edge(high) + ")"
}
