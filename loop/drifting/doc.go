// Package drifting decides whether the present week of deployment has drifted from a space's target.
//
// The tests of package space assume independent observations. Real shares also swing from day to day, and with enough
// rows each swing is significant. The rule of weeks, [Week.Confirm], therefore keeps a significant difference only if
// it is large, and well beyond the share's step: its usual change between days that are a week apart.
//
// [Series.Shift] compares some days with earlier ones. By that test, [Week.Refit] finds a change within the week, so
// that a new target describes only the days after it.
//
// The view _periods of package analytics selects the present week. Days are counted from 1970 in UTC, and a window of
// observations belongs to its last day. The package is pure.
//
// # Failure modes
//
// A step from few posts is uncertain, so false alarms are more frequent in the first days, and with weekly posts. A
// lasting difference that is smaller than the daily swings is not reported. bench/SIMULATIONS.md has the figures.
package drifting
