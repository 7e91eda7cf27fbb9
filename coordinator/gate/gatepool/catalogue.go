package gatepool

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"hone/coordinator/gate"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/loop"
)

// knownGates returns the gates of the server, and those that machines have declared since it started.
func (p *Pool) knownGates() map[string]gate.Declaration {
	p.mu.Lock()
	defer p.mu.Unlock()
	all := maps.Clone(p.declared)
	maps.Copy(all, p.serverGates)
	return all
}

// Members lists the gates of the server and of the machines, each with the members that it requires.
func (p *Pool) Members() map[string][]string {
	all := map[string][]string{}
	for name, g := range p.knownGates() {
		all[name] = g.Members
	}
	return all
}

// CheckGates returns an error for a duplicate or an unknown gate. A gate is known if the server has it, a machine has
// declared it, or an existing campaign names it. So a pool may scale to zero.
func (p *Pool) CheckGates(names []string) error {
	known := slices.AppendSeq(p.o.Leader.UsedGates(), maps.Keys(p.knownGates()))
	slices.Sort(known)

	known = slices.Compact(known)
	remedy := "the gates are " + humanize.List(known) +
		"; hone serve --gate-cmd adds one, as does hone gate work --gate-cmd"
	for i, name := range names {
		field := invalid.Index("gates", i)
		if slices.Contains(names[:i], name) {
			return invalid.Errorf(field, "gate %q is named twice", name).WithRemedy("%s", remedy)
		}
		if !slices.Contains(known, name) {
			return invalid.Errorf(field, "there is no gate %q", name).WithRemedy("%s", remedy)
		}
	}
	return nil
}

// Pin is [gate.Stage.Pin] for the gates of the server and of the machines.
func (p *Pool) Pin(ctx context.Context, space *loop.Space, names []string, setups loop.GateSetups,
	resolve func(dataset string, version int) (loop.Reference, error),
) (loop.GateSetups, error) {
	known := p.knownGates()
	for i, name := range names {
		if _, declared := known[name]; !declared && len(setups[name].Parameters) > 0 {
			return nil, invalid.Errorf(fmt.Sprintf("gates[%d].%s", i, name),
				"the parameters cannot be checked, because no machine with gate %q has connected to this server", name).
				WithRemedy("start a gate machine that has it, and try again")
		}
	}

	all := p.Including(known)
	defer all.Close()
	return all.Pin(ctx, space, names, setups, resolve)
}
