package state

import (
	"testing"

	"hone/loop"
)

func TestADeferredDigestIsRecordedOnceC26(t *testing.T) {
	s := withOpenRound(t, 2, 1)
	mustApply[VersionRaised](t, s, raise(MinimumVersion))
	mustApply[Committed](t, s, delivered(unit(0, 2)))
	mustApply[Published](t, s, publish(s, "set", 1))

	deferred := publish(s, "set", 2)
	hashed := deferred.Publish.Manifest
	deferred.Publish.Base = 1
	deferred.Publish.Manifest = loop.Object{Key: hashed.Key, Rows: hashed.Rows}
	mustApply[Published](t, s, deferred)
	wantEqual(t, "versions without a digest", len(restored(t, s).VersionsAwaitingDigests()), 1)

	record := Command{RecordDigest: &RecordDigest{Name: "set", Version: 2, Manifest: hashed}}
	mustApply[Configured](t, s, record)
	wantEqual(t, "the manifest", datasetOf(t, restored(t, s), "set", 2).Manifest, hashed)
	wantEqual(t, "a retry is a duplicate", mustApply[Configured](t, s, record).Duplicate, true)
	wantEqual(t, "a late publish is a duplicate", mustApply[Published](t, s, deferred).Duplicate, true)

	record.RecordDigest.Manifest.Digest = digestOf("other")
	wantRefused(t, s, Conflict, record)
}
