package integration

import "hone/tests/long"

func init() {
	long.Tests(
		"AdviceOnANarrowRange", "AlignmentReport", "AssetsC37", "BadMachine", "BehindNginx", "CampaignByPrograms",
		"CanaryByCommands", "ClusterSharesABucket", "ComparisonChoosesTheSet", "ComparisonPairsExamples", "Contract",
		"DeleteAssetsAndReuseIDsC35", "DeleteDatasetsAndCampaignsC35", "DemoQuick", "DirectUploads",
		"EraseBehindASlowGateC35", "ErasedPersonIsInNoFileC35", "ErasureReachesEveryStateC35", "EveryBodyIsLimited",
		"Experiment", "ExperimentOnFidelity", "FiguresAgreeEverywhere", "ForecastEstimatesAgainstExactCounts",
		"GatePool", "GateWithReference", "Honeworker", "HostileTables", "ImportKilled", "KilledAtAnyMoment",
		"LabelsRoundTrip", "MachinesDropDeletedDataC35", "MakeKilled", "MakeLike", "MakeLikeInAProject", "MakeTiltedByAStoredScore",
		"ModelsShareAGPU", "NextRoundFollowsDeployment", "OneVerdictEverywhere", "Operations", "OrdinalLevelsInSQL",
		"OutcomesOfTables", "Pages", "PlantedSliceInEveryNotation", "PrivacyC31", "PrivateSpaceC39", "ProposedRounds",
		"ProvenanceOutlastsRevocation", "ReplacementsAndProvenance", "ReportOfAServer", "Restore", "RestoreLatest",
		"RetargetFollowsDependence", "ReviewC32", "RunFailures", "RunOnASharedServer", "RunResumesAndRepeats",
		"ScoresOfObjectsAndOutcomesWithoutFactors", "ScoresTiltTheNextRound", "SecureClusterC34", "SingleSignOnC33",
		"StragglerRunsSpeculatively", "TeamsOnOneServerC33", "Term", "TheCheckerIsNotBlind",
		"TheSeedDecidesEverything", "Torture", "TwinTestByUnseenTrainingSamples", "TwoTeamsAcrossFailovers",
		"UrgentMake", "ViewsAfterCompaction", "WebhookOnASecureServerC36",
	)
}
