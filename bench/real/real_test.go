package real

import (
	"encoding/xml"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

// twoSeeds has results in which the second seed is 2 points better in every arm.
func twoSeeds() (results []realResult) {
	add := func(task, arm string, accuracies map[int]float64) {
		for labels, accuracy := range accuracies {
			first := realResult{Task: task, Arm: arm, Labels: labels, Accuracy: accuracy}
			second := first
			second.Seed = 1
			second.Accuracy += 2
			results = append(results, second, first)
		}
	}
	add("digits", "uniform", map[int]float64{0: 50, 30: 60, 100: 70, 400: 79})
	add("digits", "clue", map[int]float64{30: 64, 100: 75, 400: 85})
	add("digits", "hone", map[int]float64{0: 58, 30: 70, 100: 80})
	add("digits", "weights", map[int]float64{100: 62})
	add("signs", "uniform", map[int]float64{0: 10})
	add("signs", "like", map[int]float64{0: 30})
	add("signs", "eye", map[int]float64{0: 5})
	add("trdg", "uniform", map[int]float64{0: 80})
	add("trdg", "camera", map[int]float64{0: 86})
	add("trdg", "fourier", map[int]float64{0: 81})
	add("trdg", "trivial", map[int]float64{0: 83})
	add("bccd-clean", "uniform", map[int]float64{4: 60})
	add("bccd-clean", "camera", map[int]float64{4: 62})
	add("bccd-clean", "fourier", map[int]float64{4: 57})
	return results
}

// An arm is compared with the baseline of the same seed, so what seeds share cancels. The labels that match Hone are
// interpolated on a logarithmic scale, and never extrapolated.
func TestRealTablesArePairedBySeed(t *testing.T) {
	tables := realTables(twoSeeds())
	for _, want := range []string{
		"| real labels | 0 | 30 | 100 | 200 | 400 |",
		"random labels, % | 51.0 ± 12.7 | 61.0 ± 12.7 |", // with one degree of freedom, t is 12.7
		"| **Hone** | +8.0 ± 0.0 | +10.0 ± 0.0 | +10.0 ± 0.0 |",
		"| **Hone, over CLUE** |  | +6.0 ± 0.0 | +5.0 ± 0.0 |",
		"| CLUE's labels that match Hone |  | 58 (58 to 58) | 200 (200 to 200) |",
		"| random labels that match Hone |  | 100 (100 to 100) | > 400 |",
		"| scikit-learn's digits | 100 | 59.0 ± 12.7 | +4.0 ± 0.0 |",
	} {
		if !strings.Contains(tables, want) {
			t.Errorf("no row %s in\n%s", want, tables)
		}
	}
}

func TestRealMeanGainNeedsEveryCleanTask(t *testing.T) {
	tables := realTables(twoSeeds())
	for _, want := range []string{
		"| arm | digits, pretrained | blood cells, mAP | mean | the camera's mean lead |",
		"| `hone make --like --camera` | +6.0 ± 0.0 | +2.0 ± 0.0 | +4.0 ± 0.0 |  |",
		"| Fourier domain adaptation | +1.0 ± 0.0 | -3.0 ± 0.0 | -1.0 ± 0.0 | +5.0 ± 0.0 |",
		"| TrivialAugment | +3.0 ± 0.0 |  |  |  |",
	} {
		if !strings.Contains(tables, want) {
			t.Errorf("no row %s in\n%s", want, tables)
		}
	}
}

func TestRealTablesGiveSeedsCommitsAndAccuracyBeforeAdaptation(t *testing.T) {
	tables := realTables([]realResult{
		{Task: "trdg", Arm: "uniform", Seed: 11, Accuracy: 80, Unadapted: 40, Commit: "aaaa"},
		{Task: "trdg", Arm: "uniform", Seed: 10, Accuracy: 80, Unadapted: 40, Commit: "bbbb"},
	})
	for _, want := range []string{
		"Seeds 10, 11; measured at aaaa, bbbb.",
		"| before adaptation: uniform samples, % | 40.0 ± 0.0 |",
	} {
		if !strings.Contains(tables, want) {
			t.Errorf("no %q in\n%s", want, tables)
		}
	}
}

func TestRealPageKeepsTablesThatWereNotMeasured(t *testing.T) {
	page := func(sections string) string {
		return "### Method\n\n<!-- results: written by bench real -->\n\n" + sections + "<!-- end of results -->\n"
	}
	path := filepath.Join(t.TempDir(), "REAL.md")
	if err := os.WriteFile(path, []byte(page("### A, large\n\nkept\n\n### A\n\nold\n\n")), 0o644); err != nil {
		t.Fatal(err)
	}

	if err := updateRealPage(path, "### A\n\nnew\n\n### B\n\nadded\n\n"); err != nil {
		t.Fatal(err)
	}

	got, err := os.ReadFile(path)
	want := page("### A, large\n\nkept\n\n### A\n\nnew\n\n### B\n\nadded\n\n")
	if err != nil || string(got) != want {
		t.Errorf("got %q and %v, want %q", got, err, want)
	}
}

func TestRealRunsOnlySelectedCellsThatAreNotStored(t *testing.T) {
	store := filepath.Join(t.TempDir(), "real.jsonl")
	line := `{"task": "digits", "seed": 0, "labels": 30, "arm": "hone", "accuracy": 80}`
	if err := os.WriteFile(store, []byte(line), 0o644); err != nil {
		t.Fatal(err)
	}
	arms, err := selectRealArms([]string{"tilted"})
	if err != nil {
		t.Fatal(err)
	}

	b := realBench{store: store, tasks: []string{"digits"}, arms: arms, seeds: []int{0, 1}}
	jobs, err := b.plan()
	want := []realJob{
		{task: "digits", seed: 0, cells: []string{"hone:0", "hone:100"}},
		{task: "digits", seed: 1, cells: []string{"hone:0", "hone:30", "hone:100"}},
	}
	if err != nil || !reflect.DeepEqual(jobs, want) {
		t.Errorf("got %v and %v, want %v", jobs, err, want)
	}
}

func TestRealSteeringPlotShowsLossesAndMissingArms(t *testing.T) {
	oneSeed := realResult{Task: "signs", Arm: "camera", Accuracy: 20}
	svg := plotSteering(append(twoSeeds(), oneSeed))
	var parsed struct {
		Texts []string `xml:"g>text"`
	}
	if err := xml.Unmarshal([]byte(svg), &parsed); err != nil {
		t.Fatal(err)
	}

	const want = "uniform: 11.0 %, not run, +20.0, -5.0"
	if got := strings.Join(parsed.Texts, ", "); !strings.HasSuffix(got, want) {
		t.Errorf("the panel says %q, want it to end in %q", got, want)
	}
}

func TestRealPlotHasAPanelForEachMeasuredTask(t *testing.T) {
	svg := plotLabels(twoSeeds())
	var parsed struct {
		Panels []struct {
			Curves []struct {
				Points string `xml:"points,attr"`
			} `xml:"svg>polyline"`
		} `xml:"g"`
	}
	if err := xml.Unmarshal([]byte(svg), &parsed); err != nil || len(parsed.Panels) != 1 || strings.Contains(svg, "NaN") {
		t.Fatalf("%v in\n%s", err, svg)
	}
	if hone := parsed.Panels[0].Curves[2].Points; len(strings.Fields(hone)) != 3 {
		t.Errorf("Hone's curve has the points %s, want 3", hone)
	}
}
