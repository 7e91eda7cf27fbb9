package camera

import (
	"testing"

	"hone/tests/long"
)

func TestBytesAreTheSameWithoutAVX2I4(t *testing.T) {
	long.Medium(t)
	defer func(before bool) { useAVX2 = before }(useAVX2)
	useAVX2 = false

	TestBytesAreTheSameOnEveryMachineI4(t)
	TestRandomSamplesAreTheSameOnEveryMachineI4(t)
}
