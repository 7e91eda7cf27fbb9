package annotation

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// encloses applies the even-odd rule to a point.
func encloses(polygon []Point, x, y float64) (inside bool) {
	for i, a := range polygon {
		b := polygon[(i+1)%len(polygon)]
		if (a.Y > y) != (b.Y > y) && x < a.X+(y-a.Y)*(b.X-a.X)/(b.Y-a.Y) {
			inside = !inside
		}
	}
	return inside
}

func TestOutlineEnclosesExactlyTheMasksPixels(t *testing.T) {
	const width, height = 6, 5
	rapid.Check(t, func(t *rapid.T) {
		pixels := rapid.SliceOfN(rapid.Bool(), width*height, width*height).Draw(t, "pixels")
		var object Object
		for i, isSet := range pixels {
			if isSet && i > 0 && pixels[i-1] {
				object.Runs[len(object.Runs)-1].Length++
			} else if isSet {
				object.Runs = append(object.Runs, Run{From: i, Length: 1})
			}
		}

		outline := object.Outline(height)

		for i, isSet := range pixels {
			// The point is off the pixel's centre, through which a joining line may pass.
			if encloses(outline, float64(i/height)+0.51, float64(i%height)+0.523) != isSet {
				t.Fatalf("pixel %d is misplaced by %v", i, outline)
			}
		}
	})
}

func TestOutlineOfARectangleHasFourCorners(t *testing.T) {
	object := Object{Runs: []Run{{From: 11, Length: 3}, {From: 21, Length: 3}}}

	got := object.Outline(10)

	if want := []Point{{X: 3, Y: 1}, {X: 3, Y: 4}, {X: 1, Y: 4}, {X: 1, Y: 1}}; !slices.Equal(got, want) {
		t.Errorf("got %v", got)
	}
}
