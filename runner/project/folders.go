package project

import (
	"path/filepath"
	"strings"

	"hone/internal/filetree"
	"hone/internal/private"
	"hone/internal/rescue"
)

// The folders within hone-results that other users need.
const (
	// SortingDir has the photographs that people label.
	SortingDir = "to-label"
	// ProductionLink leads to a model in a loop's PromotedDir.
	ProductionLink = "production"
	PromotedDir    = "promoted"
)

// CloseFolders closes the project's folders with real data to other users, whichever release or program has created
// them (C39). The way to the promoted models stays open, because a service may read them as another user.
func CloseFolders() {
	_ = private.Close(rescue.Dir, private.Owner) // here and below, another user may own a folder
	closeFoldersIn(ResultsDir(""))
}

func closeFoldersIn(parent string) {
	for _, entry := range filetree.Entries(parent) {
		name := entry.Name()
		dir := filepath.Join(parent, name)
		switch {
		case !entry.IsDir(), name == PromotedDir, name == ProductionLink:
		case name == SortingDir:
			_ = private.Close(dir, private.Group)
		case strings.HasSuffix(name, loopSuffix):
			closeFoldersIn(dir)
		default:
			_ = private.Close(dir, private.ChosenGroup)
		}
	}
}
