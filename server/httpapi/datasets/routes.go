package datasets

import (
	"github.com/danielgtaylor/huma/v2"

	"hone/internal/lru"
	"hone/server/httpapi/route"
)

// routes is the receiver of the package's handlers.
type routes struct {
	*route.Server
	addresses  addressCache
	prefetcher *prefetcher
	// licences caches licencesOf, and licenceRefusals the results of checkVersionLicences, which may be nil.
	licences        lru.Cache[string, []string]
	licenceRefusals lru.Cache[string, error]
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
