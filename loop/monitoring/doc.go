// Package monitoring turns series of results, observations and photographs into alerts. The package is pure: the server
// reads the series, and stores and announces the alerts.
//
// # A model's results
//
//	Records ─▶ Series of nights ─▶ rises, regressions, breaches ─▶ Model.Alerts
//
// [Records.Series] arranges a line's evaluations. A [Night] is one day of one source, or one evaluation if the results
// have no dates. Three rules read a series:
//
//   - The rule failures follows the loss of all examples, of each level and of each pair of levels (watch.go). A track
//     tests its last nights against a baseline, which knows the usual loss and its swings. One event raises many
//     tracks, and rise.go gives it one alert. account.go finds what the alert says, with the regression of mixture.go.
//   - The rule version compares each version with its predecessor on the same examples (regression.go).
//   - The rule limit compares the failure rate with a declared limit (breach.go).
//
// Each rule reads the nights in order, and decides on a night from that night and the earlier ones alone. A further
// night therefore changes no alert of the past (C49).
//
// # Deployment
//
// The files drift*.go have the rule on observed factors, and photograph*.go the rule on imported photographs.
//
// # Failure modes
//
// The rule failures may take a decline over many months for the usual loss; a limit catches that. The first nights of a
// series say little about its swings, so false alerts are most likely then. The rule's time grows with the number of
// nights times the number of tracks. bench/SIMULATIONS.md and bench/STREAMS.md have the false alerts and delays.
package monitoring
