// Package assetcache keeps the assets of a worker on its disk, within a budget.
//
// Each asset is a directory of read-only files. It is downloaded once, however many units want it, and verified before
// it gets its name. The name ends in a hash of the files, which is checked again at the first use after a restart, so
// nothing needs to be synced. Assets that no unit uses are evicted, least recently used first.
//
// A directory belongs to one process at a time.
package assetcache
