package userdata

import (
	"hone/runner/training/checks"
	"hone/runner/userdata/baseline"
	"hone/runner/userdata/photos"
	"hone/runner/userdata/realimages"
	"hone/runner/workspace"
)

// Data is the user's own data: those that steer, those that are trained on, and those that measure the result. Its
// methods read them, and each field says which method sets it.
type Data struct {
	// Terminal shows the progress of imports.
	Terminal photos.Terminal
	Tests    *checks.Tests

	// FindPhotographs sets Photographs, which are those of the key like.
	Photographs photos.Images

	// Read sets these fields.
	Descriptions []string         // a line for each set
	RealImages   []realimages.Set // those of the keys validation and ground_truth, for the page
	Objects      photos.Objects   // those of the key like or labels
	Before       *baseline.Data   // nil without that key

	// ReadKnownExamples sets Known.
	Known *checks.Checker

	ws *workspace.Workspace
}

// New returns the data of an open project, of which nothing is read yet.
func New(ws *workspace.Workspace) *Data {
	return &Data{Terminal: ws.Options.Terminal, Tests: checks.NewTests(ws.Project, ws.WarnOnce), ws: ws}
}
