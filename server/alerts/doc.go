// Package alerts tells a team when its model has become worse, or deployment has changed, and why.
//
// # What it owns
//
//	Source ─▶ Subject ─▶ Find ─▶ Monitor ─▶ state.RecordAlerts ─▶ the attention list, webhooks, metrics, SQL
//
// A [Source] lists subjects, such as the model lines. On the leader, the [Monitor] examines each subject whose inputs
// have changed, and records the difference between the findings and the stored alerts. The statistics are in packages
// monitoring and drifting. Alerts steer nothing.
//
// # Failures
//
// If a subject cannot be examined, its alerts stay as they are, and the monitor tries again. After a second failure, an
// alert of the rule unchecked states the cause. A model line is examined by camera or site, a few seconds at a time,
// so neither a large line nor a failing source holds back other alerts. A new leader examines every subject once.
//
// # Rules guarded here
//
// C49: a lasting problem is one alert, which ends by itself. C39: an alert names only things of its own space.
package alerts
