package program

import "hone/tests/long"

func init() {
	long.Tests(
		"CheckFindsWhatIsWrong", "GeneratorThatDoesWrong", "GeneratorThatIsOdd", "GiveUp",
	)
}
