package alerts

import (
	"hone/coordinator/state"
	"hone/loop/monitoring"
)

// OfDeployment returns the stored form of an open alert on a space's observations or photographs. followers are the
// campaigns that adapt to those.
func OfDeployment(a *monitoring.Alert, space string, followers []string) state.Alert {
	stored := state.Alert{
		Rule:    a.Rule,
		Key:     a.Key,
		Since:   a.Since,
		Summary: a.Summary,
		Command: a.Command,
		Space:   space,
	}
	if len(followers) > 0 {
		stored.Campaign = followers[0]
	}
	return stored
}
