package history

import (
	"testing"

	"hone/runner/project"
	"hone/runner/project/foldertest"
)

func openProject(t *testing.T) *project.Project {
	t.Helper()
	p, err := project.Open(".")
	foldertest.Must(t, err)
	return p
}

// beginProject writes a project with a script, and adds its entry.
func beginProject(t *testing.T) *History {
	t.Helper()
	foldertest.EnterEmptyProject(t)
	foldertest.Edit(t, "fit.sh", "real/test/a.png")
	foldertest.AppendTo(t, "space.yaml", "name: s\nfactors: [{name: label, levels: [a, b]}]\n")
	foldertest.AppendTo(t, "campaign.yaml", "name: c\nspace: s\ngenerator: g\nsamples: 8\n")
	foldertest.AppendTo(t, "hone.yaml", "train: sh fit.sh {data} {results} real/test\n")
	return completeRun(t, openProject(t), "", Request{})
}

func TestOnlyACorrectionOfHowResultsAreReadKeepsTheTrainings(t *testing.T) {
	for name, c := range map[string]struct {
		file, text               string
		fresh, keeps, isOutdated bool
	}{
		"rename":             {file: "hone.yaml", text: "rename: {a: label}", keeps: true},
		"a task":             {file: "space.yaml", text: "tasks: [{name: t, metrics: [{name: ap, better: higher}]}]", keeps: true},
		"new ground truth":   {file: "truth/data.yaml", text: "x", keeps: true},
		"the format":         {file: "hone.yaml", text: "format: yolo"},
		"the seed":           {file: "campaign.yaml", text: "seed: 2"},
		"the trainer":        {file: "fit.sh", text: "x"},
		"the trainer's data": {file: "real/test/a.png", text: "x"},
		"outdated terms":     {file: "hone.yaml", text: "rename: {a: label}", isOutdated: true},
		"--fresh":            {file: "hone.yaml", fresh: true},
	} {
		t.Run(name, func(t *testing.T) {
			failed := beginProject(t)
			sources, err := failed.project.OpenSources()
			foldertest.Must(t, err)
			failed.Current.Unread = sources.TrainingInputs()
			failed.Current.Terms.Version = project.TermsVersion
			if c.isOutdated {
				failed.Current.Terms.Version--
			}
			foldertest.Must(t, sources.Close())
			foldertest.Must(t, failed.Save())
			foldertest.AppendTo(t, "hone.yaml", "ground_truth: {held-out: truth}\n")
			foldertest.AppendTo(t, c.file, c.text)

			h := completeRun(t, openProject(t), "", Request{Fresh: c.fresh})

			if keeps := h.Current.Corrects["c"] != ""; keeps != c.keeps {
				t.Errorf("the trainings are kept: %t, want %t", keeps, c.keeps)
			}
		})
	}
}
