package runcmd

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

// folder is a project in the working directory.
type folder struct {
	project
	t *testing.T
}

func newFolder(t *testing.T, names ...string) *folder {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "project")
	f := &folder{t: t}
	f.must(os.MkdirAll(filepath.Join(dir, stateDir), 0o755))
	t.Chdir(dir)

	f.Train = "Rscript fit.R --config=../common.json --override local.json --to metrics.json --prompts prompts/"
	f.Ignore = []string{"scratch/", "*.tsv"}
	f.write(append(names, "fit.R")...)
	return f
}

func (f *folder) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

// write creates files, or appends to them.
func (f *folder) write(names ...string) {
	f.t.Helper()
	for _, name := range names {
		f.must(os.MkdirAll(filepath.Dir(name), 0o755))
		text, _ := os.ReadFile(name)
		f.must(os.WriteFile(name, append(text, 'x'), 0o644))
	}
}

// start begins a run, with a training job for each list of files that are written meanwhile.
func (f *folder) start(jobs ...[]string) *sources {
	f.t.Helper()
	s, err := f.openSources()
	f.must(err)
	for _, written := range jobs {
		f.write(written...)
		s.afterJob(s.beforeJob())
	}
	return s
}

// run completes such a run.
func (f *folder) run(jobs ...[]string) *sources {
	f.t.Helper()
	s := f.start(jobs...)
	f.must(s.close())
	return s
}

func (f *folder) expectEdit(since *sources, want string) {
	f.t.Helper()
	if got := f.run().firstChangedFile(since.digests()); got != want {
		f.t.Errorf("the edited file is %q, want %q", got, want)
	}
}

func TestEditsAreNoticedAtAnyDepthAndInAnyFormat(t *testing.T) {
	names := []string{"a/b/c/d/net.py", "conf/model/small.jsonnet", "params.json", "scene.blend", "Makefile", ".env",
		"prompts/system.md", "../common.json"}
	f := newFolder(t, append(names, "../shared/layers.py")...)
	f.must(os.Symlink("../shared", "lib"))
	f.must(os.Symlink("..", "a/cycle"))

	for _, name := range append(names, "lib/layers.py") {
		before := f.run()
		f.write(name)
		f.expectEdit(before, name)
	}
}

func TestAddedAndRemovedFilesCountIfTheCodeMayReadThem(t *testing.T) {
	for name, counts := range map[string]bool{
		"deep/er/new.py": true, "local.json": true, "conf/extra.json": true, "prompts/new.txt": true,
		"notes.txt": false, "exported/labels.json": false,
	} {
		f := newFolder(t, "conf/base.json")
		without := f.run()
		f.write(name)
		if !counts {
			f.expectEdit(without, "")
			continue
		}
		f.expectEdit(without, name)

		with := f.run()
		f.must(os.Truncate(name, 0))
		f.expectEdit(with, name)
		f.must(os.Remove(name))
		f.expectEdit(with, name)
		f.expectEdit(without, "")
	}
}

func TestDataAndToolsAreNoSources(t *testing.T) {
	names := []string{"._fit.R", "README.md", "report.html", "env/pyvenv.cfg", "env/site.py", ".git/index", "photos/1.JPG",
		"wandb/run/train.py", "scratch/try.py", "deep/table.tsv"}
	for n := range maxEntries + 1 {
		names = append(names, fmt.Sprintf("labels/%d.txt", n))
	}
	f := newFolder(t, names...)
	before := f.run()
	f.write(names...)
	f.expectEdit(before, "")
}

func TestFilesThatJobsWriteAreNoEdits(t *testing.T) {
	f := newFolder(t, "metrics.json", "out/c.hone.json", "out/c.control.json")
	first := f.run(
		[]string{"metrics.json", "out/0/hparams.yaml", "out/0/code.py", "out/c.control.json", "local.json"},
		[]string{"metrics.json", "out/c.hone.json"},
	)
	if name := first.editedDuringJobs(); name != "" {
		t.Errorf("%s counts as edited", name)
	}
	f.expectEdit(first, "")

	f.start([]string{"metrics.json", "out/1/hparams.yaml"}) // this run is killed
	f.expectEdit(first, "")

	f.write("local.json") // the job wrote the defaults, and the user changes them
	f.expectEdit(first, "local.json")
}

func TestNewConfigurationIsNoticed(t *testing.T) {
	s := newFolder(t).run([]string{"metrics.json", "0/metrics.json"}, []string{"metrics.json"})
	if name := s.appearedDuringJobs(); name != "" {
		t.Errorf("the output %s is suspected", name)
	}
	if newFolder(t).run([]string{"local.json"}, nil).appearedDuringJobs() != "local.json" {
		t.Error("a file that the command names appeared unnoticed")
	}

	f := newFolder(t)
	before := f.run()
	f.must(os.WriteFile("local.json", nil, 0o644))
	f.expectEdit(before, "local.json")
}

func TestEditsDuringARunAreNoticed(t *testing.T) {
	for name, code := range map[string]string{"conf/train.json": "", "conf/control.txt": "", "lib/net.py": "lib/net.py"} {
		for _, jobs := range [][][]string{{{name}, nil}, {nil, {name}}} {
			f := newFolder(t, name)
			s := f.run(jobs...)
			if s.editedDuringJobs() != name || s.editedCode() != code {
				t.Errorf("%q: the edited file is %q, and the edited code %q", jobs, s.editedDuringJobs(), s.editedCode())
			}
			f.expectEdit(s, name)
		}
	}
}

func TestFillingInANewTableThatNothingReadsIsNoEdit(t *testing.T) {
	for name, want := range map[string]string{"labels.csv": "", "local.json": "local.json"} {
		f := newFolder(t)
		version := f.run().digests()
		f.write(name)

		s := f.run([]string{name}, nil)
		s.forgetUnreadEdits(version)
		if got := s.editedDuringJobs(); got != want {
			t.Errorf("after an edit of %s, the edited file is %q", name, got)
		}
	}
}
