package evalfile

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"hone/dataset/files/groundtruth"
	"hone/dataset/files/summary"
	"hone/dataset/files/tablefile"
	"hone/dataset/media/imagefile"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop/aggregate"
)

// This file makes a figure describe every example of the ground truth. A model seldom omits examples at random, so an
// omitted example is a failure. The reading stops if it is unknown which examples are omitted, or what they would cost.

// certainty says how a ground truth was chosen for an evaluation set.
type certainty int

const (
	// stated is what the user has named for the set.
	stated certainty = iota
	// likely is the only evaluation data that a project has for it.
	likely
	// unlikely is the default of a project whose training also reads other evaluation data.
	unlikely
)

// roster lists the examples of a ground truth, by their positions.
type roster struct {
	size int
	// find returns the example that a row's name refers to, or -1.
	find func(name string) int
	// failure returns the outcome of an omitted example. Its name has the form of the name of another example.
	failure func(example int, other namedExample) row
	// split returns the split that an example belongs to, or "".
	split func(example int) string
}

// namedExample is an example of a roster, with its name in the results.
type namedExample struct {
	name     string
	position int
}

// coverage says which examples the rows of Output are about.
type coverage struct {
	// names has those of the rows with an example's result, and found has the examples among them.
	names map[string]bool
	found map[int]bool
	first namedExample
	// hasCorrectness is set if a row says whether the model was right, and hasSamples if one names a generated sample.
	hasCorrectness, hasSamples bool
}

// rosterOfFolders returns the examples of a ground truth with class folders.
func (r *reading) rosterOfFolders() *roster {
	return &roster{
		size: len(r.folders.Examples),
		find: func(name string) int {
			// A bare number is more likely a row's position than the name of a file.
			if strings.Trim(name, "0123456789") == "" && !r.isJoined {
				return -1
			}
			example, _ := r.findFile(name) // an ambiguous name refers to no example
			return example
		},
		failure: func(example int, other namedExample) row {
			file := r.folders.Examples[example]
			outcome := row{exampleField: nameLike(file.File, other.name, r.folders.Examples[other.position].File)}
			r.setClass(outcome, r.reader.Classes.Spell(file.Class))
			return outcome
		},
		split: func(int) string { return "" }, // the folders are those of one split
	}
}

// nameLike returns the name that a trainer would give to a file, if it has given otherName to otherFile. The rows of
// different models are paired by these names.
func nameLike(file, otherName, otherFile string) string {
	if !strings.HasSuffix(otherName, path.Ext(otherFile)) {
		file = strings.TrimSuffix(file, path.Ext(file))
		otherFile = strings.TrimSuffix(otherFile, path.Ext(otherFile))
	}
	if prefix, hasFolders := strings.CutSuffix(otherName, otherFile); hasFolders {
		return prefix + file
	}
	if otherName == path.Base(otherFile) {
		return path.Base(file)
	}
	return file
}

// chooseTruth sets the certainty. Unless the results are known to be about the ground truth, it replaces that by the
// class folders that the training names.
func (r *reading) chooseTruth(isKnown bool) {
	t := r.Training
	if isKnown || t == nil || (!t.IsTruthAssumed && r.GroundTruth != "") {
		return
	}
	r.certainty = likely
	if len(t.NamedTests) == 0 {
		return
	}

	options := r.truthOptions()
	options.EvalSet = r.setName()
	folders, err := groundtruth.OpenClasses(t.NamedTests[0], options)
	if len(t.NamedTests) > 1 || folders == nil || err != nil { // the path may have anything
		r.certainty = unlikely
		return
	}
	r.GroundTruth = t.NamedTests[0]
	r.useFolders(folders)
	t.TruthCopy = ""
}

// leadsAnyRowToTruth reports whether a row of Output has the path of a file of the ground truth.
func (r *reading) leadsAnyRowToTruth() (leads bool, _ error) {
	err := r.visitRows(func(outcome row) error {
		leads = leads || r.leadsToTruth(outcome.text(exampleField))
		return nil
	})
	return leads, err
}

// findRoster returns the examples of the ground truth, or nil if it has neither class folders nor rows.
func (r *reading) findRoster() *roster {
	if r.folders != nil {
		return r.rosterOfFolders()
	}
	if r.truth == nil && r.hasTruthTable() {
		r.truth, _ = r.readTruthTable() // results with their own labels need no readable table
	}
	if r.truth == nil {
		return nil
	}
	return r.rosterOfTable(r.truth)
}

