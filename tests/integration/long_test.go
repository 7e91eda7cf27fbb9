package integration

import "hone/tests/long"

func init() {
	long.Tests(
		"AdviceOnANarrowRange", "AlignmentReport", "AssetsC37", "BadMachine", "BehindNginx", "CampaignByPrograms",
		"CanaryByCommands", "ClusterSharesABucket", "CollectionCountsARewrittenPack", "ComparisonChoosesTheSet",
		"ComparisonPairsExamples", "Contract", "DeleteAssetsAndReuseIDsC35", "DeleteDatasetsAndCampaignsC35",
		"CopiedDataDirectoryC18", "DamagedPackIsSetAsideC35", "DamagedPartIsSetAsideC35", "ErasureBesideImportsC35",
		"InterruptedErasureIsListedC35", "ErasureInADeletedDatasetC35", "ErasingAPhotographErasesItsOtherImportsC35",
		"ErasingARecordSparesOthersThatShareItsImageC35",
		"EveryCampaignFinishesOrFailsWithTheCause", "MakeLikeAvoidsFailures", "ObjectivesSteerTheSecondRound",
		"AModelDoesNotWinByOmittingItsFailures", "RunStartsAgainIfTheGeneratorMakesOtherBytes",
		"MakeContinuesACampaignOnlyIfTheGeneratorMakesTheSameBytes",
		"AFinishedProjectWithAFurtherArmIsReadWithoutAServer", "EveryReaderShowsTheSameVerdictAfterAFailoverC41",
		"AKilledRunIsListedAsInterruptedAndAFailedOneAsFailed",
		"ARunAfterADeletionLeavesTheVerdictOfTheOtherSeeds", "AnExperimentCreatedWithThreeSeedsReachesAConclusion",
		"RunUnchangedScripts", "RunScriptFormats", "RunScriptFailures", "RunExternalTraining",
		"RunTakesTheLastEvaluationOfATrainersLog", "RunGivesEveryClassAFolderInBothSplits",
		"RunNumbersClassesAsTheValidationDataDo", "RunKeepsLabelsAndDropsLongAnswers", "RunPassesValuesThroughALauncher",
		"RunKeepsAFolderAndPrintsCommandsThatWork",
		"RunRefusesALogThatWouldGiveAWrongFigure", "RunEndsShortIfAScriptDeclinesALevel",
		"DemoInterrupted", "DemoQuick", "DirectUploads", "EraseBehindASlowGateC35", "ErasedPersonIsInNoFileC35",
		"ErasureReachesEveryStateC35", "EveryBodyIsLimited", "EveryRouteWithEveryRoleC33", "Experiment",
		"ExperimentOnFidelity", "FiguresAgreeEverywhere", "ForecastEstimatesAgainstExactCounts", "GatePool",
		"GateWithReference", "Honeworker", "HostileTables", "ImportKilled", "KilledAtAnyMoment", "LabelsRoundTrip",
		"LabelsOutliveARestartUntilErasedC40",
		"MachinesDropDeletedDataC35", "MakeKilled", "MakeLike", "MakeLikeInAProject", "MakeLikeKeepsDefects",
		"MakeWithACameraInAProject", "CameraFactorsAreOrdinaryFactors",
		"MakeTiltedByAStoredScore", "NewGateVersionKeepsCalibrationC30",
		"ModelsShareAGPU", "NetworkCuts", "NextRoundFollowsDeployment", "OneVerdictEverywhere", "Operations",
		"OrdinalLevelsInSQL", "OutcomesOfTables", "Pages", "PlantedSliceInEveryNotation", "PrivacyC31",
		"PrivateDataChangesNoResponseC39", "PrivateSpaceC39",
		"ProposedRounds", "ProvenanceOutlastsRevocation", "ReleasedBehaviour", "ReleasedData",
		"ReplacementsAndProvenance", "ReportOfAServer", "Restore", "RestoreLatest", "RetargetFollowsDependence",
		"ReviewC32", "RunFailures", "RunOnASharedServer", "RunResumesAndRepeats", "RunStarter",
		"RunLikeTrainsOnceAndReusesSamples", "RunWithACamera", "RunResumesParallelJobs",
		"RunLetsJobsFinishAfterAFailure",
		"RunTrainsTheControlOnce", "RunRecognisesExamplesThatAreNotHeldOut", "RunSaysEarlyThatNothingSteers",
		"RunKeepsATrainingWhoseResultsItCannotPost", "RunForgetsErasedSamples",
		"RunWaitsForAnExternalJobOfAnEarlierRun",
		"RunKeepsItsNameAfterAnEarlyFailure", "RunNamesWhatToLookAt", "RunWithoutSteering", "VerdictFindsItsSeeds",
		"VerdictFollowsTheCriterion", "VerdictOfManySeeds",
		"ScoresOfObjectsAndOutcomesWithoutFactors", "ScoresTiltTheNextRound", "SecureClusterC34", "SingleSignOnC33",
		"SteeredWhileWorkersMakeIt", "StoppedLeaderHandsOver", "StragglerRunsSpeculatively", "TeamsOnOneServerC33",
		"Term", "TheCheckerIsNotBlind", "TheSeedDecidesEverything", "Torture", "TwinTestByUnseenTrainingSamples",
		"TwoTeamsAcrossFailovers", "UrgentMake", "ViewsAfterCompaction", "WebhookOnASecureServerC36",
	)
	long.OnlyExhaustive(
		"ErasedPersonIsInNoFileC35", "KilledAtAnyMoment", "TheCheckerIsNotBlind", "TwoTeamsAcrossFailovers",
		"VerdictOfManySeeds",
	)
}
