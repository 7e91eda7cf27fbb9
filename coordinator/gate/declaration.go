package gate

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"

	"hone/loop"
)

// Declaration is what a server must know about a gate that runs on another machine.
type Declaration struct {
	// Version is empty for a gate that declares none.
	Version    string
	Members    []string
	Parameters []loop.GateParameter
	// Batch is how many samples share a slot of a [Batched] gate; 0 for other gates.
	Batch int
}

// Declarations describes the stage's gates, by name.
func (s *Stage) Declarations() map[string]Declaration {
	all := make(map[string]Declaration, len(s.gates))
	members := s.Members()
	parameters := s.Parameters()
	for name, g := range s.gates {
		_, version, _ := strings.Cut(versionsOf([]Gate{g}), "@")
		d := Declaration{Version: version, Members: members[name], Parameters: parameters[name]}
		if batch := batchSize(g); batch > 1 {
			d.Batch = batch
		}
		all[name] = d
	}
	return all
}

// Including returns a stage that has the gates of s, and also the declared gates that s lacks. It validates and pins
// campaigns' parameters, but must not judge. The caller closes it.
func (s *Stage) Including(declared map[string]Declaration) *Stage {
	gates := slices.Collect(maps.Values(s.gates))
	for name, d := range declared {
		if s.gates[name] == nil {
			gates = append(gates, remoteGate{name: name, declared: d})
		}
	}
	return New(Options{Gates: gates, References: s.references})
}

// remoteGate is a stub for a gate that runs on another machine.
type remoteGate struct {
	Unconfigured
	name     string
	declared Declaration
}

func (g remoteGate) Name() string                     { return g.name }
func (g remoteGate) Members() []string                { return g.declared.Members }
func (g remoteGate) Parameters() []loop.GateParameter { return g.declared.Parameters }

func (g remoteGate) Configure(*loop.Space, json.RawMessage) (Plan, error) {
	return Plan{Load: func(context.Context, *Data) (Gate, error) {
		return nil, errors.New("it runs on gate machines")
	}}, nil
}
