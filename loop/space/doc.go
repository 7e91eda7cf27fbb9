// Package space defines the factors that may vary between samples, distributions over them, and sampling from those
// distributions.
//
// A [Space] has factors, constraints and a target distribution. A [Slice] is a subset of its scenarios. A [Round] is
// a decided mixture over a space, and a [Sampler] expands the round's sample indices into scenarios and computes
// their exact densities. Rounds and drift share this package with spaces because exported methods of Space, such as
// [Space.Draw] and [Space.Drift], need them.
//
//   - round*.go: rounds, their budgets and overrides, and the sampler
//   - drift*.go, gap.go: drift of observations from the target, updates of the target, and underrepresented slices
//   - following.go, raking.go: a target that follows the recent observations, and weights towards a target
//   - assets.go: factors that draw assets
//   - all other files: factors, slices, constraints, marginals and their validation
//
// # Terms
//
//   - A code is a factor's value in a scenario: the index of a level, Absent or Unknown.
//   - A factor may be present only at some levels of an earlier factor (Factor.When). Its shares may depend on an
//     earlier factor or on the hidden class ([Given]). Either kind of earlier factor is called its parent.
//   - The hidden class is a latent variable that lets several factors vary together (Space.Classes). A node is a factor
//     or the hidden class.
//   - A [Marginal] is one node's distribution, with a row for each case that its parent distinguishes. A tree of
//     marginals has one for each node, and so is a distribution over scenarios. Mass means probability.
//   - The target is the distribution in deployment. The base is the target, shifted towards uniform by a floor.
//   - A component is the part of a round that is drawn from one distribution, such as the base or a boosted slice.
//     Drawing rejects scenarios that violate a constraint, and the acceptance rate is the share that remains.
//   - A tilt multiplies the shares of levels by odds. Its strata are the levels of one factor, which are tilted
//     separately.
//   - A sticky factor keeps its value over a block of consecutive samples.
//
// The package is pure. Programs use it through the aliases of package loop.
//
// # Failure modes
//
// [Space.Validate] and [NewSampler] return a validation error for a space or round that cannot be sampled, for
// example because its constraints reject nearly every draw. The other functions require a valid space.
//
// # Rules guarded here
//
// I4: scenarios are computed with integer arithmetic only, so every machine expands a round identically. The golden
// vectors in testdata pin them. C5: later rounds continue the sequence of earlier ones. C7: each domain has its own
// random sequence.
package space
