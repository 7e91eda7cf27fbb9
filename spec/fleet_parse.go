package spec

import (
	"fmt"
	"math"
	"slices"
	"time"

	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
)

// A fleet document is the input of capacity planning: pools of GPUs, the generators and campaigns that run on them, and
// changes to compare (what_if). [Fleet] documents the fields and their units. The accessors are those of object.go:
// they record errors in the document, and leave a field unchanged if its key is missing.

var fleetKeys = []string{"pools", "generators", "campaigns", "gates", "what_if"}

// ParseFleet reads a fleet document.
func ParseFleet(doc []byte) (Fleet, error) {
	d, root, err := openDocument(doc, fleetKeys...)
	if err != nil {
		return Fleet{}, err
	}

	f := Fleet{Pools: d.readPools(root)}

	for path, n := range root.required().items("generators", maxFleetEntries) {
		f.Generators = append(f.Generators, d.readFleetGenerator(&f, n, path))
	}

	for path, n := range root.required().items("campaigns", maxCampaigns) {
		f.Campaigns = append(f.Campaigns, d.readFleetCampaign(&f, n, path))
	}

	gates := root.section("gates", "seconds", "cores", "rejects")
	gates.numberIn("seconds", 0, 3600, &f.Gates.Seconds)
	gates.numberIn("rejects", 0, .9, &f.Gates.Rejects)
	gates.smallCount("cores", &f.Gates.Cores)
	for path, n := range root.items("what_if", maxFleetEntries) {
		f.WhatIf = append(f.WhatIf, d.readChange(&f, n, path))
	}

	d.checkListedNames("pools", f.poolNames())
	d.checkListedNames("generators", lists.Map(f.Generators, func(g FleetGenerator) string { return g.Name }))
	d.checkListedNames("campaigns", lists.Map(f.Campaigns, func(c FleetCampaign) string { return c.Name }))
	d.checkListedNames("what_if", lists.Map(f.WhatIf, func(c FleetChange) string { return c.Name }))
	if err := d.err(); err != nil {
		return Fleet{}, err
	}
	return f, withPosition(f.Validate(), d.nodeByPath, d.root)
}

func (d *document) readPools(root object) (pools []FleetPool) {
	for path, n := range root.required().items("pools", maxFleetEntries) {
		pools = append(pools, d.readPool(n, path))
	}
	return pools
}

// checkListedNames rejects duplicate names in a list, and an empty list other than what_if.
func (d *document) checkListedNames(list string, names []string) {
	n := d.nodeByPath[list]
	if n != nil && n.kind == sequence && len(names) == 0 && list != "what_if" {
		d.reject(n, list, "", "there are none")
	}

	seen := make(map[string]bool, len(names))
	for i, name := range names {
		if name != "" && seen[name] {
			field := indexPath(list, i) + ".name"
			d.reject(nearestNode(d.nodeByPath, field, d.root), field, "", "duplicate name %q", name)
		}
		seen[name] = true
	}
}

// readName reads the required name of an entry.
func (o object) readName(to *string) {
	n := o.getRequired("name")
	if n == nil || !o.readText(n, o.path("name"), to) {
		return
	}
	if !loop.ValidName(*to) {
		o.reject(n, o.path("name"), invalid.NameRule, "%q is not a name", *to)
	}
}

// numberIn is like number, and checks that the value is in range.
func (o object) numberIn(key string, low, high float64, to *float64) {
	n := o.get(key)
	if n != nil && o.readNumber(n, o.path(key), to) && !(*to >= low && *to <= high) {
		o.reject(n, o.path(key), fmt.Sprintf("%g to %g", low, high), "%s is out of bounds", n.text)
	}
}

// duration reads a duration such as 2h or 3d.
func (o object) duration(key string, to *time.Duration) {
	o.parse(key, func(text string) error {
		// A deadline is a timestamp or a duration. Only a duration sets Within, in microseconds.
		deadline, err := loop.ParseDeadline(text)
		if err == nil && deadline.Within == 0 {
			err = &loop.Error{Problem: "a duration is expected, not a timestamp", Remedy: "for example 2h, 1h30m, 3d"}
		}
		*to = time.Duration(deadline.Within) * time.Microsecond
		return err
	})
}

