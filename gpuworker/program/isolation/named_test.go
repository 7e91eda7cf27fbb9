package isolation

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// openNaming returns a project for a command in which OUT stands for the absolute path of a folder with the user's
// dataset, and that command.
func openNaming(t *testing.T, command string, isForTrials bool) (*fixture, string) {
	t.Helper()
	out := filepath.Join(t.TempDir(), "out")
	t.Setenv("DATASET", out)
	f := newFixture(t, map[string]string{
		out + "/frame_1.png": "old",
		"render.sh":          "output=" + out + "\nprintf new > $output/frame_1.png\n",
	})
	t.Cleanup(func() { expectFiles(t, map[string]string{out + "/frame_1.png": "old"}) })

	command = strings.ReplaceAll(command, "OUT", out)
	var err error
	f.Project, err = open("", f.scratch, command, f.notify, isForTrials)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(f.Close)
	return f, command
}

func TestACommandChangesNoFileThatItNamesByAnAbsolutePathC42(t *testing.T) {
	const render = `render() { printf new > "$1$2"; cat "$1$2" > "$D/a.txt"; }; `
	for name, command := range map[string]string{
		"a folder":        render + `render OUT /frame_1.png`,
		"in quotes":       render + `render "OUT" /frame_1.png`,
		"a file":          render + `render OUT/frame_1.png`,
		"a prefix":        render + `render OUT/frame_ 1.png`,
		"a variable":      render + `render "$DATASET" /frame_1.png`,
		"a redirection":   `printf new >OUT/frame_1.png; printf new > "$D/a.txt"`,
		"a moved dataset": render + `render OUT /frame_1.png; rm "$D/a.txt"; mv OUT/* "$D"`,
	} {
		t.Run(name, func(t *testing.T) {
			withEachMethod(t, func(t *testing.T, _ bool) {
				f, command := openNaming(t, command, false /* isForTrials */)
				f.expect(t, command, "new")
			})
		})
	}
}

func TestAnOutputThatCannotBeRedirectedNeedsAnOverlayC42(t *testing.T) {
	for command, isForTrials := range map[string]bool{
		`sh render.sh && mv OUT/* "$D"`:         false,
		`sh render.sh; printf new > "$D/a.txt"`: true,
	} {
		withEachMethod(t, func(t *testing.T, hasOverlay bool) {
			f, command := openNaming(t, command, isForTrials)
			if hasOverlay {
				f.expect(t, command, "new")
			} else if _, err := f.run(command); err == nil || f.executions.Load() > 0 {
				t.Errorf("%s was called, with the error %v", command, err)
			}
		})
	}
}

func TestAnOutputAboveTheProjectIsRefusedC42(t *testing.T) {
	f := newFixture(t, map[string]string{"../frame_1.png": "old"})
	above := filepath.Dir(f.root)
	command := "render --out " + above
	var err error
	f.Project, err = Open("", f.scratch, command, f.notify)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(f.Close)

	if _, err := f.run(command); err == nil || f.executions.Load() > 0 {
		t.Errorf("it was called, with the error %v", err)
	}
	if _, err := os.Stat(above + "/frame_1.png"); err != nil {
		t.Error(err)
	}
}
