// Package loop is the vocabulary of Hone and every decision it takes: given how
// a model fails and what the world looks like, which samples should be made
// next.
//
// A [Space] says what may vary. A [Policy] says how evidence becomes a mixture of
// samples. [Decide] turns (space, policy, previous round, evidence, budget, seed) into
// a [Round]: a mixture with an exact number of samples for each component. A [Sampler]
// expands (domain, component, index) into a [Scenario] on any machine, without
// coordination and by integer arithmetic alone; [SampleSeed] is the random seed of one
// attempt at it.
//
//	outcomes, scores
//	     └────▶ Evidence ─┐
//	Space, Policy ────────┼─▶ Decide ─▶ Round ─▶ Sampler ─▶ Scenario + seed
//	previous Round ───────┘                 └──▶ density q, importance weight w
//
// Outcomes decide which slices are boosted and which real failures are replayed. Sample
// scores decide the [Tilt] of the base.
//
// [Rows] are outcomes that nobody decides anything from yet, such as somebody's table.
// [Rows.Survey] finds the slices of it that fail, by the tests that Decide uses.
//
// # Rooms
//
// The first word of a file's name is its room. A room uses the rooms above it in this
// list and none below, so that you can read the package from the top, and change a room
// without reading what stands above it. A test reads this list and holds it.
//
//   - refusal: errors, and which field of whose input they refuse
//   - wording: numbers and lists as sentences say them
//   - sample: what a sample is called, its seed, its digest and its bytes
//   - scenario: a value for every factor, as codes
//   - outcome: what an evaluation says of an example, and the columns that it has
//   - space: what may vary, what deployment has of it, and what constraints leave
//   - rate: failure rates with their intervals
//   - evidence: counts of outcomes, and sample scores, as decisions read them
//   - round: what was decided, what people asked for, and the scenarios drawn from it
//   - search: counts slices of rows and finds those that fail more than the rest
//   - survey: what a table of rows says by itself
//   - drift: whether deployment is as the space says
//   - decision, policy, strategy: how evidence becomes the next round
//   - forecast: what more samples of a slice would bring
//   - campaign: how many rounds, until when, and for how much money
//   - gap: what a campaign makes too little of, where its model fails, and what that costs
//   - simulation: what a policy would make, and how often that would fail
//   - catalogue: the parts of the lake that hold samples, verdicts and outcomes
//   - delivery: what workers and gates say of the samples they make and judge
//   - machine: which workers were held, and how their graphics cards fared
//   - record: how campaigns, datasets, models and policies stand, as analysts ask for it
//   - promise: when campaigns are to end, and when they are expected to
//
// The rooms are one package because its types are released. To tools that compare
// releases, a type that moves to another package is another type, even behind an alias,
// and every function that names it has changed. What names no released type has a
// package of its own: package statistics has the mathematics of rates.
//
// # What it is not
//
// The package is pure: no clock, no global randomness, no I/O, no goroutine, no
// log line. It validates and decides; it parses nothing (package spec reads
// YAML and JSON). Everything it returns is a value, and equal arguments give
// equal bytes: sums run in a stated order, ties are broken by (order, factor,
// level), and no map is iterated.
//
// # Failures
//
// Refused input is an [Error], which names the field, what was got and what is
// allowed. Nothing here panics on any input that its Validate accepts.
//
// # Rules guarded here
//
// I4 (byte-identical rounds, integer-only scenarios and seeds; golden vectors
// in testdata), I9 (shares finite, positive, summing to one, above the floor,
// within the trust region; a protected slice keeps its share, a pinned slice its
// pin and a pinned factor its level), C5 (seeds), C6 (exact quotas by factor), C7 (domains).
package loop
