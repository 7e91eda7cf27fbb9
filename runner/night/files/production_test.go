package files_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hone/api"
	"hone/internal/filetree"
	"hone/internal/lists"
	"hone/runner/night/files"
	"hone/runner/night/plan"
)

func write(t *testing.T, dir string, names ...string) {
	t.Helper()
	for _, name := range names {
		path := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(path), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
}

func newResults(t *testing.T) files.Results {
	return files.Results{Dir: filepath.Join(t.TempDir(), "hone-results", "m-nightly")}
}

// promote publishes a night whose training has left some files. The first is the model.
func promote(t *testing.T, results files.Results, day string, names ...string) *api.Night {
	t.Helper()
	write(t, results.OfNight(day), names...)
	model, err := results.FindModel(day, names[0])
	if err != nil {
		t.Fatal(err)
	}
	night := &api.Night{Day: day, State: api.NightPromoted, Model: model}
	if err := results.Publish(night); err != nil {
		t.Fatal(err)
	}
	return night
}

func namesIn(dir string) string {
	return strings.Join(lists.Map(filetree.Entries(dir), os.DirEntry.Name), " ")
}

func TestProductionGetsTheFilesThatBelongToTheModelC51(t *testing.T) {
	for want, written := range map[string][]string{
		"model.onnx model.onnx.data": {"model.onnx", "model.onnx.data", "models.log", "model-3.onnx"},
		"model.onnx model.onnx_data": {"out/model.onnx", "out/model.onnx_data", "model.json"},
		"net.bin net.xml":            {"net.xml", "net.bin", "net_old.bin"},
		"best.pt":                    {"best.pt", "last.pt"},
	} {
		results := newResults(t)
		promote(t, results, "2025-03-01", written...)
		if got := namesIn(results.Production()); got != want {
			t.Errorf("of %v, production has %s", written, got)
		}
	}
}

func TestADamagedCompanionIsCopiedAgainOrRefusedC51(t *testing.T) {
	results := newResults(t)
	night := promote(t, results, "2025-03-01", "model.onnx", "model.onnx.data")
	write(t, results.Production(), "model.onnx.data")
	if err := results.Keep(night); err != nil || !filetree.HaveEqualContent(results.Promoted(night)+".data", night.Model.Path+".data") {
		t.Errorf("the copy is not repaired: %v", err)
	}

	write(t, results.Production(), "model.onnx.data")
	if err := errors.Join(os.Remove(night.Model.Path+".data"), results.Keep(night)); err == nil {
		t.Error("a model without its weights counts as whole")
	}
}

func TestProductionIsRecognisedOnlyByItsOwnHistoryC51(t *testing.T) {
	results := newResults(t)
	first := promote(t, results, "2025-03-01", "model")
	second := promote(t, results, "2025-03-02", "model")
	foreign := promote(t, newResults(t), "2025-03-02", "other")
	foreign.Model.Path = "hone-results/m-nightly/2025-03-02/other"
	renamed := files.Results{Dir: results.Dir + "-renamed"}
	write(t, results.Production(), "cache of the service")

	for name, test := range map[string]struct {
		found   plan.Results
		isKnown bool
	}{
		"its own history":                {results.Inspect([]*api.Night{first, second}, true), true},
		"that history, in another copy":  {results.Inspect([]*api.Night{first, second}, false), true},
		"an older backup":                {results.Inspect([]*api.Night{first}, true), false},
		"no history":                     {results.Inspect(nil, false), false},
		"another project's, of that day": {results.Inspect([]*api.Night{foreign}, false), false},
		"another name":                   {renamed.Inspect(nil, false), false},
	} {
		if (test.found.Unknown == "") != test.isKnown {
			t.Errorf("%s: %+v", name, test.found)
		}
	}
}

func TestAnAcceptedModelOutlivesANewOneOfTheSameDay(t *testing.T) {
	results := newResults(t)
	promote(t, results, "2025-03-01", "old")
	if err := results.Accept(); err != nil {
		t.Fatal(err)
	}
	write(t, results.OfNight("2025-03-01"), "new")
	model, err := results.FindModel("2025-03-01", "new")
	night := &api.Night{Day: "2025-03-01", State: api.NightWaiting, Model: model}
	if err := errors.Join(err, results.Keep(night)); err != nil {
		t.Fatal(err)
	}

	found := results.Inspect([]*api.Night{night}, true)
	if namesIn(results.Production()) != "old" || !found.IsAccepted || found.Unknown == "" {
		t.Errorf("production has %s, and is described as %+v", namesIn(results.Production()), found)
	}
}

func TestAFolderInPlaceOfTheLinkIsRecognisedAndKept(t *testing.T) {
	results := newResults(t)
	first := promote(t, results, "2025-03-01", "model")
	copied := os.DirFS(filepath.Dir(results.Promoted(first)))
	if err := errors.Join(os.Remove(results.Production()), os.CopyFS(results.Production(), copied)); err != nil {
		t.Fatal(err)
	}
	write(t, results.Production(), "notes")
	if results.Inspect([]*api.Night{first}, true).Unknown != "" || results.Inspect(nil, true).Unknown == "" {
		t.Error("the folder is not recognised by its model")
	}

	promote(t, results, "2025-03-02", "next")

	kept := filepath.Join(filepath.Dir(results.Dir), "earlier-1-production")
	if namesIn(results.Production()) != "next" || namesIn(kept) != "model notes" {
		t.Errorf("production has %q, and the earlier folder %q", namesIn(results.Production()), namesIn(kept))
	}
}
