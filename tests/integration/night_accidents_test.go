package integration

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/internal/filetree"
	"hone/tests/long"
)

// warmStart continues nightTrainer for a training that gets {production}.
const warmStart = `if is_training and sys.argv[4]:
    (results / "start").write_text(Path(sys.argv[4]).read_text())
    Path(sys.argv[4]).write_text("overwritten by the trainer")
`

// The trainer stands in for the person on call, so that the commands certainly meet the night.
func TestARollbackWorksWhileANightTrainsC51(t *testing.T) {
	long.Large(t)
	t.Parallel()
	p := newNightProject(t, "keep: 2, on_promotion: 'cp {model} uploaded'")
	p.play(1, "first", api.NightPromoted, "first")
	p.play(2, "second", api.NightPromoted, "second")
	writeProjectFile(t, p.dir, "train.py", nightTrainer+`if is_training:
    import os, subprocess
    del os.environ["HONE_SERVER"]
    subprocess.run(["hone", "model", "rollback", "--reason", "incident"], check=True)
    assert Path("uploaded").read_text() == Path("hone-results/production/model").read_text() == "first"
`)

	third := p.play(3, "third", api.NightWaiting, "first")

	requireOutput(t, third.Night.Reason, "c-nightly@2025-03-01, but production is held")
	p.requireFile("uploaded", "first")
}

func TestALoopThatHasLostItsHistoryKeepsProductionC51(t *testing.T) {
	long.Large(t)
	t.Parallel()
	for name, lose := range map[string]func(*nightProject){
		"its folder": func(p *nightProject) { noError(p.t, os.RemoveAll(filepath.Join(p.dir, ".hone"))) },
		"its name": func(p *nightProject) {
			writeProjectFile(p.t, p.dir, "campaign.yaml", "{name: other, space: s, generator: g, samples: 40, quota_by: kind}")
		},
		"its server": func(p *nightProject) {
			address, _ := serveForReuse(p.t)
			p.server = "http://" + strings.TrimPrefix(address, "http://")
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := newNightProject(t, "photographs: camera, on_promotion: 'cp {model} uploaded'")
			p.editSettings("train {data} {results}", "train {data} {results} {production}")
			writeProjectFile(t, p.dir, "train.py", nightTrainer+warmStart)
			p.photograph("camera/"+dayOfNight(1), 30, false)
			p.play(1, "first", api.NightPromoted, "first")
			lose(p)
			writeProjectFile(t, p.dir, "plan", "second")

			_, stderr := p.hone(cmdutil.ExitConflict, "night", "--date", dayOfNight(1))
			requireOutput(t, stderr, "hone-results/c-nightly/promoted/2025-03-01", "--take-over")
			stdout, _ := p.hone(cmdutil.ExitOK, "night", "--date", dayOfNight(1), "--take-over")
			requireOutput(t, stdout, "30 new photographs", "It waits", "earlier-1-production stays in production")
			started, _ := filepath.Glob(filepath.Join(p.dir, "hone-results/*/2025-03-01/start"))
			if len(started) != 1 {
				t.Errorf("the trainings %q have started from the model in production", started)
			}
			p.requireFile("hone-results/production/model", "first")
			p.requireFile("uploaded", "first")

			p.hone(cmdutil.ExitOK, "model", "promote", dayOfNight(1), "--reason", "checked")
			p.requireFile("uploaded", "second")
		})
	}
}

func TestASecondProjectOfTheSameNameDoesNotTakeALoopOver(t *testing.T) {
	long.Large(t)
	t.Parallel()
	address, _ := serveForReuse(t)
	first := newNightProject(t, "keep: 2")
	first.server = "http://" + strings.TrimPrefix(address, "http://")
	second := &nightProject{t: t, dir: t.TempDir(), server: first.server}
	noError(t, os.CopyFS(second.dir, os.DirFS(first.dir)))
	first.play(1, "first", api.NightPromoted, "first")

	_, stderr := second.hone(cmdutil.ExitConflict, "night", "--date", dayOfNight(2))

	requireOutput(t, stderr, "of another project")
	first.play(2, "second", api.NightPromoted, "second")

	writeProjectFile(t, second.dir, "plan", "other")
	second.hone(cmdutil.ExitOK, "night", "--date", dayOfNight(3), "--take-over")
	_, stderr = first.hone(cmdutil.ExitConflict, "night", "--date", dayOfNight(4))
	requireOutput(t, stderr, "of another project")
}

func TestTheFirstModelIsComparedWithTheExperimentsC51(t *testing.T) {
	long.Large(t)
	t.Parallel()
	p := newNightProject(t, "keep: 2")
	weak := strings.Replace(nightTrainer, "plan == 'ruined'", "plan == 'weak' and zlib.crc32(f.read_bytes()) % 4 == 0", 1)
	writeProjectFile(t, p.dir, "train.py", "import zlib\n"+weak)
	writeProjectFile(t, p.dir, "plan", "sound")
	p.hone(cmdutil.ExitOK, "run", "--listen", "127.0.0.1:0")

	requireOutput(t, p.play(1, "weak", api.NightWaiting, "").Night.Reason, "worse than the experiment's model", "instead of 100.0%")
	p.play(2, "sound", api.NightPromoted, "sound")
}

