package analytics

import "hone/tests/long"

func init() {
	long.Tests(
		"CopiesAreRebuilt", "CopiesFollow", "CopiesThatAreFarBehindAreCloned", "EverythingHasAComment",
		"EvidenceIsExact", "FactorsNamedLikeVirtualColumns", "Forms", "GapsWhereLittleIsTold", "HostileSpace",
		"Killed", "LargestRound", "ManyAtOnce", "NewVersion", "Observed", "Plants", "PurgeRewritesInTheBackgroundC35",
		"QueriesBesideSlowOnes", "QueriesHaveLowPriority", "QueriesLeaveDiskSpace", "Rebuild", "Renamed",
		"ReplaceBehind", "RowGroups", "Runaway", "SQLPage", "ScopeC39", "SlowQueriesKeepTheirCopy", "SpillingQueries",
		"StreamOfParquet", "StreamsSayWhatIsWrong", "TeamsShareThePublicCopyC39", "Values", "VersionsProperty",
	)
	long.OnlyExhaustive("Plants")
}
