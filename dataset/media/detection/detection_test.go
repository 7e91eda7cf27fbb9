package detection

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"hone/api"
	"hone/dataset/media/annotation"
	"hone/internal/lists"
)

// Package groundtruth tests the AP against COCO's protocol, and the Python package's tests against pycocotools.

func at(x float64) annotation.Box { return annotation.Box{X: x, Width: 10, Height: 10} }

// simulate scores a detector that finds each of an image's two objects with a probability, and adds a false box.
func simulate(seed uint64, images int, recall float64) []Scored {
	random := rand.New(rand.NewPCG(seed, 0))
	return lists.Tabulate(images, func(int) Scored {
		image := Image{Objects: []annotation.Object{{Class: "nut", Box: at(0)}, {Class: "bolt", Box: at(20)}}}
		for _, object := range image.Objects {
			if random.Float64() < recall {
				image.Found = append(image.Found, Detection{object.Class, object.Box, 0.3 + 0.7*random.Float64()})
			}
		}
		image.Found = append(image.Found, Detection{"nut", at(50), 0.5 * random.Float64()})
		return image.Score(MinOverlap)
	})
}

func TestAWeightCountsAsThatManyCopiesOfTheImage(t *testing.T) {
	for seed := range uint64(20) {
		weighted := simulate(seed, 12, 0.7)
		var copies []Scored
		for i, image := range weighted {
			copies = append(copies, slices.Repeat([]Scored{image}, i%4)...)
			weighted[i].Weight = float64(i % 4)
		}

		want := AveragePrecision(copies)
		for class, got := range AveragePrecision(weighted) {
			if math.Abs(got-want[class]) > 1e-12 {
				t.Errorf("seed %d: %s has %v; want %v", seed, class, got, want[class])
			}
		}
	}
}

func TestTheIntervalCoversTheMeanPrecisionOfAllImages(t *testing.T) {
	truth := lists.Sum(lists.SortedValues(AveragePrecision(simulate(0, 5000, 0.8)))) / 2

	covered := lists.Count(lists.Indices(40), func(seed int) bool {
		interval := MeanPrecision(simulate(uint64(1+seed), 15, 0.8)).Interval
		return interval[0] <= truth && truth <= interval[1] && interval[1]-interval[0] < 0.45
	})

	if covered < 36 {
		t.Errorf("%d of 40 narrow intervals cover %v", covered, truth)
	}
}

func TestAFewPerfectImagesProveNoPerfectDetector(t *testing.T) {
	image := Image{Found: []Detection{{"nut", at(0), 1}}, Objects: []annotation.Object{{Class: "nut", Box: at(0)}}}
	perfect := Score(slices.Repeat([]Image{image}, 15))

	if e := MeanPrecision(perfect); e.Value != 1 || e.Interval[0] > 0.85 {
		t.Errorf("the estimate is %+v", e)
	}
	if c := Compare(perfect, perfect); c.IsWorse() || c.Loss[1] < 0.15 {
		t.Errorf("the comparison is %+v", c)
	}
}

func TestImagesWithoutObjectsGiveNoFigure(t *testing.T) {
	empty := Score([]Image{{Found: []Detection{{"nut", at(0), 1}}}, {}})

	if MeanPrecision(empty) != nil || Compare(empty, empty) != nil {
		t.Error("they have one")
	}
}

func TestTheBootstrapRefusesARuinedDetectorAndFewEqualOnes(t *testing.T) {
	refused := func(recall float64) int {
		return lists.Count(lists.Indices(30), func(seed int) bool {
			return Compare(simulate(uint64(seed), 15, 0.8), simulate(uint64(100+seed), 15, recall)).IsWorse()
		})
	}

	if equal := refused(0.8); equal > 2 {
		t.Errorf("%d of 30 equal detectors are refused", equal)
	}
	if ruined := refused(0.15); ruined < 28 {
		t.Errorf("%d of 30 ruined detectors are refused", ruined)
	}
}

func TestAClassVanishesWhateverTheScaleOfTheScores(t *testing.T) {
	marks := func(nut, bolt float64) []Scored {
		image := Scored{Marks: []Mark{{Class: "nut", Score: nut}, {Class: "bolt", Score: bolt}, {Class: "nut", Score: nut / 2}}}
		return slices.Repeat([]Scored{image}, 12)
	}
	old := marks(0.9, 0.8)

	for name, c := range map[string]struct {
		fresh []Scored
		want  []Vanishing
	}{
		"lower scores":             {marks(0.09, 0.08), nil},
		"bolts under the clutter":  {marks(0.9, 0.1), []Vanishing{{"bolt", 12, 0, 0.5}}},
		"no detections":            {nil, []Vanishing{{"bolt", 12, 0, 0.5}, {"nut", 12, 0, 0.5}}},
		"one score for everything": {marks(0, 0), nil},
	} {
		if got := Vanished(old, c.fresh, 0.5, false /* hasLabels */); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v; want %v", name, got, c.want)
		}
	}
	if got := Vanished(old, nil, 0.5, true /* hasLabels */); got != nil {
		t.Errorf("false detections have vanished: %v", got)
	}
}

func TestDraftsHaveOneBoxForEachObjectThatIsWorthCorrecting(t *testing.T) {
	image := Image{
		Objects: []annotation.Object{{Class: "nut", Box: at(0)}, {Class: "bolt", Box: at(20)}},
		Found:   []Detection{{"nut", at(50), 0.1}, {"nut", at(0), 0.3}, {"bolt", at(1), 0.25}, {"nut", at(20), 0.2}},
	}

	drafts := Drafts(image.Found, *Threshold([]Image{image}))

	if want := []Detection{{"nut", at(0), 0.3}, {"nut", at(20), 0.2}}; !slices.Equal(drafts, want) {
		t.Errorf("got %v; want %v", drafts, want)
	}

	clutter := lists.Tabulate(20, func(i int) Detection { return Detection{"nut", at(100 + 20*float64(i)), 0.5} })
	if Threshold([]Image{{Objects: image.Objects, Found: append(clutter, image.Found...)}}) != nil {
		t.Error("a detector whose boxes are nearly all false has a threshold")
	}
}

func TestAnAnswersPolygonCountsByItsBox(t *testing.T) {
	const regions = `[{"class": "nut", "box": [0, 0, 10, 10]}, {"class": "nut", "polygon": [[20, 0], [30, 5], [25, 10]]}]`
	objects, ok := ObjectsOf(&api.Label{Annotation: []byte(regions)})
	if !ok || objects[0].Box != at(0) || objects[1].Box != at(20) {
		t.Errorf("got %+v", objects)
	}
	if _, ok := ObjectsOf(&api.Label{Annotation: []byte(`[{"class": "nut", "label_studio_rle": [1]}]`)}); ok {
		t.Error("a brush mask has a box")
	}
}
