package httpapi

import "hone/tests/long"

func init() {
	long.Tests(
		"ASimulationPredictsTheNextRound", "Linearizable", "PlantedStaleReadsAreDetected", "Plants",
	)
	long.OnlyExhaustive("PlantedStaleReadsAreDetected", "Plants")
}
