package models

import (
	"github.com/danielgtaylor/huma/v2"

	"hone/server/httpapi/route"
)

// routes is the receiver of the package's handlers.
type routes struct {
	*route.Server
}

// Register adds the routes for model versions and their outcomes.
func Register(to huma.API, s *route.Server) {
	c := &routes{Server: s}
	c.registerModels(to)
	c.registerOutcomes(to)
}
