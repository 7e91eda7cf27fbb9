//go:build !amd64

package neighbours

func squaredDistances(vector []float32, block [][blockSize]float32, squares *[blockSize]float32) {
	squaredDistancesGeneric(vector, block, squares)
}
