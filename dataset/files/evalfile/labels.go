package evalfile

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"hone/dataset/files/summary"
	"hone/internal/filetree"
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
		example, err := r.findFile(name)
		if err != nil {
			return fileLabel{}, err
		}
		if example >= 0 {
			return fileLabel{class: classes.Spell(r.folders.Examples[example].Class), path: r.folders.Path(example)}, nil
		}
	}

	if folder := path.Base(path.Dir(name)); classes.Has(folder) {
		return fileLabel{class: classes.Spell(folder)}, nil
	}
	return fileLabel{}, nil
}

// findFile returns the example of the class folders that a name refers to, or -1. A name may also lead to another file
// than the ground truth's, as test/cat/7.png does beside val/cat/7.png.
func (r *reading) findFile(name string) (int, error) {
	example, err := r.folders.Find(name)
	if example < 0 {
		return example, err
	}
	if file := r.existingFile(name); file != "" && !r.isFileOf(example, file) {
		return -1, nil
	}
	return example, nil
}

// leadsToTruth reports whether a name is the path of a file of the ground truth, and does not merely end like one.
func (r *reading) leadsToTruth(name string) bool {
	if r.folders == nil {
		return false
	}
	example, _ := r.findFile(name) // an ambiguous name leads nowhere
	return example >= 0 && r.existingFile(name) != ""
}

// existingFile returns the file that a name leads to, from the working directory or from beside the ground truth, or "".
func (r *reading) existingFile(name string) string {
	file, _ := lists.First([]string{name, filepath.Join(r.folders.Dir, "..", name)}, func(candidate string) bool {
		_, err := os.Stat(candidate)
		return err == nil
	})
	return file
}

// isFileOf reports whether a file is that of an example, or a copy. A trainer may have changed its own copy.
func (r *reading) isFileOf(example int, file string) bool {
	absolute, _ := filepath.Abs(file) // without a working directory, the contents decide
	if r.Training != nil && r.Training.TruthCopy != "" && filetree.IsWithin(absolute, r.Training.TruthCopy) {
		return true
	}

	own, ownErr := os.Stat(r.folders.Path(example))
	named, err := os.Stat(file)
	if ownErr != nil || err != nil || own.Size() != named.Size() {
		return false
	}
	if os.SameFile(own, named) {
		return true
	}
	ownContent, ownErr := os.ReadFile(r.folders.Path(example))
	content, err := os.ReadFile(file)
	return ownErr == nil && err == nil && bytes.Equal(ownContent, content)
}

// completeClasses edits the rows of Output. It replaces class numbers by names and, with needsLabels, adds the labels.
func (r *reading) completeClasses(needsLabels bool) error {
	labels, predictions, err := r.resolveClasses(needsLabels)
	if err != nil || (!needsLabels && labels == nil && predictions == nil) {
		return err
	}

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
		r.isJoined = r.isJoined || file.path != ""
		if file.path != "" && !r.IsImported {
			outcome[exampleField] = file.path
		}

		// A model that gives no answer has failed.
		outcome[correctField] = outcome.text(predictionField) == class
		r.judge(outcome, class)
		return nil
	})

	if r.isJoined {
		r.results.Kind = "predictions, with the labels in " + r.GroundTruth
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
	if classes.Len() > 0 && len(predictions) > 0 && !slices.ContainsFunc(lists.SortedValues(predictions), classes.Has) {
		return nil, nil, r.errorf("no prediction (%s) is the name or the number of a class. %s",
			humanize.Printable(humanize.List(humanize.Abbreviate(predictionNames, 3))), r.reader.ClassesRemedy())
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
