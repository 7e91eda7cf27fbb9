package state

import "hone/tests/long"

func init() {
	long.Tests(
		"AChangedByteIsRejectedOrLeavesAUsableState",
		"AConnectionThatReportsRegularlyCountsOnceWhileOthersAreForgotten",
		"AnAuthorDisplacesOnlyItsOwnAuditRowsC33",
		"ASnapshotWithAFlippedBitIsRejected",
		"BeforeClaimsTheAuditLogIsTrimmedAsByOlderBuildsC33",
		"CompactionAndGarbageCollectionLoseNoSample",
		"Plants",
	)
	long.OnlyExhaustive("Plants")
}
