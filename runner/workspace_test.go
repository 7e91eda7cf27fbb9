package runner

import (
	"errors"
	"strings"
	"testing"

	"hone/loop"
	"hone/runner/project"
	"hone/runner/project/foldertest"
	"hone/runner/workspace"
)

// Otherwise, the verdict would compare models that different programs have trained.
func TestEditingCodeStopsARun(t *testing.T) {
	foldertest.EnterEmptyProject(t)
	foldertest.Edit(t, "fit.R")
	p := &project.Project{Settings: project.Settings{Train: "Rscript fit.R"}}
	sources, err := p.OpenSources()
	foldertest.Must(t, err)
	ws := &workspace.Workspace{Project: p, Sources: sources}
	foldertest.Must(t, ws.CheckUnedited())

	foldertest.Edit(t, "fit.R")
	err = ws.CheckUnedited()

	if !errors.Is(err, loop.ErrConflict) || !strings.Contains(err.Error(), "fit.R") {
		t.Errorf("got %v, want a conflict that names fit.R", err)
	}
}
