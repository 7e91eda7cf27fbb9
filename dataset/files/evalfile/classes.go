package evalfile

import (
	"fmt"
	"os"
	"strings"
	"unicode"

	"hone/dataset/files/groundtruth"
	"hone/dataset/files/realdata"
	"hone/dataset/files/summary"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
)

// findClasses tells the reader which classes to expect, and how they may be numbered. head is the file's beginning.
func (r *reading) findClasses(head string) error {
	if r.GroundTruth != "" {
		_, err := os.Stat(r.GroundTruth)
		if err == nil && !r.hasDetections(head) {
			r.folders, err = groundtruth.OpenClasses(r.GroundTruth, r.truthOptions())
		}
		if err != nil {
			return fmt.Errorf("read the ground truth: %w", err)
		}
	}

	classes := &r.reader.Classes
	classes.IsStated = len(r.Classes) > 0
	classes.Numberings = r.numberings()
	var numbered []string
	if classes.Numberings != nil {
		numbered = lists.SortedValues(classes.Numberings[0].Classes)
	}

	// The space's spelling comes first, because the server knows no other.
	if factor := r.classFactor(numbered, head); factor != nil {
		r.useFactor(factor)
	}
	classes.Add(numbered...)
	if r.HasClassNames {
		r.expectNames()
	}

	if r.folders != nil {
		r.noteGroundTruth(r.folders)
		r.useFolders(r.folders)
	}
	return nil
}

// expectNames keeps a class such as 7 from being read as a class's number.
func (r *reading) expectNames() {
	r.reader.Classes.Numberings = nil
	r.reader.Classes.IsStated = false
}

// useFolders makes class folders the ground truth.
func (r *reading) useFolders(folders *groundtruth.Set) {
	r.folders = folders
	r.reader.Supports = map[string]int64{}
	for class, support := range folders.Supports() {
		r.reader.Supports[r.reader.Classes.Spell(class)] = support
	}
}

// format returns the layout of the training data, or "" if it is unknown.
func (r *reading) format() string {
	if r.Training == nil {
		return ""
	}
	return r.Training.Format
}

func (r *reading) truthOptions() realdata.Options {
	return realdata.Options{
		Format:  r.format(),
		EvalSet: r.EvalSet,
		Space:   r.space,
		Masks:   r.Masks,
	}
}

// noteGroundTruth says what the ground truth was read as. A run has said so when it began.
func (r *reading) noteGroundTruth(truth *groundtruth.Set) {
	if r.Training == nil {
		notes, warnings := truth.Source.Remarks()
		r.results.Notef("Read %s as %s.", r.GroundTruth, truth.Source.Summary())
		r.results.Add(summary.Remarks{Notes: notes, Warnings: warnings})
	}
}

func (r *reading) useFactor(factor *loop.Factor) {
	r.reader.Classes.Factor = factor.Name
	r.reader.Classes.Rename(space.RenamedLevels(r.space)[factor.Name])
	r.reader.Classes.Add(space.LevelNames(factor)...)
}

// numberings returns the ways in which the trainer may have numbered the classes, the most likely first.
func (r *reading) numberings() []summary.Numbering {
	t := r.Training
	isExported := t != nil && len(t.Classes) > 0

	switch {
	case len(r.Classes) > 0:
		stated := summary.InOrder("your list", r.Classes)
		return []summary.Numbering{stated, stated.FromOne()}
	case isExported && t.Format == "imagefolder":
		return summary.FolderNumberings(lists.SortedValues(t.Classes))
	case isExported:
		return idNumberings("{data}", t.Classes)
	case r.folders != nil:
		return summary.FolderNumberings(lists.SortedKeys(r.folders.Supports()))
	}
	return nil
}

// idNumberings numbers classes by their IDs, and by the positions of those, as most detectors do internally.
func idNumberings(source string, classes map[int]string) []summary.Numbering {
	return []summary.Numbering{
		{Source: source, Classes: classes},
		summary.InOrder("the order of the IDs in "+source, lists.SortedValues(classes)),
	}
}

// classFactor returns the factor whose levels are the classes, or nil. Unless its name says so, it is the one with the
// most levels among the numbered classes or, without those, in the file's text.
func (r *reading) classFactor(numbered []string, text string) (best *loop.Factor) {
	var known summary.Classes
	known.Add(numbered...)
	text = strings.ToLower(text)
	occurs := func(level string) bool {
		if numbered != nil {
			return known.Has(level)
		}
		return strings.ContainsFunc(level, unicode.IsLetter) && strings.Contains(text, strings.ToLower(level))
	}

	most := 1
	for i := range r.space.Factors {
		factor := &r.space.Factors[i]
		if factor.Kind == space.Numeric {
			continue
		}

		count := lists.Count(space.LevelNames(factor), occurs)
		hasQuotas := r.Training != nil && factor.Name == r.Training.ClassFactor
		if strings.EqualFold(factor.Name, labelField) || (hasQuotas && (count > 0 || numbered == nil)) {
			return factor
		}
		if count > most {
			best = factor
			most = count
		}
	}
	return best
}
