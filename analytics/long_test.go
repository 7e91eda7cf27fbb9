package analytics

import "hone/tests/long"

func init() {
	long.Tests(
		"CopiesAreRebuilt", "CopiesFollow", "CopiesThatAreFarBehindAreCloned", "Forms", "HostileSpace", "Killed",
		"ManyAtOnce", "Plants", "PurgeRewritesInTheBackgroundC35", "QueriesBesideSlowOnes", "QueriesHaveLowPriority",
		"QueriesLeaveDiskSpace", "Rebuild", "ReplaceBehind", "RowGroups", "Runaway", "ScopeC39",
		"SlowQueriesKeepTheirCopy", "SpillingQueries", "StreamOfParquet", "StreamsSayWhatIsWrong", "Values",
		"VersionsProperty",
	)
}
