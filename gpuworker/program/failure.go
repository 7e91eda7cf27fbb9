package program

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"hone/gpuworker/program/edit"
	"hone/internal/filetree"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// This file says for which values a generator has failed, so that its author can repeat the call.

// sampleError is the argument of Unit.Failed. Its text lacks the factors, because a server stores it beside them, and
// counts equal reasons.
type sampleError struct{ reason, factors string }

func (e *sampleError) Error() string { return e.reason }

// WithFactors returns the error as it is shown to a user.
func (e *sampleError) WithFactors() error {
	return errors.New(e.reason + humanize.Optional("; the sample has %s", e.factors))
}

// factorsOf lists the factors and the seed of a sample, as the program got them. It is "" if there are no factors.
func (g *Generator) factorsOf(u *Unit, index uint64) string {
	row := slices.IndexFunc(u.Samples, func(s Sample) bool { return s.Index == index })
	seed := u.Samples[row].Seed
	if g.script != nil {
		if !g.script.perUnit {
			row = g.script.callsOf(u)[row].first // a block gets the values of its first sample
		}
		seed = scriptSeed(u.Samples[row].Seed)
	}

	c, err := conditionsOf(u.Space, u.Samples[row].Scenario)
	if err != nil || len(c.Scenario) == 0 {
		return ""
	}
	for name, asset := range u.Samples[row].Assets {
		c.Scenario[name] = asset.Path
	}

	const maxFactors = 50
	pairs := lists.Map(lists.SortedKeys(c.Scenario), func(name string) string {
		return name + "=" + humanize.Printable(humanize.ShellQuote(edit.Text(c.Scenario[name])))
	})
	return fmt.Sprintf("%s, seed=%d", humanize.List(humanize.Abbreviate(pairs, maxFactors)), seed)
}

// withSample returns a copy of a violation that names a sample's factors. Any other error is not the sample's.
func withSample(err error, which, factors string) error {
	violation, ok := err.(*ProtocolViolation) //nolint:errorlint // a wrapper has formatted its text already
	if !ok || factors == "" {
		return err
	}
	named := *violation
	named.sample = which + " has " + factors
	return &named
}

// withFirstPending names the sample at which a program has probably stopped. A concurrent program may have stopped at
// another unit.
func (g *Generator) withFirstPending(err error, x *exchange, u *Unit, pending map[uint64]bool) error {
	first, found := lists.First(u.Samples, func(s Sample) bool { return pending[s.Index] })
	if !found || x.isConcurrent() {
		return err
	}
	return withSample(err, "the first unanswered sample", g.factorsOf(u, first.Index))
}

// withCall names the factors of a script's call. Of several scenarios, it names the two at which the script may have
// stopped: the last that has a file, and the next.
func (g *Generator) withCall(err error, o *scriptOutput, c scriptCall) error {
	factorsOf := func(row int) string { return g.factorsOf(o.unit, o.unit.Samples[row].Index) }
	if !g.script.perUnit || c.count == 1 || factorsOf(c.first) == "" {
		return withSample(err, "the call", factorsOf(c.first))
	}

	end := c.first + c.count
	for row := end - 1; row >= c.first; row-- {
		if len(filetree.Entries(filepath.Join(o.dir, outputDir(row)))) == 0 {
			continue
		}
		factors := factorsOf(row)
		if row+1 < end {
			factors += "; the next has " + factorsOf(row+1)
		}
		return withSample(err, "the last scenario with a file", factors)
	}
	return err // the script may write one table, or have failed before it read a scenario
}
