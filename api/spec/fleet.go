package spec

import (
	"fmt"
	"slices"
	"time"

	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
)

// Fleet describes a hypothetical GPU fleet and its workload, for capacity planning.
type Fleet struct {
	Pools      []FleetPool      `key:"pools" required:"true" read:"custom" schema:"minItems: 1, maxItems: 100" doc:"Groups of identical GPUs."`
	Generators []FleetGenerator `key:"generators" required:"true" read:"custom" schema:"minItems: 1, maxItems: 100" doc:"The generators that make samples."`
	Campaigns  []FleetCampaign  `key:"campaigns" required:"true" read:"custom" schema:"minItems: 1, maxItems: 10000" doc:"The workload."`
	Gates      FleetGates       `key:"gates" doc:"The gates that check samples. Default: they take no time and reject nothing."`
	WhatIf     []FleetChange    `key:"what_if" read:"custom" schema:"maxItems: 100" doc:"Variants of the fleet to compare with it."`
}

// FleetPool is a group of identical GPUs.
type FleetPool struct {
	loop.Pool
	Type  string
	Count int
	// Rented means that the pool autoscales: GPUs are added when there is work and released when there is none.
	Rented bool
	// Memory is the memory per GPU, in GB.
	Memory float64
}

// FleetGenerator describes the speed and memory use of a generator.
type FleetGenerator struct {
	Name string `key:"name" required:"true" read:"name" ref:"name" doc:"The generator's name."`
	// Seconds is the time per sample, by GPU type.
	Seconds map[string]float64 `key:"seconds" required:"true" read:"custom" schema:"oneOf: [{type: number, exclusiveMinimum: 0}, {type: object, additionalProperties: {type: number, exclusiveMinimum: 0}}]" doc:"Seconds per sample: one number for all GPUs, or one per type. An omitted type cannot run the generator."`
	Loading float64            `key:"loading" read:"bounded" minimum:"0" maximum:"86400" default:"0" doc:"How many seconds its model takes to load."`
	Memory  float64            `key:"memory" read:"bounded" minimum:"0" maximum:"1000000" default:"0" doc:"The GPU memory that its model needs, in GB. A GPU keeps as many models loaded as fit."`
}

// FleetCampaign is one campaign of the workload.
type FleetCampaign struct {
	Name      string        `key:"name" required:"true" read:"name" ref:"name" doc:"The campaign's name."`
	Generator string        `key:"generator" required:"true" read:"custom" doc:"The generator that makes its samples."`
	Samples   uint64        `key:"samples" required:"true" read:"custom" schema:"minimum: 1, maximum: 1000000000" doc:"The number of samples."`
	UnitSize  int           `key:"unit_size" default:"50" schema:"minimum: 1, maximum: 512" doc:"Samples per unit of work."`
	Priority  loop.Priority `key:"priority" schema:"enum: [low, normal, high], default: normal" doc:"Campaigns of higher priority are served first."`
	// Starts is the campaign's arrival time. Deadline is relative to it; 0 means none.
	Starts   time.Duration `key:"starts" doc:"Its arrival time, from the start of the simulation: 2h, 1h30m or 3d. Default: immediately."`
	Deadline time.Duration `key:"deadline" doc:"The time allowed from its arrival. Default: no deadline."`
}

// FleetGates describes the gates: checking a sample takes Seconds on one of Cores, and the fraction Rejects of samples
// is generated again. 0 cores means unlimited.
type FleetGates struct {
	Seconds float64 `key:"seconds" read:"bounded" minimum:"0" maximum:"3600" default:"0" doc:"Seconds per sample on one CPU core."`
	Rejects float64 `key:"rejects" after:"cores" read:"bounded" minimum:"0" maximum:"0.9" default:"0" doc:"The fraction of samples that are rejected and made again."`
	Cores   int     `key:"cores" schema:"minimum: 0" doc:"The number of CPU cores for gates. Default: unlimited."`
}

