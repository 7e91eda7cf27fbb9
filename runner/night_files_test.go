package runner

import (
	"bytes"
	"fmt"
	"image"
	"image/png"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"hone/api"
	"hone/dataio/importing"
	"hone/internal/lists"
	"hone/runner/night/files"
	"hone/verdicts/promotion"
)

func writeFiles(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	for name, content := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

func TestANightTakesEachWholePhotographOnce(t *testing.T) {
	var encoded bytes.Buffer
	_ = png.Encode(&encoded, image.NewGray(image.Rect(0, 0, 8, 8)))
	whole := encoded.String()
	camera := files.Camera{Dir: t.TempDir(), StateFile: filepath.Join(t.TempDir(), "camera.json")}
	take := func(day, wantSaid string, want ...string) {
		t.Helper()
		intake, err := camera.Read(t.Context(), day)
		if err != nil {
			t.Fatal(err)
		}
		got := lists.Map(intake.Examples, func(e importing.Prepared) string { return e.Name })
		said := strings.Join(slices.Concat(intake.Notes, intake.Warnings), " ")
		if !slices.Equal(got, want) || !strings.Contains(said, wantSaid) || camera.MarkSeen(intake) != nil {
			t.Errorf("%s: %v, and %q; want %v, and %q", day, got, said, want, wantSaid)
		}
	}

	writeFiles(t, camera.Dir, map[string]string{
		"2024-01-01/old.png": whole, "2025/03/01/a.PNG": whole, "IMG_20250301_0800.png": whole, "2025-03-01/.hidden.png": whole,
		"2025-03-02/b.png": whole, "2025-03-02/half.png": whole[:40], "20250303/clip.mp4": "film",
	})
	take("2025-03-01", "1 photograph from before 2025-02-23", "2025/03/01/a.PNG", "IMG_20250301_0800.png")
	take("2025-03-02", "2025-03-02/half.png", "2025-03-02/b.png")

	writeFiles(t, camera.Dir, map[string]string{"2025-03-02/half.png": whole, "latest.png": whole})
	take("2025-03-03", "clip.mp4", "2025-03-02/half.png")
	for day, want := range map[string]bool{"2025-03-02": false, "2025-03-03": true, "2025-03-04": false} {
		if got, err := camera.HasImported(day); got != want || err != nil {
			t.Errorf("the night of %s has imported: %v, %v", day, got, err)
		}
	}
	today := time.Now().Format(time.DateOnly)
	take(today, "", "latest.png")
	take(today, "")
}

func TestTheLeastSurePhotographsComeFirst(t *testing.T) {
	images := []files.Image{{File: "a.png"}, {File: "b.png"}, {File: "c.png"}}
	for name, c := range map[string]struct {
		table      string
		isDetector bool
		want       string
	}{
		"classes.csv":    {"file,cat,dog,fox\n/x/a.png,.5,.1,.4\n/x/b.png,.9,.1,0\n/x/c.png,.45,.3,.25\n", false, "acb"},
		"prefixes.csv":   {"id,prediction,p_0,p_1\na,0,.9,.1\nb,1,.45,.55\nc,1,.3,.7\n", false, "bca"},
		"confidence.csv": {"image,prediction,Confidence\nC:\\x\\a.png,cat,0.7\nc.png,cat,0.6\n", false, "ca"},
		"list.jsonl":     {`{"file":"a.png","probs":[0.9,0.1]}` + "\n" + `{"file":"b.png","probs":[0.5,0.5]}`, false, "ba"},
		"coco.json": {`[{"image_id":"a","bbox":[1,1,1,1],"score":0.01},{"image_id":"b","bbox":[0,5,1,9],"score":0.99},` +
			`{"image_id":"b","bbox":[0,5,1,9],"score":0.45}]`, true, "ba"},
		"none.csv": {"file,prediction\na.png,cat\n", false, ""},
	} {
		dir := t.TempDir()
		writeFiles(t, dir, map[string]string{name: c.table})
		ranking := files.Ranking{Classes: []string{"cat", "dog", "fox"}, IsDetector: c.isDetector}
		ordered, err := ranking.ByMargin(filepath.Join(dir, name), images)
		got := strings.Join(lists.Map(ordered, func(i files.Image) string { return i.File[:1] }), "")
		if got != c.want || (err != nil) != (c.want == "") {
			t.Errorf("%s: %q, %v; want %q", name, got, err, c.want)
		}
	}
}

func TestPhotographsOfALostClassComeFirst(t *testing.T) {
	images := []files.Image{{File: "a.png"}, {File: "b.png"}, {File: "c.png"}}
	ranking := files.Ranking{Classes: []string{"cat", "dog"}, Urgent: []string{"dog", "1"}}
	for name, table := range map[string]string{
		"names.csv":    "file,prediction,margin\na,cat,.1\nb,dog,.9\nc,dog,.5\n",
		"columns.csv":  "file,cat,dog\na,.55,.45\nb,.1,.9\nc,.3,.7\n",
		"prefixes.csv": "file,p_0,p_1\na,.55,.45\nb,.1,.9\nc,.3,.7\n",
		"list.json":    `[{"file":"a","probs":[0.55,0.45]},{"file":"b","probs":[0.1,0.9]},{"file":"c","probs":[0.3,0.7]}]`,
	} {
		dir := t.TempDir()
		writeFiles(t, dir, map[string]string{name: table})
		ordered, err := ranking.ByMargin(filepath.Join(dir, name), images)
		if got := strings.Join(lists.Map(ordered, func(i files.Image) string { return i.File[:1] }), ""); got != "cba" {
			t.Errorf("%s: %q, %v; want the dogs by their margins, and then the cat", name, got, err)
		}
	}
}

func TestProductionHasOnlyAWholeRecordedModelC51(t *testing.T) {
	results := files.Results{Dir: filepath.Join(t.TempDir(), "hone-results", "m-nightly")}
	var entries []api.LoopEntry
	train := func(number int) *api.Night {
		day := fmt.Sprintf("2025-03-%02d", number)
		writeFiles(t, results.OfNight(day), map[string]string{"saved/config": day, "epoch-9": day})
		_ = os.Symlink("../epoch-9", filepath.Join(results.OfNight(day), "saved/weights"))
		path, err := results.FindModel(day, "sav*/")
		digest, digestErr := files.Digest(path)
		if err != nil || digestErr != nil {
			t.Fatal(err, digestErr)
		}
		night := &api.Night{Day: day, Number: number, State: api.NightPromoted, Model: &api.NightModel{Path: path, SHA256: digest}}
		entries = append(entries, api.LoopEntry{Night: night})
		if err := results.SaveClasses(day, map[int]string{0: day}); err != nil {
			t.Fatal(err)
		}
		return night
	}
	requireProduction := func(day string) {
		t.Helper()
		for _, file := range []string{"saved/config", "saved/weights"} {
			if content, err := os.ReadFile(filepath.Join(results.Production(), file)); string(content) != day {
				t.Errorf("%s has %q (%v), want %s", file, content, err, day)
			}
		}
	}

	writeFiles(t, results.Dir, map[string]string{"2020-01-01/notes": "the user's"})
	for number := 1; number <= 9; number++ {
		if err := results.Publish(train(number)); err != nil {
			t.Fatal(err)
		}
	}
	if err := results.Prune(promotion.Replay(entries)); err != nil {
		t.Fatal(err)
	}
	requireProduction("2025-03-09")
	if _, err := os.Stat(filepath.Join(results.Dir, "2020-01-01/notes")); err != nil {
		t.Error(err)
	}

	for day, want := range map[string]string{"2025-03-02": "", "2025-03-03": "2025-03-03"} {
		if classes, err := results.Classes(day); classes[0] != want || err != nil {
			t.Errorf("the model of %s has the classes %v (%v), but they must last as long as its copy", day, classes, err)
		}
	}

	changed := train(10)
	writeFiles(t, results.OfNight(changed.Day), map[string]string{"epoch-9": "overwritten"})
	for want, night := range map[string]*api.Night{"has changed": changed, "no longer has": entries[1].Night} {
		if err := results.Publish(night); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
	requireProduction("2025-03-09")

	if err := results.Publish(entries[2].Night); err != nil {
		t.Fatal(err)
	}
	requireProduction("2025-03-03")
}
