package images

import (
	"hone/internal/cachefile"
	"hone/loop/monitoring"
	"hone/server/buildinfo"
)

// A project's own server starts anew each night. This file saves it from decoding a month of photographs each time.

// cache has the measured images of each watched dataset.
type cache map[string]map[version][]monitoring.Photograph

// loadCache returns an empty cache unless this build has saved the file, because another one may measure differently.
func loadCache(file string) cache {
	if stored := cachefile.Load[cache](file, buildinfo.Version()); stored != nil {
		return stored
	}
	return cache{}
}

func (c cache) save(file string) { cachefile.Save(file, buildinfo.Version(), c) }