// FleetChange is a what-if variant of the fleet, with GPUs added to or removed from some pools.
type FleetChange struct {
	Name string         `key:"name" required:"true" doc:"The variant's name in the output."`
	More map[string]int `key:"more" required:"true" read:"custom" schema:"additionalProperties: {type: integer, minimum: -100000, maximum: 100000}" doc:"The number of GPUs to add, by pool; a negative number removes GPUs."`
}

const (
	maxGPUs      = 100_000
	maxCampaigns = 10_000
	// maxFleetEntries bounds the pools, the generators and the entries of what_if.
	maxFleetEntries = 100
	// maxFleetSamples is how many samples one campaign of a fleet may request.
	maxFleetSamples = 1_000_000_000
)

// Validate rejects a fleet, or a what-if variant of it, that cannot run its campaigns. The error is a *loop.Error.
func (f *Fleet) Validate() error {
	for i := range f.Pools {
		p := f.Pools[i].Pool
		if fieldErr, ok := invalid.As(p.Validate()); ok {
			return prefixField(indexPath("pools", i), fieldErr)
		}
	}

	for i := range f.Campaigns {
		c := &f.Campaigns[i]
		if c.UnitSize < 1 || c.UnitSize > sample.MaxUnit {
			return invalid.Errorf(indexPath("campaigns", i)+".unit_size", "a unit has 1 to %d samples", sample.MaxUnit)
		}
		if reason := f.whyUnrunnable(c.Generator); reason != "" {
			return &loop.Error{Field: indexPath("campaigns", i) + ".generator", Problem: reason}
		}
	}

	for i := range f.WhatIf {
		_, err := f.With(&f.WhatIf[i])
		if fieldErr, ok := invalid.As(err); ok {
			return prefixField(indexPath("what_if", i), fieldErr)
		}
	}
	return nil
}

// prefixField returns a copy of the error with field prepended to its path.
func prefixField(field string, fieldErr *loop.Error) error {
	return invalid.At(field+"."+fieldErr.Field, fieldErr)
}

// With returns the fleet after a change. The error is a *loop.Error about the field "more".
func (f *Fleet) With(c *FleetChange) (Fleet, error) {
	changed := *f
	changed.Pools = slices.Clone(f.Pools)
	changed.WhatIf = nil

	for name, delta := range c.More {
		i := slices.IndexFunc(f.Pools, func(p FleetPool) bool { return p.Name == name })
		if i < 0 {
			return Fleet{}, invalid.Errorf("more", "there is no pool %q", name).
				WithRemedy("%s", Suggest(name, f.poolNames()))
		}
		changed.Pools[i].Count += delta
		if changed.Pools[i].Count < 0 {
			return Fleet{}, invalid.Errorf("more."+name, "the pool has %d GPUs, so %d cannot be removed",
				f.Pools[i].Count, -delta)
		}
	}

	for i := range f.Campaigns {
		if reason := changed.whyUnrunnable(f.Campaigns[i].Generator); reason != "" {
			return Fleet{}, &loop.Error{Field: "more", Problem: reason}
		}
	}
	return changed, nil
}

func (f *Fleet) poolNames() []string {
	return lists.Map(f.Pools, func(p FleetPool) string { return p.Name })
}

// whyUnrunnable says why no pool can run a generator, or returns "" if one can.
func (f *Fleet) whyUnrunnable(generator string) string {
	g := lists.Find(f.Generators, func(g *FleetGenerator) bool { return g.Name == generator })
	if g == nil {
		return fmt.Sprintf("there is no generator %q", generator)
	}

	reason := "no pool has a GPU type that it lists"
	for j := range f.Pools {
		p := &f.Pools[j]
		switch {
		case g.Seconds[p.Type] == 0: // the generator lists no speed for this GPU type
		case g.Memory > p.Memory:
			reason = fmt.Sprintf("its model needs %g GB, more than any suitable GPU has", g.Memory)
		case p.Count == 0:
			reason = "the suitable pools have no GPUs"
		default:
			return ""
		}
	}

	return fmt.Sprintf("no pool can run generator %q: %s", generator, reason)
}
