package drafting

import "hone/tests/long"

func init() { long.Tests("ADraftIsAProjectWithLabelledSamples") }
