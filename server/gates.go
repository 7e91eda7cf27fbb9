package server

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"math"
	"slices"

	"hone/api/spec/usage"
	"hone/coordinator/gate"
	"hone/gpuworker/program"
	"hone/internal/lists"
	"hone/loop"
)

// A gate accepts or rejects samples. A gate program is a user's gate, which runs as a subprocess (--gate-cmd). The
// stage (see package gate) runs all gates. A gate's references are the datasets that its parameters name, such as real
// images to compare samples with.

// gateProgram adapts a gate program to [gate.Gate].
type gateProgram struct{ *program.Gate }

func (g gateProgram) Judge(ctx context.Context, s *gate.Sample) (bool, string, []loop.Score, error) {
	return g.Gate.Judge(ctx, g.toProgramSample(s))
}

func (g gateProgram) JudgeBatch(ctx context.Context, samples []*gate.Sample) ([]loop.Verdict, error) {
	return g.Gate.JudgeBatch(ctx, lists.Map(samples, g.toProgramSample))
}

var _ gate.Batched = gateProgram{}

// toProgramSample converts a sample to the form that a program receives.
func (g gateProgram) toProgramSample(s *gate.Sample) program.TestSample {
	return program.TestSample{
		Space:    s.Space,
		Index:    s.Name.Index,
		Scenario: s.Scenario,
		Members:  s.Members,
		Used:     func(used loop.Usage) { s.Use(g.Name(), used) },
	}
}

// configurableProgram is a gate program that declares parameters.
type configurableProgram struct{ gateProgram }

// Configure accepts all values: the stage has compared them with the program's declarations.
func (g configurableProgram) Configure(*loop.Space, json.RawMessage) (gate.Plan, error) {
	return gate.Plan{Load: func(ctx context.Context, data *gate.Data) (gate.Gate, error) {
		return g.load(ctx, data)
	}}, nil
}

// load returns the program configured with a campaign's setup, and with a copy of the samples of its references.
func (g gateProgram) load(ctx context.Context, data *gate.Data) (gateProgram, error) {
	loaded, err := g.With(data.Space, data.Setup, func(parameter string) iter.Seq2[program.TestSample, error] {
		return func(yield func(program.TestSample, error) bool) {
			for s, err := range data.Samples(ctx, parameter) {
				if err != nil {
					yield(program.TestSample{}, err)
					return
				}
				if !yield(g.toProgramSample(s), nil) {
					return
				}
			}
		}
	})
	return gateProgram{loaded}, err
}

// calibratedProgram is a gate program that declares checks. A check is a named score: the program computes it, and the
// stage calibrates the threshold at which it rejects a sample.
type calibratedProgram struct{ gateProgram }

func (g calibratedProgram) Parameters() []loop.GateParameter {
	return slices.Concat(g.Gate.Parameters(), gate.CalibrationParameters())
}

// Batch is 1, because a gate.Scorer takes one sample.
func (calibratedProgram) Batch() int { return 1 }

// Configure returns a plan with the program's checks. The stage calls Fit, which may read FitShare of the reference
// dataset, and calibrates the thresholds on the rest. A check's Floor is its lowest threshold, and a check with a Flag
// sends samples to review instead of rejecting them.
func (g calibratedProgram) Configure(*loop.Space, json.RawMessage) (plan gate.Plan, _ error) {
	checks, fitShare := g.Checks()
	for _, c := range checks {
		plan.Checks = append(plan.Checks, gate.Check{Name: c.Name, Problem: c.Problem, Floor: c.Floor, Flag: c.Flag})
	}

	plan.FitShare = fitShare
	plan.Fit = func(ctx context.Context, data *gate.Data) (gate.Scorer, error) {
		loaded, err := g.load(ctx, data)
		return calibratedProgram{loaded}.score, err
	}

	return plan, nil
}

// score lists the program's scores of a sample in the order of the checks, with NaN for a missing one. It asks for
// review if the program gives no score at all.
func (g calibratedProgram) score(ctx context.Context, s *gate.Sample) (gate.Scored, error) {
	checks, _ := g.Checks()
	accepted, reason, scores, err := g.Judge(ctx, s)
	if err != nil || !accepted {
		return gate.Scored{Reject: cmp.Or(reason, "no reason given")}, err
	}

	values := slices.Repeat([]float64{math.NaN()}, len(checks))
	for _, score := range scores {
		i := slices.IndexFunc(checks, func(c program.Check) bool { return c.Name == score.Name })
		if i < 0 {
			return gate.Scored{}, fmt.Errorf("the score %s is not among the program's checks", score.Name)
		}
		values[i] = score.Value
	}
	return gate.Scored{Values: values, Review: len(scores) == 0}, nil
}

// adapt wraps a gate program in the adapter that matches what the program declares.
func adapt(g *program.Gate) gate.Gate {
	if checks, _ := g.Checks(); len(checks) > 0 {
		return calibratedProgram{gateProgram{g}}
	}
	if len(g.Parameters()) > 0 {
		return configurableProgram{gateProgram{g}}
	}
	return gateProgram{g}
}

// OpenGates starts the --gate-cmd programs and returns them with the built-in gates, and a function that stops
// them.
func OpenGates(
	ctx context.Context, gateFlags []string, o program.Options,
) (gates []gate.Gate, stop func() error, err error) {
	var opened []*program.Gate
	stop = func() (err error) {
		for _, g := range opened {
			err = errors.Join(err, g.Close())
		}
		return err
	}

	// Format and Blank cannot be replaced, and no two programs may share a name. The other built-in gates came later, so
	// a program of the same name replaces them: gate.New keeps the last gate of a name.
	takenNames := map[string]bool{gate.Format{}.Name(): true, gate.Blank{}.Name(): true}
	gates = gate.BuiltIn()

	for _, flag := range gateFlags {
		name, command, err := usage.NamedCommand("gate-cmd", flag)
		if err == nil && takenNames[name] {
			err = usage.Errorf("--gate-cmd: there is a gate %q already; give this one another name", name)
		}
		if err != nil {
			return nil, nil, errors.Join(err, stop())
		}

		takenNames[name] = true
		o.Name = name
		o.Command = command
		g, err := program.OpenGate(ctx, o)
		if err != nil {
			return nil, nil, errors.Join(err, stop())
		}

		opened = append(opened, g)
		gates = append(gates, adapt(g))
		o.Logger.Info("gate", "name", g.Name(), "version", g.Version())
	}

	return gates, stop, nil
}
