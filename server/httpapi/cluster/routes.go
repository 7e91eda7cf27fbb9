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
	c.registerStatus(to)
	c.registerProbes(to)
	c.registerMetrics(to)
	c.registerAutoscaling(to)
	c.registerWorkers(to)
	c.registerFleet(to)
	c.registerStaging(to)
	c.registerCluster(to)
}
