package integration

import (
	"encoding/json"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"hone/cmd/cli/cmdutil"
	"hone/tests/long"
)

// flagRenderer knows nothing of Hone. It writes a grey PNG that is named after the seed, and a box.
const flagRenderer = `import json, random, struct, sys, zlib
out, seed, kind = sys.argv[1:]
def chunk(name, data):
    return struct.pack(">I", len(data)) + name + data + struct.pack(">I", zlib.crc32(name + data))
random.seed(int(seed))
pixels = b"".join(b"\0" + random.randbytes(8) for _ in range(8))
header = struct.pack(">IIBBBBB", 8, 8, 8, 0, 0, 0, 0)
with open(f"{out}/Render_{seed}.png", "wb") as f:
    f.write(b"\x89PNG\r\n\x1a\n" + chunk(b"IHDR", header) + chunk(b"IDAT", zlib.compress(pixels)) + chunk(b"IEND", b""))
with open(f"{out}/boxes.json", "w") as f:
    json.dump([{"class": kind, "box": [2, 2, 4, 4]}], f)
`

// folderTrainer knows nothing of Hone either. It prints the classes and how many images the last call left untouched,
// and writes tables as a spreadsheet would. If the file fail exists, it fails once, in Hone's second round.
const folderTrainer = `import glob, os, sys
data, out, number = sys.argv[1:]
if os.environ["HONE_ARM"] == "hone" and number == "2" and os.path.exists("fail"):
    os.remove("fail")
    sys.exit("out of memory")
images = glob.glob(data + "/train/*/*.png")
old = sum(os.stat(image).st_mtime == 1 for image in images)
print(os.environ["HONE_CAMPAIGN"], sorted(os.listdir(data + "/train")), os.listdir(data + "/val"), len(images), "images,", old, "old")
for image in images:
    os.utime(image, (1, 1))
right = 80 if os.environ["HONE_ARM"] == "hone" else 60
with open(out + "/predictions.csv", "w", encoding="utf-8-sig") as f:
    f.write("file;truth;pred;seconds\r\n" + "".join(f"{n}.png;x;{'x' if n < right else 'y'};0,5\r\n" for n in range(100)))
with open(out + "/scores.csv", "w") as f:
    f.write("sample,score\n" + "".join(f"{os.path.relpath(image, data)},{i}\n" for i, image in enumerate(images)))
`

const scriptGenerator = "generator: python3 -S render.py {dir} {seed} {kind}\n"

