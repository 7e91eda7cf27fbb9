package integration

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"image"
	"image/draw"
	"image/jpeg"
	"image/png"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"hone/cmd/cli/cmdutil"
	"hone/runner/project/foldertest"
	"hone/tests/long"
)

// texturedJPEG returns an image that depends on a number.
func texturedJPEG(number, quality int) string {
	random := rand.New(rand.NewPCG(uint64(number), 0))
	img := image.NewGray(image.Rect(0, 0, 64, 64))
	shades := random.Perm(64)
	for i := range img.Pix {
		img.Pix[i] = uint8(4 * shades[i/512*8+i%64/8])
	}
	var file bytes.Buffer
	_ = jpeg.Encode(&file, img, &jpeg.Options{Quality: quality})
	return file.String()
}

// labelledProject generates 12 samples. Its script prints how many examples match a command, and gets more right if it
// has samples. files may be in folders.
func labelledProject(t *testing.T, keys, list string, files map[string]string) string {
	t.Helper()
	dir := smallProject(t, map[string]string{"generator.py": "", "train.py": ""})
	all := map[string]string{
		"campaign.yaml": "{name: c, space: s, generator: g, samples: 12, rounds: 2, quota_by: kind}",
		"hone.yaml": "generator: sh render.sh {dir} {kind} {seed}\ntrain: sh train.sh {data} {results}\n" +
			"train_once: control\noutcomes: {held-out: 'right {correct}/{total}'}\n" + keys,
		"render.jpg": texturedJPEG(1000, 90),
		"render.sh":  `cp render.jpg "$1/image.jpg"; echo '[{"class": "'$2'", "box": [1, 1, 9, 9]}]' > "$1/boxes.json"`,
		"train.sh": `cd "$1"; (` + list + `) > "$2/list"
samples=$(grep -vc real- "$2/list")
echo "$HONE_ARM has $(grep -c real- "$2/list") real and $samples generated; right $((200 + 50 * samples))/1000"
(echo sample,score; sed 's/$/,1/' "$2/list") > "$2/scores.csv"`,
	}
	maps.Copy(all, files)
	all["campaign.yaml"] = strings.TrimSuffix(all["campaign.yaml"], "}") + ", " + mayRepeat + "}" // all have render.jpg

	for name, text := range all {
		if err := os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755); err != nil {
			t.Fatal(err)
		}
		writeProjectFile(t, dir, name, text)
	}
	return dir
}

func TestRunMixesLabelsIntoTheDataOfEveryArm(t *testing.T) {
	long.Large(t)
	t.Parallel()
	const listKeys = `sed 's/.*"key":"\([^"]*\).*/\1/' train.jsonl`
	files := map[string]string{"own/x.jsonl": `{"text": "hello"}`, "render.sh": `echo $3 > "$1/text.txt"`}
	dir := labelledProject(t, "labels: own\nformat: jsonl", listKeys, files)

	_, stderr := verdictOf(t, dir)

	requireOutput(t, stderr, "control has 8 real and 12 generated", "hone has 4 real and 6 generated",
		"hone has 8 real and 12 generated", "labels-alone has 20 real and 0 generated")
}

func TestRunSaysWhetherSamplesAddToTheLabels(t *testing.T) {
	long.Large(t)
	t.Parallel()
	files := map[string]string{"own/a/x.jpg": texturedJPEG(1, 90)}
	dir := labelledProject(t, "labels: {folder: own, share: 0.5}\nformat: imagefolder", "ls */*.jpg", files)

	_, stdout, stderr := runProject(t, dir, "--seeds", "3", "--jobs", "3")

	requireOutput(t, stderr, "labels-alone has 23 real and 1 generated", "No example in own has b")
	requireOutput(t, stdout, "labels-alone 25.0 %, control 80.0 %", "Synthetic data help")
	page, _ := os.ReadFile(filepath.Join(dir, "report.html"))
	requireOutput(t, string(page), "Synthetic data help", "the same 1 labelled real example", "to fill 50 %")

	writeProjectFile(t, dir, "own/a/y.jpg", texturedJPEG(2, 90))
	if result, _ := verdictOf(t, dir); result.Reused {
		t.Error("a further label did not start a new experiment")
	}
}

func TestRunRefusesALabelledTestImage(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	files := map[string]string{"own/a/x.jpg": texturedJPEG(3, 90)}
	for n := range 10 {
		files[fmt.Sprintf("test/a/%d.jpg", n)] = texturedJPEG(n, 90)
	}
	dir := labelledProject(t, "labels: own\nvalidation: test\nformat: imagefolder", "true", files)

	code, _, stderr := runProject(t, dir)

	const want = "own/a/x.jpg is test/a/3.jpg"
	if code == cmdutil.ExitOK || !strings.Contains(stderr, want) || strings.Contains(stderr, "control has") {
		t.Errorf("got the exit code %d, and should say %q before any training:\n%s", code, want, stderr)
	}
}

