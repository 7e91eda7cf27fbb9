package integration

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/cmd/cli/labelcmd"
	"hone/dataset/files/labelling"
	"hone/internal/lists"
)

// atHour returns a time of one day.
func atHour(hour int) time.Time { return time.Date(2026, 1, 1, hour, 0, 0, 0, time.UTC) }

// correctedRequest has the example x, which user 1 has labelled a and a reviewer at noon b, and the open example y.
func correctedRequest() *api.LabelRequest {
	r := labelRequest([]string{"a", "b", "c"}, "x", "y")
	r.Examples[0] = api.LabelledItem{
		Label:   api.Label{Example: "x", Class: "b"},
		Author:  "reviewer",
		At:      atHour(12).Format(time.RFC3339),
		Earlier: []api.EarlierLabel{{Label: api.Label{Example: "x", Class: "a"}, Author: "label-studio:1"}},
	}
	return r
}

// overruled describes what an import with --overrule does with a file for correctedRequest.
func overruled(t *testing.T, file string) string {
	t.Helper()
	author := &cli.StringFlag{Name: "author", Value: "label-studio:1"}
	cmd := &cli.Command{ErrWriter: io.Discard, Flags: []cli.Flag{author}}
	answers, err := labelcmd.ReadAnswers(t.Context(), cmd, correctedRequest(), file)
	if err != nil {
		t.Fatal(err)
	}

	s := labelling.Select(correctedRequest(), answers, true /* overrule */)
	posted := lists.Map(s.Posted, func(a labelling.Answer) string { return a.Example + "=" + a.Class })
	restoring := lists.Count(labelling.Batches(s.Posted), func(batch *api.Labels) bool { return batch.Restore })
	return fmt.Sprintf("%v, %d restoring, %d corrected, %d disputed", posted, restoring, len(s.Corrected), len(s.Disputes))
}

func TestAProjectsOldAnnotationsUndoNoCorrectionC40(t *testing.T) {
	task := func(example, class string, user, hour int) string {
		return fmt.Sprintf(`{"data": {"example": %q}, "annotations": [{"completed_by": %d, "updated_at": %q,
			"result": [{"type": "choices", "value": {"choices": [%q]}}]}]}`,
			example, user, atHour(hour).Format(time.RFC3339), class)
	}
	old := task("x", "a", 1, 9)

	for name, c := range map[string]struct {
		tasks []string
		want  string
	}{
		"unchanged":             {[]string{old, task("y", "a", 1, 13)}, "[y=a], 0 restoring, 1 corrected, 0 disputed"},
		"a user who had agreed": {[]string{old, task("x", "a", 2, 9)}, "[], 0 restoring, 2 corrected, 0 disputed"},
		"a settled dispute":     {[]string{old, task("x", "c", 2, 9)}, "[], 0 restoring, 2 corrected, 0 disputed"},
		"a later answer":        {[]string{old, task("x", "c", 2, 13)}, "[x=c], 0 restoring, 1 corrected, 0 disputed"},
		"given again":           {[]string{task("x", "a", 1, 13)}, "[x=a], 1 restoring, 0 corrected, 0 disputed"},
		"a dispute": {
			[]string{task("y", "a", 1, 13), task("x", "c", 1, 13), task("y", "b", 2, 13)},
			"[x=c], 0 restoring, 0 corrected, 1 disputed",
		},
	} {
		file := temporaryFile(t, "project.json", "["+strings.Join(c.tasks, ",")+"]")
		if got := overruled(t, file); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestOnlyANewTableOfCorrectedAnswersRestoresThemC40(t *testing.T) {
	for name, c := range map[string]struct {
		rows    string
		savedAt int
		want    string
	}{
		"the old table":    {"x,a\n", 9, "[], 0 restoring, 1 corrected, 0 disputed"},
		"with another row": {"x,a\ny,b\n", 13, "[y=b], 0 restoring, 1 corrected, 0 disputed"},
		"a new table":      {"x,a\n", 13, "[x=a], 1 restoring, 0 corrected, 0 disputed"},
	} {
		file := temporaryFile(t, "labels.csv", "example,label\n"+c.rows)
		os.Chtimes(file, time.Time{}, atHour(c.savedAt))
		if got := overruled(t, file); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestExportNamesTheNewLinesOfTheConfiguration(t *testing.T) {
	file := filepath.Join(t.TempDir(), "tasks.json")
	first, _ := exportedTasks(labelRequest([]string{"nut"}, "a"), file)

	second, _ := exportedTasks(labelRequest([]string{"nut", "$5 coin"}, "b"), file)

	if strings.Contains(first, "has changed") || strings.Contains(second, `"nut"`) {
		t.Errorf("the notes name what is not new: %q, %q", first, second)
	}
	if !strings.Contains(second, `<Choice value="$&#8288;5 coin" alias="$5 coin"/>`) {
		t.Errorf("got %q", second)
	}
}
