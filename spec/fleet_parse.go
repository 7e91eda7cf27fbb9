package spec

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"hone/internal/lists"
	"hone/loop"
)

var fleetKeys = []string{"pools", "generators", "campaigns", "gates", "what_if"}

// ParseFleet reads a fleet document.
func ParseFleet(doc []byte) (Fleet, error) {
	d, root, err := open(doc, fleetKeys...)
	if err != nil {
		return Fleet{}, err
	}
	f := Fleet{Pools: d.readPools(root)}
	for i, n := range root.required().some("generators", maxPools) {
		f.Generators = append(f.Generators, d.readFleetGenerator(&f, n, at("generators", i)))
	}
	for i, n := range root.required().some("campaigns", maxCampaigns) {
		f.Campaigns = append(f.Campaigns, d.readFleetCampaign(&f, n, at("campaigns", i)))
	}
	gates := root.section("gates", "seconds", "cores", "rejects")
	gates.within("seconds", 0, 3600, &f.Gates.Seconds)
	gates.within("rejects", 0, .9, &f.Gates.Rejects)
	gates.small("cores", &f.Gates.Cores)
	for i, n := range root.some("what_if", maxPools) {
		f.WhatIf = append(f.WhatIf, d.readChange(&f, n, at("what_if", i)))
	}
	d.distinctNames("pools", f.poolNames())
	d.distinctNames("generators", lists.Map(f.Generators, func(g FleetGenerator) string { return g.Name }))
	d.distinctNames("campaigns", lists.Map(f.Campaigns, func(c FleetCampaign) string { return c.Name }))
	d.distinctNames("what_if", lists.Map(f.WhatIf, func(c FleetChange) string { return c.Name }))
	if err := d.err(); err != nil {
		return Fleet{}, err
	}
	return f, withPosition(f.Validate(), d.places, d.root)
}

func (d *document) readPools(root object) (pools []FleetPool) {
	for i, n := range root.required().some("pools", maxPools) {
		pools = append(pools, d.readPool(n, at("pools", i)))
	}
	return pools
}

// distinctNames rejects duplicate names in a list, and an empty list other than what_if.
func (d *document) distinctNames(list string, names []string) {
	if n := d.places[list]; n != nil && n.kind == sequence && len(names) == 0 && list != "what_if" {
		d.reject(n, list, "", "there are none")
	}
	seen := make(map[string]bool, len(names))
	for i, name := range names {
		if name != "" && seen[name] {
			field := at(list, i) + ".name"
			d.reject(place(d.places, field, d.root), field, "", "duplicate name %q", name)
		}
		seen[name] = true
	}
}

// named reads the required name of an entry.
func (o object) named(to *string) {
	n := o.need("name")
	if n == nil || !o.readText(n, o.path("name"), to) {
		return
	}
	if !loop.ValidName(*to) {
		o.reject(n, o.path("name"), "a letter, then up to 62 letters, digits, '_', '.' or '-'", "%q is not a name", *to)
	}
}

// within is like number, and checks that the value is in range.
func (o object) within(key string, least, most float64, to *float64) {
	if n := o.get(key); n != nil && o.readNumber(n, o.path(key), to) && !(*to >= least && *to <= most) {
		o.reject(n, o.path(key), fmt.Sprintf("%g to %g", least, most), "%s is out of bounds", n.text)
	}
}

// duration reads a duration such as 2h or 3d.
func (o object) duration(key string, to *time.Duration) {
	o.parse(key, func(text string) error {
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
	o.named(&p.Name)
	p.Type, p.Memory = p.Name, math.Inf(1)
	o.text("type", &p.Type)
	var count uint64
	o.required().count("count", maxCards, &count)
	p.Count = int(count)
	o.within("memory", 1, 1e6, &p.Memory)
	o.number("price", &p.Price)
	o.number("preemptions", &p.Preemptions)
	o.bool("rented", &p.Rented)
	return p
}

func (d *document) readFleetGenerator(f *Fleet, n *node, field string) (g FleetGenerator) {
	o := d.object(n, field, "name", "seconds", "loading", "memory")
	o.named(&g.Name)
	o.within("loading", 0, 86400, &g.Loading)
	o.within("memory", 0, 1e6, &g.Memory)
	types := make(map[string]bool)
	for i := range f.Pools {
		types[f.Pools[i].Type] = true
	}
	g.Seconds = make(map[string]float64)
	each := o.need("seconds")
	switch {
	case each == nil:
	case each.kind != mapping:
		all := 0.0
		o.positive("seconds", "for example 0.8, or {H100: 0.8, L40S: 1.7}", &all)
		for t := range types {
			g.Seconds[t] = all
		}
	default:
		by := d.object(each, o.path("seconds"), slices.Sorted(maps.Keys(types))...)
		for _, k := range each.keys {
			var takes float64
			by.positive(k.text, "leave the type out if it cannot run the generator", &takes)
			g.Seconds[k.text] = takes
		}
	}
	return g
}

func (d *document) readFleetCampaign(f *Fleet, n *node, field string) (c FleetCampaign) {
	o := d.object(n, field, "name", "generator", "samples", "unit_size", "priority", "starts", "deadline")
	o.named(&c.Name)
	if g := o.need("generator"); g != nil && d.readText(g, o.path("generator"), &c.Generator) {
		if known := lists.Map(f.Generators, func(g FleetGenerator) string { return g.Name }); !slices.Contains(known, c.Generator) {
			d.reject(g, o.path("generator"), Suggest(c.Generator, known), "there is no generator %q", c.Generator)
		}
	}
	if s := o.need("samples"); s != nil && o.count("samples", maxFleetSamples, &c.Samples) && c.Samples == 0 {
		d.reject(s, o.path("samples"), "", "a campaign needs at least one sample")
	}
	c.UnitSize = loop.DefaultUnitSize
	o.small("unit_size", &c.UnitSize)
	o.parse("priority", func(text string) (err error) { c.Priority, err = loop.ParsePriority(text); return err })
	o.duration("starts", &c.Starts)
	o.duration("deadline", &c.Deadline)
	return c
}

func (d *document) readChange(f *Fleet, n *node, field string) (c FleetChange) {
	o := d.object(n, field, "name", "more")
	o.required().text("name", &c.Name)
	by := o.required().section("more", f.poolNames()...)
	c.More = make(map[string]int, len(by.node.keys))
	for _, k := range by.node.keys {
		var cards float64
		if by.number(k.text, &cards); cards != math.Trunc(cards) || math.Abs(cards) > maxCards {
			d.reject(k, by.path(k.text), "for example 200, or -50 for fewer", "%v is not a number of GPUs", cards)
		}
		c.More[k.text] = int(cards)
	}
	return c
}
