package integration

import (
	"fmt"
	"strings"
	"testing"

	"hone/tests/long"
)

// These tests steer `hone run` by what an unchanged script reports.

// reportingProject returns a project of two rounds of 80 samples. Its training prints the number of dogs, and then runs
// a command.
func reportingProject(t *testing.T, command, outcomes string) string {
	t.Helper()
	const reports = `Validation
         precision recall f1-score support
 big_cat      0.54   0.95     0.69     100
     dog      0.80   0.20     0.32     100
Test
         precision recall f1-score support
 big_cat      1.00   0.50     0.67      50
     dog      0.67   1.00     0.80      50
`
	return toolProject(t, map[string]string{
		"campaign.yaml": "{name: c, space: s, generator: g, samples: 160, rounds: 2, quota_by: kind}",
		"reports.txt":   reports,
		"hone.yaml": "generator: echo a_{kind} {seed} > {dir}/a.txt\nformat: jsonl\ntrain_once: control\noutcomes: " + outcomes +
			"\ntrain: echo $HONE_ARM {round} has $(grep -c a_dog {data}/train.jsonl); cat reports.txt; " + command,
		"test.py": `import json, sys
print("sample,correct,unseen")
for number, line in enumerate(open(sys.argv[1] + "/train.jsonl")):
    print(json.loads(line)["hone"]["key"], "a_dog" not in line or number % 4 == 0, True, sep=",")
`,
	})
}

func requireMoreDogs(t *testing.T, output string) {
	t.Helper()
	_, rest, _ := strings.Cut(output, "hone 2 has ")
	dogs := 0
	fmt.Sscan(rest, &dogs)
	if dogs < 86 || !strings.Contains(output, "control 2 has 80") {
		t.Errorf("Hone's arm has %d dogs of 160, and the control must have 80:\n%s", dogs, output)
	}
}

func TestRunSteersByAPrintedReport(t *testing.T) {
	long.Large(t)
	t.Parallel()
	dir := reportingProject(t, "true", `{validation: "Validation {table}", held-out: "Test {table}"}`)

	result, stderr := verdictOf(t, dir)

	requireMoreDogs(t, stderr)
	requireOutput(t, stderr, "validation: read hone-output.log as a classification report (2 classes, 200 examples).")
	if result.Accuracy != 0.75 || result.EvalSet != "held-out" || !result.HeldOut {
		t.Errorf("got %+v", result)
	}
}

func TestRunSteersByTheSamplesThatAScriptNames(t *testing.T) {
	long.Large(t)
	t.Parallel()
	dir := reportingProject(t, "python3 -S test.py {data} > {results}/new.csv", `{new: new.csv, held-out: "Test {table}"}`)

	_, stderr := verdictOf(t, dir)

	requireMoreDogs(t, stderr)
}

func TestRunRepeatsNoTrainingAfterACorrection(t *testing.T) {
	long.Large(t)
	t.Parallel()
	// The generator is not deterministic, and each training continues from a checkpoint. Only the control saves results.
	const settings = `generator: echo {kind} $(od -N8 -x /dev/urandom) > {dir}/a.txt
train: sh fit.sh {data} {results} {round}
format: jsonl
`
	dir := toolProject(t, map[string]string{
		"campaign.yaml": "{name: c, space: s, generator: g, samples: 8, rounds: 2}",
		"fit.sh": `echo "$HONE_ARM-$3" >> trained.log
echo >> "$HONE_CAMPAIGN.pt"
echo "Right: $(wc -l < "$HONE_CAMPAIGN.pt")/4"
[ "$HONE_ARM" = hone ] || printf 'example,correct\na,true\n' > "$2/own.csv"
`,
	})
	for _, mistake := range []string{"", "outcomes: {test: own.csv}"} {
		writeProjectFile(t, dir, "hone.yaml", settings+mistake)
		_, _, stderr := runProject(t, dir)
		requireOutput(t, stderr, "does not repeat them")
	}

	writeProjectFile(t, dir, "hone.yaml", settings+`outcomes: {test: "Right: {correct}/{total}"}`)
	result, stderr := verdictOf(t, dir)

	if trained := takeLog(t, dir, "trained.log"); len(trained) != 4 {
		t.Errorf("the runs trained %q, want each round once\n%s", trained, stderr)
	}
	if result.Accuracy != 0.5 || result.Gain != 0 || result.Cost.Trainings != 1 || strings.Contains(stderr, "same file") {
		t.Errorf("got %+v\n%s", result, stderr)
	}
}
