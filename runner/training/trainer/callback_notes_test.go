package trainer

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hone/loop"
	"hone/runner/project"
	"hone/runner/project/foldertest"
)

func TestACallbacksNoteDecidesWhichFileGivesTheVerdict(t *testing.T) {
	const unclear = `{"problem": "pass eval_sets", "last": "first.json", "rivals": ["second.json"]}`
	const same = `{"warning": "same", "same_as": "v.json"}`
	const other = `{"warning": "other", "last": "first.json"}`
	for name, c := range map[string]struct{ note, validation, want, warning string }{
		"an unclear test":       {note: unclear, want: "pass eval_sets"},
		"its rival has a name":  {note: unclear, validation: "second.json", want: "first.json<nil>"},
		"several tests":         {note: `{"problem": "several", "choices": ["a.json", "b.json"]}`, want: "outcomes: {held-out: b.json}"},
		"the data that steer":   {note: same, validation: "v.json", want: "cannot give"},
		"data that do not":      {note: same, want: "test.json<nil>", warning: "same"},
		"data of the same size": {note: other, want: "outcomes: {held-out: first.json}"},
		"those have a name":     {note: other, validation: "first.json", want: "test.json<nil>", warning: "other"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			foldertest.Must(t, os.WriteFile(filepath.Join(dir, "test.json.note"), []byte(c.note), 0o600))
			foldertest.Edit(t, filepath.Join(dir, "first.json"))

			warning := ""
			runner := &Runner{Project: new(project.Project), Warn: func(text string) { warning = text }}
			runner.Terms.LearnFrom = []loop.LearnFrom{{EvalSet: "validation"}}
			runner.Script.Outcomes = map[string]string{"held-out": "test.json", "validation": cmp.Or(c.validation, "x")}

			file, err := (&scriptResults{Runner: runner, resultsDir: dir}).followNote("held-out", "test.json")
			if got := file + fmt.Sprint(err); !strings.Contains(got, c.want) || !strings.Contains(warning, c.warning) ||
				(warning == "") != (c.warning == "") {
				t.Errorf("got %q and the warning %q", got, warning)
			}
		})
	}
}
