package camera

import "testing"

func TestBytesAreTheSameWithoutAVX2I4(t *testing.T) {
	defer func(before bool) { useAVX2 = before }(useAVX2)
	useAVX2 = false

	TestBytesAreTheSameOnEveryMachineI4(t)
	TestRandomSamplesAreTheSameOnEveryMachineI4(t)
}
