package trainer

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/runner/project"
)

// The Python package's callback writes a file for each set that it sees, and must guess which one is the test. Only the
// project knows which files it names, and which sets steer. So the callback decides nothing: it leaves what it knows
// in a note beside the file, and followNote decides.
//
// The invariant is that the verdict never rests on data that have steered, nor on a guess between several sets. For a
// set of the project, the first row that applies gives the result:
//
//	the file                    the set           result
//	is missing                  any               an error with the note's Problem, or the line for each of its Choices
//	has no Warning              any               the file is read
//	has a Warning               steers            the file is read
//	... and an unnamed Last     gives a verdict   an error: the test may be that other file
//	... and is SameAs another   gives a verdict   an error, if that other set steers
//	has any other Warning       gives a verdict   the file is read, and the user is warned once
//
// Before that, the file is replaced by the note's Last if the project names all the Rivals.

const noteSuffix = ".note"

// isCallbackState reports whether a callback has written a file in {results} that has no results.
func isCallbackState(name string) bool {
	isNote := strings.HasPrefix(name, "hone-") && strings.HasSuffix(name, noteSuffix)
	return isNote || strings.HasPrefix(name, ".hone-sets-")
}

// callbackNote is what a callback of the Python package leaves beside a set's file, as FILE.note.
type callbackNote struct {
	// Problem says why the file is missing, and Warning why it may be wrong for a verdict.
	Problem, Warning string
	// SameAs is the file of a set with the same data.
	SameAs string `json:"same_as"`
	// Last is the file of the set that has this one's name by its position. A project that also names all the Rivals
	// means that set.
	Last   string
	Rivals []string
	// Choices are the files of the tests of which any may be the set.
	Choices []string
}

// followNote returns the file that a set's entry under outcomes stands for, if a callback has a note about it.
func (s *scriptResults) followNote(set, source string) (string, error) {
	var note callbackNote
	if path := filepath.Join(s.resultsDir, source+noteSuffix); project.Exists(path) {
		if err := s.ReadState(path, &note); err != nil {
			return "", err
		}
	}

	sets := s.Script.Sets()
	steers := s.LearnsFrom(set)
	isOmitted := func(file string) bool { return !slices.Contains(lists.SortedValues(sets), file) }
	hasRivals := len(note.Rivals) > 0
	namesRivals := hasRivals && !slices.ContainsFunc(note.Rivals, isOmitted)
	if namesRivals {
		source = cmp.Or(note.Last, source)
	}
	isMissing := note.Problem != "" && !project.Exists(filepath.Join(s.resultsDir, source))
	switch {
	case isMissing && note.Choices != nil:
		return "", severalTestsError(set, note.Choices)
	case isMissing:
		return "", errors.New(humanize.Printable(fmt.Sprintf("the callback left no %s: %s. "+
			"Or name that set's file under outcomes, as hone-SET.json", source, note.Problem)))
	case steers || note.Warning == "":
		return source, nil
	case !hasRivals && note.Last != "" && isOmitted(note.Last):
		return "", errors.New(humanize.Printable(fmt.Sprintf("the last validation had other data than %s. If it is the test, "+
			"write outcomes: {%s: %s} in hone.yaml. Otherwise add it there under another name", source, set, note.Last)))
	}

	for other, file := range sets {
		if file == note.SameAs && s.LearnsFrom(other) {
			return "", fmt.Errorf("%s: %s, but a set that steers cannot give the verdict: "+
				"test the model on other examples", source, humanize.Printable(note.Warning))
		}
	}
	if s.readings.isNew(set + note.Warning) {
		s.Warn(humanize.Printable(fmt.Sprintf("%s (%s): %s.", source, set, note.Warning)))
	}
	return source, nil
}

// severalTestsError names the line that chooses a test without another training, unlike the callback's own argument.
func severalTestsError(set string, files []string) error {
	files = lists.Filter(files, func(file string) bool { return file != "" })
	lines := lists.Map(files, func(file string) string { return fmt.Sprintf("outcomes: {%s: %s}", set, file) })
	return errors.New(humanize.Printable(fmt.Sprintf("the training has several tests, of which any may be %s: "+
		"name its file in hone.yaml, with %s", set, strings.Join(lines, " or "))))
}
