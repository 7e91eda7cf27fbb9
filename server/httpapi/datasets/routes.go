package datasets

import (
	"github.com/danielgtaylor/huma/v2"

	"hone/server/httpapi/route"
)

// routes is the receiver of the package's handlers.
type routes struct {
	*route.Server
	addresses  addressCache
	prefetcher *prefetcher
}

// Register adds the routes for datasets, samples, the lake and long-running operations.
func Register(to huma.API, s *route.Server) {
	c := &routes{Server: s, addresses: addressCache{objects: s.Objects}, prefetcher: newPrefetcher(s.Objects)}
	c.addresses.prefixOf = c.prefixOf
	c.registerDatasets(to)
	c.registerSamples(to)
	c.registerCollection(to)
	c.registerOperations(to)
}