func TestRunKeepsTheAnswersToItsRequestAfterAnInterruption(t *testing.T) {
	long.Large(t)
	t.Parallel()
	files := map[string]string{}
	for n := range 24 {
		files[fmt.Sprintf("photos/%d.jpg", n)] = texturedJPEG(n, 90)
	}
	dir := labelledProject(t, "labels: {ask: 2, from: photos, alone: false}\nformat: imagefolder", "ls */*.jpg", files)
	importCommand := regexp.MustCompile(`label import (\S+) \S+ --server (\S+)`)

	// Each run gets one answer, and the first is interrupted after it.
	var output []byte
	for i, class := range []string{"a", "b"} {
		cmd := runCommand(t, dir)
		stderr, _ := cmd.StderrPipe()
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		var match []string
		for lines := bufio.NewScanner(stderr); match == nil; match = importCommand.FindStringSubmatch(lines.Text()) {
			if !lines.Scan() {
				t.Fatal("the run did not ask for labels")
			}
		}

		chosen, _ := filepath.Glob(dir + "/labelled/*.jpg")
		answers := t.TempDir()
		writeProjectFile(t, answers, "a.csv", "example,label\n"+filepath.Base(chosen[i])+","+class)
		code, _, problem := hone(t, "", "label", "import", match[1], answers+"/a.csv", "--author", "test", "--server", match[2])
		if code != cmdutil.ExitOK {
			t.Fatal(problem)
		}

		if i == 0 {
			_ = cmd.Process.Signal(os.Interrupt)
		}
		output, _ = io.ReadAll(stderr)
		_ = cmd.Wait()
	}

	requireOutput(t, string(output), "2 labelled examples", "hone has 8 real and 12 generated")
	if result, stderr := verdictOf(t, dir); !result.Reused {
		t.Errorf("the answers count as an edit:\n%s", stderr)
	}
}

func TestRunAnswersItsRequestWithTheLabelsInTheFolder(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	files := map[string]string{}
	for n := range 24 {
		files[fmt.Sprintf("photos/%d.jpg", n)] = texturedJPEG(n, 90)
	}
	dir := labelledProject(t, "labels: {ask: 3, from: photos, alone: false}\nformat: imagefolder", "ls */*.jpg", files)
	cmd := runCommand(t, dir)
	stderr, _ := cmd.StderrPipe()
	foldertest.Must(t, cmd.Start())
	for lines := bufio.NewScanner(stderr); lines.Scan(); {
		if strings.Contains(lines.Text(), "label import") {
			_ = cmd.Process.Signal(os.Interrupt)
		}
	}
	_ = cmd.Wait()

	// Two copies are sorted into class folders under another name, and the third is deleted.
	copies, _ := filepath.Glob(dir + "/labelled/*.jpg")
	for i, folder := range []string{dir + "/labelled/A", dir + "/labelled/b"} {
		foldertest.Must(t, errors.Join(os.Mkdir(folder, 0o755), os.Rename(copies[i], folder+"/x.jpg")))
	}
	foldertest.Must(t, os.Remove(copies[2]))
	verdictOf(t, dir)

	labels, _ := os.ReadFile(dir + "/hone-results/c.hone/labels.csv")
	requireOutput(t, string(labels), filepath.Base(copies[0])+`","a","hone run"`, filepath.Base(copies[1])+`","b"`)
	wantInProject(t, dir, strings.Fields("label list -o yaml"), "open: 1")
}

func TestRunRefusesValidationImagesWithoutLabels(t *testing.T) {
	t.Parallel()
	dir := labelledProject(t, "validation: test\nformat: yolo", "true", map[string]string{"test/a.jpg": texturedJPEG(1, 90)})

	code, _, stderr := runProject(t, dir)

	if code == cmdutil.ExitOK || !strings.Contains(stderr, "no labels of objects") || strings.Contains(stderr, "Web UI") {
		t.Errorf("got the exit code %d, and should stop before any campaign:\n%s", code, stderr)
	}
}

func TestRunAsksWhatMasksMeanAndScoresThePredictions(t *testing.T) {
	long.Large(t)
	t.Parallel()
	cells := image.NewGray(image.Rect(0, 0, 64, 64))
	for _, left := range []int{4, 40} {
		draw.Draw(cells, image.Rect(left, 4, left+9, 13), image.White, image.Point{}, draw.Src)
	}
	var mask bytes.Buffer
	_ = png.Encode(&mask, cells)

	const keys = "generator: cp render.jpg {dir}/image.jpg && cp cells.png {dir}/mask.png && echo {seed} > {dir}/seed.txt\n" +
		"train: sh train.sh {data} {results}\nformat: coco\nground_truth: {held-out: test}\noutcomes: {held-out: out/}\n"
	dir := labelledProject(t, "", "", map[string]string{
		"hone.yaml":     keys,
		"cells.png":     mask.String(),
		"test/7.jpg":    texturedJPEG(7, 90),
		"test/7_gt.png": mask.String(),
		"train.sh":      `mkdir "$2/out"; cp cells.png "$2/out/7.png"; grep -o '"name": *"cell"' "$1/annotations.json" >&2; true`,
	})

	_, _, stderr := runProject(t, dir, "--check")
	requireOutput(t, stderr, "it has no masks", `"masks: '*_gt.png'"`, "2 separate regions have the value 255", "{values: binary}")

	writeProjectFile(t, dir, "hone.yaml", keys+"masks: {files: '*_gt.png', values: {255: cell}}\n")
	_, _, stderr = runProject(t, dir, "--check")
	requireOutput(t, stderr, "cell 9×9 at (4, 4), cell 9×9 at (40, 4)", `"cell"`, "as predicted masks for the 1 image of test")
}
