package integration

import (
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/internal/ports"
	"hone/tests/await"
	"hone/tests/long"
)

// lightRenderer draws noisy grey images for the rows of a table, and logs each. With the argument photos, it draws dark
// ones into that folder instead.
const lightRenderer = `import csv, os, random, struct, sys, zlib
def chunk(name, data):
    return struct.pack(">I", len(data)) + name + data + struct.pack(">I", zlib.crc32(name + data))
def draw(path, light):
    pixels = b"".join(b"\0" + bytes(int(light) + random.randrange(30) for _ in range(16)) for _ in range(16))
    header = struct.pack(">IIBBBBB", 16, 16, 8, 0, 0, 0, 0)
    with open(path, "wb") as f:
        f.write(b"\x89PNG\r\n\x1a\n" + chunk(b"IHDR", header) + chunk(b"IDAT", zlib.compress(pixels)) + chunk(b"IEND", b""))
if sys.argv[1] == "photos":
    os.makedirs("photos", exist_ok=True)
    for n in range(80):
        draw(f"photos/{n}.png", 30 + n // 2)
else:
    for row in csv.DictReader(open(sys.argv[1])):
        draw(row["dir"] + "/image.png", float(row["light"]))
        print(file=open("generated.log", "a"))
`

// darkTrainer is right on as many of 100 examples as per cent of its samples are dark. It logs its campaign and slot.
// It waits while a file CAMPAIGN.hold exists, on which it has a lock, and fails once if CAMPAIGN.fail does.
const darkTrainer = `import contextlib, fcntl, glob, os, sys, time, zlib
data, out, slot = sys.argv[1:]
campaign = os.environ["HONE_CAMPAIGN"]
with contextlib.suppress(FileNotFoundError):
    fcntl.flock(os.open(campaign + ".hold", os.O_RDONLY), fcntl.LOCK_SH)
print("started", campaign, "in slot", slot)
while os.path.exists(campaign + ".hold"):
    time.sleep(0.02)
if os.path.exists(campaign + ".fail"):
    os.remove(campaign + ".fail")
    sys.exit("out of memory")
files = [open(name, "rb").read() for name in glob.glob(data + "/**/r*.png", recursive=True)]
dark = sum(zlib.decompressobj().decompress(f[f.index(b"IDAT") + 4:])[1] < 100 for f in files) / len(files)
open(out + "/outcomes.csv", "w").write("example,correct\n" + "".join(f"{n}.png,{n < 100 * dark}\n" for n in range(100)))
print(campaign, file=open("trained.log", "a"))
`

const likeSettings = `generator: python3 -S render.py {scenarios}
train: python3 -S fit.py {data} {results} {slot}
format: imagefolder
like: photos
inputs: []
ignore: ["*.hold", "*.fail"]
`

const likeCampaign = "{name: c, space: s, generator: g, samples: 200, quota_by: label}"

// likeProject writes a project with photographs. Its generator is not deterministic, like one that calls an API.
func likeProject(t *testing.T, changes map[string]string) string {
	t.Helper()
	files := map[string]string{
		"space.yaml":    "{name: s, factors: [{name: label, levels: [a, b]}, {name: light, range: [0, 220]}]}",
		"campaign.yaml": likeCampaign,
		"hone.yaml":     likeSettings,
		"render.py":     lightRenderer,
		"fit.py":        darkTrainer,
		"generator.py":  "",
		"train.py":      "",
	}
	maps.Copy(files, changes)
	dir := smallProject(t, files)
	inProject(t, dir, "python3 render.py photos")
	return dir
}

func inProject(t *testing.T, dir, line string) {
	t.Helper()
	command := exec.CommandContext(patient(t), "/bin/sh", "-ec", line)
	command.Dir = dir
	if out, err := command.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", line, err, out)
	}
}

// takeLog returns the lines of a project's log, and empties it.
func takeLog(t *testing.T, dir, name string) []string {
	t.Helper()
	text, _ := os.ReadFile(filepath.Join(dir, name)) // a log that does not exist has no lines
	writeProjectFile(t, dir, name, "")
	lines := strings.Split(string(text), "\n")
	return lines[:len(lines)-1]
}

