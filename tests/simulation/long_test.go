package simulation

import "hone/tests/long"

func init() {
	long.Tests("Plants", "Simulation")
	long.OnlyExhaustive("Plants")
}
