package comparison

import "hone/tests/long"

func init() {
	long.Tests("NoneOfSeveralEqualArmsIsOftenCalledDifferent",
		"EqualArmsAreRarelyCalledDifferent", "IntervalsCoverTheGainOfEveryKindOfMetric")
}
