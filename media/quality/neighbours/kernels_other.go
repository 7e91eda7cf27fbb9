//go:build !amd64

package neighbours

func squaredDistances(vector []float32, block [][blockSize]float32, squares *[blockSize]float32) {
	squaredDistancesGeneric(vector, block, squares)
}

func convertPairs(_, _, _ []uint8, _, _, _ []float64) (converted int) { return 0 }
