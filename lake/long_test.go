package lake

import "hone/tests/long"

func init() {
	long.Tests(
		"AFailingRequestIsRetriedUntilItsContextEnds",
		"ALakeInABucketBehavesLikeOneInADirectory",
		"AnInvalidBucketSettingIsReportedAtTheStartWithARemedy",
		"AnUntrustedStoreIsReportedAndNotRetriedForever",
		"Plants",
	)
	long.OnlyExhaustive("Plants")
}