func TestARefusedNightIsPlayedAgainFromTheModelInProduction(t *testing.T) {
	long.Large(t)
	t.Parallel()
	p := newNightProject(t, "keep: 2")
	p.editSettings("train {data} {results}", "train {data} {results} {production}")
	writeProjectFile(t, p.dir, "train.py", nightTrainer+warmStart)
	p.play(1, "first", api.NightPromoted, "first")
	refused := p.play(2, "ruined", api.NightRefused, "first")
	requireOutput(t, fmt.Sprint(refused.Notes), "--again")

	writeProjectFile(t, p.dir, "plan", "repaired")
	p.hone(cmdutil.ExitOK, "night", "--date", dayOfNight(2), "--again")

	p.requireFile("hone-results/c-nightly/2025-03-02/start", "first")
	model := p.play(2, "unused", api.NightPromoted, "repaired").Night.Model
	if model.Name != "c-nightly@2025-03-02.2" || model.StartedFrom != "c-nightly@2025-03-01" {
		t.Errorf("the second model of the night is %+v", model)
	}
	p.hone(cmdutil.ExitConflict, "night", "--date", dayOfNight(2), "--again")
	p.play(3, "third", api.NightPromoted, "third")
}

func TestAPhotographThatTheProjectCannotDecodeIsLeftOut(t *testing.T) {
	long.Large(t)
	t.Parallel()
	p := newNightProject(t, "photographs: camera, ask: 10")
	p.photograph("camera/"+dayOfNight(1), 12, false)
	content, err := os.ReadFile(filepath.Join(p.dir, "camera/2025-03-01/7.png"))
	noError(t, err)
	writeProjectFile(t, p.dir, "train.py", nightTrainer+fmt.Sprintf(`if any(f.read_bytes().hex() == "%x" for f in data.rglob("*.png")):
    sys.exit("cannot identify image file")
`, content))
	writeProjectFile(t, p.dir, "plan", "first")

	stdout, _ := p.hone(cmdutil.ExitOK, "night", "--date", dayOfNight(1))
	p.sortPhotographs()

	requireOutput(t, stdout, "Asked for 11", "on which predict fails: 2025-03-01/7.png", "cannot identify image file")
	p.play(2, "second", api.NightPromoted, "second")
}

func TestAHangingTrainerFailsItsNight(t *testing.T) {
	long.Large(t)
	t.Parallel()
	p := newNightProject(t, "timeout: 20s")
	writeProjectFile(t, p.dir, "train.py", "import signal\nsignal.pause()\n")

	_, stderr := p.hone(cmdutil.ExitFailure, "night", "--date", dayOfNight(1))

	requireOutput(t, stderr, "nightly: timeout: the night was stopped after 20")
	stdout, _ := p.hone(cmdutil.ExitOK, "status")
	requireOutput(t, stdout, "within its time limit")
}

func TestTheServerRefusesANightInItsFuture(t *testing.T) {
	long.Large(t)
	t.Parallel()
	address, _ := serveForReuse(t)
	night := &api.Night{Day: time.Now().AddDate(0, 0, 3).Format(time.DateOnly), Number: 1, State: api.NightRunning}

	_, err := api.New(address).ChangeLoop(t.Context(), "c-nightly", api.LoopChange{LoopEntry: api.LoopEntry{Night: night}})

	requireOutput(t, fmt.Sprint(err), "in the future")
}

func TestAnErasureNamesTheModelsAndLeavesNoCopyInTheProjectC35(t *testing.T) {
	long.Large(t)
	t.Parallel()
	p := newNightProject(t, "photographs: camera, ask: 10")
	address, _ := serveForReuse(t)
	p.server = "http://" + strings.TrimPrefix(address, "http://")
	p.photograph("camera/"+dayOfNight(1), 30, false)
	p.play(1, "first", api.NightPromoted, "first")
	p.sortPhotographs()
	p.play(2, "second", api.NightPromoted, "second")

	const condition = "example = '2025-03-01/7.png'"
	digests, _ := p.hone(cmdutil.ExitOK, "sql", "--output", "csv", `SELECT digest FROM "c-nightly".samples WHERE `+condition)
	why, _ := p.hone(cmdutil.ExitOK, "sample", "why", strings.Fields(digests)[1])
	erased, _ := p.hone(cmdutil.ExitOK, "sample", "erase", "--space", "c-nightly", "--where", condition, "--reason", "asked", "--yes")
	requireOutput(t, why, "c-nightly@2025-03-02")
	requireOutput(t, erased, "trained on the samples, and are not changed: c-nightly@2025-03-02.")

	original := filepath.Join(p.dir, "camera/2025-03-01/7.png")
	content, err := os.ReadFile(original)
	noError(t, errors.Join(err, os.Remove(original)))
	p.play(3, "third", api.NightPromoted, "third")

	traces := []string{string(content), fmt.Sprintf("%x", sha256.Sum256(content))[:16], "2025-03-01/7.png"}
	for path, entry := range filetree.Walk(p.dir) {
		stored, _ := os.ReadFile(path)
		hasTrace := func(trace string) bool { return strings.Contains(path+string(stored), trace) }
		if !entry.IsDir() && slices.ContainsFunc(traces, hasTrace) {
			t.Errorf("%s has a trace of the photograph", path)
		}
	}
}
