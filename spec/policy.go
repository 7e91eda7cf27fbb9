package spec

import (
	"math"

	"hone/loop"
	"hone/loop/decide"
)

// ParsePolicy parses a policy document. Omitted settings keep their values from loop.DefaultPolicy.
func ParsePolicy(doc []byte) (loop.Policy, error) {
	d, root, err := openDocument(doc,
		"name", "owner", "objective", "strategy", "floor", "minimum_rows", "memory", "window",
		"search", "shares", "damping", "value", "probes", "curriculum", "coverage", "sign_off", "pins", "bans")
	if err != nil {
		return loop.Policy{}, err
	}

	// Each accessor sets its field if the key is present. Errors are collected in d, and returned at the end.
	p := loop.DefaultPolicy()
	root.required().text("name", &p.Name)
	root.text("owner", &p.Owner)

	// The objective changes some defaults, so it must be applied before the other keys are read.
	objective := "accuracy"
	root.text("objective", &objective)
	decide.SetObjective(&p, objective)

	root.text("strategy", &p.Strategy)
	root.number("floor", &p.Floor)
	root.smallCount("minimum_rows", &p.MinimumRows)
	root.number("memory", &p.Memory)
	root.smallCount("window", &p.Window)

	search := root.section("search", "order", "false_discovery",
		"minimum_support", "minimum_z", "descent", "slices", "runs")
	search.smallCount("order", &p.Search.Order)
	search.number("false_discovery", &p.Search.FalseDiscovery)
	search.number("minimum_support", &p.Search.MinimumSupport)
	search.number("minimum_z", &p.Search.MinimumZ)
	search.number("descent", &p.Search.Descent)
	search.smallCount("slices", &p.Search.Slices)
	search.smallCount("runs", &p.Search.Runs)

	shares := root.section("shares", "boosted", "cap", "base", "prevalence", "smallest", "trust_region")
	shares.number("boosted", &p.Shares.Boosted)
	shares.number("cap", &p.Shares.Cap)
	shares.number("base", &p.Shares.Base)
	shares.number("prevalence", &p.Shares.Prevalence)
	shares.number("smallest", &p.Shares.Smallest)
	shares.number("trust_region", &p.Shares.TrustRegion)

	damping := root.section("damping", "samples", "rows", "progress",
		"errors", "least", "quarantine", "reopen", "trickle")
	damping.count("samples", 1<<53, &p.Damping.Samples)
	damping.number("rows", &p.Damping.Rows)
	damping.number("progress", &p.Damping.Progress)
	damping.number("errors", &p.Damping.Errors)
	damping.number("least", &p.Damping.Least)
	damping.number("quarantine", &p.Damping.Quarantine)
	damping.smallCount("reopen", &p.Damping.Reopen)
	damping.number("trickle", &p.Damping.Trickle)

	value := root.section("value", "cost", "time")
	value.bool("cost", &p.Value.Cost)
	value.bool("time", &p.Value.Time)

	root.section("probes", "slices").smallCount("slices", &p.Probes.Slices)

	curriculum := root.section("curriculum", "schedule", "share", "rounds")
	curriculum.text("schedule", &p.Curriculum.Schedule)
	curriculum.number("share", &p.Curriculum.Share)
	curriculum.smallCount("rounds", &p.Curriculum.Rounds)

	coverage := root.section("coverage", "order", "samples", "share", "factors")
	coverage.smallCount("order", &p.Coverage.Order)
	coverage.smallCount("samples", &p.Coverage.Samples)
	coverage.number("share", &p.Coverage.Share)
	p.Coverage.Factors = coverage.texts("factors", math.MaxInt)

	if signOff := root.section("sign_off", "samples", "accepted"); signOff.present() {
		p.SignOff = loop.DefaultSignOff()
		signOff.smallCount("samples", &p.SignOff.Samples)
		signOff.number("accepted", &p.SignOff.Accepted)
	}

	for path, n := range root.items("pins", loop.MaxOverrides) {
		p.Pins = append(p.Pins, d.readOverride(n, path, true))
	}
	for path, n := range root.items("bans", loop.MaxOverrides) {
		p.Bans = append(p.Bans, d.readOverride(n, path, false))
	}

	if err := d.validated(p.Validate); err != nil {
		return loop.Policy{}, err
	}
	return p, nil
}

// readOverride reads a pin, or a ban, which has no share.
func (d *document) readOverride(n *node, field string, pin bool) (out loop.Override) {
	known := []string{"slice", "author", "reason", "expires"}
	if pin {
		known = append(known, "share")
	}

	o := d.object(n, field, known...)
	if n := o.getRequired("slice"); n != nil {
		out.Slice = d.readTexts(n, o.path("slice"),
			"for example {light: low, glove: yes}", "factor to level", "the name of a level")
	}
	if pin {
		o.required().number("share", &out.Share)
	}

	o.text("author", &out.Author)
	o.text("reason", &out.Reason)
	o.text("expires", &out.Expires)
	return out
}

// readTexts reads a mapping from any key to a scalar, as it was written. example, mappingDesc and valueDesc are phrases
// for its error messages.
func (d *document) readTexts(n *node, field, example, mappingDesc, valueDesc string) map[string]string {
	if !d.expect(n, mapping, field, example, "a mapping from "+mappingDesc) {
		return nil
	}

	names := make(map[string]string, min(len(n.keys), loop.MaxOrder))
	for i, key := range n.keys {
		subfield := field + "." + key.text
		d.nodeByPath[subfield] = n.items[i] // lets a later validation error find its line and column
		if !n.items[i].isScalar() {
			d.reject(n.items[i], subfield, "", "%s is expected, not %s", valueDesc, n.items[i].kind)
			continue
		}
		names[key.text] = n.items[i].text
	}
	return names
}
