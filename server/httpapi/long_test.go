package httpapi

import "hone/tests/long"

func init() {
	long.Tests(
		"Linearizable", "PlantedStaleReadsAreDetected", "Plants",
	)
	long.OnlyExhaustive("PlantedStaleReadsAreDetected", "Plants")
}
