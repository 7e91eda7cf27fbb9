package isolation

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"hone/tests/long"
)

func TestFilesBehindLinksAndInFoldersOfAnyNameAreProtectedC42(t *testing.T) {
	withEachMethod(t, func(t *testing.T, _ bool) {
		files := map[string]string{"near": "-> ../above", "../above": "mine", "far": "-> ../hop", "../hop": "-> lists/a", "../lists/a": "mine"}
		for _, word := range []string{"lock", "raft", "instance", "conda-meta", "node_modules", "hone-results"} {
			files["words/"+word+"/a"] = "mine"
		}
		f := newFixture(t, files)

		f.expect(t, `for f in near far words/*/a; do printf x > $f; done`, "")
		f.expect(t, `cat ../above far words/*/a > "$D/a"`, "xxxxxxxx")

		expectFiles(t, files)
	})
}

func TestLinksThatNoViewCoversAreNamedAtTheStart(t *testing.T) {
	files := map[string]string{"up": "-> ..", "weights": "-> ../weights", "../weights": "huge"}
	for i := range maxRoots {
		files[fmt.Sprintf("../set%02d/a", i)] = ""
		files[fmt.Sprintf("set%02d", i)] = fmt.Sprintf("-> ../set%02d", i)
	}

	f := newFixture(t, files)

	f.expectNotice(t, "unprotected: they are folders above the project", filepath.Dir(f.root))
	f.expectNotice(t, "unprotected: the project has links to too many folders", fmt.Sprint("set", maxRoots-1))
	f.expectNotice(t, "unprotected: they lie in a folder above the project, and are too large or too many to copy", "weights")
}

func TestAnUnsurveyedFolderIsNotSearchedButProtectedC42(t *testing.T) {
	f := newFixture(t, map[string]string{"camera/day/up": "-> ../../..", "camera/south": "-> ../../south", "../south/a": "old"})
	f.notices.Clear()
	var err error
	f.Project, err = Open("", f.scratch, "", f.notify, filepath.Join(f.root, "camera"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(f.Close)

	if warning, isFound := f.notices.Load("unprotected: they are folders above the project"); isFound {
		t.Errorf("the survey has entered camera/day: %s", warning)
	}
	f.expect(t, `printf new > camera/south/a`, "")
	expectFiles(t, map[string]string{"../south/a": "old"})
}

func TestInAUserNamespaceACallWritesIntoTheFolderOfAnotherGroup(t *testing.T) {
	f := newFixture(t, map[string]string{"cache/old": ""})
	if os.Chown("cache", -1, os.Getegid()+1) != nil {
		long.Missing(t, "needs root")
	}
	before := needsUserNamespace
	needsUserNamespace = true
	t.Cleanup(func() { needsUserNamespace = before })

	f.anotherWorker(t).expect(t, `(printf new > cache/new) 2> /dev/null || :`, "")

	expectFiles(t, map[string]string{"cache/new": "new"})
}
