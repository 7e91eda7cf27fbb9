package neighbours

import "golang.org/x/sys/cpu"

// squaredDistances is squaredDistancesGeneric, with AVX if the CPU has it. It takes most of the time of [Compare].
func squaredDistances(vector []float32, block [][blockSize]float32, squares *[blockSize]float32) {
	if cpu.X86.HasAVX && len(vector) > 0 {
		squaredDistancesAVX(vector, &block[:len(vector)][0], squares)
	} else {
		squaredDistancesGeneric(vector, block, squares)
	}
}

//go:noescape
func squaredDistancesAVX(vector []float32, block, squares *[blockSize]float32)
