// Package loop defines Hone's domain types and its active learning decisions: given a
// model's failures and the deployment distribution, it decides which samples to
// generate next.
//
// A [Space] defines the factors that may vary. A [decide.Policy] defines how evidence becomes a
// mixture of samples. [decide.Decide] turns (space, policy, previous round, evidence, budget, seed)
// into a [Round]: a mixture with an exact number of samples for each component. A [space.Sampler]
// expands (domain, component, index) into a [Scenario] on any machine, without
// coordination and with integer arithmetic only. [sample.SampleSeed] is the random seed of one
// attempt to generate that scenario.
//
//	outcomes, scores
//	     └────▶ Evidence ─┐
//	Space, Policy ────────┼─▶ Decide ─▶ Round ─▶ Sampler ─▶ Scenario + seed
//	previous Round ───────┘                 └──▶ density q, importance weight w
//
// Outcomes decide which slices are boosted and which real failures are replayed. Sample
// scores decide the [space.Tilt] of the base.
//
// [evidence.Rows] holds outcomes outside any campaign, such as a user's own table. Its method Survey
// runs slice discovery on them, with the same statistical tests as Decide.
//
// An objective is one entry of a campaign's learn_from list: a model line's performance
// on a task, by a metric ([LearnFrom], [evidence.Learned]).
//
// The catalogue is the replicated list of changes to the stored rows ([Change]), and a sequence is a position in it. A
// view is a node's SQL tables, built by applying the changes in order. docs/glossary.md defines the other terms, and
// docs/rules.md the numbered rules, such as C30.
//
// # Subpackages
//
// The algorithms are in these subpackages. Each imports only those listed before it:
//
//   - [hone/loop/sample]: sample names, seeds, digests and tar encoding
//   - [hone/loop/space]: factors, the target distribution and its drift; rounds, and sampling from them
//   - [hone/loop/evidence]: aggregated outcomes, failure rates and slice discovery
//   - [hone/loop/ranges]: the ranges and shares to which a tilt has moved the factors
//   - [hone/loop/outcomemodel]: the objectives reward and tail
//   - [hone/loop/tilting]: the steps by which sample scores move a tilt
//   - [hone/loop/monitoring]: the rules of alerts
//   - [hone/loop/drifting]: the rule of weeks, which tells drift from daily swings
//   - [hone/loop/spacechange]: the differences between two versions of a space
//   - [hone/loop/release]: the differences between two versions of a generator
//   - [hone/loop/decide]: policies, strategies, the next round, and what-if analysis
//
// They share these helpers:
//
//   - [hone/loop/arms]: the names of an experiment's arms and campaigns
//   - [hone/loop/keytag]: the struct tags that declare the keys of documents
//   - [hone/loop/roundnote]: the notes of rounds: their codes and sentences
//   - [hone/loop/statistics]: confidence intervals, tail probabilities and priors of rates; rank regression
//   - [hone/loop/internal/display]: formatting for messages and explanations
//   - [hone/loop/internal/looptest]: fixtures for tests
//
// The file aliases.go gives this package the twelve most used types of the subpackages.
//
// # Files
//
// This package itself defines the data that the coordinator, the workers and the lake exchange:
//
//   - campaign: round sizes, gates, stopping conditions, deadlines and spending limits
//   - forecast: extrapolation of a slice's learning curve
//   - outcome: evaluation results, observations and scores, and their columns
//   - catalogue: the change log of the lake's parts, and their row types
//   - delivery: reports from workers and gates about generated samples
//   - asset: the inputs of generators, such as 3D models
//   - review: reviewers' verdicts on samples, and the queries behind the review queue
//   - machine: worker holds (cordoning) and GPU readings
//   - record: campaigns, datasets, models and policies as rows for SQL
//   - promise: campaign deadlines and ETAs
//   - errors: sentinel errors and validation errors
//
// # Purity
//
// The package and its subpackages are pure: no clock, no global randomness, no I/O, no goroutines, no
// logging. They validate and decide, but parse no documents (package spec reads
// YAML and JSON). They return plain values, and equal arguments give byte-identical
// results: sums run in a fixed order, ties are broken by (order, factor, level), and
// no result depends on map iteration order.
//
// # Errors
//
// Invalid input yields an [Error], which names the field, the value received and the
// values allowed. No function panics on input that the corresponding Validate accepts.
//
// # Rules guarded here
//
// The subpackages guard I4 (byte-identical rounds), I9 (bounds of shares), C5 (seeds), C6 (exact quotas by
// factor) and C7 (domains).
package loop
