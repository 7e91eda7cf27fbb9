package project

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"hone/internal/datadir"
	"hone/runner/project/foldertest"
)

// checkChangedFile completes another run, and checks which file it finds changed since an earlier run.
func checkChangedFile(t *testing.T, p *Project, earlier *Sources, want string) {
	t.Helper()
	if got := completeRun(t, p).FirstChangedFile(earlier.Digests()); got != want {
		t.Errorf("got the changed file %q, want %q", got, want)
	}
}

func checkUnchanged(t *testing.T, p *Project, earlier *Sources) {
	t.Helper()
	checkChangedFile(t, p, earlier, "")
}

func TestNamingALabelStudioIsNoEdit(t *testing.T) {
	const key = `label_studio: "http://host:8080/projects/7/data?tab=1"`
	for without, versions := range map[string][]string{
		"nightly: {model: m, ask: 5}\n": {
			"nightly: {" + key + ", model: m, ask: 5}\n",
			"nightly: {model: m, " + key + ", ask: 5}\n",
			"nightly: {model: m, ask: 5, label_studio: http://other/projects/8}\n",
		},
		"nightly:\n  model: m\n": {
			"nightly:\n  " + key + "\n  model: m\n",
			"nightly:\n  model: m\n  " + key + " # ours",
		},
	} {
		p := newProject(t)
		foldertest.Must(t, os.WriteFile("hone.yaml", []byte(without), 0o644))
		before := completeRun(t, p)

		for _, version := range versions {
			foldertest.Must(t, os.WriteFile("hone.yaml", []byte(version), 0o644))
			checkUnchanged(t, p, before)
			foldertest.Must(t, os.WriteFile("hone.yaml", []byte(strings.Replace(version, "model: m", "model: n", 1)), 0o644))
			checkChangedFile(t, p, before, "hone.yaml")
		}
	}
}

func TestAnEditIsDetectedAtAnyDepthAndInAnyFormat(t *testing.T) {
	files := []string{
		"a/b/c/d/net.py",
		"conf/model/small.jsonnet",
		"params.json",
		"scene.blend",
		"Makefile",
		".env",
		"prompts/system.md",
		"../common.json",
	}
	p := newProject(t, append(files, "../shared/layers.py")...)
	foldertest.Must(t, os.Symlink("../shared", "lib"))
	foldertest.Must(t, os.Symlink("..", "a/cycle"))

	for _, name := range append(files, "lib/layers.py") {
		before := completeRun(t, p)

		foldertest.Edit(t, name)

		checkChangedFile(t, p, before, name)
	}
}

func TestAnExportsLinkToTheValidationDataIsNotAnEdit(t *testing.T) {
	p := newProject(t, "test/data.yaml", "export/images/a.png", "export.about/dataset.json")
	before := completeRun(t, p)

	foldertest.Must(t, os.Symlink("../test", "export/val"))

	checkUnchanged(t, p, before)
}

func TestTouchingAFileIsNotAnEdit(t *testing.T) {
	p := newProject(t)
	before := completeRun(t, p)

	later := time.Now().Add(time.Hour)
	foldertest.Must(t, os.Chtimes("fit.R", later, later))

	checkUnchanged(t, p, before)
}

// filesThatCodeMayRead are files of a project that also has conf/base.json, by the reason why its code may read them.
var filesThatCodeMayRead = map[string]string{
	"it is code":                   "deep/er/new.py",
	"the command names it":         "local.json",
	"its folder has other sources": "conf/extra.json",
	"the command names its folder": "prompts/new.txt",
}

func TestAddingAFileThatCodeMayReadIsAChange(t *testing.T) {
	for reason, name := range filesThatCodeMayRead {
		t.Run(reason, func(t *testing.T) {
			p := newProject(t, "conf/base.json")
			before := completeRun(t, p)

			foldertest.Edit(t, name)

			checkChangedFile(t, p, before, name)
		})
	}
}

func TestEmptyingOrRemovingAFileThatCodeMayReadIsAChange(t *testing.T) {
	for reason, name := range filesThatCodeMayRead {
		t.Run(reason, func(t *testing.T) {
			p := newProject(t, "conf/base.json")
			withoutFile := completeRun(t, p)
			foldertest.Edit(t, name)
			withFile := completeRun(t, p)

			foldertest.Must(t, os.Truncate(name, 0))
			checkChangedFile(t, p, withFile, name)

			foldertest.Must(t, os.Remove(name))
			checkChangedFile(t, p, withFile, name)
			checkUnchanged(t, p, withoutFile)
		})
	}
}

func TestAddingAnEmptyFileThatTheCommandNamesIsAChange(t *testing.T) {
	p := newProject(t)
	before := completeRun(t, p)

	foldertest.Must(t, os.WriteFile("local.json", nil, 0o644))

	checkChangedFile(t, p, before, "local.json")
}

func TestAddingAFileThatNoCodeReadsIsNotAChange(t *testing.T) {
	for _, name := range []string{"notes.txt", "exported/labels.json"} {
		p := newProject(t, "conf/base.json")
		before := completeRun(t, p)

		foldertest.Edit(t, name)

		checkUnchanged(t, p, before)
	}
}

func TestAReportedEditIsOneThatCodeMayRead(t *testing.T) {
	p := newProject(t, "answers.json", "conf/base.json", "zoom.py")
	before := completeRun(t, p).Digests()

	for _, edit := range []struct{ name, want string }{
		{"answers.json", ""}, {"conf/base.json", "conf/base.json"}, {"zoom.py", "zoom.py"},
	} {
		foldertest.Edit(t, edit.name)

		if got := completeRun(t, p).LikeliestEdit(before); got != edit.want {
			t.Errorf("after an edit of %s, the report names %q", edit.name, got)
		}
	}
}

