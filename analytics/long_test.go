package analytics

import "hone/tests/long"

func init() {
	long.Tests(
		"CopiesFollow", "CopiesThatAreFarBehindAreCloned", "HostileSpace", "Killed", "ManyAtOnce", "Plants",
		"PurgeRewritesInTheBackgroundC35", "QueriesBesideSlowOnes", "QueriesHaveLowPriority", "QueriesLeaveDiskSpace",
		"ReplaceBehind", "RowGroups", "Runaway", "ScopeC39", "SlowQueriesKeepTheirCopy", "SpillingQueries",
		"StreamOfParquet", "StreamsSayWhatIsWrong", "VersionsProperty",
	)
}
