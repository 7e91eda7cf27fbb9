package integration

import (
	"testing"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/tests/long"
)

// predictWith replaces the command predict by one that writes a header, and then a Python expression for each image. The
// model's file has its classes in the order of their numbers, and number is that of the image's class.
func (p *nightProject) predictWith(header, row string) {
	writeProjectFile(p.t, p.dir, "predict.py", `import sys
from pathlib import Path
images, results, model = map(Path, sys.argv[1:])
with open(results / "resnet18-224.csv", "w") as table:
    print("`+header+`", file=table)
    for f in images.iterdir():
        number = max(0, model.read_text().find("ab"[f.stat().st_size % 2]))
        print(f.name, `+row+`, sep=",", file=table)
`)
	p.editSettings(`train.py predict`, "predict.py")
}

func TestTheCheckRefusesATableWithoutClasses(t *testing.T) {
	long.Large(t)
	t.Parallel()
	p := newNightProject(t, "photographs: camera")
	writeProjectFile(t, p.dir, "plan", "ab")
	p.photograph("camera/"+dayOfNight(1), 10, false)
	p.predictWith("filename,prob", "0.9")
	requireRefusal := func() {
		t.Helper()
		_, stderr := p.hone(cmdutil.ExitFailure, "night", "--check", "--date", dayOfNight(1))
		requireOutput(t, stderr, "predict: resnet18-224.csv: it names no class", "--include-index")
	}

	requireRefusal()

	// Without a fixed set, the photographs show it.
	p.editSettings(`format:`, `ground_truth: {held-out: ""}, format:`)
	requireRefusal()
}

func TestEachModelKeepsItsOwnClassNumbers(t *testing.T) {
	long.Large(t)
	t.Parallel()
	p := newNightProject(t, "keep: 2")
	p.editSettings(`format:`, "classes: [b, a], format:")
	p.predictWith("filename,prob", `"[0.1 0.9]" if number else "[0.9 0.1]"`)
	p.play(1, "ba", api.NightPromoted, "ba")

	// Its scores look sorted, but the first model has shown that they are not.
	p.play(2, "xx", api.NightRefused, "ba")

	// The edit of predict has the model in production measured again.
	p.editSettings(`\[b, a\]`, "[a, b]")
	p.predictWith("filename,index,prob", `number, 0.9`)
	comparisons := p.play(3, "ab", api.NightPromoted, "ab").Night.Comparisons
	if len(comparisons) != 1 || comparisons[0].Old != 1 || comparisons[0].New != 1 {
		t.Errorf("the comparisons are %+v", comparisons)
	}
}
