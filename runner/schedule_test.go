package runner

import (
	"errors"
	"strings"
	"testing"

	"hone/loop"
	"hone/loop/arms"
	"hone/runner/project"
	"hone/runner/project/foldertest"
	"hone/runner/project/history"
)

// Many training libraries accept only 31 bits.
func TestAJobsSeedCountsFromTheCampaignsAndFitsIn31Bits(t *testing.T) {
	p := &project.Project{BaseCampaign: loop.Campaign{Seed: 1<<31 - 1}}
	s := &schedule{Project: p, history: history.New(p, "")}

	for repetition, want := range []string{"2147483647", "0", "1"} {
		for _, arm := range []string{arms.Control, arms.Hone} {
			if got := s.newJob("parts."+arm, arm, repetition).Seed; got != want {
				t.Errorf("repetition %d of the arm %s: got the seed %s, want %s", repetition, arm, got, want)
			}
		}
	}
}

// Otherwise, the verdict would compare models that different programs have trained.
func TestEditingCodeStopsARun(t *testing.T) {
	foldertest.EnterEmptyProject(t)
	foldertest.Edit(t, "fit.R")
	p := &project.Project{Settings: project.Settings{Train: "Rscript fit.R"}}
	sources, err := p.OpenSources()
	foldertest.Must(t, err)
	s := &schedule{Project: p, sources: sources}
	foldertest.Must(t, s.checkSources())

	foldertest.Edit(t, "fit.R")
	err = s.checkSources()

	if !errors.Is(err, loop.ErrConflict) || !strings.Contains(err.Error(), "fit.R") {
		t.Errorf("got %v, want a conflict that names fit.R", err)
	}
}
