package decide

import "hone/tests/long"

func init() {
	long.Tests(
		"ArmsAreTwoRoundsInOne", "CoverageBesideAProtectedSliceOfTheBase", "CoverageBesidePins",
		"EverythingAtTheExtremes", "LargeTablesAreCheap", "Learnability", "NullEvidenceBoostsNothing",
		"ScenariosTooRareForANumber", "TiltAndReplayKeepThePromises", "YieldCoverage", "YieldOfWhatTheRowsChose",
	)
}
