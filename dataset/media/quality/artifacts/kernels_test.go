package artifacts

import (
	"image"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"hone/internal/lists"
)

// Stored scores and thresholds stay valid only if the fast paths give exactly the same results.

func TestVectorKernelsEqualTheGenericOnes(t *testing.T) {
	for _, width := range []int{10, 12, 26, 100} {
		img := image.NewGray16(image.Rect(0, 0, width, 11))
		_, _ = rand.NewChaCha8([32]byte{}).Read(img.Pix) // it never fails
		p := New(img, 0)

		var got, want [2]basis
		bases := lists.Tabulate(width/2, func(i int) basis { return basisAt(1+i, width) })
		transformRow(p.luma[:width], bases, 1, &got)
		transformRowGeneric(p.luma[:width], bases, 1, &want)
		if got != want {
			t.Errorf("width %d: the transform is %v, want %v", width, got, want)
		}

		gotSums := make([]int32, (width-2)/blockSide)
		wantSums := slices.Clone(gotSums)
		p.sumBlocks(gotSums, 1, blockSide, blockSide)
		p.sumBlocksGeneric(wantSums, 1, blockSide, blockSide)
		if !slices.Equal(gotSums, wantSums) {
			t.Errorf("width %d: the sums are %v, want %v", width, gotSums, wantSums)
		}
	}
}

func TestAJPEGIsReadAsPackageDrawConvertsIt(t *testing.T) {
	type plain struct{ image.Image } // hides the type, and so the fast path
	photo := image.NewYCbCr(image.Rect(0, 0, 45, 9), image.YCbCrSubsampleRatio420)
	random := rand.NewChaCha8([32]byte{})
	for _, plane := range [][]byte{photo.Y, photo.Cb, photo.Cr} {
		_, _ = random.Read(plane) // it never fails
	}

	if !reflect.DeepEqual(New(photo, 0), New(plain{photo}, 0)) {
		t.Error("the luma or the histograms differ")
	}
}

func TestUnusedLevelsEqualsItsDefinition(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 100 {
		counts := make([]uint32, 1<<12)
		spread := 1 + random.IntN(len(counts))
		values := lists.Tabulate(1+random.IntN(1000), func(int) int { return random.IntN(spread) })
		for _, v := range values {
			counts[v]++
		}
		givenStep := 1 + 20*random.Float64()

		slices.Sort(values)
		kept := values[len(values)/20 : len(values)-len(values)/20]
		low, high := kept[0], kept[len(kept)-1]
		step := max(givenStep, float64(high-low)*2/float64(len(values)))
		used := slices.Compact(lists.Map(kept, func(v int) int { return int(float64(v-low)/step + 0.5) }))
		levels := used[len(used)-1] + 1

		got, ok := unusedLevels(counts, givenStep)
		if want := 1 - float64(len(used))/float64(levels); ok != (levels >= 8) || (ok && got != want) {
			t.Fatalf("got %v, %t; want %v of %d levels", got, ok, want, levels)
		}
	}
}
