package realdata

import (
	"errors"
	"slices"
	"strings"

	"hone/dataio/importing/folder"
	"hone/internal/lists"
)

// This file has the readings that only [Options].Behaviours select.

// earlierSplits returns the splits that IgnoresMostSplits tells apart, or nil if it reads the whole folder.
func (s *Set) earlierSplits(images []string) []split {
	isTruthOfBoxes := s.options.NeedsNoImages
	if s.options.Use != Evaluation || (s.options.Format != "yolo" && !isTruthOfBoxes) {
		return nil
	}

	splits := s.declaredSplits(images)
	if splits == nil && isTruthOfBoxes {
		splits = firstDivision(images, s.folderSplits, s.labelFileSplits)
	}
	if chosen, err := s.splitForUse(splits); err != nil || roleOf(chosen.name) != validation {
		return nil
	}
	return splits
}

// keepFirstClassList leaves out all lists of classes but the outermost, if they contradict each other.
func (s *Set) keepFirstClassList() {
	if _, err := s.search().Numbering(); !errors.Is(err, folder.ErrConflict) {
		return
	}

	files := lists.Filter(s.Paths, folder.IsClassList)
	lists.SortBy(files, func(file string) int { return strings.Count(file, "/") })
	first, _ := lists.First(files, func(file string) bool {
		names, _ := folder.ReadYOLONames(s.Path(file)) // Numbering has read it
		return names != nil
	})
	s.exclude(unknownLabels, func(file string) bool { return folder.IsClassList(file) && file != first })
}

// FirstCOCONumbering returns the categories of the first COCO file in the folder, in its folder annotations, or in that
// beside it. ToleratesConflicts numbers the samples' classes by them, whatever else the folder has.
func (s *Set) FirstCOCONumbering() folder.Numbering {
	files := slices.Concat(s.entriesOf("."), s.entriesOf("annotations"), s.entriesOf("../annotations"))
	for _, file := range files {
		if s.named != "" || !hasType(file, "json") {
			continue
		}
		text, _ := folder.ReadText(s.Files, file) // it is then no COCO file
		if coco, err := folder.ReadCOCO(strings.NewReader(text)); err == nil && len(coco.Classes) > 0 {
			return folder.Numbering{File: file, Classes: coco.Classes, IDs: coco.IDs}
		}
	}
	return folder.Numbering{}
}
