package photos

import (
	"hone/api"
	"hone/dataset/files/importing"
	"hone/dataset/files/importing/folder"
)

// Terminal shows the progress of long steps to the user.
type Terminal interface {
	// Notef prints a line.
	Notef(format string, args ...any)
	// Progress shows how many of total items are done, until stop is called.
	Progress(label string, total int64) (set func(done int64), stop func())
	// Import sends a dataset to the server, and shows the progress of both sides.
	Import(dataset string, options api.Import, source *importing.Source) (*importing.Result, error)
}

// Session connects a step to the server and to the user.
type Session struct {
	Terminal
	Client *api.Client
	// Classes has the levels of the class factor, if that is known.
	Classes []string
	// Masks has the patterns of a project's masks.
	Masks folder.MaskPatterns
}
