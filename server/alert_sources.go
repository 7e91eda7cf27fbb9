package server

import (
	"hone/media/description"
	"hone/server/alerts"
	"hone/server/alerts/images"
	"hone/server/httpapi/route"
	"hone/server/httpapi/spaces"
)

// alertSources returns everything that the leader watches for alerts.
func alertSources(s *route.Server, inspector *description.Inspector) []alerts.Source {
	return []alerts.Source{
		alerts.Models(s.History, s.Queries.Query),
		alerts.Loops(),
		alerts.Nights(),
		spaces.DriftAlerts(s),
		images.Source(inspector.Measure),
	}
}
