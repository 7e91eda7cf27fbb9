package decide

import "hone/tests/long"

func init() {
	long.Tests(
		"AProtectedSliceGetsAComponentIfCoverageLeavesTooLittleOfTheBase",
		"ARoundWithACanaryCombinesWhatEachPolicyDecidesAlone",
		"ASpaceWithTheLargestJointTableCanBeDecided",
		"CoverageAndAPinBothGetTheirExactShares",
		"EveryStrategyDecidesAndSimulatesFiniteNumbersOnExtremeEvidence",
		"EveryStrategyIsReproducibleAndKeepsTheInvariants",
		"HeldOutFoldsCorrectTheYieldOfAMixtureThatTheSameRowsSelected",
		"LearnabilityPrefersPairsThatFailHalfOfTheTime",
		"RandomFailuresCauseABoostInAtMostOneRoundOfTwenty",
		"RatiosOfProbabilitiesStayAccurateWhenTheProbabilitiesUnderflow",
		"RoundsWithATiltOrAReplayAreReproducibleAndKeepTheInvariants",
		"TheIntervalsOfYieldsContainTheTruthIn95PercentOfRuns",
	)
}
