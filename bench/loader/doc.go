// Package loader implements `bench loader`, which compares the throughput of Hone's data loader with webdataset
// reading the same samples from tar files, on a disk or in a bucket, and the time of an export with two cores and
// with one. SCALE.md in the parent directory has the figures.
package loader
