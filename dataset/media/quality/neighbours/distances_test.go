package neighbours

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"hone/internal/lists"
)

func randomVectors(random *rand.Rand, count, dimensions int) [][]float32 {
	return lists.Tabulate(count, func(int) []float32 {
		return lists.Tabulate(dimensions, func(int) float32 { return random.Float32() })
	})
}

func TestNearestAgreesWithSortingAllDistances(t *testing.T) {
	const k = 3
	others := randomVectors(rand.New(rand.NewPCG(1, 2)), 2*blockSize+5, 2)
	metric := &Real{means: []float32{0.5, 0.5}, scale: []float32{1, 2}}

	for _, skipSelf := range []bool{false, true} {
		for i, got := range metric.nearest(others[:blockSize+2], others, k, skipSelf) {
			squares := lists.Map(others, func(other []float32) float64 {
				return math.Pow(float64(others[i][0]-other[0]), 2) + math.Pow(2*float64(others[i][1]-other[1]), 2)
			})
			slices.Sort(squares)
			if skipSelf {
				squares = squares[1:]
			}
			if want := lists.Sum(squares[:k]) / k; math.Abs(got-want) > 1e-6 {
				t.Errorf("skipSelf %v, image %d: got %v, want %v", skipSelf, i, got, want)
			}
		}
	}
}

func TestSquaredDistancesAreTheSameOnEveryCPU(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for _, dimensions := range []int{0, 1, 7, 320} {
		vector := randomVectors(random, 1, dimensions)[0]
		block := lists.Map(randomVectors(random, dimensions, blockSize), func(values []float32) [blockSize]float32 {
			return [blockSize]float32(values)
		})

		var got, want [blockSize]float32
		squaredDistances(vector, block, &got)
		squaredDistancesGeneric(vector, block, &want)
		if got != want {
			t.Errorf("%d dimensions: got %v, want %v", dimensions, got, want)
		}
	}
}

func TestASearchWithinOneSetFindsTheSameNeighbours(t *testing.T) {
	images := randomVectors(rand.New(rand.NewPCG(1, 2)), 2*blockSize+5, 2)
	metric := &Real{means: []float32{0.5, 0.5}, scale: []float32{1, 2}}

	want := metric.search(images, images, 3, func(image, other int) bool { return image == other })

	for i, got := range metric.searchAmong(images, 3) {
		if !slices.Equal(got.entries, want[i].entries) {
			t.Errorf("image %d: got %v, want %v", i, got, want[i])
		}
	}
}
