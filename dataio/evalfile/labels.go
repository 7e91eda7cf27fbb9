package evalfile

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"hone/dataio/summary"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// This file gives rows of examples the labels that their files' folders say, and turns class numbers into names.

// fileLabel is what is known of the file that a row names.
type fileLabel struct {
	class string
	// path is set if the file is one of the ground truth.
	path string
}

// labelOfFile returns the class of a row's file: that of the ground truth, or else that of the folder in its path.
func (r *reading) labelOfFile(outcome row) (fileLabel, error) {
	classes := &r.reader.Classes
	name := strings.ReplaceAll(cmp.Or(outcome.text(sampleField), outcome.text(exampleField)), `\`, "/")
	if r.folders != nil && outcome[sampleField] == nil {
		example, err := r.folders.Find(name)
		if err != nil {
			return fileLabel{}, err
		}
		if example >= 0 && !r.isOtherFile(name, r.folders.Path(example)) {
			return fileLabel{class: classes.Spell(r.folders.Examples[example].Class), path: r.folders.Path(example)}, nil
		}
	}

	if folder := path.Base(path.Dir(name)); classes.Has(folder) {
		return fileLabel{class: classes.Spell(folder)}, nil
	}
	return fileLabel{}, nil
}

// isOtherFile reports whether a name leads to another file than the ground truth's, as test/cat/7.png does beside
// val/cat/7.png.
func (r *reading) isOtherFile(name, labelled string) bool {
	own, _ := os.Stat(labelled) // a broken link is the same as no other file
	for _, candidate := range []string{name, filepath.Join(r.folders.Dir, "..", name)} {
		if named, err := os.Stat(candidate); err == nil {
			return !os.SameFile(own, named)
		}
	}
	return false
}

// completeClasses edits the rows of Output. It replaces class numbers by names and, with needsLabels, adds the labels.
func (r *reading) completeClasses(needsLabels bool) error {
	labels, predictions, err := r.resolveClasses(needsLabels)
	if err != nil || (!needsLabels && labels == nil && predictions == nil) {
		return err
	}

	joined := map[string]bool{}
	err = r.editRows(func(outcome row) error {
		if class, ok := predictions[outcome.text(predictionField)]; ok {
			outcome[predictionField] = class
		}
		if class, ok := labels[r.classOf(outcome)]; ok {
			r.judge(outcome, class)
		}
		if !needsLabels {
			return nil
		}

		file, err := r.labelOfFile(outcome)
		class := cmp.Or(r.classOf(outcome), file.class)
		if class == "" {
			return cmp.Or(err, r.unlabelledError(outcome))
		}
		if file.path != "" && !r.IsImported {
			outcome[exampleField] = file.path
			joined[file.path] = true
		}

		// A model that gives no answer has failed.
		outcome[correctField] = outcome.text(predictionField) == class
		r.judge(outcome, class)
		return nil
	})

	if len(joined) > 0 {
		r.results.Kind = "predictions, with the labels in " + r.GroundTruth
		if files := len(r.folders.Examples); len(joined) < files {
			r.results.Warnf("Only %d of the %d files in %s have a prediction, and the others do not count.",
				len(joined), files, r.GroundTruth)
		}
	} else if needsLabels {
		r.results.Kind = "predictions, with the labels of their folders or scenarios"
	}
	return err
}

// judge sets a row's class. The server cannot compare a prediction with a class that is no level of the factor label, so
// the row then says itself whether it is correct.
func (r *reading) judge(outcome row, class string) {
	if r.space.HasColumn(labelField) {
		delete(outcome.scenario(), r.reader.Classes.Factor)
	}
	r.setClass(outcome, class)
	if r.classOf(outcome) == "" && outcome[correctField] == nil && outcome[predictionField] != nil {
		outcome[correctField] = outcome.text(predictionField) == class
	}
}

// unlabelledError returns the error for a row whose label the reader cannot find. It is nil if the server may know the
// label, as the level of a sample or of an imported example.
func (r *reading) unlabelledError(outcome row) error {
	name := cmp.Or(outcome.text(sampleField), outcome.text(exampleField))
	switch {
	case r.space.HasColumn(labelField) && (outcome[sampleField] != nil || r.IsImported || outcome.scenario() != nil):
		return nil
	case outcome[sampleField] != nil:
		return fmt.Errorf("the sample %q has no label: add the column label or correct", name)
	case r.folders != nil:
		return fmt.Errorf("%q is no file in %s: add the column label, or %s", name, r.GroundTruth, r.groundTruthRemedy())
	}
	return fmt.Errorf("%q has no label: add that column, or %s, which must be a table or have a folder for each class",
		name, r.groundTruthRemedy())
}

// resolveClasses returns the class that each label and each prediction stands for. A map is nil if its column needs no
// change.
func (r *reading) resolveClasses(needsLabels bool) (labels, predictions map[string]string, _ error) {
	// The folder of a file confirms what a label means, and the label what a prediction does.
	var labelVotes, predictionVotes summary.Votes
	isLabel := map[string]bool{}
	isPrediction := map[string]bool{}
	classes := &r.reader.Classes
	err := r.visitRows(func(outcome row) error {
		if r.isTotalRow(outcome) {
			return nil
		}
		label := r.classOf(outcome)
		isLabel[label] = true
		isPrediction[outcome.text(predictionField)] = true

		// A number without a folder or an extension is more likely a position than the name of a file.
		var file fileLabel
		isPath := strings.ContainsAny(outcome.text(exampleField)+outcome.text(sampleField), `./\`)
		if needsLabels || (isPath && classes.AreNumbers([]string{label})) {
			file, _ = r.labelOfFile(outcome) // an ambiguous name gives no vote
		}
		if file.class != "" && label != "" {
			labelVotes.Add(label, file.class)
		}
		predictionVotes.Add(outcome.text(predictionField), cmp.Or(file.class, classes.Spell(label)))
		return nil
	})
	if err != nil {
		return nil, nil, err
	}

	delete(isLabel, "")
	delete(isPrediction, "")
	labelNames := lists.SortedKeys(isLabel)
	predictionNames := lists.SortedKeys(isPrediction)

	if classes.AreNumbers(labelNames) {
		// Numbers that cover few of the classes may be the labels of another task, such as good and defective.
		own, isUnanimous := labelVotes.Unanimous("the folders of the examples")
		if isUnanimous {
			classes.Numberings = append(classes.Numberings, own)
		} else if !classes.IsStated && 2*len(labelNames) <= classes.Len() {
			return nil, nil, nil
		}

		if classes.AreNumbers(predictionNames) {
			maps.Copy(isLabel, isPrediction)
		}
		labels = changed(r.reader.ResolveClasses(lists.SortedKeys(isLabel), labelVotes, &r.results.Remarks))
		return labels, labels, nil
	}

	if !needsLabels && (!classes.AreNumbers(predictionNames) || !slices.ContainsFunc(labelNames, classes.Has)) {
		return nil, nil, nil
	}
	labels = r.reader.ResolveClasses(labelNames, labelVotes, &r.results.Remarks)
	predictions = r.reader.ResolveClasses(predictionNames, predictionVotes, &r.results.Remarks)
	if needsLabels && classes.Len() > 0 && !slices.ContainsFunc(lists.SortedValues(predictions), classes.Has) {
		return nil, nil, r.errorf("no prediction (%s) is the name or the number of a class",
			humanize.Printable(humanize.List(humanize.Abbreviate(predictionNames, 3))))
	}
	return changed(labels), changed(predictions), nil
}

// changed returns the meanings of some names, or nil if each means itself.
func changed(meanings map[string]string) map[string]string {
	for name, class := range meanings {
		if name != class {
			return meanings
		}
	}
	return nil
}
