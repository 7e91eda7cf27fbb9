package code

import (
	"errors"
	"os"
	"strings"
	"testing"
)

func write(t *testing.T, name, text string) {
	t.Helper()
	if err := errors.Join(os.MkdirAll("textures", 0o755), os.WriteFile(name, []byte(text), 0o644)); err != nil {
		t.Fatal(err)
	}
}

func watchProject(t *testing.T) *Watch {
	t.Helper()
	t.Chdir(t.TempDir())
	write(t, "render.py", "code")
	write(t, "textures/a.png", "wood")
	m := &Manifest{Files: []InputFile{
		{Path: "render.py", Bytes: 4, IsNamed: true, IsCode: true},
		{Path: "textures/a.png", Bytes: 4, IsNamed: true},
	}}
	if err := m.Read(); err != nil {
		t.Fatal(err)
	}
	return NewWatch(m, ".")
}

// changeDuringUnit returns the difference that fails a unit during which a file is written, or "".
func changeDuringUnit(t *testing.T, w *Watch, name, text string) string {
	t.Helper()
	err := w.Guard(func() error {
		write(t, name, text)
		return nil
	})
	if changed, ok := errors.AsType[*ChangedError](err); ok {
		return changed.Difference
	}
	return ""
}

func TestAUnitFailsIfAnInputChangesMeanwhileC44(t *testing.T) {
	for _, c := range []struct{ name, text, want string }{
		{"render.py", "other code", "render.py differs"},
		{"render.py", "code", ""},
		{"textures/b.png", "steel", "textures/b.png is an additional file"},
		{"textures/notes.txt", "", ""},
	} {
		if got := changeDuringUnit(t, watchProject(t), c.name, c.text); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestOnlyTheDataThatTheFirstUnitWritesCountAsOutput(t *testing.T) {
	w := watchProject(t)
	w.AllowsOutputs = true

	if got := changeDuringUnit(t, w, "textures/a.png", "1") + changeDuringUnit(t, w, "textures/a.png", "22"); got != "" {
		t.Errorf("the generator's own output: %s", got)
	}
	if changeDuringUnit(t, w, "textures/b.png", "") == "" {
		t.Error("a later change was accepted")
	}
}

func TestTheGeneratorsKnownOutputIsNoChangeUnlessItIsCode(t *testing.T) {
	w := watchProject(t)
	w.IsOutput = func(c Change) bool { return c.IsAddition || c.Path == "render.py" }

	if got := changeDuringUnit(t, w, "textures/b.png", ""); got != "" {
		t.Errorf("the generator's own output: %s", got)
	}
	if changeDuringUnit(t, w, "render.py", "other code") == "" {
		t.Error("an edit of the code was accepted")
	}
}

func TestAFileThatIsSentStaysWithinTheWorkersFolder(t *testing.T) {
	for path, isValid := range map[string]bool{
		"a/b": true, "../textures/a": true,
		"/a": false, "a/../../b": false, "..": false, "": false, strings.Repeat("../", maxParents+1) + "a": false,
	} {
		if err := (&Manifest{Files: []InputFile{{Path: path}}}).Validate(); (err == nil) != isValid {
			t.Errorf("%q: %v", path, err)
		}
	}
}

func TestTheRefusalOfAnOversizedProjectNamesItsLargestFiles(t *testing.T) {
	m := &Manifest{Files: []InputFile{{Path: "a.py", Bytes: 1}, {Path: "scan.ply", Bytes: MaxBytes}}}

	if err := m.CheckSize(); err == nil || !strings.Contains(err.Error(), "largest are scan.ply (1.00 GiB)") {
		t.Errorf("got %v", err)
	}
}
