package web

import (
	"context"
	"slices"
	"strings"

	"hone/analytics/verdicts"
)

// compareVersions compares two sealed versions of one line as "hone model compare" does, and selects the set of that
// comparison. If the models share no examples, the page lists those of its model alone. The command knows no choice of a
// task, and the arms of an experiment have their own verdict, so [modelView.summarise] compares those itself.
func (v *modelView) compareVersions() {
	isSuccessor := v.Control != nil && v.Control.ModelLine == v.ModelLine && v.Control.Sealed && v.Sealed
	if !isSuccessor || v.selection.Task != nil {
		return
	}

	scope := verdicts.Scope{Space: v.selection.Space.Name, EvalSet: v.selection.EvalSet}
	key := []any{scope.Space, scope.EvalSet, v.selection.Space.Version}
	var comparison deferred[*verdicts.Gate]
	loader := v.r.deferredLoader()
	comparison.load(loader, func(ctx context.Context) (*verdicts.Gate, error) {
		return cachedForModels(ctx, v.r, v.compared, key, func(ctx context.Context) (*verdicts.Gate, error) {
			gate, err := verdicts.Versions(ctx, v.r.API, [2]string{v.Control.Name, v.Name}, scope)
			_, err = verdicts.Obstacle(err)
			return gate, err
		})
	})
	loader.wait()
	if comparison.Value == nil {
		v.Comparison = &comparison
		return
	}

	// Without a comparison of accuracies, the page may still have examples to list, and otherwise names the obstacle.
	gate := *comparison.Value
	isAccuracy := func(s verdicts.GatedSet) bool { return s.Metric == "" }
	if gate == nil || (len(gate.Sets) > 0 && !slices.ContainsFunc(gate.Sets, isAccuracy)) {
		return
	}

	v.gate = gate
	if !gate.Paired {
		v.selection.Sides[0] = nil
	}
	if !strings.Contains(gate.EvalSet, ", ") { // a list has a set for each model
		v.selection.EvalSet = gate.EvalSet
	}
}

// listEarly lets the page list the examples before the comparison is ready, which takes seconds on a large set. That is
// safe if the comparison can change neither the set nor the pairing.
func (v *modelView) listEarly(ctx context.Context) {
	hasChoiceOfSets := v.selection.EvalSet == "" && len(v.allSets) > 1
	if v.Comparison == nil || v.Comparison.Problem != "" || hasChoiceOfSets {
		return
	}
	probe := *v
	if err := probe.chooseSet(ctx); err != nil || !probe.shownSet.HasOneOutcomePerExample() {
		return // the page waits for the comparison, which also reports any error
	}

	v.Summary.Retry = v.Comparison.Retry
	v.Comparison = nil
	v.awaitsGate = true
}

// IsUnpaired reports whether the two models are compared on different examples.
func (v *modelView) IsUnpaired() bool { return v.gate != nil && !v.gate.Paired }
