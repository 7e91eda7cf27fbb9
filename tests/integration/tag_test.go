package integration

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hone/cmd/cli/cmdutil"
)

// The response of the Python package is shown in words: which factors have no tags, and why.
func TestTagApply(t *testing.T) {
	python := filepath.Join(t.TempDir(), "python")
	script := `#!/bin/sh
[ $# = 2 ] && exit "${LACKS_PACKAGES:-0}"
[ -e "$3/hone/tag/__main__.py" ] && [ -e "$3/hone/tag/page.html" ] && [ -e "$3/hone/_campaigns/client.py" ] || exit 1
case "$5" in *'"pictures":"none"'*) echo "hone: there is no such folder" >&2; exit 3;; esac
echo '{"pictures":1200,"seen":1000,"checked":50,"tags":"","observations":"field 1.csv","space":"parts","unclear":[{"factor":"hand","checked":7}],"factors":[
{"factor":"light","checked":50,"right":49,"tagged":0.97,"levels":[{"level":"low","share":0.614,"low":0.57,"high":0.66},{"level":"day","share":0.386,"low":0.34,"high":0.43}]},
{"factor":"part","checked":48,"right":20,"tagged":0,"levels":[{"level":"nut","share":1,"low":0.9,"high":1}]}]}'
`
	if err := os.WriteFile(python, []byte(script), 0o755); err != nil {
		t.Fatal(err)
	}
	t.Setenv("HONE_PYTHON", python)
	code, stdout, stderr := hone(t, "", "tag", "apply", "field", "--observations", "field 1.csv")
	const want = `factor  level  share  90% interval  tagged
light   low      61%  57% to 66%    97%
        day      39%  34% to 43%
part    nut     100%  90% to 100%   none

Of 1,200 images, 50 are checked.
The taggers ran on 1,000 of them, which is enough for the shares; with --tags they run on all.
part gets no tags: its tagger is right on 20 of 48 checked images.
hand has no shares: its level could be identified in only 7 checked images.
To use this for drift detection and targets: hone observations push 'field 1.csv' --space parts --source NAME
`
	if code != cmdutil.ExitOK || stdout != want {
		t.Errorf("%d %s\n%s", code, stderr, stdout)
	}
	if code, _, stderr := hone(t, "", "tag", "apply", "none"); code != cmdutil.ExitNotFound || stderr != "hone: there is no such folder\n" {
		t.Errorf("%d %q", code, stderr)
	}

	t.Setenv("LACKS_PACKAGES", "1")
	if code, _, stderr := hone(t, "", "tag", "check", "field"); code != cmdutil.ExitFailure || !strings.Contains(stderr, "tried "+python) {
		t.Errorf("%d %q", code, stderr)
	}

	t.Setenv("HONE_PYTHON", "")
	t.Setenv("PATH", t.TempDir())
	if code, _, stderr := hone(t, "", "tag", "check", "field"); code != cmdutil.ExitFailure || !strings.Contains(stderr, "pip install numpy") {
		t.Errorf("%d %q", code, stderr)
	}
}
