package projectdraft

import (
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"hone/gpuworker/program/placeholder"
	"hone/internal/rescue"
	"hone/runner/project"
	"hone/tests/long"
)

// prelude begins each script. Its function save writes a random number and its further arguments.
const prelude = `import argparse, json, os, random, sys
def save(path, *content):
    open(path, "w").write(str((random.random(), content)))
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

// calls counts those that the last draft has announced.
var calls int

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
	calls = 0
	notef := func(format string, args ...any) {
		calls += strings.Count(format, "Call %d")
		t.Logf(format, args...)
	}
	logger := slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelDebug}))
	draft, err := New(t.Context(), Options{Command: command, Timeout: time.Minute, Notef: notef, Logger: logger})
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
config = json.load(open("c.json"))
draw = lambda ends: random.uniform(*ends)
os.makedirs(a.to)
for i in range(a.number):
    save(f"{a.to}/{i}.png", random.randint(a.min_size, a.max_size), draw(config["blur"]))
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
    left = random.randint(5, 20)
    assert angle >= -10
    save(path, angle, left)
for name in "cat", "dog":
    for i in range(1, 9001):
        paste(f"data/out/{name}/{i}.png")`},
			[]string{
				"python3 g.py && mv data/out {dir} {class=(*)/*.png} {edit=hone.yaml#count,seed,dir}",
				`"range(1, 9001).1": "{count}"`,
				`random.seed(42).0: "{seed}"`,
				"factors:\n  - {name: angle, range: [-10, 15]} # angle = random.uniform(-10, 10) in g.py:10; widened upwards only\n\n",
				"# - {name: left,",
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
			[]string{"sh g.sh $(({count}+12)) && mv out {dir} {class=(*)/*.png}", "#   $(({count}+N)) ", "#   (*) "},
		},
		"several images with one number, and numbered classes": {
			"python3 g.py 300",
			files{"g.py": `
os.makedirs("out")
for i in range(int(sys.argv[1])):
    for style in "soft", "hard":
        open(f"out/{i}_{style}.png", "wb").write(b"GIF89a\x08\0\x08\0\0\0\0" + os.urandom(999))
        open(f"out/{i}_{style}.txt", "w").write("0 0.5 0.5 0.5 0.5")`},
			[]string{"seq 0 999 > {dir}/classes.txt {image=out/*.png}"},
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

func TestABrokenCommandIsNotTriedInOtherWays(t *testing.T) {
	own := files{"a.py": "import missing", "b.py": "print(sys.argv)\nsys.exit('no GPU')"}
	for command, want := range map[string]int{
		"missing --count 500":                1,
		"python3 a.py --count 500 --out set": 1,
		"python3 b.py --out set":             1,
		"python3 b.py --count 500 --out set": 2, // Hone's count may be the cause
	} {
		if _, err := draftIn(t, command, own); err == nil || calls != want {
			t.Errorf("%s: got %v after %d calls, want an error after %d", command, err, calls, want)
		}
	}
}

func TestAPositionalCountIsTriedBeforeAKeyword(t *testing.T) {
	long.Medium(t)
	_, err := draftIn(t, "python3 g.py 5", files{"g.py": `
p = argparse.ArgumentParser()
p.add_argument("N", type=int)
for i in range(p.parse_args().N):
    save(f"{'ab'[i % 2]}_{i}.png", dict(n=30))`})

	if err != nil || calls > 6 {
		t.Errorf("got %v after %d calls", err, calls)
	}
}

func TestADraftWithoutASampleHasAFailure(t *testing.T) {
	long.Medium(t)
	draft, err := draftIn(t, "sh g.sh 300", files{"g.sh": `for i in $(seq $1); do mkdir -p out/s$((i % 2))
echo $$ $i > out/s$((i % 2))/$i.png; echo '<annotation><object></object></annotation>' > out/s$((i % 2))/$i.xml; done`})

	if err != nil || !strings.Contains(fmt.Sprint(draft.Failure), "Pascal VOC") {
		t.Errorf("got %+v and %v", draft, err)
	}
}

func TestOnlyARangeThatChangesTheContentAloneIsActive(t *testing.T) {
	long.Medium(t)
	const loop = `
c = json.load(open("c.json"))
os.makedirs("out", exist_ok=True)
for i in range(int(sys.argv[1])):
    blur = random.uniform(1, 2)
`
	for name, c := range map[string]struct{ config, body string }{
		"a number in the label": {"{}", `
    serial = random.randint(100, 999)
    save(f"out/{random.choice('ABCDEFGH')}{serial}_{i}.png", blur, serial)`},
		"a range that is turned off": {`{"echo_range": [1, 4]}`, `
    save(f"out/{'ab'[i % 2]}_{i}.png", blur, [random.uniform(*c["echo_range"]) for _ in []])`},
		"two numbers that are no range": {`{"margin": [3, 5]}`, `
    save(f"out/{'ab'[i % 2]}_{i}.png", blur, c["margin"])`},
		"the bounds of a class": {`{"min_age": 30, "max_age": 60}`, `
    age = int(random.random() * 90)
    row = {"age": age, "blur": blur * random.random(), "is_middle": c["min_age"] < age < c["max_age"]}
    print(json.dumps(row), file=open("out/rows.jsonl", "a"))`},
		"a column of numbers": {"{}", `
    price = random.randint(100, 999)
    print(json.dumps({"text": f"{blur * random.random()} {price}", "price": price}), file=open("out/rows.jsonl", "a"))`},
		"a file that another process of the call writes": {"{}", `
    os.system("""echo '{"size_range": [4, 24]}' > out/meta.json""")
    save(f"out/{'ab'[i % 2]}_{i}.png", blur, json.load(open("out/meta.json")))`},
		"an unused range, among samples that never repeat": {"{}", `
    tilt = random.uniform(1, 2)
    save(f"out/{'ab'[i % 2]}_{i}.png", os.urandom(9), "x" * int(blur * 500))`},
	} {
		t.Run(name, func(t *testing.T) {
			draft, err := draftIn(t, "python3 g.py 500", files{"c.json": c.config, "g.py": loop + c.body})
			if err != nil {
				t.Fatal(err)
			}

			space := draft.Files["space.yaml"]
			if strings.Count(space, "\n  - ") != 1 || !strings.Contains(space, "\n  - {name: blur,") {
				t.Errorf("want only the factor blur:\n%s", space)
			}
		})
	}
}

func TestLabelsAreTakenOnlyWhereTheyAreCertain(t *testing.T) {
	// An output lists the files of sample N, whose class is C. A file may have a line after an equals sign.
	for output, want := range map[string]string{
		"C/N.png":                                 " {class=(*)/*.png}",
		"C/N.png gt.txt=C/N.png\tC":               " {class=(*)/*.png}",
		"C/N.png N.pts=1,2":                       "",
		"C/N.png points.npy=x":                    "",
		"N_C.png train.txt=N_C.png\t2,3,20,N,0":   "",
		"N.png N.txt=N.5,7":                       "",
		"N/viewN0.png N/viewN5.png":               "",
		"C_redC_N.png":                            "",
		"dayN.png nightN.png maskN.png":           " {mask=mask*.png} {image=day*.png}",
		"rgb/N.png masks/N.png part_masks/N.png":  " {mask=masks/*.png} {image=rgb/*.png}",
		"C_N.jsonl={\"a\":N} all.jsonl={\"a\":N}": " {rows=./*.jsonl}",
	} {
		dir := t.TempDir()
		written := files{}
		for n := range usualCount {
			fill := strings.NewReplacer("N", fmt.Sprint(n), "C", []string{"nut", "bolt"}[n%2])
			for file := range strings.SplitSeq(fill.Replace(output), " ") {
				name, line, _ := strings.Cut(file, "=")
				written[name] += line + "\n"
				os.MkdirAll(filepath.Dir(dir+"/"+name), 0o755)
				os.WriteFile(dir+"/"+name, []byte(written[name]), 0o644)
			}
		}

		got := (&drafter{}).guessLabels(dir, slices.Sorted(maps.Keys(written))).mapping
		if labels, _, _ := strings.Cut(got, " {image="); got != want && labels != want {
			t.Errorf("%s: got %q, want %q", output, got, want)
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

func TestACallWithThePurposeOfThePreviousOneSaysSo(t *testing.T) {
	var purposes []any
	d := drafter{purpose: "trying the count"}
	d.Notef = func(_ string, args ...any) { purposes = append(purposes, args[1]) }

	d.announceCall()
	d.announceCall()

	if purposes[0] != "trying the count" || purposes[1] != "still trying the count" {
		t.Errorf("got %q", purposes)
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
		if got, hasRival := namePattern(strings.Fields(names)); got != want || hasRival {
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
