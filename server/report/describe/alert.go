package describe

import (
	"strings"

	"hone/api"
	"hone/internal/humanize"
)

// FirstSentence returns the first sentence of an alert's summary, which says what was found.
func FirstSentence(summary string) string {
	first, _, isFollowed := strings.Cut(summary, ". ")
	if isFollowed {
		return first + "."
	}
	return summary
}

// IsMuted reports whether an alert lasts, but is acknowledged or silenced.
func IsMuted(a *api.Alert) bool {
	return a.Status == api.AlertAcknowledged || a.Status == api.AlertSilenced
}

// AlertChange says who has last acknowledged, silenced or reopened an alert, and why, and when it has ended. It returns
// "" if nothing has happened to it.
func AlertChange(a *api.Alert) string {
	change := userChange(a)
	if a.Until == "" {
		return change
	}
	ended := "at " + humanize.UTC(a.Until)
	if day, isDate := strings.CutSuffix(a.Until, "T00:00:00Z"); isDate { // only the day is known
		ended = "on " + day
	}
	return "Ended " + ended + "." + humanize.Optional(" %s", change)
}

func userChange(a *api.Alert) string {
	verbs := map[string]string{
		api.AlertAcknowledged: "Acknowledged",
		api.AlertSilenced:     "Silenced",
		api.AlertOpen:         "Reopened",
	}
	verb, isChanged := verbs[a.ChangedTo]
	if !isChanged {
		return ""
	}
	return humanize.Printable(verb + humanize.Optional(" by %s", a.Author) + " at " + humanize.UTC(a.ChangedAt) +
		humanize.Optional(", until %s", humanize.UTC(a.SilencedUntil)) + humanize.Optional(": %s", a.Reason))
}
