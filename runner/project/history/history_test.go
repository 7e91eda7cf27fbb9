package history

import (
	"slices"
	"testing"

	"hone/loop"
	"hone/runner/project"
	"hone/runner/project/foldertest"
)

// newProject enters a project named parts, with a training script.
func newProject(t *testing.T) *project.Project {
	t.Helper()
	foldertest.EnterEmptyProject(t)
	foldertest.Edit(t, "fit.R")
	return &project.Project{Settings: project.Settings{Train: "Rscript fit.R"}, BaseCampaign: loop.Campaign{Name: "parts"}}
}

// completeRun chooses and saves an entry for the project's present sources. The server already has the taken names.
func completeRun(t *testing.T, p *project.Project, server string, run Request, taken ...string) *History {
	t.Helper()
	sources, err := p.OpenSources()
	foldertest.Must(t, err)
	foldertest.Must(t, sources.Close())
	run.Sources = sources
	run.IsTaken = func(name string) (bool, error) { return slices.Contains(taken, name), nil }

	h := New(p, server)
	_, err = h.Choose(run)
	foldertest.Must(t, err)
	foldertest.Must(t, h.Save())
	return h
}

func TestAnUnchangedProjectContinuesItsCampaignsOnTheSameServer(t *testing.T) {
	p := newProject(t)
	completeRun(t, p, "", Request{})
	completeRun(t, p, "http://other.test", Request{}, "parts")

	h := completeRun(t, p, "", Request{})

	if h.Current.Name != "parts" || h.Current.EditedMidway || h.Previous.Name != "" {
		t.Errorf("got the entry %+v after %q, want the embedded server's, unedited", h.Current, h.Previous.Name)
	}
}

func TestAnEditGetsANameThatNoRunOrOtherUserHas(t *testing.T) {
	p := newProject(t)
	completeRun(t, p, "", Request{})
	foldertest.Edit(t, "fit.R")

	h := completeRun(t, p, "", Request{}, "parts-2")

	if h.Current.Name != "parts-3" || h.Previous.Name != "parts" {
		t.Errorf("got %q after %q, want parts-3 after parts", h.Current.Name, h.Previous.Name)
	}
}

func TestOtherPhotographsStartNewCampaignsUnlessTheCommandIgnoresThem(t *testing.T) {
	for want, run := range map[string]Request{
		"parts-2": {Photographs: "night"},
		"parts":   {AnyPhotographs: true},
	} {
		p := newProject(t)
		first := completeRun(t, p, "", Request{})
		first.Current.Photographs = "day"
		foldertest.Must(t, first.Save())

		if got := completeRun(t, p, "", run).Current.Name; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestResumeContinuesTheLastCampaignsDespiteAnEdit(t *testing.T) {
	p := newProject(t)
	completeRun(t, p, "", Request{})
	foldertest.Edit(t, "fit.R")

	h := completeRun(t, p, "", Request{Resume: true})

	if h.Current.Name != "parts" || !h.Current.EditedMidway {
		t.Errorf("got the entry %+v, want parts, marked as edited midway", h.Current)
	}
}

func TestAnEntryWhoseSamplesTheGeneratorNoLongerMakesIsNotContinued(t *testing.T) {
	p := newProject(t)
	first := completeRun(t, p, "", Request{})
	first.MarkOutdated(func(string) bool { return true })
	foldertest.Must(t, first.Save())

	if got := completeRun(t, p, "", Request{}).Current.Name; got != "parts-2" {
		t.Errorf("got %s, want parts-2", got)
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
		entry := Entry{Invocations: map[string][]string{"c": c.control, "h": c.hone}}

		if got := entry.TrainedTogether([]string{"c", "h"}); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}

func TestAnEntryKeepsTheSourcesOfTheReleaseThatBeganIt(t *testing.T) {
	for want, inputs := range map[string]map[string]string{"c": {"only 0.3": "stored these"}, "c-2": nil} {
		begun := beginProject(t)
		begun.Current.Inputs = inputs
		begun.Current.Files["real/labels.cache"] = "digest"
		foldertest.Must(t, begun.Save())
		foldertest.Edit(t, "real/labels.cache", "plot.rb")
		completeRun(t, openProject(t), "", Request{})

		if got := completeRun(t, openProject(t), "", Request{}).Current.Name; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestRunsOnTwoServersDoNotShareAName(t *testing.T) {
	p := newProject(t)
	completeRun(t, p, "", Request{})

	if h := completeRun(t, p, "http://team.test", Request{}); h.Current.Name != "parts-2" {
		t.Errorf("got %q, whose results would replace those of the first run", h.Current.Name)
	}
}

func TestAServerIsKnownByItsClusterAndNotByItsAddress(t *testing.T) {
	p := newProject(t)
	foldertest.Must(t, project.WriteState(File, []Entry{
		{Name: "other-node", Server: "http://n2.test", Cluster: "ours"},
		{Name: "other-cluster", Server: "http://n1.test", Cluster: "theirs"},
		{Name: "earlier-release", Server: "http://n2.test", Suffix: "abc"},
	}))
	h := New(p, "http://n1.test")
	h.Cluster = Cluster{ID: "ours", Suffixes: map[string]bool{"abc": true}}

	for name, want := range map[string]bool{"other-node": true, "other-cluster": false, "earlier-release": true} {
		if isFound, err := h.Borrow(name); isFound != want || err != nil {
			t.Errorf("%s: got %v, %v", name, isFound, err)
		}
	}
}
