package runner_test

import (
	"image"
	"image/png"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"hone/api"
	"hone/loop"
	"hone/runner/project"
	"hone/runner/project/foldertest"
	"hone/runner/training/checks"
)

// The files checks_*_test.go test package checks. They are here because a binary of their own would take long to link.

func writeImage(t *testing.T, name string, grey uint8, compression png.CompressionLevel) {
	t.Helper()
	pixels := image.NewGray(image.Rect(0, 0, 8, 8))
	pixels.Pix[0] = grey
	var content strings.Builder
	foldertest.Must(t, (&png.Encoder{CompressionLevel: compression}).Encode(&content, pixels))
	foldertest.AppendTo(t, name, content.String())
}

func TestASteeringImageIsRecognisedUnderAnotherNameAndEncoding(t *testing.T) {
	for grey, wantOverlap := range map[uint8]bool{1: true, 2: false} {
		foldertest.EnterEmptyProject(t)
		writeImage(t, "photos/a.png", 1, png.BestCompression)
		writeImage(t, "test/b.png", grey, png.NoCompression)
		checker := checks.NewChecker(checks.NewTests(new(project.Project), nil), nil, t.Logf)
		foldertest.Must(t, checker.Load(t.Context(), "photos", "", []string{"test"}))

		sets, err := checker.OverlappingSets(t.Context(), "model", []checks.Example{{Example: "b"}}, nil)

		if err != nil || (len(sets) > 0) != wantOverlap {
			t.Errorf("got the overlapping sets %v and the error %v; want an overlap: %t", sets, err, wantOverlap)
		}
	}
}

func TestValidationImagesThatAlsoSteerUnderOtherNamesAreNotHeldOut(t *testing.T) {
	for grey, wantOverlap := range map[uint8]bool{1: true, 2: false} {
		foldertest.EnterEmptyProject(t)
		writeImage(t, "photos/1.png", 1, png.NoCompression)
		writeImage(t, "test/a/other-1.png", grey, png.NoCompression)
		p := new(project.Project)
		p.Script.Validation = "test"
		checker := checks.NewChecker(checks.NewTests(p, nil), withoutDatasets(t), t.Logf)
		foldertest.Must(t, checker.Load(t.Context(), "photos", "", nil))

		sets, err := checker.OverlappingSets(t.Context(), "model", []checks.Example{{EvalSet: "held-out", Example: "no file"}}, nil)

		if err != nil || (len(sets) > 0) != wantOverlap {
			t.Errorf("got the overlapping sets %v and the error %v; want an overlap: %t", sets, err, wantOverlap)
		}
	}
}

func TestASetThatSteersNeedsNoGroundTruthIfItsOutcomesHavePaths(t *testing.T) {
	for grey, wantOverlap := range map[uint8]bool{1: true, 2: false} {
		foldertest.EnterEmptyProject(t)
		writeImage(t, "dev/a/1.png", 1, png.NoCompression)
		writeImage(t, "test/a/1.png", grey, png.NoCompression)
		p := new(project.Project)
		p.Script.Outcomes = map[string]string{"dev": "dev.csv", "test": "test.csv"}
		p.BaseCampaign.LearnFrom = []loop.LearnFrom{{EvalSet: "dev"}}
		examples := []checks.Example{{EvalSet: "dev", Example: "dev/a/1.png"}, {EvalSet: "test", Example: "test/a/1.png"}}

		sets, err := checks.NewChecker(checks.NewTests(p, nil), withoutDatasets(t), t.Logf).OverlappingSets(t.Context(), "model", examples, nil)

		if err != nil || (len(sets) > 0) != wantOverlap {
			t.Errorf("got the overlapping sets %v and the error %v; want an overlap: %t", sets, err, wantOverlap)
		}
	}
}

func TestASetOverlapsOneThatSteersOnlyIfItHasTheSameImages(t *testing.T) {
	for name, c := range map[string]struct {
		testImage   string
		grey        uint8 // the validation image has 1
		tested      []string
		file        string // of the test set's outcomes
		wantOverlap bool
	}{
		"another image of the same name": {"real/test/x/0.png", 2, []string{"0.png"}, "", false},
		"names that validation lacks":    {"elsewhere/0.png", 2, []string{"0.png", "1.png"}, "", false},
		"counts":                         {"real/test/x/0.png", 2, []string{"(counted) nut #1"}, "", false},
		"a copy of the same name":        {"real/test/x/0.png", 1, []string{"0.png"}, "", true},
		"a copy that a path names":       {"real/test/x/9.png", 1, []string{"real/test/x/9.png"}, "", true},
		"the only image of that name":    {"real/test/x/9.png", 2, []string{"0.png", "(whole set)"}, "", true},
		"counts from the same file":      {"real/test/x/0.png", 2, []string{"(counted) nut #1"}, "val.csv", true},
	} {
		foldertest.EnterEmptyProject(t)
		writeImage(t, "real/val/x/0.png", 1, png.NoCompression)
		writeImage(t, c.testImage, c.grey, png.NoCompression)
		p := new(project.Project)
		p.Script.Validation = "real/val/x"
		p.Script.Outcomes = map[string]string{"validation": "val.csv", "test": c.file}
		p.BaseCampaign.LearnFrom = []loop.LearnFrom{{EvalSet: "validation"}}
		examples := []checks.Example{{EvalSet: "validation", Example: "0.png"}}
		for _, example := range c.tested {
			examples = append(examples, checks.Example{EvalSet: "test", Example: example})
		}

		sets, err := checks.NewChecker(checks.NewTests(p, nil), withoutDatasets(t), t.Logf).OverlappingSets(t.Context(), "model", examples, nil)

		if err != nil || (len(sets) > 0) != c.wantOverlap {
			t.Errorf("%s: got the overlapping sets %v and the error %v", name, sets, err)
		}
	}
}

func TestTheGroundTruthStandsForTheExamplesOfASummary(t *testing.T) {
	for grey, wantOverlap := range map[uint8]bool{1: true, 4: false} {
		foldertest.EnterEmptyProject(t)
		for name, grey := range map[string]uint8{"val/a/0.png": 1, "val/b/0.png": 2, "test/a/0.png": 3, "test/b/0.png": grey} {
			writeImage(t, name, grey, png.NoCompression)
		}
		p := new(project.Project)
		p.Script.Validation = "val"
		p.Script.GroundTruth = map[string]string{"test": "test"}
		p.Script.Outcomes = map[string]string{"validation": "val.csv", "test": "test.csv"}
		p.BaseCampaign.LearnFrom = []loop.LearnFrom{{EvalSet: "validation"}}
		examples := []checks.Example{{EvalSet: "validation", Example: "(class) a"}, {EvalSet: "test", Example: "(class) a"}}

		sets, err := checks.NewChecker(checks.NewTests(p, nil), withoutDatasets(t), t.Logf).OverlappingSets(t.Context(), "model", examples, nil)

		if err != nil || (len(sets) > 0) != wantOverlap {
			t.Errorf("got the overlapping sets %v and the error %v; want an overlap: %t", sets, err, wantOverlap)
		}
	}
}

// withoutDatasets returns the client of a server that finds nothing.
func withoutDatasets(t *testing.T) *api.Client {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusNotFound)
		_, _ = w.Write([]byte(`{"status": 404, "title": "Not Found"}`))
	}))
	t.Cleanup(server.Close)
	return api.New(server.URL)
}
