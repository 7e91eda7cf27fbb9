package evalfile

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"

	"hone/dataset/files/predictions"
	"hone/dataset/files/records"
	"hone/dataset/files/tablefile"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/internal/mirror"
	"hone/loop"
)

// This file reads a table whose rows are examples, samples or observations.

// hasExamples reports whether a table's columns show that it is no summary.
func (r *reading) hasExamples(table *tablefile.TableFile) bool {
	if r.column(table, exampleField, sampleField) != "" || r.Columns.Named[correctField] != "" {
		return true
	}

	// A table of classes may count the correct examples of each.
	if correct := table.Column(r.column(table, correctField)); correct != nil {
		return correct.Kind != tablefile.KindNumber
	}

	// A matrix may have the heading prediction above the names of its rows.
	hasClass := r.column(table, labelField, r.reader.Classes.Factor) != "" || r.column(table, predictions.FileHeadings...) != ""
	hasID := r.hasTruthTable() && r.column(table, "id") != ""
	return (hasClass || hasID) && r.column(table, predictionField) != ""
}

// mayHaveClassesAsKeys reports whether a table's examples are only the keys of a JSON object, which may as well be
// classes or sets. head is the file's beginning.
func (r *reading) mayHaveClassesAsKeys(table *tablefile.TableFile, head string) bool {
	const maxClasses = 30_000
	isNamed := r.Columns.Named[exampleField] != "" || strings.Contains(strings.ToLower(head), `"example"`) ||
		slices.Contains(lists.SortedValues(r.reader.Rename), exampleField)
	isKeyed := strings.HasPrefix(strings.TrimSpace(head), "{") && table.Column(exampleField) != nil && !isNamed

	correct := table.Column(r.column(table, correctField))
	hasAnswers := r.column(table, labelField, predictionField, sampleField) != "" ||
		(correct != nil && correct.Kind != tablefile.KindNumber)
	return isKeyed && !hasAnswers && table.Rows <= maxClasses
}

// lacksLabels reports whether a table has only predictions, for files whose labels the reader may find.
func (r *reading) lacksLabels(table *tablefile.TableFile) bool {
	hasOnlyPredictions := r.column(table, predictionField) != "" && !r.hasResults(table)
	return hasOnlyPredictions && !r.space.HasColumn(predictionField) && (r.Training != nil || r.GroundTruth != "")
}

// writeExamples writes a row for each of a table's, or for each example that they count.
func (r *reading) writeExamples(ctx context.Context, table *tablefile.TableFile) error {
	columns := r.Columns
	holdsOutcomes := !columns.Scored && !columns.Observed
	if holdsOutcomes {
		if column := r.countColumn(ctx, table); column != "" {
			columns.Counts = r.countFields(table, column)
		}
	}

	columns.FindsLabels = holdsOutcomes && r.lacksLabels(table)
	if columns.FindsLabels && r.column(table, exampleField, sampleField) == "" {
		columns.Named = map[string]string{}
		maps.Copy(columns.Named, r.Columns.Named)
		columns.Named[exampleField] = r.column(table, predictions.FileHeadings...)
		if r.hasTruthTable() {
			columns.Named[exampleField] = cmp.Or(r.column(table, "id"), columns.Named[exampleField])
		}
		columns.FindsLabels = columns.Named[exampleField] != "" || r.column(table, r.reader.Classes.Factor) != ""
	}
	namesExamples := r.column(table, exampleField, sampleField) != ""
	needsLabelColumn := holdsOutcomes && r.lacksLabels(table) && !columns.FindsLabels && !namesExamples
	if remedy := r.answersRemedy(table); needsLabelColumn && remedy != "" {
		return r.errorf("it has predictions, but no column label. If the table has the labels, set %s", remedy)
	}
	if err := r.convertTable(ctx, table, columns); err != nil {
		return err
	}
	if r.SkipsUnlabelled {
		if err := r.skipUnlabelled(ctx, table); err != nil {
			return err
		}
	}

	if holdsOutcomes && columns.Counts == nil {
		if err := r.keepRowsOfSet(ctx, table); err != nil {
			return err
		}
	}

	if holdsOutcomes && r.Training != nil && r.Training.Original != nil {
		if err := r.editRows(r.nameOriginal); err != nil {
			return err
		}
	}

	// Without ground truth or a numbering, the rows need no second look.
	hasClasses := holdsOutcomes && r.column(table, labelField, predictionField) != ""
	if columns.FindsLabels || (hasClasses && r.reader.Classes.Numberings != nil) {
		if err := r.completeLabels(table, columns.FindsLabels); err != nil {
			return err
		}
	}

	if holdsOutcomes && columns.Counts == nil {
		if err := r.failUnanswered(ctx, table); err != nil {
			return err
		}
		if err := r.addOmittedRows(); err != nil {
			return err
		}
	}

	switch {
	case columns.Counts != nil:
		return r.expandCounts()
	case r.Training == nil:
		return nil
	case columns.Scored:
		return r.editSampleRows(r.nameSample)
	}
	return r.checkExamples()
}

func (r *reading) hasTruthTable() bool {
	return r.folders == nil && records.IsTable(r.GroundTruth)
}

// completeLabels takes missing labels from the ground truth's table, or else from the rows' files and factors.
func (r *reading) completeLabels(table *tablefile.TableFile, needsLabels bool) error {
	var joinErr error
	if needsLabels && r.hasTruthTable() && r.column(table, sampleField) == "" {
		joinErr = r.joinTruthTable()
		if joinErr == nil {
			return nil
		}
	}

	if err := r.completeClasses(needsLabels); err != nil {
		remedy := humanize.Optional(". If the table has the labels, set %s", r.answersRemedy(table))
		return fmt.Errorf("%w%s", cmp.Or(joinErr, err), remedy)
	}
	return nil
}