func (r *reading) readCoverage(truth *roster) (*coverage, error) {
	c := &coverage{names: map[string]bool{}, found: map[int]bool{}}
	err := r.visitRows(func(outcome row) error {
		name := outcome.text(exampleField)
		example := truth.find(name)
		isJudged := outcome[correctField] != nil || outcome[predictionField] != nil
		c.hasSamples = c.hasSamples || outcome[sampleField] != nil
		if aggregate.IsTotal(name) || (!isJudged && example < 0) {
			return nil
		}

		c.names[name] = true
		c.hasCorrectness = c.hasCorrectness || isJudged
		if example >= 0 {
			c.found[example] = true
			c.first = cmp.Or(c.first, namedExample{name: name, position: example})
		}
		return nil
	})
	return c, err
}

// failUnanswered marks the rows of Output as failures that have a label, and no prediction to compare it with.
func (r *reading) failUnanswered(ctx context.Context, table *tablefile.TableFile) error {
	column := r.column(table, predictionField)
	isJudged := r.isJoined || r.column(table, append([]string{correctField}, r.reader.Metrics...)...) != ""
	if column == "" || isJudged || r.space.HasColumn(predictionField) || (r.Training == nil && r.GroundTruth == "") {
		return nil
	}
	pairs, err := table.Pairs(ctx, column, column)
	if err != nil || !slices.Contains(pairs, [2]string{}) {
		return err
	}

	return r.editRows(func(outcome row) error {
		if outcome[correctField] == nil && outcome.text(predictionField) == "" && r.classOf(outcome) != "" {
			outcome[correctField] = false
		}
		return nil
	})
}

// addOmittedRows adds a failure to Output for each example of the ground truth that has no row.
func (r *reading) addOmittedRows() error {
	if r.Training != nil && r.Training.KeepsOmissions {
		return nil
	}
	isKnown := r.isJoined
	if !isKnown && r.folders != nil {
		isKnown, _ = r.leadsAnyRowToTruth() // readCoverage reports an unreadable row
	}
	r.chooseTruth(isKnown)
	truth := r.findRoster()
	if truth == nil {
		return nil
	}
	c, err := r.readCoverage(truth)
	if err != nil || c.hasSamples || len(c.names) == 0 {
		return err
	}

	// Names can match by chance, since splits often number their examples alike.
	names := lists.SortedKeys(c.names)
	isSameSet := r.certainty == stated || slices.ContainsFunc(names, r.leadsToTruth)
	hasOtherFiles := len(c.found) == 0 && r.certainty != stated && imagefile.HasExtension(path.Ext(names[0]))
	if hasOtherFiles || (!isSameSet && r.certainty == unlikely) {
		return nil
	}

	omitted := r.omittedExamples(truth, c)
	expected := len(c.found) + len(omitted)
	isComplete := len(omitted) == 0 || (len(c.names) >= expected && (len(c.found) == 0 || !isSameSet))
	switch {
	case isComplete:
		return nil
	case len(c.found) == 0:
		return r.incompleteError(len(c.names), expected, "name each row's example as the ground truth does, as with "+
			r.reader.RenameRemedy("COLUMN", exampleField))
	case !isSameSet:
		return r.incompleteError(len(c.names), expected, r.statedTruthRemedy())
	case !c.hasCorrectness || r.reader.Verdict != "" || r.Training == nil: // a failure has no value of a metric
		return r.incompleteError(len(c.found), expected, r.everyExampleRemedy())
	}

	failures := lists.Map(omitted, func(example int) row { return truth.failure(example, c.first) })
	r.warnOfOmitted(len(omitted), expected)
	return r.appendFailures(failures)
}

// omittedExamples returns the examples without a row, except for those that belong to another evaluation set.
func (r *reading) omittedExamples(truth *roster, c *coverage) (omitted []int) {
	isTested := lists.Set(lists.Map(lists.SortedKeys(c.found), truth.split))
	for example := range truth.size {
		if !c.found[example] && (len(c.found) == 0 || isTested[truth.split(example)]) {
			omitted = append(omitted, example)
		}
	}
	if omitted == nil {
		return nil
	}

	// A script may divide the ground truth among several sets. Sets that share an example are no such parts.
	otherSets := [][]string{r.unselected}
	if r.Training != nil && r.Training.OtherSets != nil {
		otherSets = append(otherSets, r.Training.OtherSets()...)
	}
	for _, names := range otherSets {
		examples := lists.Map(names, truth.find)
		if !slices.ContainsFunc(examples, func(example int) bool { return c.found[example] }) {
			isElsewhere := lists.Set(examples)
			omitted = slices.DeleteFunc(omitted, func(example int) bool { return isElsewhere[example] })
		}
	}
	return omitted
}

