package private

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"hone/internal/gitignore"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func modeOf(t *testing.T, dir string) fs.FileMode {
	t.Helper()
	info, err := os.Stat(dir)
	must(t, err)
	return info.Mode() &^ fs.ModeDir
}

func TestAFolderStaysOpenOnlyToItsReadersC39(t *testing.T) {
	for name, c := range map[string]struct {
		readers      Readers
		before, want fs.FileMode
	}{
		"a folder of an earlier release":     {ChosenGroup, 0o755, 0o700},
		"a generous umask":                   {ChosenGroup, 0o777, 0o700},
		"a folder that a person has shared":  {ChosenGroup, 0o750, 0o750},
		"a team's folder":                    {ChosenGroup, fs.ModeSetgid | 0o775, fs.ModeSetgid | 0o770},
		"a folder to label in":               {Group, 0o775, 0o770},
		"one that a person has closed":       {Group, 0o700, 0o700},
		"a data directory":                   {Owner, 0o750, 0o700},
		"the machine's temporary files stay": {Owner, fs.ModeSticky | 0o777, fs.ModeSticky | 0o777},
	} {
		dir := t.TempDir()
		must(t, os.Chown(dir, -1, os.Getegid()))
		must(t, os.Chmod(dir, c.before))

		must(t, MkdirAll(dir, c.readers))

		if got := modeOf(t, dir); got != c.want {
			t.Errorf("%s: %v became %v, want %v", name, c.before, got, c.want)
		}
	}
}

func TestOnlyANamedFolderWithoutTheUsersFilesIsClosedAndIgnored(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, dir := range []string{"used/photos", "earlier/photos"} {
		must(t, os.MkdirAll(dir, 0o755))
	}
	gitignore.All("earlier")
	for _, dir := range []string{".", "used", "earlier"} {
		must(t, os.Chmod(dir, 0o755))
	}

	for dir, isHones := range map[string]bool{"new/export": true, "earlier": true, "used": false, ".": false} {
		must(t, MkdirNamed(dir))

		rules, _ := os.ReadFile(filepath.Join(dir, gitignore.File))
		if isClosed := modeOf(t, dir)&otherBits == 0; isClosed != isHones || (len(rules) > 0) != isHones {
			t.Errorf("%s has the mode %v and the rules %q", dir, modeOf(t, dir), rules)
		}
	}
}
