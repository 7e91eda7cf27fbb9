package replica

import "hone/tests/long"

func init() {
	long.Tests(
		"AllNodesMove", "EveryByteOfANode", "EveryByteOfSealedSegments", "LongReplay",
	)
}
