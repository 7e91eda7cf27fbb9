package alerts

import (
	"cmp"
	"slices"

	"hone/api"
	"hone/coordinator/state"
)

// reconcile returns the alerts to record, so that one subject's stored alerts agree with its findings (C49).
// leadingSince is when this node began to apply its rules.
//
// An alert that a finding continues keeps its Key and Since, and so its ID and any acknowledgement, even if late
// results or an erasure change the finding.
func reconcile(stored, findings []state.Alert, leadingSince, now int64) (changed []state.Alert) {
	alerts := slices.Clone(stored)
	for i := range alerts {
		if a := &alerts[i]; !a.HasCurrentRules && isOfResults(a) {
			a.UpgradedAt = cmp.Or(a.UpgradedAt, leadingSince)
		}
	}

	findingOf, isKnown := match(alerts, findings, now)
	for i := range alerts {
		next := updated(alerts[i], findingOf[i], now)
		if next != stored[i] {
			changed = append(changed, next)
		}
	}

	for i, finding := range findings {
		if !isKnown[i] {
			finding.Since = cmp.Or(finding.Since, now)
			finding.HasCurrentRules = true
			changed = append(changed, finding)
		}
	}
	return changed
}

// updated returns an alert as its finding, which may be nil, leaves it.
func updated(a state.Alert, finding *state.Alert, now int64) state.Alert {
	hasEndedBeforeUpgrade := !a.IsOpen() && a.Until <= a.UpgradedAt
	switch {
	case finding == nil:
		return endedAt(a, now)
	case !finding.IsOpen():
		return endedAt(a, finding.Until)
	case hasEndedBeforeUpgrade:
		return a
	case a.IsOpen() && a.Muting != nil && a.Muting.Until == state.MutedForever: // it keeps the text that a person has accepted
		return a
	}

	next := *finding
	next.Key = a.Key
	next.Since = a.Since
	next.HasCurrentRules = a.HasCurrentRules
	next.UpgradedAt = a.UpgradedAt
	next.Muting = a.Muting
	if first := cmp.Or(a.FirstSummary, a.Summary); first != next.Summary {
		next.FirstSummary = first
	}
	return next
}

// endedAt ends an alert, if it is open. It gets the text that it was raised with, since its last figures show the
// recovery. The last text of an alert on nights covers them all, and stays.
func endedAt(a state.Alert, until int64) state.Alert {
	if !a.IsOpen() {
		return a
	}
	a.Until = max(until, a.Since)
	if a.Rule != api.RuleNight {
		a.Summary = cmp.Or(a.FirstSummary, a.Summary)
	}
	a.FirstSummary = ""
	return a
}
