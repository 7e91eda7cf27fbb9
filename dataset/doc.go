// Package dataset has no code. Its subpackages handle samples as data, for the service and its clients alike.
//
// # Subpackages
//
//   - [hone/dataset/lake]: the object store, with its packs, parts and manifests
//   - [hone/dataset/media]: the contents of samples, such as images and annotations
//   - [hone/dataset/files]: users' files, from tables of results to exports
package dataset
