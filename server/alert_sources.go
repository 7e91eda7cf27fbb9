package server

import (
	"path/filepath"

	"hone/dataset/media/description"
	"hone/server/alerts"
	"hone/server/alerts/images"
	"hone/server/httpapi/route"
	"hone/server/httpapi/spaces"
)

// alertSources returns everything that the leader watches for alerts.
func alertSources(s *route.Server, inspector *description.Inspector, o *Options) []alerts.Source {
	// A node of a cluster keeps no file, because only the leader would update it after an erasure.
	measuresFile := ""
	if o.Project {
		measuresFile = filepath.Join(o.Dir, "photographs.cache")
	}
	return []alerts.Source{
		alerts.Models(s.History, s.Queries.Query),
		alerts.Loops(),
		alerts.Nights(),
		alerts.Releases(s.Coordinator.Releases),
		spaces.DriftAlerts(s),
		images.Source(inspector.Measure, measuresFile),
	}
}
