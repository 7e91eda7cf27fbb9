package program

import "hone/tests/long"

func init() { long.Tests("CheckFindsWhatIsWrong", "GeneratorThatIsOdd") }
