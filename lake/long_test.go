package lake

import "hone/tests/long"

func init() {
	long.Tests(
		"AllOfItInABucket", "Authorities", "BucketInTrouble", "BucketSettings", "Plants",
	)
}
