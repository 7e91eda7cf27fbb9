package cluster

import (
	"github.com/danielgtaylor/huma/v2"

	"hone/server/httpapi/route"
)

// routes is the receiver of the package's handlers.
type routes struct {
	*route.Server
}

// Register adds the routes for the cluster, its workers, and monitoring.
func Register(to huma.API, s *route.Server) {
	c := &routes{Server: s}
	c.status(to)
	c.probes(to)
	c.metrics(to)
	c.rentals(to)
	c.workers(to)
	c.fleet(to)
	c.staging(to)
	c.cluster(to)
}
