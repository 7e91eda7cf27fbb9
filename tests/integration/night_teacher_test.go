package integration

import (
	"bytes"
	"fmt"
	"image"
	"image/png"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/internal/filetree"
	"hone/tests/long"
)

// stripedTrainer stands in for a weak model, which takes every image for a, and is unsure at random.
const stripedTrainer = `import sys, zlib
from pathlib import Path
data, results = Path(sys.argv[2]), Path(sys.argv[3])
if sys.argv[1] == "train":
    (results / "model").write_text("weak")
rows = [f"{f},a,{zlib.crc32(f.read_bytes())}\n" for f in data.glob("val/*/*" if sys.argv[1] == "train" else "*")]
(results / "outcomes.csv").write_text("file,prediction,margin\n" + "".join(rows))
`

// photographStripes writes noisy stripes, which are upright in the class a and level in b. It notes each file's class in truth.
func (p *nightProject) photographStripes(folder string, count int, truth map[string]string) {
	noError(p.t, os.MkdirAll(filepath.Join(p.dir, folder), 0o755))
	for n := range count {
		picture := image.NewGray(image.Rect(0, 0, 24, 24))
		for i := range picture.Pix {
			place := []int{i % 24, i / 24}[n%2]
			picture.Pix[i] = uint8(place/4%2*150) + uint8(p.random.UintN(60))
		}
		var content bytes.Buffer
		noError(p.t, png.Encode(&content, picture))
		writeProjectFile(p.t, filepath.Join(p.dir, folder), fmt.Sprint(n, ".png"), content.String())
		truth[content.String()] = string("ab"[n%2])
	}
}

// filesWith returns the project's files below a folder that have one of some contents.
func (p *nightProject) filesWith(folder string, has func(content string) bool) (paths []string) {
	for path, entry := range filetree.Walk(filepath.Join(p.dir, folder)) {
		if content, _ := os.ReadFile(path); entry.Type()&fs.ModeType == 0 && has(string(content)) {
			paths = append(paths, path)
		}
	}
	return paths
}

func TestATeachersGuessesTrainTheModelButAreNoLabelsC35(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	p := newNightProject(t, "photographs: camera")
	address, _ := serveForReuse(t)
	p.server = "http://" + strings.TrimPrefix(address, "http://")
	writeProjectFile(t, p.dir, "train.py", stripedTrainer)
	truth := map[string]string{}
	isPhotograph := func(content string) bool { return truth[content] != "" }
	answer := func() {
		for _, path := range p.filesWith("hone-results/to-label", isPhotograph) {
			content, _ := os.ReadFile(path)
			noError(t, os.Rename(path, filepath.Join(p.dir, "hone-results/to-label", truth[string(content)], filepath.Base(path))))
		}
	}

	p.photographStripes("camera/"+dayOfNight(1), 40, truth)
	p.hone(cmdutil.ExitOK, "night", "--date", dayOfNight(1))
	p.hone(cmdutil.ExitOK, "model", "promote", dayOfNight(1), "--reason", "the launch")
	answer()
	stdout, _ := p.hone(cmdutil.ExitOK, "model", "audit", "4")
	requireOutput(t, stdout, "Asked for 4 labels", "hone-results/to-label")
	answer()

	// The teacher has learned the stripes from the first answers, and shows that on the second day's.
	p.photographStripes("camera/"+dayOfNight(2), 40, truth)
	p.play(2, "sound", api.NightPromoted, "weak")
	p.hone(cmdutil.ExitOK, "model", "audit", "30")
	answer()
	const firstDaysOnes = "example LIKE '%-01/1%.png%'"
	p.hone(cmdutil.ExitOK, "sample", "erase", "--space", "c-nightly", "--where", firstDaysOnes, "--reason", "asked", "--yes")
	p.photographStripes("camera/"+dayOfNight(3), 10, truth)
	result := p.play(3, "sound", api.NightPromoted, "weak")

	model := result.Night.Model
	requireOutput(t, result.Loop.Teacher+result.Loop.Quality, "(edge descriptor) are on", "leads production", "weighted answers")
	if model.Labels+model.Guesses != 90-11 || model.Guesses < 10 || model.Samples != 30 {
		t.Errorf("of 90 photographs, 11 are erased, and the model is %+v", model)
	}
	guesses, _ := filepath.Glob(filepath.Join(p.dir, "hone-results/c-nightly/data/train/*/guess-*"))
	for _, path := range guesses {
		if content, _ := os.ReadFile(path); truth[string(content)] != filepath.Base(filepath.Dir(path)) {
			t.Errorf("%s is no photograph of that class", path)
		}
	}
	if len(guesses) != 2*model.Samples {
		t.Errorf("{data} has %d copies of guesses", len(guesses))
	}

	// The server knows only people's labels, and no results on them.
	stdout, _ = p.hone(cmdutil.ExitOK, "sql", "SELECT count(*) || ' labels' FROM labels")
	requireOutput(t, stdout, fmt.Sprint(model.Labels, " labels"))
	stdout, _ = p.hone(cmdutil.ExitOK, "sql", "SELECT count(DISTINCT eval_set) || ' set' FROM \"c-nightly\".outcomes")
	requireOutput(t, stdout, "1 set")

	erased, _ := os.ReadFile(filepath.Join(p.dir, "camera", dayOfNight(1), "1.png"))
	isTrace := func(content string) bool { return content == string(erased) || strings.Contains(content, "-01/1.png") }
	left := slices.Concat(p.filesWith(".hone/night", isTrace), p.filesWith("hone-results", isTrace))
	if len(left) > 0 {
		t.Errorf("the erased photograph is still in %v", left)
	}
}