func TestRunLikeTrainsOnceAndReusesSamples(t *testing.T) {
	long.Large(t)
	t.Parallel()
	dir := likeProject(t, nil)
	withCampaign := func(keys string) func() {
		return func() {
			writeProjectFile(t, dir, "campaign.yaml", strings.Replace(likeCampaign, "samples: 200", keys, 1))
		}
	}
	shell := func(line string) func() { return func() { inProject(t, dir, line) } }

	for _, step := range []struct {
		name                 string
		edit                 func()
		flags                []string
		generated, trainings int
	}{
		{"the first run", func() {}, nil, 400, 2},
		{"more slots are no edit", shell("echo 'slots: 2' >> hone.yaml"), nil, 0, 0},
		{"an edit of the training script", shell("echo 'pass' >> fit.py"), nil, 0, 2},
		{"another gate", withCampaign("samples: 200, gates: [blank]"), nil, 0, 2},
		{"a larger count", withCampaign("samples: 260, gates: [blank]"), nil, 120, 2},
		{"an edit after the larger count", shell("echo 'pass' >> fit.py"), nil, 0, 2},
		{"an edit of the generator", shell("mkdir textures; echo 1 > textures/1.png; echo 'textures = 1' >> render.py"),
			nil, 520, 2},
		{"another texture, and nothing else", shell("echo 2 > textures/1.png"), nil, 520, 2},
		{"--fresh", func() {}, []string{"--fresh"}, 520, 2},
	} {
		step.edit()
		result, stderr := verdictOf(t, dir, step.flags...)
		generated := len(takeLog(t, dir, "generated.log")) - result.Cost.Checked
		trainings := len(takeLog(t, dir, "trained.log"))

		if generated != step.generated || trainings != step.trainings || result.Gain < .1 || len(result.Warnings) > 0 {
			t.Fatalf("%s: %d samples and %d trainings: %+v\n%s", step.name, generated, trainings, result, stderr)
		}
		if int(result.Cost.Generated) != generated || result.Cost.Trainings != trainings {
			t.Errorf("%s: the reported cost is %+v", step.name, result.Cost)
		}
	}

	// Other photographs change the tilt, but not the control.
	inProject(t, dir, "python3 render.py photos; rm photos/0.png")
	result, stderr := verdictOf(t, dir)
	page, _ := os.ReadFile(filepath.Join(dir, "report.html"))
	if regexp.MustCompile(`Real images|\d\.png`).Match(page) || !strings.Contains(string(page), "Samples of the control") {
		t.Error("the report shows or names real images, or lacks the samples")
	}
	if result.Cost.Generated == 0 || !strings.Contains(stderr, "This run needs 520 samples and 2 trainings") {
		t.Errorf("other photographs: %+v\n%s", result, stderr)
	}
}

func TestRunStartsAgainIfTheGeneratorMakesOtherBytes(t *testing.T) {
	long.Large(t)
	t.Parallel()
	dir := smallProject(t, map[string]string{
		"campaign.yaml": "{name: c, space: s, generator: g, samples: 8, quota_by: kind}",
		"hone.yaml":     "generator: (cat ../{kind}; echo {seed}) > {dir}/text.txt",
		"train.py":      "",
		"../a":          "first",
		"../b":          "first",
	})
	verdictOf(t, dir)

	writeProjectFile(t, dir, "../b", "second")
	result, stderr := verdictOf(t, dir)

	if result.Campaign != "c-2" || result.Cost.Generated != 8 || !strings.Contains(stderr, "other bytes") {
		t.Errorf("%+v\n%s", result, stderr)
	}
}