func TestDataToolsAndIgnoredFilesAreNotSources(t *testing.T) {
	files := []string{
		"._fit.R",
		"README.md",
		"report.html",
		"env/pyvenv.cfg",
		"env/site.py",
		".git/index",
		"photos/1.JPG",
		"test/labels.cache",
		"wandb/run/train.py",
		"scratch/try.py",
		"deep/table.tsv",
	}
	for n := range maxEntries + 1 { // so many files make a folder data
		files = append(files, fmt.Sprintf("labels/%d.txt", n))
	}
	p := newProject(t, files...)
	before := completeRun(t, p)

	foldertest.Edit(t, files...)

	checkUnchanged(t, p, before)
}

// projectWithOutputs returns a project and its first run. Of the existing files, the jobs rewrote metrics.json each
// time, and one file for each arm. The first job also created files, including code and the default configuration.
func projectWithOutputs(t *testing.T) (*Project, *Sources) {
	t.Helper()
	p := newProject(t, "metrics.json", "out/c.hone.json", "out/c.control.json")
	return p, completeRun(t, p,
		writtenDuringJob{"metrics.json", "out/0/hparams.yaml", "out/0/code.py", "out/c.control.json", "local.json"},
		writtenDuringJob{"metrics.json", "out/c.hone.json"},
	)
}

func TestFilesThatJobsWriteAreNotEdits(t *testing.T) {
	p, first := projectWithOutputs(t)

	if got := first.EditedDuringJobs(); got != "" {
		t.Errorf("got the edited file %q, want none", got)
	}
	checkUnchanged(t, p, first)
}

func TestFilesThatTheJobsOfAKilledRunWroteAreNotEdits(t *testing.T) {
	p, first := projectWithOutputs(t)

	startRun(t, p, writtenDuringJob{"metrics.json", "out/1/hparams.yaml"}) // and never close it

	checkUnchanged(t, p, first)
}

// A job may write a file of defaults, which the user then edits.
func TestAnOutputThatIsEditedBetweenRunsBecomesASource(t *testing.T) {
	p, first := projectWithOutputs(t)

	foldertest.Edit(t, "local.json")

	checkChangedFile(t, p, first, "local.json")
}

func TestANewFileThatTheCommandNamesIsSuspectUnlessEveryJobWroteIt(t *testing.T) {
	for name, c := range map[string]struct {
		jobs []writtenDuringJob
		want string
	}{
		"every job wrote it": {[]writtenDuringJob{{"metrics.json", "0/metrics.json"}, {"metrics.json"}}, ""},
		"one job wrote it":   {[]writtenDuringJob{{"local.json"}, nil}, "local.json"},
	} {
		t.Run(name, func(t *testing.T) {
			s := completeRun(t, newProject(t), c.jobs...)

			if got := s.AppearedDuringJobs(); got != c.want {
				t.Errorf("got the suspect file %q, want %q", got, c.want)
			}
		})
	}
}

func TestAnEditDuringAnyJobIsDetected(t *testing.T) {
	for file, wantCode := range map[string]string{
		"conf/train.json":  "",
		"conf/control.txt": "", // named after an arm, but the other arm has no such file
		"lib/net.py":       "lib/net.py",
	} {
		for when, jobs := range map[string][]writtenDuringJob{"first": {{file}, nil}, "second": {nil, {file}}} {
			t.Run(file+" during the "+when+" job", func(t *testing.T) {
				p := newProject(t, file)

				s := completeRun(t, p, jobs...)

				if got := s.EditedDuringJobs(); got != file {
					t.Errorf("got the edited file %q, want %q", got, file)
				}
				if got := s.EditedCode(); got != wantCode {
					t.Errorf("got the edited code %q, want %q", got, wantCode)
				}
				checkChangedFile(t, p, s, file)
			})
		}
	}
}

// A person may fill in a table of labels while the run waits.
func TestEditingANewFileDuringAJobCountsOnlyIfCodeMayReadIt(t *testing.T) {
	for file, want := range map[string]string{"labels.csv": "", "local.json": "local.json"} {
		t.Run(file, func(t *testing.T) {
			p := newProject(t)
			version := completeRun(t, p).Digests()
			foldertest.Edit(t, file)
			s := completeRun(t, p, writtenDuringJob{file}, nil)

			s.ForgetUnreadEdits(version)

			if got := s.EditedDuringJobs(); got != want {
				t.Errorf("got the edited file %q, want %q", got, want)
			}
		})
	}
}

func TestAWorkersFilesAreNoSourcesEvenIfAnEarlierReleaseCountedThem(t *testing.T) {
	p := newProject(t, "spool/programs/first/site.py")
	before := completeRun(t, p)

	datadir.Mark("spool")
	foldertest.Must(t, os.Rename("spool/programs/first", "spool/programs/second"))

	checkUnchanged(t, p, before)
}

func TestAFileThatIsAddedAfterAnAbruptInterruptionIsAnEdit(t *testing.T) {
	p := newProject(t)
	interrupted := startRun(t, p)
	NoteInterruption()

	foldertest.Edit(t, "local.json")
	foldertest.Must(t, os.Chtimes("local.json", time.Time{}, time.Now().Add(time.Minute)))

	checkChangedFile(t, p, interrupted, "local.json")
}
