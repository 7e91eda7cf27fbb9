package campaigns

import (
	"github.com/danielgtaylor/huma/v2"

	"hone/coordinator/httpapi/route"
)

// routes is the receiver of the package's handlers.
type routes struct {
	*route.Server
	// simulating is a semaphore that allows one simulation at a time.
	simulating chan struct{}
	// admitting is a semaphore that is held from a check against the budgets until the change is applied (C36).
	admitting chan struct{}
}

// Register adds the routes for policies, campaigns and rounds.
func Register(to huma.API, s *route.Server) {
	c := &routes{Server: s, simulating: make(chan struct{}, 1), admitting: make(chan struct{}, 1)}
	c.policies(to)
	c.campaigns(to)
	c.spaceAdoption(to)
	c.experiments(to)
	c.forecasts(to)
	c.gaps(to)
	c.suspectRoutes(to)
	c.simulations(to)
	c.rounds(to)
	c.replays(to)
	c.proposals(to)
}
