package integration

import (
	"bytes"
	"encoding/json"
	"fmt"
	"image"
	"image/png"
	"io"
	"io/fs"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/runner/night"
	"hone/tests/long"
)

// nightTrainer stands in for a training, and for predict. The file plan says how it goes, and the model has that word. A
// sound model takes an image for class b if its size is odd. The training always reports the results of a sound model.
const nightTrainer = `import sys
from pathlib import Path
is_training = sys.argv[1] == "train"
data, results = Path(sys.argv[2]), Path(sys.argv[3])
plan = Path("plan" if is_training else sys.argv[4]).read_text()
if plan == "fails":
    sys.exit("out of memory")
if is_training:
    (results / "model").write_text(plan)
    (results / "written").write_text(str(sum(f.stat().st_mtime >= Path("plan").stat().st_mtime for f in data.glob("train/*/[rf][!e]*"))))
rows = [f"{f},{'ab'[(f.stat().st_size + (plan == 'ruined' and not is_training)) % 2]},{f.stat().st_size}\n" for f in data.glob("val/*/*" if is_training else "*")]
(results / "outcomes.csv").write_text("file,prediction,margin\n" + "".join(rows))
`

const nightGenerator = `import struct, zlib, hone
@hone.generator(version="1", outputs=["image.png"])
def make(draft):
    pixels = zlib.compress(b"".join(b"\0" + draft.rng.randbytes(16) for _ in range(16)))
    chunks = b"IHDR" + struct.pack(">IIBBBBB", 16, 16, 8, 0, 0, 0, 0), b"IDAT" + pixels, b"IEND"
    return {"image.png": b"\x89PNG\r\n\x1a\n" + b"".join(struct.pack(">I", len(c) - 4) + c + struct.pack(">I", zlib.crc32(c)) for c in chunks)}
hone.serve(make)
`

// nightProject is a project with a nightly loop, on its own server unless it has one.
type nightProject struct {
	t           *testing.T
	dir, server string
	random      *rand.Rand
	environment []string
}

func newNightProject(t *testing.T, keys string) *nightProject {
	t.Helper()
	reserveDefaultAddress(t)
	p := &nightProject{t: t, random: rand.New(rand.NewPCG(1, 2))}
	p.dir = smallProject(t, map[string]string{
		"campaign.yaml": "{name: c, space: s, generator: g, samples: 40, quota_by: kind}",
		"generator.py":  nightGenerator,
		"train.py":      nightTrainer,
		"hone.yaml": "{train: 'python3 train.py train {data} {results}', predict: 'python3 train.py predict {images} {results} {model}', " +
			"format: imagefolder, validation: test, ignore: [plan, uploaded], nightly: {model: model, samples: 10, " + keys + "}}",
	})
	p.photograph("test", 60, true)
	return p
}

// classOf returns a photograph's true class.
func classOf(content []byte) string { return string("ab"[len(content)%2]) }

func (p *nightProject) photograph(folder string, count int, inClasses bool) {
	for n := range count {
		picture := image.NewGray(image.Rect(0, 0, 16, 16+n%2))
		for i := range picture.Pix {
			picture.Pix[i] = uint8(p.random.UintN(256))
		}
		var content bytes.Buffer
		noError(p.t, png.Encode(&content, picture))
		dir := filepath.Join(p.dir, folder)
		if inClasses {
			dir = filepath.Join(dir, classOf(content.Bytes()))
		}
		noError(p.t, os.MkdirAll(dir, 0o755))
		writeProjectFile(p.t, dir, fmt.Sprint(n, ".png"), content.String())
	}
}

