package decide

import "hone/tests/long"

func init() {
	long.Tests(
		"ArmsAreTwoRoundsInOne", "CoverageBesideAProtectedSliceOfTheBase", "CoverageBesidePins",
		"LargeTablesAreCheap", "Learnability", "ScenariosTooRareForANumber", "TiltAndReplayKeepThePromises",
		"YieldCoverage", "YieldOfWhatTheRowsChose",
	)
}
