package server

import (
	"hone/server/alerts"
	"hone/server/httpapi/route"
)

// alertSources returns everything that the leader watches for alerts.
func alertSources(_ *route.Server) []alerts.Source {
	return []alerts.Source{}
}
