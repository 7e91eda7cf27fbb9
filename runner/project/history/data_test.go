package history

import (
	"testing"

	"hone/runner/project"
	"hone/runner/project/foldertest"
)

func beginWithTool(t *testing.T) (*History, *project.Sources) {
	t.Helper()
	p := &project.Project{}
	p.BaseCampaign.Name = "c"
	p.Generator = "render ../tool"
	sources, err := p.OpenSources()
	foldertest.Must(t, err)

	h := New(p, "")
	_, err = h.Choose(Request{Sources: sources, IsTaken: func(string) (bool, error) { return false, nil }})
	foldertest.Must(t, err)
	foldertest.Must(t, h.Save())
	return h, sources
}

func TestDataThatChangeAfterAnAbandonedRunBeginAnExperiment(t *testing.T) {
	foldertest.EnterEmptyProject(t)
	foldertest.Edit(t, "../tool/sky.png")
	h, _ := beginWithTool(t)
	h.Abandon()
	foldertest.Must(t, h.Save())

	foldertest.Edit(t, "../tool/sky.png")

	if next, _ := beginWithTool(t); next.Current.Name != "c-2" {
		t.Errorf("got %s", next.Current.Name)
	}
}

func TestAnExperimentWhoseDataIncludedAnEnvironmentIsContinued(t *testing.T) {
	foldertest.EnterEmptyProject(t)
	foldertest.Edit(t, "../tool/sky.png", "../tool/env/pyvenv.cfg")
	h, sources := beginWithTool(t)
	h.Current.Data = sources.WithInstallations().DataDigests()
	foldertest.Must(t, h.Save())

	if next, _ := beginWithTool(t); next.Current.Name != "c" {
		t.Errorf("got %s", next.Current.Name)
	}
}
