package evalfile

import (
	"cmp"
	"context"
	"path"

	"hone/dataset/files/predictions"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// This file converts every table of a classifier that a night can read to the columns file and prediction.

func (r *reading) ranksFile() string { return r.Output + ".predictions.csv" }

// convertRanks makes the best class of each image the file that is read. It leaves any other table as it is.
func (r *reading) convertRanks(ctx context.Context) error {
	isChosen := r.Table.Sheet != "" || r.TaskLogs != nil || r.reader.Verdict != "" || r.Columns.Named[labelField] != "" ||
		r.Columns.Named[predictionField] != "" || r.Columns.Named[correctField] != ""
	if r.folders == nil || r.HasClassNames || isChosen {
		return nil
	}

	var ambiguity error
	classifier := predictions.Classifier{
		Folders:         lists.SortedKeys(r.folders.Supports()),
		Stated:          r.Classes,
		MayHaveOutcomes: true,
		UsesFlags:       r.reader.UsesFlags,
	}
	if r.Training != nil && len(r.Training.Classes) > 0 {
		classifier.Others = classifier.Folders
		classifier.Folders = lists.SortedValues(r.Training.Classes)
	}
	classifier.Rename = r.reader.Rename
	classifier.Find = func(name string) string {
		example, err := r.findFile(name)
		if path.Ext(name) != "" {
			ambiguity = cmp.Or(ambiguity, err)
		}
		if example < 0 {
			return ""
		}
		return name
	}
	classifier.LabelOf = func(name string) string {
		example, _ := r.findFile(name) // Find has accepted it
		return r.folders.Examples[example].Class
	}

	table, _ := classifier.Read(ctx, r.path) // the other readers explain a file that is no such table
	if table == nil {
		return nil
	}
	if err := cmp.Or(ambiguity, table.Unclear); err != nil {
		return r.wrap(err)
	}

	r.ranksNote = "Each image's prediction is the class that it states, or else the one with the highest score." + humanize.Optional(" %s", table.Note)
	r.expectNames()
	r.path = r.ranksFile()
	r.results.Name = "the best classes in " + r.results.Name
	r.Table.Name = r.results.Name + " (as CSV)" // an extension at its end would choose the format
	r.Table.Rename = nil
	r.Columns.Named = nil
	return table.WriteCSV(r.path)
}
