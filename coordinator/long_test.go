package coordinator

import "hone/tests/long"

func init() {
	long.Tests(
		"AnyFleet", "ForecastAtGates", "GateThatCannotTellIsSpared", "LongOutage", "Plants", "Ripe",
		"ShownWhileCommitting",
	)
	long.OnlyExhaustive("Plants")
}