func scriptProject(t *testing.T, changes map[string]string) string {
	t.Helper()
	files := map[string]string{
		"space.yaml":    `{name: s, factors: [{name: kind, levels: ["it's $5", "a b"]}]}`,
		"campaign.yaml": "{name: c, space: s, generator: g, samples: 12, rounds: 2, quota_by: kind}",
		"generator.py":  "",
		"render.py":     flagRenderer,
		"train.py":      folderTrainer,
		"hone.yaml": scriptGenerator + `train: python3 train.py {data} {results} {round}
format: imagefolder
validation: real
outcomes: {test: pred*.csv}
rename: {file: example, truth: label, pred: prediction}
ignore: [fail]`,
	}
	maps.Copy(files, changes)
	dir := smallProject(t, files)
	if err := os.MkdirAll(filepath.Join(dir, "real", "photos"), 0o755); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestRunUnchangedScripts(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	dir := scriptProject(t, map[string]string{"fail": "yes"})

	code, _, stderr := runProject(t, dir)
	for _, want := range []string{
		`c.control ['a b', "it's $5"] ['photos'] 6 images, 0 old`,
		`c.control ['a b', "it's $5"] ['photos'] 12 images, 6 old`,
		"the training job of c.hone failed with exit status 1: out of memory",
	} {
		if code == cmdutil.ExitOK || !strings.Contains(stderr, want) {
			t.Fatalf("exit code %d, and no %q in\n%s", code, want, stderr)
		}
	}

	// Only the round that failed is trained again.
	result, stderr := verdictOf(t, dir)
	if strings.Count(stderr, " images, ") != 1 || result.EvalSet != "test" || !result.HeldOut || result.Gain < .199 || result.Gain > .201 {
		t.Errorf("%+v\n%s", result, stderr)
	}
	if copies, _ := filepath.Glob(filepath.Join(dir, "hone-results/*/data*")); len(copies) > 0 {
		t.Errorf("copies of the samples are left: %v", copies)
	}
	if _, err := os.Stat(filepath.Join(dir, "real", "photos")); err != nil {
		t.Errorf("the user's validation data are gone: %v", err)
	}
}

// The folder lists the samples of all rounds but those of a search, and a table of epochs gives its last figure.
func TestRunScriptFormats(t *testing.T) {
	long.Large(t)
	t.Parallel()
	for format, count := range map[string]string{
		"yolo":  `grep -q '^val: val' {data}/data.yaml; ls {data}/images | wc -l; cat {data}/labels/*.txt | grep -c ' 0.5 0.5 0.5 0.5$'`,
		"coco":  `ls {data}/images | wc -l; grep -c '"bbox":\[2,2,4,4\]' {data}/annotations.json`,
		"jsonl": `wc -l < {data}/train.jsonl; grep -c '"note":"[0-9]' {data}/train.jsonl`,
	} {
		t.Run(format, func(t *testing.T) {
			t.Parallel()
			generator := scriptGenerator
			if format == "jsonl" {
				generator = "generator: echo {seed} > {dir}/note.txt\n"
			}

			dir := scriptProject(t, map[string]string{
				"space.yaml": `{name: s, factors: [{name: kind, levels: [a, b]}],
  tasks: [{name: t, metrics: [{name: map, better: higher}], verdict: {metric: map, whole_set: true}}]}`,
				"campaign.yaml": "{name: c, space: s, generator: g, samples: 12, rounds: 2, search: {samples: 6, rounds: 1}}",
				"hone.yaml": generator + "format: " + format + `
rename: {metrics/mAP50(B): map}
train: |
  echo counts $(` + count + `)
  test $HONE_ARM = hone && last=0.5 || last=0.25
  printf 'epoch,metrics/mAP50(B)\n1,0.9\n2,%s\n' $last > {results}/outcomes.csv
`})
			result, stderr := verdictOf(t, dir)
			if result.Gain != 0.25 || strings.Count(stderr, "counts 6 6\n") != 4 || strings.Count(stderr, "counts 12 12\n") != 2 {
				t.Errorf("%+v\n%s", result, stderr)
			}
		})
	}
}

func TestRunScriptFailures(t *testing.T) {
	long.Large(t)
	t.Parallel()
	const train = "format: imagefolder\ntrain: cd {results}; "
	const outcomes = `printf 'example,correct\na,true\n' > outcomes.csv; `
	for settings, want := range map[string]string{
		scriptGenerator + train + outcomes + `printf 'sample,score\ncat.png,1\n' > scores.csv`: `line 2: the sample "cat.png" is no file of {data}`,
		"generator: echo {seed} > {dir}/a.txt\n" + train + outcomes:                            "the files are a.txt",
		"generator: echo {size} > {dir}/a.txt\n" + train + outcomes:                            "unknown placeholder {size}",
		scriptGenerator + train + outcomes + "false | tee log":                                 "failed with exit status 1",
		"generator: ls {dir}/lamp\n" + train + outcomes:                                        "exited with status 2",
		"generator: python3 render.py {seed}\n" + train + outcomes:                             "needs the placeholder {dir}",
	} {
		code, _, stderr := runProject(t, scriptProject(t, map[string]string{"hone.yaml": settings}))
		if code == cmdutil.ExitOK || !strings.Contains(stderr, want) {
			t.Errorf("%s\nexit code %d, and no %q in\n%s", settings, code, want, stderr)
		}
	}
}

// The commands that hone run prints do the training, in both forms of the job.
func TestRunExternalTraining(t *testing.T) {
	long.Large(t)
	t.Parallel()
	for _, dir := range []string{smallProject(t, nil), scriptProject(t, nil)} {
		commands := make(chan string, 4)
		isCommand := false
		p := launch(t, t.TempDir(), "run", runCommand(t, dir, "--external-training", "--output", "json"), func(line string) {
			if isCommand {
				commands <- line
			}
			isCommand = strings.HasPrefix(line, "Waiting for the training")
		})

		for running := true; running; {
			select {
			case line := <-commands:
				job := exec.CommandContext(patient(t), "/bin/sh", "-c", line)
				job.Dir = dir
				job.Env = append(os.Environ(), "PYTHONPATH="+filepath.Join(dir, ".hone", "python"))
				if out, err := job.CombinedOutput(); err != nil {
					t.Fatalf("%s: %v\n%s", line, err, out)
				}
			case <-p.done:
				running = false
			}
		}

		var result runResult
		if err := json.Unmarshal(p.stdout.Bytes(), &result); err != nil || result.Gain < .199 || result.Gain > .201 {
			t.Errorf("exit code %d, %v\n%s", p.code, err, p.stdout.String())
		}
	}
}
