// Package decide computes a campaign's next round from its evidence: the acquisition step of active learning.
//
// A [Policy] names a strategy and its limits. The strategy proposes a mixture; [Decide] then applies damping,
// overrides, protected slices and the trust region, and turns the shares into exact quotas.
//
//   - policy*.go: policies, their overrides and their differences
//   - strategy*.go: one file per strategy
//   - signal.go: the table of [Signals], of which the default strategy consists. Their rules are in tilt*.go,
//     classes*.go, slices.go, replay.go, unseen.go, focus.go and schedule.go
//   - simulation*.go: what-if analysis of a policy's mixture, and off-policy estimates of its failure rate
//   - narrow_range.go: advice on the space, derived from a decided round
//   - all other files: the steps of Decide, starting in decide.go
//
// The package is pure. Programs use it through the aliases of package loop.
//
// # Terms
//
//   - A space defines scenarios by factors (weather) and their levels (fog). A slice is the scenarios that have given
//     levels of some factors (weather=fog ∧ light=low). An [evidence.Cell] is a slice with its failure counts.
//   - The target, π, is the distribution of scenarios in deployment. The base is the target blended with the uniform
//     distribution. A tilt multiplies the shares of levels; a curriculum is a part that draws from a tilted base.
//   - A mixture is a list of parts with shares that sum to one; part 0 is the base. To boost a slice is to give it a
//     part. In the finished round a part is a component, and its quota is its number of samples.
//   - A pin fixes a slice's share, a ban forbids boosting it, and a protected slice has a minimum share.
//   - A row of evidence is one outcome, and a line stands for identical rows. Its age is 0 for the newest model
//     version. An objective is one thing that a campaign learns from. By convention n counts rows, and k failures.
//   - A probe is a set of evaluation samples of one slice. The memory is the state that a round passes to the next.
//     (Policy.Memory is something else: the discount of older evidence.)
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
