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
//   - assets.go: factors that draw assets
//   - all other files: factors, slices, constraints, marginals and their validation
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
// vectors in testdata pin them. C7: each domain has its own random sequence.
package space
