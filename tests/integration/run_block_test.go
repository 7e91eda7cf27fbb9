package integration

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"hone/cmd/cli/cmdutil"
	"hone/tests/long"
)

// loopingRenderer takes no flags, loops by itself, and writes YOLO labels. Its third image of each call is missing.
const loopingRenderer = `import os, random, struct, zlib
COUNT = 100
SEED = 1
PART = "none"
def chunk(name, data):
    return struct.pack(">I", len(data)) + name + data + struct.pack(">I", zlib.crc32(name + data))
random.seed(SEED)
os.makedirs("out/labels")
for i in [i for i in range(COUNT) if i != 2]:
    pixels = b"".join(b"\0" + random.randbytes(8) for _ in range(8))
    header = struct.pack(">IIBBBBB", 8, 8, 8, 0, 0, 0, 0)
    with open(f"out/{i}.png", "wb") as f:
        f.write(b"\x89PNG\r\n\x1a\n" + chunk(b"IHDR", header) + chunk(b"IDAT", zlib.compress(pixels)) + chunk(b"IEND", b""))
    with open(f"out/labels/{i}.txt", "w") as f:
        f.write(f"{['a b', 'c'].index(PART)} 0.5 0.5 0.5 0.5\n")
`

func blockProject(t *testing.T, mappings string) string {
	t.Helper()
	return scriptProject(t, map[string]string{
		"space.yaml":    `{name: s, factors: [{name: kind, levels: [a b, c]}]}`,
		"campaign.yaml": "{name: c, space: s, generator: g, samples: 14, quota_by: kind, block: 4}",
		"render.py":     loopingRenderer,
		"names.txt":     "a b\nc\n",
		"hone.yaml": `generator: python3 -S render.py && mv out {dir} ` + mappings + `
edit: {render.py: {COUNT: "{count}", SEED: "{seed}", PART: "{kind}"}}
train: echo labels $(cat {data}/labels/* | sort | uniq -c) >&2; printf 'example,correct\na,true\nb,false\n' > {results}/outcomes.csv
format: yolo`,
	})
}

func TestRunGivesALoopingGeneratorExactQuotasWithItsOwnLabels(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	dir := blockProject(t, "{names=names.txt}")

	code, _, stderr := runProject(t, dir)

	if code != cmdutil.ExitOK || strings.Count(stderr, "labels 7 0 0.5 0.5 0.5 0.5 7 1 0.5 0.5 0.5 0.5") != 2 {
		t.Errorf("exit code %d\n%s", code, stderr)
	}
}

func TestRunNamesTheLineThatMakesLabelsReadable(t *testing.T) {
	long.Large(t)
	t.Parallel()
	dir := blockProject(t, "")

	code, _, stderr := runProject(t, dir)

	if code == cmdutil.ExitOK || !strings.Contains(stderr, "add {names=FILE}") || !strings.Contains(stderr, "the call wrote out/0.png") {
		t.Errorf("exit code %d\n%s", code, stderr)
	}
}

func TestRunCoversAListAcrossRoundsWithoutAnyFactor(t *testing.T) {
	long.Large(t)
	t.Parallel()
	dir := scriptProject(t, map[string]string{
		"space.yaml":    `{name: s, factors: []}`,
		"campaign.yaml": "{name: c, space: s, generator: g, samples: 11, rounds: 2, block: 4}",
		"words.txt":     strings.ReplaceAll("a b c d e f g h i j k", " ", "\n"),
		"hone.yaml": `generator: for i in $(seq {count}); do read -r w; echo $w > {dir}/$i.word; done < {lines=words.txt}
train: echo words $(sort {data}/file/*) >&2; printf 'example,correct\na,true\nb,false\n' > {results}/outcomes.csv
format: files`,
	})

	code, _, stderr := runProject(t, dir)

	if code != cmdutil.ExitOK || strings.Count(stderr, "words a b c d e f g h i j k") != 2 {
		t.Errorf("exit code %d\n%s", code, stderr)
	}
}

func TestRunKeepsTheFilesThatATrainerMovesIntoItsDataC42(t *testing.T) {
	long.Large(t)
	t.Parallel()
	dir := scriptProject(t, map[string]string{
		"space.yaml":    `{name: s, factors: []}`,
		"campaign.yaml": "{name: c, space: s, generator: g, samples: 2}",
		"moved.wav":     "the only copy",
		"copied.wav":    "an original",
		"hone.yaml": `generator: echo {seed} > {dir}/text.txt
train: cp -p copied.wav {data}; mv moved.wav {data} || true; printf 'example,correct\na,true\nb,false\n' > {results}/outcomes.csv
format: files`,
	})

	_, stdout, stderr := runProject(t, dir)

	kept, _ := filepath.Glob(dir + "/hone-kept/*/*")
	if len(kept) != 1 || filepath.Base(kept[0]) != "moved.wav" || !strings.Contains(fmt.Sprint(stdout, stderr), "hone-kept/1") {
		t.Errorf("kept %q\n%s", kept, stderr)
	}
}
