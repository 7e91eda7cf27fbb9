package teacher

import (
	"image"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"gonum.org/v1/gonum/floats"

	"hone/internal/lists"
)

const testClasses = 3

// clusters returns vectors whose class, their position modulo testClasses, shifts one value by signal.
func clusters(count int, signal float64, seed uint64) [][]float32 {
	random := rand.New(rand.NewPCG(seed, 0))
	return lists.Tabulate(count, func(i int) []float32 {
		vector := lists.Tabulate(20, func(int) float32 { return float32(5 + random.NormFloat64()) })
		vector[i%testClasses] += float32(signal)
		return vector
	})
}

func newProblem(samples, labels int, embeddings ...[][]float32) *Problem {
	classes := lists.Tabulate(samples+labels, func(i int) int { return i % testClasses })
	return &Problem{Classes: classes, Samples: samples, ClassCount: testClasses, Embeddings: embeddings}
}

func accuracy(t *testing.T, p *Problem) float64 {
	t.Helper()
	probabilities, err := p.Solve()
	if err != nil {
		t.Fatal(err)
	}
	right := 0.0
	for i, row := range probabilities {
		if math.Abs(floats.Sum(row)-1) > 1e-9 {
			t.Fatalf("the probabilities are %v", row)
		}
		if floats.MaxIdx(row) == (len(p.Classes)+i)%testClasses {
			right++
		}
	}
	return right / float64(len(probabilities))
}

func TestTheTeacherTakesTheEmbeddingThatSeparatesTheLabels(t *testing.T) {
	useful := clusters(300, 3, 1)
	noise := clusters(300, 0, 2)

	alone := accuracy(t, newProblem(30, 30, useful))
	beside := accuracy(t, newProblem(30, 30, noise, useful))

	if alone < 0.85 || beside != alone {
		t.Errorf("the accuracy is %.3f, and %.3f beside a useless embedding", alone, beside)
	}
}

func TestSamplesAloneOrLabelsAloneSuffice(t *testing.T) {
	for _, samples := range []int{0, 60} {
		if got := accuracy(t, newProblem(samples, 60-samples, clusters(300, 3, 1), clusters(300, 3, 2))); got < 0.9 {
			t.Errorf("with %d samples, the accuracy is %.3f", samples, got)
		}
	}
}

func TestTheLeaveOneOutErrorIsThatOfFitsWithoutEachLabel(t *testing.T) {
	const samples, count = 6, 12
	p := newProblem(samples, count-samples, clusters(count+1, 1, 1))
	view := []*embedding{p.prepare(p.Embeddings[0])}
	whole, _ := p.fit(view)

	// An image that is orthogonal to all others has no effect on their weights.
	want := 0.0
	for i := samples; i < count; i++ {
		without := &embedding{}
		without.cosines.ScaleSym(1, &view[0].cosines)
		for j := range count {
			without.cosines.SetSym(i, j, 0)
		}
		fitted, _ := p.fit([]*embedding{without})
		for class := range testClasses {
			residual := 1. / testClasses
			if class == p.Classes[i] {
				residual--
			}
			for _, j := range slices.Delete(lists.Indices(count), i, i+1) {
				residual += view[0].cosines.At(i, j) * fitted.weights.At(j, class)
			}
			want += residual * residual
		}
	}

	if got := whole.leaveOneOutError(samples); math.Abs(got-want) > 1e-9 {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestAnEmbeddingThatIsNotFiniteIsAnError(t *testing.T) {
	for _, image := range []int{3, 20} {
		vectors := clusters(30, 3, 1)
		vectors[image][0] = float32(math.NaN())

		if _, err := newProblem(6, 6, vectors).Solve(); err == nil {
			t.Errorf("no error for image %d", image)
		}
	}
}

func TestEdgesIgnoreContrastAndSizeButNotDirection(t *testing.T) {
	stripes := func(side int, isUpright bool, dark, light uint8) []float64 {
		img := image.NewGray(image.Rect(0, 0, side, side))
		for i := range img.Pix {
			place := i / side
			if isUpright {
				place = i % side
			}
			img.Pix[i] = []uint8{dark, light}[place*4/side%2]
		}
		return lists.Map(Edges(img), func(value float32) float64 { return float64(value) })
	}
	original := stripes(32, true, 0, 255)

	faintNegative := floats.Dot(original, stripes(64, true, 60, 40))
	turned := floats.Dot(original, stripes(32, false, 0, 255))

	if faintNegative < 0.95 || turned > 0.1 || slices.ContainsFunc(stripes(32, true, 9, 9), math.IsNaN) {
		t.Errorf("the cosine is %.2f with a faint negative, and %.2f with turned stripes", faintNegative, turned)
	}
}
