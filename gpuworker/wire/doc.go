// Package wire is the frame format of the WebSocket between a worker and the leader. Package gpuworker implements the
// protocol on top of it, and the dispatch benchmark uses it for its simulated workers.
//
// A [Frame] is a CBOR map with integer keys and a [Version]. Keys are never reused and unknown keys are skipped, so
// different builds can communicate. The sample rows of a [Delivery] are an Arrow IPC stream.
//
// All input is untrusted: [Decode] and the Parse methods return a [loop.Error] for malformed input, and neither panic
// nor allocate without bound.
package wire
