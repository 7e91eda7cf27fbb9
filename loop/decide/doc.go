// Package decide computes a campaign's next round from its evidence: the acquisition step of active learning.
//
// A [Policy] names a strategy and its limits. The strategy proposes a mixture; [Decide] then applies damping,
// overrides, protected slices and the trust region, and turns the shares into exact quotas.
//
//   - policy*.go: policies, their overrides and their differences
//   - strategy*.go: one file per strategy
//   - simulation*.go: what-if analysis of a policy's mixture, and off-policy estimates of its failure rate
//   - narrow_range.go: advice on the space, derived from a decided round
//   - all other files: the steps of Decide, starting in decide.go
//
// The package is pure. Programs use it through the aliases of package loop.
//
// # Failure modes
//
// Decide returns a validation error, and no round, if its inputs are invalid or contradict each other. Missing
// evidence is not an error: the round then boosts no slice.
//
// # Rules guarded here
//
// I4: equal arguments give a byte-identical round. Stored rounds are replayed, so a change to a result, or to a
// sentence in a round, needs a new revision (see [space.Budget]). I9: shares are finite and positive, sum to one, and
// stay above the floor and within the trust region; a protected slice keeps its share, a pinned slice its pin and a
// pinned factor its level. C6: quotas by factor are exact.
package decide
