package predictions

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"hone/dataset/files/groundtruth"
	"hone/dataset/files/realdata"
	"hone/dataset/media/annotation"
	"hone/internal/lists"
)

const numberedImages = 40

func fileNumbered(i int) string { return fmt.Sprintf("%03d.png", i) }

// numberedSet returns a reader for images from 000.png on, each with one cat. Its box is where boxOf says.
func numberedSet(idOf func(int) int, boxOf func(int) annotation.Box) Detector {
	files := lists.Tabulate(numberedImages, fileNumbered)
	d := Detector{Images: NewImages(files), Trained: map[int]string{0: "cat"}, Objects: map[string][]annotation.Object{}}
	truth := &groundtruth.Set{Source: new(realdata.Set), IsCOCO: true}
	for i, file := range files {
		truth.Examples = append(truth.Examples, groundtruth.Example{ID: strconv.Itoa(idOf(i))})
		d.Objects[file] = []annotation.Object{{Class: "cat", Box: boxOf(i)}}
	}
	d.Images.UseIDs(truth, files)
	return d
}

func apart(i int) annotation.Box {
	return annotation.Box{X: 30 + 20*float64(i), Y: 40, Width: 10, Height: 10}
}

func samePlace(int) annotation.Box { return apart(0) }

// readResults reads COCO's results for the images 1 to last. A detection's score is the number of its image.
func readResults(d Detector, last int, nameOf func(int) string, bboxOf func(int) string) (*Boxes, error) {
	results := lists.Tabulate(last, func(i int) string {
		return fmt.Sprintf(`{"id": 5, "image_id": %s, "category_id": 0, "bbox": [%s], "score": %d}`, nameOf(i+1), bboxOf(i+1), i+1)
	})
	return d.ReadJSON(strings.NewReader("[" + strings.Join(results, ",") + "]"))
}

func areInTheirImages(boxes *Boxes, last int) bool {
	return last == lists.Count(lists.Indices(numberedImages), func(i int) bool {
		found := boxes.ByImage[fileNumbered(i)]
		return len(found) == 1 && found[0].Score == float64(i)
	})
}

func TestOneReadingOfTheImagesHoldsForAWholeTable(t *testing.T) {
	for ids, idOf := range map[string]func(int) int{
		"equal the stems": func(i int) int { return i },
		"begin at 1":      func(i int) int { return i + 1 },
		"are reversed":    func(i int) int { return numberedImages - 1 - i },
		"are partly equal": func(i int) int {
			if i < 30 {
				return i
			}
			return 69 - i
		},
		"are no stems": func(i int) int { return 1000 + i },
	} {
		for names, nameOf := range map[string]func(int) string{
			"IDs":              func(i int) string { return strconv.Itoa(idOf(i)) },
			"IDs as decimals":  func(i int) string { return strconv.Itoa(idOf(i)) + ".0" },
			"stems as numbers": strconv.Itoa,
			"stems":            func(i int) string { return fmt.Sprintf(`"%03d"`, i) },
			"paths":            func(i int) string { return `"copy/` + fileNumbered(i) + `"` },
		} {
			for _, last := range []int{5, numberedImages - 1} {
				boxes, err := readResults(numberedSet(idOf, apart), last, nameOf, func(i int) string { return asCOCO(apart(i)) })
				if err != nil || !areInTheirImages(boxes, last) {
					t.Errorf("the IDs %s, and %d rows have %s: %s", ids, last, names, describeBoxes(boxes, err))
				}
			}
		}
	}
}

func TestATableWhoseImagesAreUncertainIsRefused(t *testing.T) {
	fromOne := func(i int) int { return i + 1 }
	from1000 := func(i int) int { return i + 1000 }
	except := func(odd int, name string) func(int) string {
		return func(i int) string {
			if i == odd {
				return name
			}
			return strconv.Itoa(i)
		}
	}
	for _, c := range []struct {
		idOf   func(int) int
		nameOf func(int) string
		want   string
	}{
		{fromOne, strconv.Itoa, "is the ID of 000.png, but the stem of 001.png"},
		{from1000, except(3, "1003"), "some images by their IDs, and others by their files"},
		{from1000, except(1, "77"), `"77" is none of the images`},
		{from1000, except(9, `"other.png"`), `"other.png" is none of the images`},
	} {
		got := describeBoxes(readResults(numberedSet(c.idOf, samePlace), 20, c.nameOf, func(int) string { return asCOCO(apart(0)) }))
		if !strings.Contains(got, c.want) {
			t.Errorf("%q lacks %q", got, c.want)
		}
	}
}

func TestAGoodModelsReadingHoldsForLaterModels(t *testing.T) {
	d := numberedSet(func(i int) int { return i + 1 }, apart)
	blind, err := readResults(d, 20, strconv.Itoa, func(int) string { return "0, 0, 5, 5" })
	if err != nil || blind.Findings.Reading != "" {
		t.Fatalf("a model that finds nothing: %+v, %v", blind, err)
	}
	good, err := readResults(d, 20, strconv.Itoa, func(i int) string { return asCOCO(apart(i)) })
	if err != nil {
		t.Fatal(err)
	}

	// By the IDs, this model would be perfect.
	d.Known = good.Findings
	later, err := readResults(d, 20, strconv.Itoa, func(i int) string { return asCOCO(apart(i - 1)) })
	if err != nil || !areInTheirImages(later, 20) {
		t.Error(describeBoxes(later, err))
	}
}

func TestTheLayoutIsCheckedUntilATableHasConfirmedIt(t *testing.T) {
	for want, bboxOf := range map[string]func(int) string{
		"seem to be [left, top, right, bottom]": func(i int) string { return fmt.Sprint(apart(i).X, ", 40, ", apart(i).X+10, ", 50") },
		"seem to begin with their centres":      func(i int) string { return fmt.Sprint(apart(i).X+5, ", 45, 10, 10") },
	} {
		d := numberedSet(func(i int) int { return i + 1 }, apart)
		weak, err := readResults(d, 2, strconv.Itoa, bboxOf)
		if err != nil {
			t.Fatal(err)
		}
		d.Known = weak.Findings
		if got := describeBoxes(readResults(d, 30, strconv.Itoa, bboxOf)); !strings.Contains(got, want) {
			t.Errorf("after a weak model: %q lacks %q", got, want)
		}

		good, err := readResults(d, 30, strconv.Itoa, func(i int) string { return asCOCO(apart(i)) })
		if err != nil {
			t.Fatal(err)
		}
		d.Known = good.Findings
		if _, err := readResults(d, 30, strconv.Itoa, bboxOf); err != nil {
			t.Errorf("after a good model: %v", err)
		}
	}
}
