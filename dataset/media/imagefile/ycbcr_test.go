package imagefile

import (
	"image"
	"math/rand/v2"
	"testing"
)

func TestAColourRowSumsTheColoursOfPackageImage(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for ratio := range image.YCbCrSubsampleRatio410 + 1 {
		photo := image.NewYCbCr(image.Rect(0, 0, 45, 9), ratio)
		for _, plane := range [][]byte{photo.Y, photo.Cb, photo.Cr} {
			for i := range plane {
				plane[i] = byte(random.IntN(256))
			}
		}

		for left := range 5 {
			tile := photo.SubImage(image.Rect(left, 1, 45, 9)).(*image.YCbCr)
			row := NewColourRow(tile.Rect.Dx())
			want := make([][3]uint32, tile.Rect.Dx())
			for y := 1; y < 9; y++ {
				weight := uint32(random.IntN(1 << 13))
				row.Add(tile, y, weight)
				for x := range want {
					r, g, b, _ := tile.At(left+x, y).RGBA()
					want[x] = [3]uint32{want[x][0] + weight*r, want[x][1] + weight*g, want[x][2] + weight*b}
					if got := [3]uint32{row[0][x], row[1][x], row[2][x]}; got != want[x] {
						t.Fatalf("%v: up to pixel (%d, %d), the sum is %v, want %v", ratio, left+x, y, got, want[x])
					}
				}
			}
		}
	}
}
