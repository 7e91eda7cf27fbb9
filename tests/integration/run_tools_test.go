package integration

import (
	"fmt"
	"image"
	"image/png"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hone/cmd/cli/cmdutil"
	"hone/tests/long"
)

// These tests connect `hone run` to commands and files as other tools have them.

const (
	oneRound     = "{name: c, space: s, generator: g, samples: 4, rounds: 1, quota_by: kind}"
	twoKinds     = "{name: s, factors: [{name: kind, levels: [big_cat, dog]}]}"
	writeOutcome = `printf 'example,correct\na,true\nb,false\n' > {results}/outcomes.csv`
)

// toolProject returns a project of one round with the given files, which may be in folders.
func toolProject(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := smallProject(t, map[string]string{
		"space.yaml":    twoKinds,
		"campaign.yaml": oneRound,
		"generator.py":  "",
		"train.py":      "",
		"render.py":     flagRenderer,
	})
	for name, text := range files {
		if err := os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755); err != nil {
			t.Fatal(err)
		}
		writeProjectFile(t, dir, name, text)
	}
	return dir
}

func requireOutput(t *testing.T, output string, wants ...string) {
	t.Helper()
	for _, want := range wants {
		if !strings.Contains(output, want) {
			t.Errorf("no %q in\n%s", want, output)
		}
	}
}

// logProject returns a project whose training copies the folder logs, and whose verdict is the metric score.
func logProject(t *testing.T, keys string, files map[string]string) string {
	t.Helper()
	files["space.yaml"] = `{name: s, factors: [{name: kind, levels: [a, b]}, {name: time, range: [5, 6]}],
  tasks: [{name: t, metrics: [{name: score, better: higher}], verdict: {metric: score, whole_set: true}}]}`
	files["hone.yaml"] = "generator: echo {kind} {time} > {dir}/a.txt\nformat: jsonl\n" +
		"train: test -d {data} && cp -r logs/* {results}\n" + keys
	return toolProject(t, files)
}

func TestRunTakesTheLastEvaluationOfATrainersLog(t *testing.T) {
	long.Large(t)
	t.Parallel()
	const logOfMMEngine = `{"lr": 0.1, "loss": NaN, "time": 0.2, "step": 10}
{"accuracy/top1": 0.9, "time": 0.1, "step": 1}
{"accuracy/top1": 0.75, "time": 0.1, "step": 2}
{"lr": 0.1, "loss": 0.4, "time": 0.2, "step": 30}
`
	const keys = "outcomes: {test: '*/vis_data/scalars.json'}\nrename: {accuracy/top1: score}"
	dir := logProject(t, keys, map[string]string{"logs/20260101_120000/vis_data/scalars.json": logOfMMEngine})

	result, stderr := verdictOf(t, dir)

	if result.Accuracy != 0.75 || strings.Contains(stderr, "--rename") {
		t.Errorf("got %v\n%s", result.Accuracy, stderr)
	}
}

func TestRunNumbersClassesAsTheValidationDataDo(t *testing.T) {
	long.Large(t)
	t.Parallel()
	var photograph strings.Builder
	png.Encode(&photograph, image.NewGray(image.Rect(0, 0, 8, 8)))
	dir := toolProject(t, map[string]string{
		"real/data.yaml":          "val: ../valid/images\nnames: ['ant', 'Dog']\n",
		"real/valid/images/a.png": photograph.String(),
		"real/valid/labels/a.txt": "1 0 0 1 0 1 1",
		"objects.json":            `[{"class": "dog", "box": [2, 2, 4, 4], "segmentation": [[2, 2, 6, 2, 6, 6]]}]`,
		"hone.yaml": "generator: python3 -S render.py {dir} {seed} {kind}; cp objects.json {dir}/boxes.json\n" +
			"validation: real\nformat: yolo\ntrain: (cd {data}; cat data.yaml labels/*); " + writeOutcome,
	})

	result, stderr := verdictOf(t, dir)

	requireOutput(t, stderr, "val: val/valid/images", `1: "dog"`, "1 0.25 0.25 0.75 0.25 0.75 0.75\n", "validation data have ant")
	requireOutput(t, fmt.Sprint(result.Warnings), "Only the validation data have ant.")
}

func TestRunKeepsLabelsAndDropsLongAnswers(t *testing.T) {
	long.Large(t)
	t.Parallel()
	rows := strings.Repeat("cat,cat,true\ndog,cat,false\ndog,dog,true\n", 20) + "cat,\"two\nlines\",false\n"
	dir := toolProject(t, map[string]string{
		"space.yaml": "{name: s, factors: [{name: kind, levels: [a, b]}], tasks: [{name: t, verdict: {worst_of: [label]}}]}",
		"table.csv":  "target,output,correct\n" + rows,
		"hone.yaml": scriptGenerator + "format: coco\nrename: {target: label, output: prediction}\n" +
			"train: test -d {data} && cp table.csv {results}/outcomes.csv",
	})

	result, stderr := verdictOf(t, dir)

	// The worst class is dog, of which half are right.
	if result.Accuracy < 0.45 || result.Accuracy > 0.6 || strings.Contains(stderr, "--example") {
		t.Errorf("got %v\n%s", result.Accuracy, stderr)
	}
}

func TestRunPassesValuesThroughALauncher(t *testing.T) {
	long.Large(t)
	t.Parallel()
	dir := toolProject(t, map[string]string{
		"space.yaml": `{name: s, factors: [{name: kind, levels: ["it's $5", "a; b"]}, {name: unused, range: [0, 1]}]}`,
		"hone.yaml": `generator: sh -c "python3 -S render.py {dir} {seed} {kind}"
format: imagefolder
train: |
  sh -c 'ls {data} && printf "example,correct\na,true\nb,false\n" > "{results}/outcomes.csv"'
`})

	_, stderr := verdictOf(t, dir)

	requireOutput(t, stderr, "it's $5\n", "a; b\n", "does not depend on unused.")
}

func TestRunEndsShortIfAScriptDeclinesALevel(t *testing.T) {
	long.Large(t)
	t.Parallel()
	dir := toolProject(t, map[string]string{
		"campaign.yaml": "{name: c, space: s, generator: g, samples: 40, quota_by: kind}",
		"hone.yaml":     "generator: test {kind} = dog || exit 77; echo {seed} > {dir}/a.txt",
	})

	code, stdout, stderr := runProject(t, dir)

	if code != cmdutil.ExitOK {
		t.Fatal(stderr)
	}
	requireOutput(t, strings.Join(strings.Fields(stdout), " "), "has only 20 of 40 samples", "kind=big_cat (20 of 20)")
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
