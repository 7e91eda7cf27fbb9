// Package monitoring decides whether a model has become worse on real examples.
//
// A night is one evaluation of a model line, however often that happens. Each rule reads all nights in order, and
// returns episodes, so its result depends on neither a clock nor an earlier call. The package is pure.
//
//   - [Rises] compares each night with the usual failure rate, overall and by level, and allows for a harder mixture.
//   - [Regressions] compares each version with its predecessor on the same examples.
//   - [Breaches] compares each night with a declared limit.
//
// Real failure rates swing from day to day, and with enough rows each swing is significant. The rules therefore measure
// an excess against the past swings, and also require a minimum effect.
//
// # Failure modes
//
// [Rises] takes a slow decline for the usual rate; only a limit catches that. It allows for the shares of single
// levels, but not for a change in how factors combine. bench/SIMULATIONS.md has the figures.
package monitoring