func (r *reading) appendFailures(failures []row) error {
	err := r.writeRows(func(write func(row) error) error {
		if err := r.visitRows(write); err != nil {
			return err
		}
		for _, outcome := range failures {
			outcome[correctField] = false
			if err := write(outcome); err != nil {
				return err
			}
		}
		return nil
	})

	written := r.results.Rows
	position := r.results.Position
	r.results.Rows += int64(len(failures))
	r.results.Position = func(number int64) string {
		if number <= written {
			return position(number)
		}
		return "the omitted example " + failures[number-written-1].text(exampleField)
	}
	return err
}

// omittedCounts returns the failures that complete some counts of examples. hasMetrics says that figures were computed
// from these examples alone.
func (r *reading) omittedCounts(counts []summary.Count, hasMetrics bool) ([]countedRow, error) {
	total := int(lists.SumOf(counts, func(c summary.Count) int64 { return c.Examples }))
	if total == 0 || (r.Training != nil && r.Training.KeepsOmissions) {
		return nil, nil
	}
	r.chooseTruth(false /* isKnown */)
	truth := r.findRoster()
	switch {
	case truth == nil || r.certainty == unlikely || total >= truth.size || (r.truth != nil && r.truth.splitKey != ""):
		return nil, nil
	case r.certainty == likely:
		return nil, r.incompleteError(total, truth.size, r.statedTruthRemedy())
	case hasMetrics || r.Training == nil:
		return nil, r.incompleteError(total, truth.size, r.everyExampleRemedy())
	}
	r.warnOfOmitted(truth.size-total, truth.size)

	lacking := map[string]int64{}
	maps.Copy(lacking, r.reader.Supports)
	for _, count := range counts {
		lacking[count.Label] -= count.Examples
	}
	if len(lacking) == 0 || slices.Min(lists.SortedValues(lacking)) < 0 { // the counts have other classes, or none
		lacking = map[string]int64{"": int64(truth.size - total)}
	}

	return lists.Map(lists.SortedKeys(lacking), func(class string) countedRow {
		outcome := row{correctField: false}
		r.setClass(outcome, class)
		return countedRow{row: outcome, group: class, examples: lacking[class]}
	}), nil
}

func (r *reading) warnOfOmitted(omitted, expected int) {
	r.results.Warnf("It has no prediction for %s of the %s in %s. Each counts as a failure.",
		humanize.Thousands(omitted), humanize.Count(expected, "example"), r.GroundTruth)
}

// incompleteError returns the error for results on too few examples. remedy applies if they are of the ground truth.
func (r *reading) incompleteError(have, expected int, remedy string) error {
	otherSet := "name their labelled data with --ground-truth"
	if r.Training != nil {
		otherSet = fmt.Sprintf(`name their labelled data in hone.yaml, as in ground_truth: {%s: real/test}, `+
			`or write "" in place of that path`, r.setName())
	}
	return r.errorf("it has predictions for %s, but %s has %s. If the results are of that set, %s. Otherwise %s",
		humanize.Count(have, "example"), r.GroundTruth, humanize.Thousands(expected), remedy, otherSet)
}

func (r *reading) statedTruthRemedy() string {
	return fmt.Sprintf("write ground_truth: {%s: %s} in hone.yaml, and each omitted example counts as a failure",
		r.setName(), r.GroundTruth)
}

// everyExampleRemedy is for omissions that the reader cannot count as failures. A pushed file may be one of several
// parts, whose failures would replace each other's results.
func (r *reading) everyExampleRemedy() string {
	if r.Training == nil {
		return "push a result for every example at once, with an empty prediction where the model gives no answer"
	}
	return "let the script report every example, also where the model gives no answer"
}

func (r *reading) setName() string { return cmp.Or(humanize.Unversioned(r.SetName), "held-out") }
