package project

import (
	"path/filepath"
	"testing"

	"hone/runner/project/foldertest"
)

func TestAnInterpreterAndItsPackagesAreNoData(t *testing.T) {
	p := newProject(t, "../tool/env/pyvenv.cfg", "../tool/sky.png")
	outside, _ := filepath.Abs("..")
	foldertest.AppendTo(t, "../launch", "\x7fELF\x00"+outside+"/libraries\x00")
	foldertest.AppendTo(t, "../tool/env/bin/activate", "VIRTUAL_ENV="+outside+"/tool/env")
	p.Generator = ". ../tool/env/bin/activate; LD_LIBRARY_PATH=../tool/env/lib " + outside + "/launch ../tool"

	for name, isData := range map[string]bool{"../libraries/a.py": false, "../tool/env/lib/a.py": false, "../tool/sky.png": true} {
		foldertest.Edit(t, name)
		s := completeRun(t, p)
		before := s.DataDigests()
		ofEarlierRelease := s.WithInstallations().DataDigests()

		foldertest.Edit(t, name)

		if edited := FirstEdited(before, s.DataDigests()); (edited != "") != isData {
			t.Errorf("after an edit of %s, %q has changed", name, edited)
		}
		if FirstEdited(ofEarlierRelease, s.WithInstallations().DataDigests()) == "" {
			t.Errorf("the digests of earlier releases lack %s", name)
		}
	}
}