func (d *document) readPool(n *node, field string) (p FleetPool) {
	o := d.object(n, field, "name", "type", "count", "memory", "price", "preemptions", "rented")
	o.readName(&p.Name)

	// By default a pool's GPU type is its name, and its memory is unlimited.
	p.Type = p.Name
	p.Memory = math.Inf(1)
	o.text("type", &p.Type)
	var count uint64
	o.required().count("count", maxGPUs, &count)
	p.Count = int(count)
	o.numberIn("memory", 1, 1e6, &p.Memory)
	o.number("price", &p.Price)
	o.number("preemptions", &p.Preemptions)
	o.bool("rented", &p.Rented)
	return p
}

// readFleetGenerator reads a generator. f must already have its pools, which define the GPU types.
func (d *document) readFleetGenerator(f *Fleet, n *node, field string) (g FleetGenerator) {
	o := d.object(n, field, "name", "seconds", "loading", "memory")
	o.readName(&g.Name)
	o.numberIn("loading", 0, 86400, &g.Loading)
	o.numberIn("memory", 0, 1e6, &g.Memory)
	types := make(map[string]bool)
	for i := range f.Pools {
		types[f.Pools[i].Type] = true
	}

	// seconds is one number for all GPU types, or a mapping by type.
	g.Seconds = make(map[string]float64)
	secondsNode := o.getRequired("seconds")
	switch {
	case secondsNode == nil:
	case secondsNode.kind != mapping:
		forAllTypes := 0.0
		o.positive("seconds", "for example 0.8, or {H100: 0.8, L40S: 1.7}", &forAllTypes)
		for t := range types {
			g.Seconds[t] = forAllTypes
		}
	default:
		byType := d.object(secondsNode, o.path("seconds"), lists.SortedKeys(types)...)
		for _, k := range secondsNode.keys {
			var seconds float64
			byType.positive(k.text, "leave the type out if it cannot run the generator", &seconds)
			g.Seconds[k.text] = seconds
		}
	}

	return g
}

// readFleetCampaign reads a campaign. f must already have its generators.
func (d *document) readFleetCampaign(f *Fleet, n *node, field string) (c FleetCampaign) {
	o := d.object(n, field, "name", "generator", "samples", "unit_size", "priority", "starts", "deadline")
	o.readName(&c.Name)
	if g := o.getRequired("generator"); g != nil && d.readText(g, o.path("generator"), &c.Generator) {
		known := lists.Map(f.Generators, func(g FleetGenerator) string { return g.Name })
		if !slices.Contains(known, c.Generator) {
			d.reject(g, o.path("generator"), Suggest(c.Generator, known), "there is no generator %q", c.Generator)
		}
	}

	s := o.getRequired("samples")
	if s != nil && o.count("samples", maxFleetSamples, &c.Samples) && c.Samples == 0 {
		d.reject(s, o.path("samples"), "", "a campaign needs at least one sample")
	}

	c.UnitSize = loop.DefaultUnitSize
	o.smallCount("unit_size", &c.UnitSize)
	o.parse("priority", func(text string) (err error) {
		c.Priority, err = loop.ParsePriority(text)
		return err
	})
	o.duration("starts", &c.Starts)
	o.duration("deadline", &c.Deadline)
	return c
}

// readChange reads an entry of what_if: a name, and the GPUs to add to each pool.
func (d *document) readChange(f *Fleet, n *node, field string) (c FleetChange) {
	o := d.object(n, field, "name", "more")
	o.required().text("name", &c.Name)

	byPool := o.required().section("more", f.poolNames()...)
	c.More = make(map[string]int, len(byPool.node.keys))
	for _, k := range byPool.node.keys {
		var gpus float64
		byPool.number(k.text, &gpus)
		if gpus != math.Trunc(gpus) || math.Abs(gpus) > maxGPUs {
			d.reject(k, byPool.path(k.text), "for example 200, or -50 for fewer", "%v is not a number of GPUs", gpus)
		}
		c.More[k.text] = int(gpus)
	}
	return c
}
