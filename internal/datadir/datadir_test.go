package datadir

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func folderWith(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestAFolderIsRecognisedByContentAndNotByNames(t *testing.T) {
	const id = "00112233445566778899aabbccddeeff"
	for name, c := range map[string]struct {
		files map[string]string
		want  bool
	}{
		"a marked folder":     {map[string]string{markerFile: markerText, "programs/a.py": ""}, true},
		"an earlier worker's": {map[string]string{"lock": "", "instance": id}, true},
		"an earlier server's": {map[string]string{"lock": "", "raft/cluster": id + " joined\n"}, true},
		"classes":             {map[string]string{"lock/0.png": "", "instance/0.png": "", "raft/0.png": ""}, false},
		"files of words":      {map[string]string{"lock": "", "instance": "an example"}, false},
		"the marker's name":   {map[string]string{markerFile: "mine"}, false},
	} {
		if got := Owns(folderWith(t, c.files)); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestTheUsersFilesInADataDirectoryStayTheUsers(t *testing.T) {
	dir := folderWith(t, map[string]string{"raft/log": "", "operator.token": "", "assets/a.png": "", "train.py": ""})

	Mark(dir)

	for name, want := range map[string]bool{".": false, "assets": false, "train.py": false, "raft": true, "operator.token": true} {
		if got := Owns(filepath.Join(dir, name)); got != want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestGitIgnoresHonesEntriesAndNotTheUsers(t *testing.T) {
	rulesOf := func(files map[string]string) []string {
		dir := folderWith(t, files)
		Mark(dir)
		content, _ := os.ReadFile(filepath.Join(dir, ".gitignore"))
		return strings.Fields(string(content))
	}

	if rules := rulesOf(map[string]string{"ca.key": ""}); !slices.Equal(rules, []string{"*"}) {
		t.Errorf("a directory of Hone's alone has the rules %q", rules)
	}
	if rules := rulesOf(map[string]string{"train.py": ""}); !slices.Contains(rules, "/ca.key") || slices.Contains(rules, "*") {
		t.Errorf("a shared directory has the rules %q", rules)
	}
}
