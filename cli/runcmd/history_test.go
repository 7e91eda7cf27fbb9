package runcmd

import (
	"errors"
	"strings"
	"testing"

	"hone/cli/runcmd/foldertest"
	"hone/cli/runcmd/project"
	"hone/loop"
)

// newRun begins a run of the project with its present sources. The run has no server.
func newRun(t *testing.T, p *project.Project) *run {
	t.Helper()
	return &run{Project: p, sources: completeRun(t, p)}
}

// recordEntry adds the project's present sources to its history, under a name.
func recordEntry(t *testing.T, p *project.Project, name, server string) {
	t.Helper()
	r := newRun(t, p)
	r.remoteURL = server
	r.entry = historyEntry{Name: name, Server: server, Files: r.sources.Digests()}
	foldertest.Must(t, r.ReadState(historyFile, &r.history))
	foldertest.Must(t, r.saveEntry())
}

func TestAnUnchangedProjectContinuesItsCampaignsOnTheSameServer(t *testing.T) {
	p := newProject(t)
	recordEntry(t, p, "embedded", "")
	recordEntry(t, p, "remote", "http://other.test")
	r := newRun(t, p)

	foldertest.Must(t, r.chooseEntry(t.Context()))

	if r.entry.Name != "embedded" || r.entry.EditedMidway {
		t.Errorf("got the entry %+v, want the embedded server's, unedited", r.entry)
	}
}

func TestResumeContinuesTheLastCampaignsDespiteAnEdit(t *testing.T) {
	p := newProject(t)
	recordEntry(t, p, "parts", "")
	foldertest.Edit(t, "fit.R")
	r := newRun(t, p)
	r.resume = true

	foldertest.Must(t, r.chooseEntry(t.Context()))

	if r.entry.Name != "parts" || !r.entry.EditedMidway {
		t.Errorf("got the entry %+v, want parts, marked as edited midway", r.entry)
	}
}

// Otherwise, the verdict would compare models that different programs have trained.
func TestEditingCodeStopsARun(t *testing.T) {
	r := newRun(t, newProject(t))
	foldertest.Must(t, r.checkSources())

	foldertest.Edit(t, "fit.R")
	err := r.checkSources()

	if !errors.Is(err, loop.ErrConflict) || !strings.Contains(err.Error(), "fit.R") {
		t.Errorf("got %v, want a conflict that names fit.R", err)
	}
}

func TestArmsAreTrainedTogetherOnlyIfOneInvocationTrainedBoth(t *testing.T) {
	for name, c := range map[string]struct {
		control, hone []string
		want          bool
	}{
		"one invocation":           {[]string{"a"}, []string{"a"}, true},
		"none is recorded":         {nil, nil, true},
		"one for each arm":         {[]string{"a"}, []string{"b"}, false},
		"both arms were continued": {[]string{"a", "b"}, []string{"a", "b"}, false},
	} {
		entry := historyEntry{Invocations: map[string][]string{"c": c.control, "h": c.hone}}

		if got := entry.trainedTogether([]string{"c", "h"}); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}

// newProject enters a project with a training script.
func newProject(t *testing.T) *project.Project {
	t.Helper()
	foldertest.EnterEmptyProject(t)
	foldertest.Edit(t, "fit.R")
	return &project.Project{Settings: project.Settings{Train: "Rscript fit.R"}}
}

// completeRun opens and closes a project's sources, as a run does.
func completeRun(t *testing.T, p *project.Project) *project.Sources {
	t.Helper()
	sources, err := p.OpenSources()
	foldertest.Must(t, err)
	foldertest.Must(t, sources.Close())
	return sources
}
