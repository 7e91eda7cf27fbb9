package integration

import (
	"strings"
	"testing"

	"hone/cli/cmdutil"
)

func TestNothingTrainsWithoutTheGeneratorsLabels(t *testing.T) {
	t.Parallel()
	for format, c := range map[string]struct{ labels, want string }{
		"yolo":  {`echo [] | tee boxes_7.json > boxes_8.json`, "no sample has an object"},
		"files": {`echo 1,2 > labels.csv`, "labels.csv is not kept"},
	} {
		dir := labelledProject(t, "", "true", map[string]string{
			"campaign.yaml": "{name: c, space: s, generator: g, samples: 4, block: 2}",
			"hone.yaml":     "generator: sh render.sh {dir} {count} {seed}\ntrain: echo {data} {results}\nformat: " + format,
			"render.sh":     `cp render.jpg "$1/7.jpg"; cd "$1"; cp 7.jpg 8.jpg; ` + c.labels,
		})

		code, _, stderr := runProject(t, dir)

		if code == cmdutil.ExitOK || !strings.Contains(strings.Join(strings.Fields(stderr), " "), c.want) {
			t.Errorf("%s: got the exit code %d, want a stop with %q:\n%s", format, code, c.want, stderr)
		}
	}
}
