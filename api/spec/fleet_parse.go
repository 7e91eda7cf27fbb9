package spec

import (
	"cmp"
	"math"
	"slices"
	"time"

	"hone/internal/lists"
	"hone/loop"
)

// A fleet document is the input of capacity planning: pools of GPUs, the generators and campaigns that run on them, and
// changes to compare (what_if). [Fleet] declares the keys. Its lists are read here, one after the other, because the
// entries of one refer to those of another.

// poolEntry declares the keys of a pool. [FleetPool] cannot, because it embeds a type of the HTTP API.
type poolEntry struct {
	Name        string  `key:"name" required:"true" read:"name" ref:"name" doc:"The pool's name."`
	Type        string  `key:"type" read:"custom" doc:"The GPU type. Default: the pool's name."`
	Count       int     `key:"count" required:"true" limit:"100000" schema:"minimum: 0, maximum: 100000" doc:"The number of GPUs. Use 0 for a pool that only what_if fills."`
	Memory      float64 `key:"memory" read:"bounded" minimum:"1" maximum:"1000000" doc:"The memory per GPU, in GB. Default: enough for all models."`
	Price       float64 `key:"price" default:"0" schema:"minimum: 0, maximum: 1000000" doc:"The cost per GPU hour, busy or idle."`
	Preemptions float64 `key:"preemptions" default:"0" schema:"minimum: 0, maximum: 60" doc:"Preemptions per GPU and hour, as with spot instances: 0.05 is once in twenty hours. A replacement arrives about ten minutes later."`
	Rented      bool    `key:"rented" default:"false" doc:"Autoscaling: up to count GPUs are added when there is enough work to justify their cost, and released when there is none. Work without a deadline may then take an hour."`
}

// ParseFleet reads a fleet document.
func ParseFleet(doc []byte) (Fleet, error) {
	d, root, err := openDeclared[Fleet](doc)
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

	root.readKeys(&f)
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

// parseDuration parses a duration such as 2h or 3d.
func parseDuration(text string) (time.Duration, error) {
	// A deadline is a timestamp or a duration. Only a duration sets Within, in microseconds.
	deadline, err := loop.ParseDeadline(text)
	if err == nil && deadline.Within == 0 {
		err = &loop.Error{Problem: "a duration is expected, not a timestamp", Remedy: "for example 2h, 1h30m, 3d"}
	}
	return time.Duration(deadline.Within) * time.Microsecond, err
}

// readPool reads a pool. By default its GPU type is its name, and its memory is unlimited.
func (d *document) readPool(n *node, field string) FleetPool {
	p, o := readEntry[poolEntry](d, n, field)
	p.Type = p.Name
	o.text("type", &p.Type)
	return FleetPool{
		Pool:   loop.Pool{Name: p.Name, Price: p.Price, Preemptions: p.Preemptions},
		Type:   p.Type,
		Count:  p.Count,
		Rented: p.Rented,
		Memory: cmp.Or(p.Memory, math.Inf(1)),
	}
}

// readFleetGenerator reads a generator. f must already have its pools, which define the GPU types.
func (d *document) readFleetGenerator(f *Fleet, n *node, field string) FleetGenerator {
	g, o := readEntry[FleetGenerator](d, n, field)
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
func (d *document) readFleetCampaign(f *Fleet, n *node, field string) FleetCampaign {
	c, o := readEntry[FleetCampaign](d, n, field)
	if o.required().text("generator", &c.Generator) {
		known := lists.Map(f.Generators, func(g FleetGenerator) string { return g.Name })
		if !slices.Contains(known, c.Generator) {
			o.rejectKey("generator", Suggest(c.Generator, known), "there is no generator %q", c.Generator)
		}
	}

	if o.required().count("samples", maxFleetSamples, &c.Samples) && c.Samples == 0 {
		o.rejectKey("samples", "", "a campaign needs at least one sample")
	}
	return c
}

// readChange reads an entry of what_if: a name, and the GPUs to add to each pool.
func (d *document) readChange(f *Fleet, n *node, field string) FleetChange {
	c, o := readEntry[FleetChange](d, n, field)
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
