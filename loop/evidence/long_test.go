package evidence

import "hone/tests/long"

func init() {
	long.Tests(
		"ClipsAreNotSlices", "CoverOfPlantedSlices", "DetectableSlicesAreDetected", "KnownHoldsItsLevelInGroups",
		"PlantedRunsCoverEqualsItsTwin", "RunsAreBounded", "ShuffledErrorsAreNotSlices", "SlicesOfClipsAreFound",
		"WhatIsExpectedHolds", "WideTablesAreSearchedForFewerConditions",
	)
}
