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

// convertPairs does the work of readYCbCrRow for the start of a row in which two pixels share their chroma, as in most
// JPEGs. It returns the number of pixels that it has converted, which is 0 without AVX2.
func convertPairs(lumas, cbs, crs []uint8, reds, greens, blues []float64) (converted int) {
	groups := len(lumas) / 8
	if !cpu.X86.HasAVX2 || groups == 0 {
		return 0
	}
	n := 8 * groups
	convertPairsAVX2(groups, &lumas[0], &cbs[:n/2][0], &crs[:n/2][0], &reds[:n][0], &greens[:n][0], &blues[:n][0])
	return n
}

//go:noescape
func convertPairsAVX2(groups int, lumas, cbs, crs *uint8, reds, greens, blues *float64)
