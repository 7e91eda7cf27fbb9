package images

import (
	"bytes"
	"encoding/gob"
	"os"

	"github.com/google/renameio/v2"

	"hone/loop/monitoring"
	"hone/server/buildinfo"
)

// A project's own server starts anew each night. This file saves it from decoding a month of photographs each time.

// cache has the measured images of each watched dataset.
type cache map[string]map[version][]monitoring.Photograph

// storedCache names its build, because another one may measure differently.
type storedCache struct {
	Build    string
	Datasets cache
}

// loadCache returns an empty cache unless this build has saved the file.
func loadCache(file string) cache {
	var stored storedCache
	content, _ := os.ReadFile(file)
	err := gob.NewDecoder(bytes.NewReader(content)).Decode(&stored)
	if err != nil || stored.Build != buildinfo.Version() || stored.Datasets == nil {
		return cache{}
	}
	return stored.Datasets
}

// save replaces the file. If that fails, it removes the file, which may describe erased images.
func (c cache) save(file string) {
	if file == "" {
		return
	}
	var content bytes.Buffer
	err := gob.NewEncoder(&content).Encode(storedCache{buildinfo.Version(), c})
	if err != nil || renameio.WriteFile(file, content.Bytes(), 0o600) != nil {
		_ = os.Remove(file)
	}
}
