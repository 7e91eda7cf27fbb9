package gpuworker

import (
	"errors"
	"slices"

	"hone/api"
	"hone/internal/wait"
	"hone/loop"
	"hone/loop/sample"
)

// invalidUnitsError is the error of a generator that has found that its earlier units may be wrong, and has removed
// the cause.
type invalidUnitsError interface {
	error
	// TakeInvalidUnits returns their IDs, once.
	TakeInvalidUnits() []string
}

// maxWithdrawnUnits is the limit of [api.WithdrawUnits].
const maxWithdrawnUnits = 8

// withdrawInvalid has the server replace the samples of such units (C45). The caller keeps its own unit meanwhile, so
// that this unit's round is not published with them.
func (a *Agent) withdrawInvalid(own loop.Unit, cause invalidUnitsError) {
	units := cause.TakeInvalidUnits()
	if len(units) == 0 {
		return
	}
	a.awaitVerdicts(func(u loop.Unit) bool {
		return u != own && slices.ContainsFunc(units, func(id string) bool {
			invalid, err := sample.ParseUnit(id)
			return err == nil && within(u, invalid) // a part of an interrupted unit may be delivered
		})
	})

	samples := 0
	for batch := range slices.Chunk(units, maxWithdrawnUnits) {
		count, err := a.withdraw(api.WithdrawUnits{Units: batch, Reason: cause.Error()})
		if err != nil {
			a.o.Logger.Error("samples that may be wrong remain; remove them with hone sample withdraw",
				"units", batch, "error", err)
		}
		samples += count
	}
	a.o.Logger.Warn("samples that may be wrong were withdrawn, and are generated again", "samples", samples)
}

// awaitVerdicts waits until none of the selected units is being made or delivered.
func (a *Agent) awaitVerdicts(isSelected func(loop.Unit) bool) {
	for {
		isPending := false
		a.mu.Lock()
		for u, j := range a.busy {
			isPending = isPending || (j.phase >= making && isSelected(u))
		}
		for u := range a.spooled {
			isPending = isPending || isSelected(u)
		}
		changes := a.changes
		a.mu.Unlock()

		if !isPending || !wait.For(a.runCtx, changes) {
			return
		}
	}
}

// withdraw retries until the server has accepted or rejected the request, or the agent has stopped.
func (a *Agent) withdraw(request api.WithdrawUnits) (samples int, _ error) {
	backoff := wait.Backoff{Min: a.o.MinBackoff, Max: a.o.MaxBackoff}
	for {
		withdrawn, err := a.assets.client.WithdrawUnits(a.runCtx, a.o.Name, request)
		problem, isProblem := errors.AsType[*api.Problem](err)
		isRejected := isProblem && problem.Status/100 == 4
		if err == nil || isRejected || !a.backOff(&backoff) {
			return withdrawn.Samples, err
		}
	}
}
