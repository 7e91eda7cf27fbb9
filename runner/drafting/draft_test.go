package drafting

import (
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"hone/internal/rescue"
	"hone/program/placeholder"
	"hone/runner/project"
	"hone/tests/long"
)

// prelude begins each script. Its function save writes a file that differs from all others.
const prelude = `import argparse, json, os, random, sys
def save(path, *_): open(path, "wb").write(os.urandom(64))
`

type files = map[string]string

func contents(dir string) files {
	found := rescue.Below(dir)
	for name, path := range found {
		content, _ := os.ReadFile(path)
		found[name] = string(content)
	}
	return found
}

// draftIn drafts a project in a folder with some files, which must stay as they are. ABOVE is the folder's parent.
func draftIn(t *testing.T, command string, own files) (*Draft, error) {
	t.Helper()
	above := t.TempDir()
	os.Mkdir(above+"/project", 0o755)
	t.Chdir(above + "/project")
	for name, content := range own {
		if strings.HasSuffix(name, ".py") {
			content = prelude + content
		}
		os.MkdirAll(filepath.Dir(name), 0o755)
		os.WriteFile(name, []byte(strings.ReplaceAll(content, "ABOVE", above)), 0o644)
	}

	earlier := contents(above)
	logger := slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelDebug}))
	draft, err := New(t.Context(), Options{Command: command, Timeout: time.Minute, Notef: t.Logf, Logger: logger})
	if now := contents(above); !maps.Equal(earlier, now) {
		t.Errorf("the user's files have changed: %q", now)
	}
	return draft, err
}

