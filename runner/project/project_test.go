package project

import (
	"maps"
	"strings"
	"testing"

	"hone/runner/project/foldertest"
)

// problemOf opens a small project with some changed files, and returns the error with which a run would refuse it.
func problemOf(t *testing.T, changes map[string]string) error {
	t.Helper()
	files := map[string]string{
		"space.yaml":    "{name: s, factors: [{name: kind, levels: [a, b]}]}",
		"campaign.yaml": "{name: c, space: s, generator: g, samples: 40, rounds: 2}",
		"train.py":      "pass",
	}
	maps.Copy(files, changes)
	foldertest.EnterEmptyProject(t)
	for name, text := range files {
		foldertest.AppendTo(t, name, text)
	}

	p, err := Open(".")
	if err != nil {
		return err
	}
	return p.CheckTraining()
}

func TestAnInvalidProjectIsRejectedWithItsCause(t *testing.T) {
	for name, c := range map[string]struct {
		file, text string
		want       []string
	}{
		"another space": {
			"space.yaml", "{name: other, factors: [{name: kind, levels: [a, b]}]}",
			[]string{"campaign.yaml:1:", `space.yaml defines the space "other"`},
		},
		"an unused policy":          {"policy.yaml", "name: bold", []string{`add the line "policy: bold"`}},
		"a misspelt key":            {"hone.yaml", "trian: x", []string{"hone.yaml:1:1: trian", `did you mean "train"?`}},
		"a script without a format": {"hone.yaml", "train: python3 train.py {data}", []string{"format: name the layout of {data}"}},
		"an unknown placeholder": {
			"hone.yaml", "format: imagefolder\ntrain: cd {results}; echo {epochs}",
			[]string{"hone.yaml:2:1: train", "unknown placeholder {epochs}"},
		},
	} {
		err := problemOf(t, map[string]string{c.file: c.text})

		for _, want := range c.want {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: got %v, want an error with %q", name, err, want)
			}
		}
	}
}
