package server

import (
	"hone/server/alerts"
	"hone/server/httpapi/route"
)

// alertSources returns everything that the leader watches for alerts.
func alertSources(s *route.Server) []alerts.Source {
	return []alerts.Source{
		alerts.Models(s.History, s.Queries.Query),
		alerts.Loops(),
	}
}
