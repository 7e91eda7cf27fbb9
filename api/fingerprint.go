package api

import (
	"crypto/sha256"
	"slices"

	"hone/loop"
)

// A client recognises an erased example among its own files by a fingerprint (C35).

// FormReduced is the [Fingerprint].Form of the copy that the key like stores.
const FormReduced = "reduced"

// Fingerprint identifies an erased example, whatever its name and its labels are.
type Fingerprint struct {
	Deletion int         `json:"deletion" doc:"The number of the deletion"`
	Digest   loop.Digest `json:"sha256" doc:"The digest of the example's original image, or else of its largest file"`
	Pixels   int         `json:"pixels,omitempty" doc:"The image's width times its height"`
	Form     string      `json:"form,omitempty" doc:"For a possible copy without an origin: reduced, or the extension it was converted to"`
}

// FingerprintList is the response to GET /v1/deletions/fingerprints.
type FingerprintList struct {
	Fingerprints []Fingerprint `json:"fingerprints"`
}

// DigestOfLargest returns [Fingerprint].Digest for an example that has files, but no image.
func DigestOfLargest(members []loop.Member) loop.Digest {
	bySize := func(a, b loop.Member) int { return len(a.Bytes) - len(b.Bytes) }
	return sha256.Sum256(slices.MaxFunc(members, bySize).Bytes)
}
