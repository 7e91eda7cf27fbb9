package integration

import "hone/tests/long"

func init() {
	long.Tests(
		"AdviceOnANarrowRange", "AlignmentReport", "AssetsC37", "BadMachine", "BehindNginx", "CanaryByCommands",
		"ClusterSharesABucket", "ComparisonChoosesTheSet", "ComparisonPairsExamples", "Contract",
		"DeleteAssetsAndReuseIDsC35", "DeleteDatasetsAndCampaignsC35", "DemoQuick", "DirectUploads",
		"EraseBehindASlowGateC35", "ErasedPersonIsInNoFileC35", "ErasureReachesEveryStateC35", "EveryBodyIsLimited",
		"Experiment", "ExperimentOnFidelity", "FiguresAgreeEverywhere", "ForecastEstimatesAgainstExactCounts",
		"GatePool", "GateWithReference", "Honeworker", "HostileTables", "ImportKilled", "KilledAtAnyMoment",
		"MachinesDropDeletedDataC35", "MakeKilled", "MakeLike", "MakeTiltedByAStoredScore",
		"NextRoundFollowsDeployment", "OneVerdictEverywhere", "OutcomesOfTables", "Pages",
		"PlantedSliceInEveryNotation", "PrivacyC31", "PrivateSpaceC39", "ProposedRounds", "ReportOfAServer",
		"RestoreLatest", "RetargetFollowsDependence", "RunFailures", "RunOnASharedServer", "RunResumesAndRepeats",
		"ScoresOfObjectsAndOutcomesWithoutFactors", "ScoresTiltTheNextRound", "SingleSignOnC33",
		"TheCheckerIsNotBlind", "TheSeedDecidesEverything", "Torture", "TwinTestByUnseenTrainingSamples",
		"TwoTeamsAcrossFailovers", "ViewsAfterCompaction",
	)
}
