package project

import (
	"io/fs"
	"sync"
	"time"
)

// dataDigestCache has a FileVersion for each path of data that this process has hashed. A run identifies its data
// several times, and once more after Ctrl-C.
var dataDigestCache sync.Map

// cachedDigestOf is digestOf for data. A file that was written just now may change again within one tick of its clock.
func cachedDigestOf(name string, info fs.FileInfo) string {
	stored, _ := dataDigestCache.Load(name)
	if version, isCached := stored.(FileVersion); isCached && version.Stamp == stampOf(info) {
		return version.Digest
	}

	isSettled := time.Since(info.ModTime()) > 2*time.Second
	digest := digestOf(name)
	if isSettled {
		dataDigestCache.Store(name, FileVersion{Stamp: stampOf(info), Digest: digest})
	}
	return digest
}