// Only Hone's arm has the camera, and an edit of the training script neither renders nor fits again.
func TestRunWithACamera(t *testing.T) {
	long.Large(t)
	t.Parallel()
	dir := likeProject(t, map[string]string{"hone.yaml": likeSettings + "camera: {noise: 0.01..0.02, rotation: off}"})
	if result, stderr := verdictOf(t, dir); result.Cost.Generated != 450 || len(result.Warnings) > 0 {
		t.Fatalf("%+v\n%s", result, stderr)
	}

	inProject(t, dir, "echo pass >> fit.py")
	server, stop := keepProject(t, dir, "--seeds", "2")
	defer stop()
	if generated := len(takeLog(t, dir, "generated.log")); generated < 450+400 || generated > 450+400+20 {
		t.Errorf("both runs generated %d samples, want those of the fit, of two seeds and of a check", generated)
	}

	query := "SELECT campaign, count(camera_noise) FROM s.samples WHERE campaign LIKE 'c-2%' GROUP BY 1 ORDER BY 1"
	_, stdout, stderr := hone(t, "", "--server", server, "sql", "--output", "csv", query)
	if !strings.Contains(stdout, "c-2-seed2.control,0\nc-2-seed2.hone,200\nc-2.control,0\nc-2.hone,200") {
		t.Errorf("the samples with the camera's noise:\n%s%s", stdout, stderr)
	}
	if _, latest, _ := hone(t, "", "--server", server, "space", "show", "s"); strings.Contains(latest, "camera") {
		t.Errorf("the space's latest version has the camera:\n%s", latest)
	}
}

// keepProject runs a project with --keep, and returns its server's address once the verdict is printed.
func keepProject(t *testing.T, dir string, args ...string) (server string, stop func()) {
	t.Helper()
	server = ports.Reserve(t)
	p := launchUntil(t, runCommand(t, dir, append(args, "--keep", "--listen", server)...), "The web UI stays")
	return server, func() {
		_ = p.cmd.Process.Signal(syscall.SIGINT) // it fails only if the run has ended
		p.wait(patient(t), t)
	}
}

// launchUntil starts a command, and returns when it has printed all the texts.
func launchUntil(t *testing.T, command *exec.Cmd, texts ...string) *process {
	t.Helper()
	seen := make(chan struct{}, 100)
	p := launch(t, t.TempDir(), "run", command, func(line string) {
		for _, text := range texts {
			if strings.Contains(line, text) {
				seen <- struct{}{}
			}
		}
	})

	for range texts {
		select {
		case <-seen:
		case <-p.done:
			t.Fatalf("exit code %d before %q:\n%s", p.code, texts, endOfLog(p.log))
		case <-time.After(await.Timeout):
			p.quit()
			t.Fatalf("waited %v for %q:\n%s", await.Timeout, texts, endOfLog(p.log))
		}
	}
	return p
}

func TestRunResumesParallelJobs(t *testing.T) {
	long.Large(t)
	t.Parallel()
	dir := likeProject(t, map[string]string{"c.hone.hold": "yes", "c-seed2.hone.hold": "yes"})
	flags := []string{"--seeds", "3", "--jobs", "2"}

	// Both controls finish in the slot that the first job to be held leaves free.
	p := launchUntil(t, runCommand(t, dir, flags...), "c.hone | started c.hone in slot", "started c-seed2.hone in slot")
	if err := p.cmd.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	p.wait(patient(t), t)

	// The trainers outlive the run until their watchdogs kill them, and would finish if they were released sooner.
	awaitUnlocked(t, filepath.Join(dir, "c.hone.hold"))
	awaitUnlocked(t, filepath.Join(dir, "c-seed2.hone.hold"))
	inProject(t, dir, "rm *.hold")
	server, stop := keepProject(t, dir, flags...)
	defer stop()
	if trained := takeLog(t, dir, "trained.log"); len(trained) != 6 {
		t.Errorf("the two runs finished the trainings %q, want each once", trained)
	}

	// The server knows the plan, and so gives the same verdict.
	curves, err := api.New(server).Accuracy(patient(t), "c.hone", api.AccuracyOptions{})
	report, _ := os.ReadFile(filepath.Join(dir, "report.html"))
	_, interval, _ := strings.Cut(curves.Verdict, "interval")
	interval, _, _ = strings.Cut(strings.ReplaceAll(interval, "+", "&#43;"), ")")
	if err != nil || !strings.Contains(curves.Verdict, "after 3 seeds") || !strings.Contains(string(report), interval) {
		t.Errorf("the report lacks the interval of %q (%v)", curves.Verdict, err)
	}
	_, plans, _ := hone(t, "", "--server", server, "sql", "--output", "csv", "SELECT sum(planned_seeds) FROM models")
	if !strings.HasSuffix(plans, "\n18\n") {
		t.Errorf("the six models' planned seeds add up to %s", plans)
	}
}

