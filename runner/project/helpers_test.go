package project

import (
	"testing"

	"hone/runner/project/foldertest"
)

// newProject enters a project with the given files. Its training command names some more files and a folder.
func newProject(t *testing.T, files ...string) *Project {
	t.Helper()
	foldertest.EnterEmptyProject(t)
	foldertest.Edit(t, files...)
	foldertest.Edit(t, "fit.R")

	p := &Project{}
	p.Train = "Rscript fit.R --config=../common.json --override local.json --to metrics.json --prompts prompts/"
	p.Ignore = []string{"scratch/", "*.tsv"}
	return p
}

// writtenDuringJob lists the files that are written while one training job runs, by the job or by a person.
type writtenDuringJob []string

// startRun opens the project's sources as a run does, and simulates its training jobs.
func startRun(t *testing.T, p *Project, jobs ...writtenDuringJob) *Sources {
	t.Helper()
	s, err := p.OpenSources()
	foldertest.Must(t, err)
	for _, written := range jobs {
		before := s.BeforeJob()
		foldertest.Edit(t, written...)
		s.AfterJob(before)
	}
	return s
}

// completeRun is like startRun, but also ends the run.
func completeRun(t *testing.T, p *Project, jobs ...writtenDuringJob) *Sources {
	t.Helper()
	s := startRun(t, p, jobs...)
	foldertest.Must(t, s.Close())
	return s
}
