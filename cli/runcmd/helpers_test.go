package runcmd

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// enterEmptyProject makes a new project folder the working directory. Its parent belongs to the test too.
func enterEmptyProject(t *testing.T) {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "project")
	must(t, os.MkdirAll(filepath.Join(dir, stateDir), 0o755))
	t.Chdir(dir)
}

// appendTo appends text to a file. It creates the file and its folders if necessary.
func appendTo(t *testing.T, name, text string) {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(name), 0o755))
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	must(t, err)
	_, err = f.WriteString(text)
	must(t, errors.Join(err, f.Close()))
}

// edit changes the content and the size of each file, or creates it.
func edit(t *testing.T, names ...string) {
	t.Helper()
	for _, name := range names {
		appendTo(t, name, "x")
	}
}

// newProject enters a project with the given files. Its training command names some more files and a folder.
func newProject(t *testing.T, files ...string) *project {
	t.Helper()
	enterEmptyProject(t)
	edit(t, files...)
	edit(t, "fit.R")

	p := &project{}
	p.Train = "Rscript fit.R --config=../common.json --override local.json --to metrics.json --prompts prompts/"
	p.Ignore = []string{"scratch/", "*.tsv"}
	return p
}

// writtenDuringJob lists the files that are written while one training job runs, by the job or by a person.
type writtenDuringJob []string

// startRun opens the project's sources as a run does, and simulates its training jobs.
func startRun(t *testing.T, p *project, jobs ...writtenDuringJob) *sources {
	t.Helper()
	s, err := p.openSources()
	must(t, err)
	for _, written := range jobs {
		before := s.beforeJob()
		edit(t, written...)
		s.afterJob(before)
	}
	return s
}

// completeRun is like startRun, but also ends the run.
func completeRun(t *testing.T, p *project, jobs ...writtenDuringJob) *sources {
	t.Helper()
	s := startRun(t, p, jobs...)
	must(t, s.close())
	return s
}