// awaitUnlocked waits until no process has a lock on a file.
func awaitUnlocked(t *testing.T, path string) {
	t.Helper()
	file, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()

	if err := await.Poll(func() error { return syscall.Flock(int(file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) }); err != nil {
		t.Fatal(err)
	}
}

func TestRunLetsJobsFinishAfterAFailure(t *testing.T) {
	long.Large(t)
	t.Parallel()
	dir := likeProject(t, map[string]string{"c.control.hold": "yes", "c.hone.fail": "yes"})
	flags := []string{"--seeds", "2", "--jobs", "2"}

	p := launchUntil(t, runCommand(t, dir, flags...), "Those that are running will finish")
	inProject(t, dir, "rm *.hold")
	if code := p.wait(patient(t), t); code == cmdutil.ExitOK {
		t.Fatal("the run succeeded")
	}
	if trained := takeLog(t, dir, "trained.log"); len(trained) != 1 || trained[0] != "c.control" {
		t.Fatalf("the failed run finished %q, want only the job that was running", trained)
	}

	if result, stderr := verdictOf(t, dir, flags...); result.Cost.Trainings != 3 || result.Seeds != 2 {
		t.Errorf("%+v\n%s", result, stderr)
	}
}

// A job that the user has started outlives the run, and the next run takes its results.
func TestRunWaitsForAnExternalJobOfAnEarlierRun(t *testing.T) {
	long.Large(t)
	t.Parallel()
	dir := likeProject(t, nil)
	flags := []string{"--external-training", "--jobs", "2"}

	p := launchUntil(t, runCommand(t, dir, flags...), "training of c.control.", "training of c.hone.")
	if err := p.cmd.Process.Signal(syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	p.wait(patient(t), t)
	inProject(t, dir, "sh hone-results/c.control/round-*/hone-train.sh")

	p = launchUntil(t, runCommand(t, dir, flags...), "training of c.hone.")
	inProject(t, dir, "sh hone-results/c.hone/round-*/hone-train.sh")
	code := p.wait(patient(t), t)
	if code != cmdutil.ExitOK || !strings.Contains(p.stdout.String(), "Verdict after 1 seed") {
		t.Errorf("exit code %d\n%s", code, p.stdout.String())
	}
}

func TestRunKeepsATrainingWhoseResultsItCannotPost(t *testing.T) {
	long.Large(t)
	t.Parallel()
	dir := likeProject(t, map[string]string{"hone.yaml": likeSettings + "outcomes: {test: misspelt.csv}"})
	if code, _, stderr := runProject(t, dir); code == cmdutil.ExitOK {
		t.Fatal(stderr)
	}

	writeProjectFile(t, dir, "hone.yaml", likeSettings)
	verdictOf(t, dir, "--resume")
	if trained := takeLog(t, dir, "trained.log"); len(trained) != 2 {
		t.Errorf("the two runs trained %q, want each arm once", trained)
	}
}

func TestRunTrainsTheControlOnce(t *testing.T) {
	long.Large(t)
	t.Parallel()
	dir := smallProject(t, map[string]string{"hone.yaml": "train_once: control"})
	result, stderr := verdictOf(t, dir, "--seeds", "3")

	isControlSpared := !strings.Contains(stderr, "control@1") && strings.Count(stderr, "control@2") == 3
	if !isControlSpared || result.Cost.Trainings != 9 || !strings.Contains(stderr, "240 samples and 9 trainings") {
		t.Errorf("%+v\n%s", result, stderr)
	}

	server, stop := keepProject(t, dir)
	defer stop()
	_, page, _ := hone(t, "", "--server", server, "report", "c.hone", "--to", "-")
	if !strings.Contains(page, "after 3 seeds: better") {
		t.Error("the server's report lacks the verdict of all seeds")
	}
}

func TestRunSaysEarlyThatNothingSteers(t *testing.T) {
	long.Large(t)
	t.Parallel()
	unsteered := strings.Replace(likeSettings, "like: photos\n", "", 1)
	for name, c := range map[string]struct {
		campaign        string
		trainingsBefore int
	}{
		"one round": {"{name: c, space: s, generator: g, samples: 8}", 0},
		"no scores": {"{name: c, space: s, generator: g, samples: 8, rounds: 2}", 1},
	} {
		dir := likeProject(t, map[string]string{"hone.yaml": unsteered, "campaign.yaml": c.campaign})
		_, stderr := verdictOf(t, dir)
		before, _, warned := strings.Cut(stderr, `add "like: FOLDER"`)
		if !warned || strings.Count(before, "started") != c.trainingsBefore {
			t.Errorf("%s:\n%s", name, stderr)
		}
	}
}

func TestRunRecognisesExamplesThatAreNotHeldOut(t *testing.T) {
	long.Large(t)
	t.Parallel()
	const copies = "mkdir -p test/a; for n in 1 2 3; do cp photos/$n.png test/a/other-$n.png; done"
	for name, c := range map[string]struct{ prepare, settings string }{
		"the test set is another import of them": {copies,
			`generator: python3 -S render.py {scenarios}
train: printf 'example,correct\na/other-1,true\na/other-2,false\n' > {results}/outcomes.csv
format: imagefolder
like: photos
setup: hone space put space.yaml && hone import test --space s --name mine
outcomes: {mine@1: outcomes.csv}`},
		"the script tests on the photographs": {"true", strings.Replace(likeSettings, "{slot}", "photos", 1)},
		"learn_from names a version of a set with copies of the test images": {
			copies + "; cp -r test dev; sed -i 's/}$/, learn_from: [{model_line: m, eval_set: dev@1}]}/' campaign.yaml",
			`generator: python3 -S render.py {scenarios}
train: |
  printf 'example,correct\na/other-1,true\na/other-2,false\n' > {results}/dev.csv
  (echo example,correct; ls test/a/* | sed 's/$/,true/') > {results}/test.csv
format: imagefolder
setup: hone space put space.yaml && hone import dev --space s --name dev
outcomes: {dev@1: dev.csv, test: test.csv}`,
		},
		"the generator copies test images": {
			"mkdir -p test/a; mv photos/0.png test/a; sed -i 's/}$/, " + mayRepeat + "}/' campaign.yaml",
			strings.Replace(likeSettings, "python3 -S render.py {scenarios}", "cp test/a/0.png {dir}", 1) +
				"validation: test",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := likeProject(t, map[string]string{"hone.yaml": c.settings})
			inProject(t, dir, c.prepare)

			server, stop := keepProject(t, dir)
			defer stop()
			curves, err := api.New(server).Accuracy(patient(t), "c.hone", api.AccuracyOptions{})
			if err != nil || !strings.Contains(curves.Verdict, "examples that are not held out") {
				t.Errorf("the verdict is %q (%v)", curves.Verdict, err)
			}
		})
	}
}

func TestRunForgetsErasedSamples(t *testing.T) {
	long.Large(t)
	t.Parallel()
	dir := likeProject(t, nil)
	stored := func() int {
		files, _ := filepath.Glob(filepath.Join(dir, ".hone/samples/*/*/*")) // the pattern is valid
		return len(files)
	}

	server, stop := keepProject(t, dir)
	if stored() != 400 {
		t.Fatalf("%d samples are kept for reuse", stored())
	}
	code, _, stderr := hone(t, "", "--server", server,
		"sample", "erase", "--space", "s", "--where", "label = 'a'", "--reason", "test", "--yes")
	stop()
	if code != cmdutil.ExitOK || stored() > 0 {
		t.Errorf("exit code %d, and %d samples are still kept\n%s", code, stored(), stderr)
	}
	if snapshots, _ := filepath.Glob(filepath.Join(dir, ".hone/server/lake/snapshots/*")); len(snapshots) == 0 {
		t.Error("the project's server has left no snapshot")
	}
}