func TestADraftIsAProjectWithLabelledSamples(t *testing.T) {
	long.Medium(t)
	for name, c := range map[string]struct {
		command string
		files   files
		want    []string
	}{
		"flags, a settings file and a list of labels": {
			"python3 g.py --num 5000",
			files{"c.json": `{"blur": [0.5, 2.5], "image_size": [32, 64]}`, "g.py": `
p = argparse.ArgumentParser()
for flag, value in {"number": 1, "to": "out", "seed": 0, "min-size": 8, "max-size": 16, "noise": 0.5}.items():
    p.add_argument("--" + flag, type=type(value), default=value)
a = p.parse_args()
json.load(open("c.json"))
os.makedirs(a.to)
for i in range(a.number):
    save(f"{a.to}/{i}.png")
json.dump({f"{i}.png": os.urandom(3).hex() for i in range(a.number)}, open(a.to + "/gt.json", "w"))`},
			[]string{
				"--num {count} --to {dir}/out --seed {seed} --min-size {size} --max-size {size} {text=gt.json}",
				"\n  - {name: size, kind: integer, range: [6, 18]} # --min-size, by default 8",
				`blur: ["{blur}", "{blur}"]`,
				"# - {name: noise,",
			},
		},
		"literals, and an earlier dataset beside the inputs": {
			"python3 g.py",
			files{"data/back/a.png": "", "data/out/cat/0.png": "old", "data/out/dog/77.png": "old", "run.log": "", "g.py": `
random.seed(42)
open("data/back/a.png"), open("run.log", "a").write("ran")
def unused():
    zoom = random.uniform(1, 2)
def paste(path):
    angle = random.uniform(-10, 10)
    x = random.randint(5, 20)
    assert angle >= -10
    save(path, angle, x)
for name in "cat", "dog":
    for i in range(1, 9001):
        paste(f"data/out/{name}/{i}.png")`},
			[]string{
				"python3 g.py && mv data/out {dir} {class=(*)/*.png} {edit=hone.yaml#count,seed,dir}",
				`"range(1, 9001).1": "{count}"`,
				`random.seed(42).0: "{seed}"`,
				"factors:\n  - {name: angle, range: [-10, 15]} # angle = random.uniform(-10, 10) in g.py:9; widened upwards only\n\n",
				"# - {name: x,",
			},
		},
		"an absolute folder, splits and boxes": {
			"python3 g.py",
			files{"../sets/train/0.png": "old", "g.py": `
ROOT = "ABOVE/sets"
CLASSES = {"bolt": 1, "hex nut": 0}
N_TRAIN, N_VAL = 800, 200
for split, n in ("train", N_TRAIN), ("val", N_VAL):
    os.makedirs(f"{ROOT}/{split}", exist_ok=True)
    for i in range(n):
        open(f"{ROOT}/{split}/{i}.png", "wb").write(b"GIF89a\x08\0\x08\0\0\0\0" + os.urandom(999))
        open(f"{ROOT}/{split}/{i}.txt", "w").write("0 0.5 0.5 0.5 0.5")`},
			[]string{`ROOT: "{dir}"`, `N_TRAIN: "{count}"`, "N_VAL: 0", "format: yolo", "'hex nut' bolt > {dir}/classes.txt"},
		},
		"an earlier dataset that the generator skips, and a count that only its help explains": {
			"python3 g.py -n 1 -c 20",
			files{"data/set/train/a_0.png": "old", "g.py": `
p = argparse.ArgumentParser()
p.add_argument("--base", default="data/set")
p.add_argument("-n", type=int, help="epochs")
p.add_argument("-c", type=int, help="the count of images")
a = p.parse_args()
if os.path.isdir(a.base + "/train"):
    sys.exit(print(f"Already generated: {a.base}/train"))
os.makedirs(a.base + "/train")
for i in range(a.n * a.c):
    save(f"{a.base}/train/{'ab'[i % 2]}_{i}.png")`},
			[]string{"g.py -n 1 -c {count} --base {dir} {class=(*)_*.png}"},
		},
		"a constant folder that the generator refuses": {
			"python3 g.py",
			files{"set/a_0.png": "old", "g.py": `
OUT = "set"
if os.path.isdir(OUT):
    sys.exit(OUT + " already exists")
os.mkdir(OUT)
for i in range(500):
    save(f"{OUT}/{'ab'[i % 2]}_{i}.png")`},
			[]string{"python3 g.py && mv set {dir}"},
		},
		"a list of words": {
			"python3 g.py words.txt 20",
			files{"words.txt": strings.ReplaceAll("ax by cz do ex fy go hi it jo ko lo mu", " ", "\n"), "g.py": `
for i, word in enumerate(open(sys.argv[1]).read().split()[:int(sys.argv[2])]):
    save(f"{word}_{i}.png")`},
			[]string{"g.py {lines=words.txt} {count} && mv *.png {dir} {text=(*)_*.png}", "g.py words.txt {count}"},
		},
		"a short list that repeats": {
			"python3 g.py kinds.txt 20",
			files{"kinds.txt": "nut\r\nbolt\r\npin\r\nclip\r\nscrew\r\n", "g.py": `
kinds = open(sys.argv[1]).read().split()
for i in range(int(sys.argv[2])):
    save(f"{kinds[i % len(kinds)]}_{i}.png")`},
			[]string{"g.py {lines=kinds.txt} {count}", "{class=(*)_*.png}", "g.py kinds.txt {count}"},
		},
		"another language, and a table with further columns": {
			"sh g.sh 300 out --blur 2",
			files{"out/1.png": "old", "g.sh": `echo file,shape,size > $2/meta.csv
for i in $(seq $1); do echo "image $$ $i" > $2/$i.png; echo $i.png,s$((i % 2)),$i >> $2/meta.csv; done`},
			[]string{"sh g.sh {count} {dir} --blur 2 && cut -d, -f1,2", "#   --blur {blur}", "format: imagefolder"},
		},
		"a count that is divided among the classes": {
			"sh g.sh 300",
			files{"g.sh": "for c in a b c; do mkdir -p out/$c; for i in $(seq $(($1 / 3))); do echo $$ $c $i > out/$c/$i.png; done; done"},
			[]string{"sh g.sh $(({count}+12)) && mv out {dir} {class=(*)/*.png}"},
		},
		"one sample in a call": {
			"sh g.sh --out one --seed 3",
			files{"g.sh": "mkdir -p $2; echo image $4 > $2/a.png; echo cat > $2/class.txt"},
			[]string{"sh g.sh --out {dir} --seed {seed}\n", "before: >-\n  for i in $(seq {count})"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			draft, err := draftIn(t, c.command, c.files)
			if err != nil {
				t.Fatal(err)
			}

			text := draft.Files["hone.yaml"] + draft.Files["space.yaml"]
			for _, want := range c.want {
				if !strings.Contains(text, want) {
					t.Errorf("the draft lacks %q:\n%s", want, text)
				}
			}
			hasProblem := !all(draft.Warnings, func(warning string) bool { return strings.HasPrefix(warning, noFactor) })
			if len(draft.Samples) != 3 || hasProblem || len(draft.Samples[0].Files) < 2 {
				t.Errorf("samples %v, warnings %q", draft.Samples, draft.Warnings)
			}
			checkProject(t, draft)
		})
	}
}

// checkProject checks that a run could fill both commands.
func checkProject(t *testing.T, draft *Draft) {
	t.Helper()
	for name, text := range draft.Files {
		os.WriteFile(name, []byte(text), 0o644)
	}
	p, err := project.Open(".")
	if err != nil {
		t.Fatal(err)
	}
	generator, generatorErr := placeholder.ParseGenerator(p.GeneratorCommand())
	before, err := placeholder.ParseGenerator(p.BeforeCommand())
	if generatorErr != nil || err != nil || p.CheckTraining() != nil {
		t.Fatal(generatorErr, err, p.CheckTraining())
	}

	if warning, err := generator.CheckSpace(&p.Space, "/out"); warning != "" || err != nil {
		t.Error(warning, err)
	}
	if _, err := before.Fill(map[string]string{"dir": "/out", "count": "1", "seed": "1"}); err != nil {
		t.Error(err)
	}
}

