package integration

import (
	"strings"
	"testing"

	"hone/cmd/cli/cmdutil"
)

// runWithLabels runs a project whose calls write two images, and then run a command. It returns the output on one line.
func runWithLabels(t *testing.T, format, command, train string) (code int, output string) {
	t.Helper()
	dir := labelledProject(t, "", "true", map[string]string{
		"campaign.yaml": "{name: c, space: s, generator: g, samples: 4, block: 2}",
		"hone.yaml":     "generator: sh render.sh {dir} {count} {seed}\ntrain: sh train.sh {data} {results}\nformat: " + format,
		"render.sh":     `cp render.jpg "$1/7.jpg"; cd "$1"; cp 7.jpg 8.jpg; ` + command,
		"train.sh":      "set -e\n" + train + "\nprintf 'example,correct\\na,true\\nb,false\\n' > $2/outcomes.csv",
	})
	code, _, stderr := runProject(t, dir)
	return code, strings.Join(strings.Fields(stderr), " ")
}

func TestNothingTrainsWithoutTheGeneratorsObjects(t *testing.T) {
	t.Parallel()

	code, output := runWithLabels(t, "yolo", `echo [] | tee boxes_7.json > boxes_8.json`, "")

	if code == cmdutil.ExitOK || !strings.Contains(output, "no sample has an object") {
		t.Errorf("got the exit code %d:\n%s", code, output)
	}
}

func TestTheTrainerFindsEachSampleInATableThatHoneCannotRead(t *testing.T) {
	t.Parallel()
	const findsLabels = `cd "$1"; test $(wc -l < calls.tsv) = $(ls images | wc -l)
while read file call name; do test -f $file; grep -q "<$name>" $call/labels.dat; done < calls.tsv; cd -`

	code, output := runWithLabels(t, "files", `echo "<7.jpg> <8.jpg> $3" > labels.dat`, findsLabels)

	if code != cmdutil.ExitOK || !strings.Contains(output, "reads no labels from the generator's labels.dat") {
		t.Errorf("got the exit code %d:\n%s", code, output)
	}
}
