package replica

import "hone/tests/long"

func init() {
	long.Tests(
		"AllNodesMove", "Clock", "EveryByteOfANode", "EveryByteOfSealedSegments", "LongReplay", "Plants",
		"SilentNodes",
	)
	long.OnlyExhaustive("Plants")
}
