package decision

import "hone/tests/long"

func init() { long.Tests("Campaigns", "Growing", "NoseCanBeLearned", "Results") }
