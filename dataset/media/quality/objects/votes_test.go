package objects

import (
	"image"
	"image/color"
	"image/draw"
	"math"
	"slices"
	"testing"

	"hone/dataset/media/annotation"
	"hone/internal/lists"
)

// square describes a square with a dark bar, in an image of 100 x 100 pixels that is enlarged by a factor.
func square(class string, side, shade, enlarged int) Object {
	img := image.NewGray(image.Rect(0, 0, 100*enlarged, 100*enlarged))
	draw.Draw(img, img.Rect, image.NewUniform(color.Gray{Y: uint8(shade)}), image.Point{}, draw.Src)
	bar := image.Rect(side/3*enlarged, 0, side/2*enlarged, side*enlarged)
	draw.Draw(img, bar, image.Black, image.Point{}, draw.Src)

	box := annotation.Box{Width: float64(side * enlarged), Height: float64(side * enlarged)}
	return Describe(img, annotation.Object{Class: class, Box: box}, 100*100)
}

// growing returns samples of one square each, for a range of sides.
func growing(class string, from, to int) [][]Object {
	return lists.Tabulate(to-from, func(i int) []Object { return []Object{square(class, from+i, 200, 1)} })
}

func copies(o Object, n int) []Object { return slices.Repeat([]Object{o}, n) }

func checkBest(t *testing.T, scores []float64, want int) {
	t.Helper()
	if got := slices.Index(scores, slices.Max(scores)); got < want-3 || got > want+3 {
		t.Errorf("sample %d scores highest, want about %d: %.1f", got, want, scores)
	}
}

func TestTheRealSizeScoresHighestAtAnyResolution(t *testing.T) {
	for _, enlarged := range []int{1, 4} {
		checkBest(t, Scores(growing("a", 10, 90), copies(square("a", 40, 200, enlarged), 10)), 30)
	}
}

func TestSharpnessIsMeasuredAtTheCommonResolution(t *testing.T) {
	small := square("a", 40, 200, 1).Views[viewSharpness]
	large := square("a", 40, 200, 4).Views[viewSharpness]

	if math.Abs(small[1]-large[1]) > 0.1 {
		t.Errorf("got %.2f in a large photograph, want about %.2f", large, small)
	}
}

func TestTheRealToneScoresHighestAmongObjectsOfOneSize(t *testing.T) {
	samples := lists.Tabulate(50, func(i int) []Object { return []Object{square("a", 30, 50+4*i, 1)} })

	checkBest(t, Scores(samples, copies(square("a", 30, 130, 1), 10)), 20)
}

func TestARareClassKeepsItsOwnSize(t *testing.T) {
	samples := slices.Concat(growing("truck", 60, 100), growing("car", 10, 30))
	real := slices.Concat(copies(square("Truck", 80, 200, 1), 10), copies(square("Car", 20, 200, 1), 200))

	scores := Scores(samples, real)

	if mean(scores[15:25]) <= mean(scores[:10]) {
		t.Errorf("the smallest trucks score higher than those of the real size: %.1f", scores[:40])
	}
}

func TestSamplesWithoutAnObjectOfALabelledClassHaveNoScore(t *testing.T) {
	samples := slices.Concat([][]Object{nil}, growing("unlabelled", 10, 11), growing("a", 10, 30))

	scores := Scores(samples, copies(square("a", 20, 200, 1), 10))

	if lists.Count(scores[:2], math.IsNaN) != 2 || slices.ContainsFunc(scores[2:], math.IsNaN) {
		t.Errorf("got %.1f, want NaN for the first two only", scores)
	}
}

func TestClassesAreIgnoredIfNoNameMatches(t *testing.T) {
	checkBest(t, Scores(growing("a", 10, 90), copies(square("0", 40, 200, 1), 10)), 30)
}

func TestEqualSamplesTieEvenIfTheirObjectsAreTiny(t *testing.T) {
	scores := Scores(slices.Repeat(growing("a", 1, 2), 30), copies(square("a", 20, 90, 1), 10))

	if slices.Min(scores) != slices.Max(scores) {
		t.Errorf("got %v, want equal scores", scores)
	}
}

func TestTooFewObjectsGiveNoScores(t *testing.T) {
	if scores := Scores(make([][]Object, 50), copies(square("a", 20, 200, 1), 10)); scores != nil {
		t.Errorf("got %v, want nil", scores)
	}
}

func TestASubsetKeepsRareClasses(t *testing.T) {
	subset := Subset(append(copies(Object{Class: "common"}, 999), Object{Class: "rare"}), 8, ClassOf)

	if classes := lists.Map(subset, ClassOf); len(classes) != 8 || !slices.Contains(classes, "rare") {
		t.Errorf("got %q, want eight with the rare one", classes)
	}
}
