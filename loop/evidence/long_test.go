package evidence

import "hone/tests/long"

func init() {
	long.Tests(
		"ClipsAreNotSlices", "CoverOfPlantedSlices", "PlantedRunsCoverEqualsItsTwin", "RunsAreBounded",
		"SlicesOfClipsAreFound", "WhatIsExpectedHolds", "WideTablesAreSearchedForFewerConditions",
	)
}