// convertTable writes a table's rows to Output.
func (r *reading) convertTable(ctx context.Context, table *tablefile.TableFile, columns tablefile.OutcomeNames) error {
	fields, err := table.WriteOutcomes(ctx, r.Output, columns)
	r.results.Notes = lists.Map(table.NotesOf(fields), r.forUser)

	if problem, ok := invalid.As(err); ok && r.Training != nil {
		if remedy := r.answersRemedy(table); remedy != "" && !columns.Scored && r.column(table, correctField) == "" {
			return r.errorf("%s. Its columns are %s. If its rows are predictions, set %s",
				problem.Problem, columnsOf(table), remedy)
		}

		remedy := "rename: {file: example, pred: prediction, target: label}; " + logRemedy
		if columns.Scored {
			remedy = "rename: {file: sample, weight: score}"
		}
		return r.errorf("%s. Its columns are %s. Give them Hone's names in hone.yaml, as in %s",
			problem.Problem, columnsOf(table), remedy)
	}

	// The server's errors refer to the user's rows and columns. A composite key is joined from several columns.
	r.results.Rows = table.Rows
	r.results.Position = table.Position
	r.results.Columns = map[string]string{}
	for _, field := range fields {
		r.results.Columns[field.Name] = strings.Join(slices.Concat([]string{field.Column}, field.Joined), ",")
	}
	return err
}

// checkExamples counts a training's outcomes. Rows that name no example hold metrics of the whole set, and count once.
// Any other repetition is an error, because its rows may be of different examples.
func (r *reading) checkExamples() error {
	type key struct{ example, object, sample string }
	seen := map[key]bool{}
	defer func() { r.results.Distinct = int64(len(seen)) }()

	return r.editSampleRows(func(outcome row) error {
		dropLongAnswers(outcome)
		// Each training has its own copy of the test images, whose path a trainer finds if it resolves links.
		if example := outcome.text(exampleField); mirror.OriginalOf(example) != example {
			outcome[exampleField] = mirror.OriginalOf(example)
		}
		if outcome[sampleField] != nil {
			if err := r.nameTestedSample(outcome); err != nil {
				return err
			}
		}

		example := key{outcome.text(exampleField), outcome.text("object"), outcome.text(sampleField)}
		if seen[example] && example != (key{}) {
			return fmt.Errorf("the example %q is repeated: give each its own name, such as its whole path, "+
				"or select rows, as in FILE#filter=strict-match", example.example)
		}
		seen[example] = true
		return nil
	})
}

// isName reports whether the server accepts a text as the name of a class or an example.
func isName(text string) bool {
	return len(text) <= loop.MaxOutcomeName && !strings.ContainsFunc(text, unicode.IsControl)
}

// dropLongAnswers leaves out a label or prediction that is no name, such as a model's whole answer. It first compares
// the two, as the server would have.
func dropLongAnswers(outcome row) {
	label := strings.TrimSpace(cmp.Or(outcome.text(labelField), outcome.scenario().text(labelField)))
	for _, field := range []string{labelField, predictionField} {
		if isName(outcome.text(field)) {
			continue
		}
		if outcome[correctField] == nil && label != "" && outcome[predictionField] != nil {
			outcome[correctField] = strings.TrimSpace(outcome.text(predictionField)) == label
		}
		if outcome[correctField] != nil {
			delete(outcome, field)
		}
	}
}

// editSampleRows is like editRows, but drops the rows about real examples in {data}, which have no scenario to steer by.
func (r *reading) editSampleRows(edit func(row) error) error {
	var kept, dropped int64
	defer func() {
		r.results.Rows = kept
		r.results.OnlyReal = dropped > 0 && kept == 0
	}()

	return r.writeRows(func(write func(row) error) error {
		return r.visitRows(func(outcome row) error {
			if r.Training.IsReal != nil && r.Training.IsReal(outcome.text(sampleField)) {
				dropped++
				return nil
			}

			kept++
			if err := edit(outcome); err != nil {
				return err
			}
			return write(outcome)
		})
	})
}

// nameOriginal changes a row that names the copy of a test image to name that image.
func (r *reading) nameOriginal(outcome row) error {
	if name := outcome.text(exampleField); name != "" {
		outcome[exampleField] = r.Training.Original(name)
	}
	return nil
}

// nameSample changes a row that names a file of {data} to have the sample's digest.
func (r *reading) nameSample(outcome row) error {
	digest, _, ok := r.Training.Sample(outcome.text(sampleField))
	if !ok {
		return fmt.Errorf("the sample %q is no file of {data}", outcome.text(sampleField))
	}
	outcome[sampleField] = digest.String()
	return nil
}

// nameTestedSample is like nameSample for an outcome, which may have the digest already.
func (r *reading) nameTestedSample(outcome row) error {
	isUnseen, isMarked := outcome["unseen"].(bool)
	if isUnseen {
		r.results.Unseen++
	}

	name := outcome.text(sampleField)
	if strings.HasPrefix(name, "sha256:") {
		return nil
	}
	if !isMarked {
		r.results.Warnf("Outcomes on training samples steer only if their column unseen is true.")
	}

	// Samples with the same bytes differ in their places.
	_, place, _ := r.Training.Sample(name)
	outcome[exampleField] = place.String()
	return r.nameSample(outcome)
}