func TestACommandWithoutSamplesGivesNoDraft(t *testing.T) {
	own := files{"../sets/0.png": "old", "g.py": `save("ABOVE/se" + "ts/0.png")`}
	for command, want := range map[string]string{
		"echo no font; false": "no font",
		"true":                "wrote no file",
		"draw {dir}":          "as you run it",
		"python3 g.py":        "stopped before it wrote",
	} {
		if _, err := draftIn(t, command, own); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", command, err, want)
		}
	}
}

func TestATracebackHasOnlyTheUsersFrames(t *testing.T) {
	_, err := draftIn(t, "python3 g.py", files{"g.py": "import part", "part.py": "import missing"})

	if err == nil || !strings.Contains(err.Error(), "part.py") || strings.Contains(err.Error(), "exec") {
		t.Error(err)
	}
}

func TestAWarningSaysWhatToDoNext(t *testing.T) {
	long.Medium(t)
	own := files{"g.sh": `mkdir -p out; for i in $(seq $1); do echo $$ $i > out/s$((i % 2))_$i.png; done
if [ "$2" = boxes ]; then for f in out/*.png; do echo '[[1, 2, 3, 4]]' > ${f%png}json; done; fi`}
	for command, want := range map[string]string{
		"sh g.sh 300":          "write `factors: [{name: blur",
		"sh g.sh 300 --tilt 2": "replace `--tilt 2` with `--tilt {tilt}` in generator",
		"sh g.sh 300 boxes":    "takes no labels from out/s0_10.json",
	} {
		draft, err := draftIn(t, command, own)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(strings.Join(draft.Warnings, "\n"), want) {
			t.Errorf("%s: got %q, want %q", command, draft.Warnings, want)
		}
	}
}

func TestAPatternDoesNotDependOnTheTimeOfACall(t *testing.T) {
	const dir = "20240131_120000/"
	s := labelSearch{files: []string{dir + "a-x.jpg", dir + "a-x_mask.png", dir + "b-y.jpg", dir + "b-y_mask.png"}}

	if got := s.patternOfOnly([]string{dir + "a-x.jpg", dir + "b-y.jpg"}); got != "*.jpg" {
		t.Errorf("got %q", got)
	}
}

func TestACallEndsAtTheTimeLimit(t *testing.T) {
	t.Chdir(t.TempDir())
	o := Options{Command: "tail -f /dev/null", Timeout: 50 * time.Millisecond, Notef: t.Logf, Logger: slog.New(slog.DiscardHandler)}

	if _, err := New(t.Context(), o); err == nil || !strings.Contains(err.Error(), "raise --timeout") {
		t.Error(err)
	}
}

func TestALabelIsThePartOfANameThatIsNoCounter(t *testing.T) {
	for names, want := range map[string]string{
		"img_0 img_1 img_2":               "",
		"img_4711 img_93 img_507":         "",
		"train_0 train_1 val_0":           "",
		"frame1 frame2":                   "",
		"0_0 0_1 1_0 1_1":                 "(*)_*",
		"x7Kp 9QaB":                       "(*)",
		"0_stop_sign 1_car 2_car":         "*[0-9]_(*)",
		"4711_1700000001 0815_1700000009": "(*)_*",
		"img_0_cat img_0_dog img_1_cat":   "img_*[0-9]_(*)",
		"cat1 cat2 dog1":                  "(*[!0-9])[0-9]*",
	} {
		if got := namePattern(strings.Fields(names)); got != want {
			t.Errorf("%s: got %q, want %q", names, got, want)
		}
	}
}

func TestAWidenedRangeKeepsItsSignAndItsUsualLimit(t *testing.T) {
	for own, want := range map[interval]interval{
		{-10, 10}: {-15, 15}, {0, 4}: {0, 5}, {1, 9}: {0.5, 11}, {0.5, 1}: {0.375, 1}, {0, 360}: {0, 360},
	} {
		if got := own.widened(false); got != want {
			t.Errorf("%v: got %v, want %v", own, got, want)
		}
	}
}

func TestAnUpperEndAtItsLimitIsNotCalledWidened(t *testing.T) {
	for _, form := range newRange("size", "15", "100", &parameter{}, &parameter{}).alternatives() {
		if form.lowerEnd != "" && form.remark != "only the upper end" {
			t.Errorf("%v: %s", form.interval, form.remark)
		}
	}
}

func TestClassesAreNamedByAListOrAMapping(t *testing.T) {
	for _, literal := range []string{`["a", "b"]`, `{1: "b", 0: "a"}`, `{"b": 1, "a": 0}`} {
		d := &drafter{root: t.TempDir(), inputs: map[string]bool{}, filesOfAKind: map[string]int{}}
		os.WriteFile(d.root+"/g.py", []byte("CLASSES = "+literal), 0o644)
		d.addInput(d.root + "/g.py")

		if got := d.namesIn(d.inFiles[0]); strings.Join(got, " ") != "a b" {
			t.Errorf("%s: got %q", literal, got)
		}
	}
}