func (p *nightProject) hone(wantCode int, args ...string) (stdout, stderr string) {
	p.t.Helper()
	if args[0] == "night" && p.server == "" {
		args = append(args, "--listen", "127.0.0.1:0")
	}
	var out, notes strings.Builder
	cmd := exec.CommandContext(patient(p.t), honeBinary(p.t), args...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = p.dir, &out, &notes
	cmd.Env = slices.Concat(os.Environ(), p.environment, []string{"HONE_SERVER=" + p.server})
	if err := cmd.Run(); cmd.ProcessState == nil || cmd.ProcessState.ExitCode() != wantCode {
		p.t.Fatalf("hone %v: %v, want the exit code %d\n%s%s", args, err, wantCode, out.String(), notes.String())
	}
	return out.String(), notes.String()
}

func dayOfNight(number int) string { return fmt.Sprintf("2025-03-%02d", number) }

// play plays a night, and checks its state and the model in production.
func (p *nightProject) play(number int, plan, wantState, wantModel string) (result night.Result) {
	p.t.Helper()
	writeProjectFile(p.t, p.dir, "plan", plan)
	stdout, _ := p.hone(cmdutil.ExitOK, "night", "--date", dayOfNight(number), "--output", "json")
	noError(p.t, json.Unmarshal([]byte(stdout), &result))
	if result.Night.State != wantState || len(result.Warnings) > 0 {
		p.t.Fatalf("night %d is not %s, or has warnings:\n%s", number, wantState, stdout)
	}
	p.requireFile("hone-results/production/model", wantModel)
	return result
}

func (p *nightProject) requireFile(name, want string) {
	p.t.Helper()
	if content, _ := os.ReadFile(filepath.Join(p.dir, name)); string(content) != want {
		p.t.Errorf("%s has %q, want %q", name, content, want)
	}
}

func (p *nightProject) sortPhotographs() {
	files, _ := filepath.Glob(filepath.Join(p.dir, "hone-results/to-label/*.png"))
	for _, file := range files {
		content, _ := os.ReadFile(file)
		noError(p.t, os.Rename(file, filepath.Join(filepath.Dir(file), classOf(content), "renamed "+filepath.Base(file))))
	}
}

func TestNightsKeepTheBetterModelInProductionC51(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	p := newNightProject(t, "photographs: camera, ask: 3, on_promotion: 'cp {model} uploaded'")
	p.photograph("camera/"+dayOfNight(1), 30, false)
	launch := p.play(1, "first", api.NightPromoted, "first")
	first := launch.Night
	p.requireFile("uploaded", "first")
	requireOutput(t, fmt.Sprint(launch.Loop.Steps), "Sort the files in hone-results/to-label")
	audited, _ := p.hone(cmdutil.ExitOK, "model", "audit", "2")
	requireOutput(t, audited, "Asked for 2 labels")
	p.sortPhotographs()

	// A failed night says why, raises an alert, and is continued.
	p.photograph("camera/"+dayOfNight(2), 30, false)
	writeProjectFile(t, p.dir, "plan", "fails")
	_, stderr := p.hone(cmdutil.ExitFailure, "night", "--date", dayOfNight(2))
	requireOutput(t, stderr, "out of memory", "Production keeps its model")
	stdout, _ := p.hone(cmdutil.ExitOK, "status")
	requireOutput(t, stdout, "c-nightly@2025-03-01 was promoted", "Alert", "could not train the model")

	second := p.play(2, "ruined", api.NightRefused, "first")
	requireOutput(t, second.Night.Reason+second.Loop.Decision, "on the fixed set", "has 0.0% instead of 100.0%", "2025-03-02 was refused")
	if m := second.Night.Model; m.Samples != 20 || m.Labels != 14 || second.Night.Generated != 10 {
		t.Errorf("the second model had %+v, after %d labels and %d new samples", m, first.Photographs.AskedLabels, second.Night.Generated)
	}
	if text := fmt.Sprint(second.Loop.Steps); strings.Contains(text, "failed") {
		t.Errorf("the alert lasts: %s", text)
	}
	requireOutput(t, second.Loop.Quality, "on the night of 2025-03-02 they had 14 of the 20 answers")

	// A night writes only its own samples, and a finished night does nothing again.
	p.play(3, "third", api.NightPromoted, "third")
	p.requireFile("hone-results/c-nightly/2025-03-03/written", "10")
	if !p.play(2, "again", api.NightRefused, "third").IsRepeated {
		t.Error("the night was not recognised")
	}

	p.hone(cmdutil.ExitOK, "model", "rollback", "--reason", "too slow")
	p.requireFile("hone-results/production/model", "first")
	p.requireFile("uploaded", "first")
	requireOutput(t, fmt.Sprint(p.play(4, "fourth", api.NightWaiting, "first").Loop.Steps), "rolled back", "hone model release")

	p.hone(cmdutil.ExitOK, "dataset", "export", first.Photographs.Dataset, "--format", "files", "--to", "hone-export")
	p.requireOnlyModelsAreOpen()
}

// requireOnlyModelsAreOpen checks which of Hone's files the other users of the machine can reach (C39).
func (p *nightProject) requireOnlyModelsAreOpen() {
	p.t.Helper()
	isHones := regexp.MustCompile(`^(\.hone|hone-)`)
	mayBeOpen := regexp.MustCompile(`^hone-results/(\.gitignore|\.to-label\.json|production|c-nightly/promoted/.*|.*\.hone-created)$`) // the index has only digests
	hasOpenModel := false
	noError(p.t, fs.WalkDir(os.DirFS(p.dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || !isHones.MatchString(name) {
			return err
		}
		info, err := entry.Info()
		switch {
		case err != nil:
			return err
		case entry.IsDir() && info.Mode()&0o007 == 0:
			return fs.SkipDir
		case !entry.IsDir() && !mayBeOpen.MatchString(name):
			p.t.Errorf("every user can reach %s", name)
		}
		hasOpenModel = hasOpenModel || strings.HasSuffix(name, "/model")
		return nil
	}))

	test, err := os.Stat(filepath.Join(p.dir, "test")) // it shows what the umask permits
	noError(p.t, err)
	sorting, err := os.Stat(filepath.Join(p.dir, "hone-results/to-label"))
	noError(p.t, err)
	if test.Mode().Perm() == 0o755 && (!hasOpenModel || sorting.Mode().Perm() != 0o770) {
		p.t.Errorf("a service can read the model: %v; to-label has the mode %v", hasOpenModel, sorting.Mode())
	}
}

func TestAnEditedProjectContinuesItsLoopOnASharedServer(t *testing.T) {
	long.Large(t)
	t.Parallel()
	p := newNightProject(t, "keep: 2, approve: true")
	address, _ := serveForReuse(t)
	p.server = "http://" + strings.TrimPrefix(address, "http://")

	waiting := p.play(1, "first", api.NightWaiting, "")
	requireOutput(t, fmt.Sprint(waiting.Loop.Steps), "hone model promote 2025-03-01")
	stdout, _ := p.hone(cmdutil.ExitOK, "model", "promote", dayOfNight(1), "--reason", "looks right")
	requireOutput(t, stdout, "(looks right)", "Nothing.")
	p.requireFile("hone-results/production/model", "first")

	writeProjectFile(t, p.dir, "generator.py", nightGenerator+"# edited\n")
	edited := p.play(2, "second", api.NightWaiting, "first").Night
	if edited.Edit != "generator.py" || edited.Round != "c-nightly-2@2" || edited.Model.Samples != 20 {
		t.Errorf("after the edit: %+v, %+v", edited, edited.Model)
	}
	if c, err := api.New(p.server).Campaign(t.Context(), "c-nightly-2"); err != nil || c.From != "c-nightly-1@2" {
		t.Errorf("the campaign after the edit continues the tilt of %q: %v", c.From, err)
	}

	noError(t, os.RemoveAll(filepath.Join(p.dir, "test")))
	p.photograph("test", 40, true)
	replaced := p.play(3, "ruined", api.NightRefused, "first").Night
	if !strings.Contains(replaced.Reason, "held-out@2: 0.0% instead of 100.0%") || len(replaced.Model.TrainedOn) != 1 {
		t.Errorf("with another test set, and after the first campaign's window: %+v, %+v", replaced, replaced.Model)
	}
	p.hone(cmdutil.ExitConflict, "night", "--date", "2025-02-01")

	for page, texts := range map[string][]string{
		"/":                {"c-nightly@2025-03-01 was promoted", "on the 40 examples"},
		"/loops/c-nightly": {"looks right", "Edited: generator.py.", `class="line" d="M`},
	} {
		response, err := http.Get(p.server + page)
		noError(t, err)
		body, _ := io.ReadAll(response.Body)
		noError(t, response.Body.Close())
		requireOutput(t, string(body), texts...)
	}
}

// The experiment's fitted space would have narrower ranges, which later photographs may leave.
func TestALoopBeginsWithTheExperimentsDistributionInTheWholeSpace(t *testing.T) {
	long.Large(t)
	t.Parallel()
	p := newNightProject(t, "keep: 2")
	address, _ := serveForReuse(t)
	p.server = "http://" + strings.TrimPrefix(address, "http://")
	writeProjectFile(t, p.dir, "plan", "sound")
	p.hone(cmdutil.ExitOK, "run")

	p.play(1, "sound", api.NightPromoted, "sound")

	client := api.New(p.server)
	c, err := client.Campaign(t.Context(), "c-nightly-1")
	noError(t, err)
	space, err := client.ShowSpace(t.Context(), "c-nightly", 0)
	noError(t, err)
	if !strings.HasPrefix(c.From, "c.") || strings.Contains(space.Document, "fitted") {
		t.Errorf("the loop repeats %q, in the space\n%s", c.From, space.Document)
	}
}

func TestANightAsksForAllItsLabelsAndForNoImageTwice(t *testing.T) {
	long.Large(t)
	t.Parallel()
	p := newNightProject(t, "photographs: camera, ask: 3")
	p.photograph("camera/"+dayOfNight(1), 14, false)

	for i, want := range []int{12, 1, 0} { // the camera repeats its images, and adds one on the second day
		number := i + 1
		night := p.play(number, "sound", api.NightPromoted, "sound").Night
		p.sortPhotographs()
		camera := filepath.Join(p.dir, "camera")
		noError(t, os.CopyFS(filepath.Join(camera, dayOfNight(number+1)), os.DirFS(filepath.Join(camera, dayOfNight(1)))))
		p.photograph("camera/"+dayOfNight(2)+"/new", 1-min(i, 1), false)
		if night.Photographs.AskedLabels != want {
			t.Errorf("night %d has asked for %d labels", number, night.Photographs.AskedLabels)
		}
	}

	if labels := p.play(4, "sound", api.NightPromoted, "sound").Night.Model.Labels; labels != 13 {
		t.Errorf("three nights have brought %d labels to train on", labels)
	}
}

func TestPredictMayWriteOnlyTheScoresOfTheClasses(t *testing.T) {
	long.Large(t)
	t.Parallel()
	p := newNightProject(t, "photographs: camera")
	writeProjectFile(t, p.dir, "train.py", nightTrainer+`if not is_training:
    rows = [f"{f},{0.9 - f.stat().st_size % 2 * 0.8},0.5\n" for f in data.glob("*")]
    (results / "outcomes.csv").write_text("file,a,b\n" + "".join(rows))
`)
	p.photograph("camera/"+dayOfNight(1), 30, false)
	p.play(1, "sound", api.NightPromoted, "sound")
	p.sortPhotographs()

	figures := p.play(2, "sound", api.NightPromoted, "sound").Night.Figures

	if !slices.ContainsFunc(figures, func(f api.ModelFigure) bool { return f.Random && f.Examples == 20 && f.Value > 0.999 }) {
		t.Errorf("no figure has all answers right: %+v", figures)
	}
}

func TestAnErasedPhotographDoesNotReturnFromTheCameraC35(t *testing.T) {
	long.Large(t)
	t.Parallel()
	p := newNightProject(t, "photographs: camera")
	address, _ := serveForReuse(t)
	p.server = "http://" + strings.TrimPrefix(address, "http://")
	camera := filepath.Join(p.dir, "camera")
	p.photograph("camera/"+dayOfNight(1), 30, false)
	p.play(1, "sound", api.NightPromoted, "sound")
	p.hone(cmdutil.ExitOK, "sample", "erase", "--space", "c-nightly", "--where", "example = '2025-03-01/7.png'", "--reason", "asked", "--yes")
	noError(t, os.CopyFS(filepath.Join(camera, dayOfNight(2)), os.DirFS(filepath.Join(camera, dayOfNight(1)))))

	stdout, _ := p.hone(cmdutil.ExitOK, "night", "--date", dayOfNight(2))

	requireOutput(t, stdout, "0 new photographs", "29 photographs that a night has seen", "the server has erased", "2025-03-02/7.png")
}

func TestNoAnswerStopsTheLoop(t *testing.T) {
	long.Large(t)
	t.Parallel()
	p := newNightProject(t, "photographs: camera, ask: 3")
	p.photograph("camera/"+dayOfNight(1), 30, false)
	p.play(1, "first", api.NightPromoted, "first")
	if report, _ := p.hone(0, "night", "--date", dayOfNight(1)); !strings.Contains(report, "or use a label tool") {
		t.Errorf("the report does not say how to answer:\n%s", report)
	}
	files, _ := filepath.Glob(filepath.Join(p.dir, "hone-results/to-label/*.png"))
	for i, file := range files {
		folders := []string{"none of these"}
		if i == 0 {
			folders = []string{"a", "b"}
		}
		for _, folder := range folders {
			noError(t, os.Link(file, filepath.Join(filepath.Dir(file), folder, filepath.Base(file))))
		}
	}

	stdout, _ := p.hone(cmdutil.ExitOK, "night", "--date", dayOfNight(2))

	requireOutput(t, stdout, "is promoted", "0 real labels", "it is in the folders a, b", "The label queue has 1 photograph.")
}

func TestCheckingANightKeepsNothing(t *testing.T) {
	long.Large(t)
	t.Parallel()
	p := newNightProject(t, "photographs: camera, on_promotion: 'cp {model} uploaded'")
	p.photograph("camera", 30, false)
	writeProjectFile(t, p.dir, "plan", "sound")

	stdout, _ := p.hone(cmdutil.ExitOK, "night", "--check")

	requireOutput(t, stdout, "30 new photographs", "100.0% accuracy")
	for _, name := range []string{"hone-results", "uploaded", ".hone/server", ".hone/night", ".hone/check"} {
		if exists(filepath.Join(p.dir, name)) {
			t.Errorf("the check has left %s", name)
		}
	}
}

func TestALoopIsAsPrivateAsItsSpaceC39(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	g := newGuarded(t)
	ann := g.token("ann", api.RoleTuner, "vision")
	bob := g.token("bob", api.RoleTuner, "speech")
	g.wants(200, ann, "POST /v1/spaces", `{"name":"welds","owner":"vision","visibility":"private","factors":[{"name":"a","levels":["x","y"]}]}`)
	const hold = `{"revision":0,"action":"hold","reason":"audit","author":"bob"}`

	g.wants(200, ann, "POST /v1/loops/welds", hold)

	g.wants(200, ann, "GET /v1/loops/welds", "", `"author":"ann"`)
	g.wants(404, bob, "GET /v1/loops/welds", "")
	for _, request := range []string{"GET /v1/loops", "GET /"} {
		if strings.Contains(g.wants(200, bob, request, ""), "welds") {
			t.Errorf("%s shows another owner's loop", request)
		}
	}
}

func (p *nightProject) editSettings(pattern, replacement string) {
	p.t.Helper()
	settings, err := os.ReadFile(filepath.Join(p.dir, "hone.yaml"))
	noError(p.t, err)
	writeProjectFile(p.t, p.dir, "hone.yaml", regexp.MustCompile(pattern).ReplaceAllString(string(settings), replacement))
}

func TestAModelWaitsUntilHoneCanTestItsFileC51(t *testing.T) {
	long.Large(t)
	t.Parallel()
	p := newNightProject(t, "keep: 2")
	p.editSettings(`(predict: '.*?',) `, "\n # $1\n ")

	untested := p.play(1, "ruined", api.NightWaiting, "")
	requireOutput(t, untested.Night.Reason, "add the key predict")
	stdout, _ := p.hone(cmdutil.ExitOK, "model", "promote", dayOfNight(1), "--reason", "looks right")
	requireOutput(t, stdout, "100.0% accuracy", "as the trainer reports")

	// The model in production is measured too, so its false figure does not keep a sound model out.
	p.editSettings(`# predict`, "predict")
	comparisons := p.play(2, "sound", api.NightPromoted, "sound").Night.Comparisons
	if len(comparisons) != 1 || comparisons[0].Old != 0 || comparisons[0].New != 1 || comparisons[0].Examples != 60 {
		t.Errorf("the comparisons are %+v", comparisons)
	}
}

func TestARepairedPredictMeasuresProductionAgain(t *testing.T) {
	long.Large(t)
	t.Parallel()
	p := newNightProject(t, "keep: 2")
	writeProjectFile(t, p.dir, "train.py", strings.Replace(nightTrainer, `"".join(rows)`, `"".join(rows[:45])`, 1))
	writeProjectFile(t, p.dir, "plan", "first")
	stdout, _ := p.hone(cmdutil.ExitOK, "night", "--date", dayOfNight(1))
	requireOutput(t, stdout, "75.0% accuracy", "is promoted")

	writeProjectFile(t, p.dir, "train.py", nightTrainer)
	refused := p.play(2, "ruined", api.NightRefused, "first")

	requireOutput(t, refused.Night.Reason+refused.Loop.Quality, "0.0% instead of 100.0%", "100.0% accuracy")
}

func TestAModelThatNeedsAnotherFileIsNotPromotedC51(t *testing.T) {
	long.Large(t)
	t.Parallel()
	p := newNightProject(t, "keep: 2")
	writeProjectFile(t, p.dir, "plan", "sound")
	writeProjectFile(t, p.dir, "train.py", nightTrainer+`if not is_training:
    Path(sys.argv[4]).with_name("written").read_text()
`)

	for range 2 {
		_, stderr := p.hone(cmdutil.ExitFailure, "night", "--date", dayOfNight(1))

		requireOutput(t, stderr, "got only model", "To train again")
	}
	if exists(filepath.Join(p.dir, "hone-results/production")) || exists(filepath.Join(p.dir, "hone-kept")) {
		t.Error("the model is in production, or the repeated night has taken its own files for the user's")
	}
}

func TestATrainerThatChoosesItsCheckpointNeverSeesTheFixedSet(t *testing.T) {
	long.Large(t)
	t.Parallel()
	p := newNightProject(t, "keep: 2")
	writeProjectFile(t, p.dir, "train.py", nightTrainer+`load_best_model_at_end = True
if is_training:
    seen = [{f.read_bytes() for f in folder.glob("*/*")} for folder in (data / "val", data / "train", Path("test"))]
    (results / "seen").write_text(f"{len(seen[0])} {len(seen[0] & seen[1])} {len(seen[0] & seen[2])}")
`)

	for number := 1; number <= 2; number++ {
		figures := p.play(number, "sound", api.NightPromoted, "sound").Night.Figures

		p.requireFile("hone-results/c-nightly/"+dayOfNight(number)+"/seen", "2 0 0")
		if len(figures) != 1 || figures[0].Examples != 60 || figures[0].Value != 1 {
			t.Errorf("the figures are %+v", figures)
		}
	}
}

func TestANightDoesNotPromoteAModelThatWasTrainedOnTheFixedSet(t *testing.T) {
	long.Large(t)
	t.Parallel()
	p := newNightProject(t, "approve: false")
	const copying = `    if draft.rng.random() < 0.5:
        return {"image.png": draft.rng.choice(sorted(__import__("pathlib").Path("test").glob("*/*.png"))).read_bytes()}
    pixels =`
	writeProjectFile(t, p.dir, "generator.py", strings.Replace(nightGenerator, "    pixels =", copying, 1))
	writeProjectFile(t, p.dir, "plan", "sound")

	stdout, _ := p.hone(cmdutil.ExitOK, "night", "--date", dayOfNight(1), "--output", "json")

	var result night.Result
	noError(t, json.Unmarshal([]byte(stdout), &result))
	night := result.Night
	if night.State != api.NightWaiting || len(night.Figures) > 0 || !strings.Contains(night.Reason, "examples of the fixed set") {
		t.Errorf("got %s", stdout)
	}
}

func TestEachModelsClassNumbersAreReadWithItsOwnClasses(t *testing.T) {
	long.Large(t)
	t.Parallel()
	p := newNightProject(t, "photographs: camera")
	writeProjectFile(t, p.dir, "train.py", nightTrainer+`if is_training:
    (results / "model").write_text(" ".join(sorted(folder.name for folder in data.glob("train/*"))))
else:
    rows = [f"{f},{plan.split().index('ab'[f.stat().st_size % 2])},{f.stat().st_size}\n" for f in data.glob("*")]
    (results / "outcomes.csv").write_text("file,prediction,margin\n" + "".join(rows))
`)
	p.photograph("camera/"+dayOfNight(1), 30, false)
	p.play(1, "sound", api.NightPromoted, "a b")
	p.sortPhotographs()

	// The new class sorts first, so the other two get other numbers.
	writeProjectFile(t, p.dir, "space.yaml", "{name: s, factors: [{name: kind, levels: [a, b, Axle]}]}")
	p.photograph("camera/"+dayOfNight(2), 30, false)
	p.hone(cmdutil.ExitOK, "night", "--date", dayOfNight(2))
	p.sortPhotographs()
	stdout, _ := p.hone(cmdutil.ExitOK, "night", "--date", dayOfNight(3))

	p.requireFile("hone-results/production/model", "Axle a b")
	requireOutput(t, stdout, "from 22 weighted answers")
	if !regexp.MustCompile(`production had 100\.0% accuracy`).MatchString(stdout) {
		t.Errorf("the first model has every photograph of the second day right, but the night says:\n%s", stdout)
	}
}

func TestAFolderThatCannotGetItsModelRaisesAnAlertC51(t *testing.T) {
	long.Large(t)
	t.Parallel()
	p := newNightProject(t, "keep: 2")
	p.play(1, "first", api.NightPromoted, "first")
	results := filepath.Join(p.dir, "hone-results")
	noError(t, os.Rename(filepath.Join(results, "c-nightly"), filepath.Join(results, "moved")))

	stdout, stderr := p.hone(cmdutil.ExitFailure, "night", "--date", dayOfNight(1))
	requireOutput(t, stdout+stderr, "is not deployed: the folder hone-results/production", "no longer has the model")

	noError(t, os.Rename(filepath.Join(results, "moved/promoted"), filepath.Join(results, "c-nightly/promoted")))
	if steps := p.play(1, "first", api.NightPromoted, "first").Loop.Steps; len(steps) > 0 {
		t.Errorf("after the repair, the steps are %+v", steps)
	}
}

// The record would otherwise name labels that the model has never seen.
func TestARepeatedNightTrainsAgainOnNewLabels(t *testing.T) {
	long.Large(t)
	t.Parallel()
	p := newNightProject(t, "photographs: camera, ask: 3")
	writeProjectFile(t, p.dir, "train.py", nightTrainer+`if is_training:
    (results / "model").write_text(str(len({f.read_bytes() for f in data.glob("train/*/*")})))
elif Path("uploaded").exists():
    sys.exit("predict is broken")
`)
	p.photograph("camera/"+dayOfNight(1), 30, false)
	p.play(1, "sound", api.NightPromoted, "10")
	writeProjectFile(t, p.dir, "uploaded", "")
	p.hone(cmdutil.ExitFailure, "night", "--date", dayOfNight(2))

	p.sortPhotographs()
	noError(t, os.Remove(filepath.Join(p.dir, "uploaded")))
	model := p.play(2, "sound", api.NightPromoted, "32").Night.Model

	if model.Samples != 20 || model.Labels != 12 {
		t.Errorf("the model is recorded as %+v", model)
	}
}

func TestARenamedClassStaysOneClassThroughTwoRenamings(t *testing.T) {
	long.Large(t)
	t.Parallel()
	p := newNightProject(t, "photographs: camera, ask: 6")
	// The model keeps the names of the classes that it was trained on, and lists the folders of {data}.
	writeProjectFile(t, p.dir, "train.py", strings.NewReplacer(
		"    (results / \"model\").write_text(plan)", "    (results / \"model\").write_text(plan := ' '.join(sorted(f.name for f in data.glob('train/*'))))",
		"'ab'[", "plan.split()[",
	).Replace(nightTrainer))
	rename := func(level string) {
		writeProjectFile(t, p.dir, "space.yaml", "{name: s, factors: [{name: kind, levels: [a, "+level+"]}]}")
	}
	rename("b")
	p.photograph("camera/"+dayOfNight(1), 40, false)
	p.play(1, "sound", api.NightPromoted, "a b")
	p.sortPhotographs()

	rename("{name: c, was: b}") // the test images stay in b
	p.photograph("camera/"+dayOfNight(2), 40, false)
	p.play(2, "sound", api.NightPromoted, "a c")
	noError(t, os.Mkdir(filepath.Join(p.dir, "hone-results/to-label/b"), 0o755)) // the night has removed it
	p.sortPhotographs()

	rename("{name: d, was: c}")
	noError(t, os.Rename(filepath.Join(p.dir, "test/b"), filepath.Join(p.dir, "test/d")))
	result := p.play(3, "sound", api.NightPromoted, "a d")

	if labels := result.Loop.Labels; labels.Open > 0 || result.Night.Model.Labels != labels.Answered {
		t.Errorf("the model has trained on %d labels, of %+v", result.Night.Model.Labels, labels)
	}
	if figure := result.Loop.Figure; !figure.Random || figure.Value < 0.999 {
		t.Errorf("production makes no mistake, but has %+v", figure)
	}
}
