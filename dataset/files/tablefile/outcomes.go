package tablefile

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"hone/api/spec"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
)

// This file maps the columns of a user's table to the fields of the rows that the server accepts: outcomes,
// observations or sample scores. A field is a built-in column such as example or correct, a factor of the space
// (nested under scenario), or a metric. [OutcomeNames.Fields] does the mapping. Much of the other code builds errors
// that suggest the flags with which the mapping would succeed.
//
// Three kinds of column occur here. A FileColumn is a column of the user's table. A loop.OutcomeColumn is a built-in
// column of the server's rows. Space.HasColumn reports whether the space has a factor or metric of some name, which
// then takes the place of the built-in column of that name. An OutputField says which table column fills a field, and
// how its values are converted; its Parent is "scenario" for a factor, and empty otherwise.

// Three sets of fields say how a model did:
//
//	verdict   states whether the model was right: correct, or a metric with a failure threshold
//	answer    label, prediction, reward and reward_spread, which --ignore '*' may keep off the server
//	result    any field that suffices for an outcome: a verdict, or one of the others in resultFields

// OutcomeNames maps the columns of a table to the fields of outcomes. A column without an explicit mapping is matched
// by name to one of [loop.OutcomeColumns], a factor or a metric.
type OutcomeNames struct {
	Space *loop.Space
	// Metrics are those that the table may have.
	Metrics []space.Metric
	// Named maps outcome columns to the table columns that the user chose. A value is one column ("image_id"), several
	// that identify an example together ("clip,frame"), or, for correct, two that are equal if the model was right
	// ("label=predicted").
	Named map[string]string
	// IgnoreUnmatched ignores the columns that match no field of an outcome.
	IgnoreUnmatched bool
	// KeepClasses sends the columns label and prediction even with IgnoreUnmatched: see ignoresAnswers.
	KeepClasses bool
	// FindsLabels says that the caller adds the labels, so that a prediction suffices.
	FindsLabels bool
	// Counts are further fields that the caller reads, in a table whose rows count examples instead of naming them.
	Counts []OutputField
	// Observed means that the rows are observations, with the columns of [loop.ObservationColumns].
	Observed bool
	// Scored means that the rows are sample scores, with the columns of [loop.ScoreColumns]. Other columns of
	// the table are ignored.
	Scored bool
}

// columns returns the built-in columns of this kind of row.
func (o *OutcomeNames) columns() []loop.OutcomeColumn {
	if o.Observed {
		return loop.ObservationColumns
	}
	if o.Scored {
		return loop.ScoreColumns
	}
	if o.IgnoreUnmatched && o.Named["epoch"] == "" { // a trainer's table has the epoch of the finished model, if any
		return loop.OutcomeColumns
	}
	return loop.EpochColumns
}

// The outcome columns that get special handling here.
const (
	exampleField    = "example"
	sampleField     = "sample"
	correctField    = "correct"
	labelField      = "label"
	predictionField = "prediction"
	scenarioField   = "scenario"
	scoreField      = "score"
	factorField     = "factor"
	observedAtField = "observed_at"
)

// postableColumns returns the columns that a row of the space may have in addition to factors and metrics.
func (o *OutcomeNames) postableColumns() []loop.OutcomeColumn {
	return slices.DeleteFunc(slices.Clone(o.columns()), func(c loop.OutcomeColumn) bool {
		canBePosted := c.Set != nil || c.Said // Said marks a column that is accepted as input, but not stored
		return !canBePosted || o.Space.HasColumn(c.Name)
	})
}

// knownNames returns the names of the postable columns, followed by those of the metrics.
func (o *OutcomeNames) knownNames() []string {
	names := lists.Map(o.postableColumns(), func(c loop.OutcomeColumn) string { return c.Name })
	for _, m := range o.Metrics {
		names = append(names, m.Name)
	}
	return names
}

// conversionOf returns the Conversion in which values are read for an outcome column.
func conversionOf(c *loop.OutcomeColumn) Conversion {
	if c.Name == observedAtField || c.Type == loop.OutcomeTime {
		return AsTimestamp
	}

	switch c.Type {
	case loop.OutcomeText:
		return AsText
	case loop.OutcomeTruth:
		return AsBool
	default:
		return AsNumber
	}
}

// mappedField returns the field for an outcome column that the user mapped explicitly.
func (o *OutcomeNames) mappedField(f *TableFile, c *loop.OutcomeColumn) (OutputField, error) {
	field := OutputField{Name: c.Name, As: conversionOf(c)}
	flag := "--" + strings.ReplaceAll(c.Name, "_", "-")

	// If the space has a factor named label, --label fills that factor. Any other clash of names is an error.
	if factor := spec.FactorOf(o.Space, c.Name); factor != nil && c.Name == labelField {
		field.Parent = scenarioField
		field.setFactor(factor)
	} else if o.Space.HasColumn(c.Name) && !o.Scored {
		return field, invalid.Errorf(flag,
			"%q is a factor or metric of space %q, so it cannot also be a column of its outcomes",
			c.Name, o.Space.Name).
			WithRemedy("leave the flag out")
	}

	columns := []string{o.Named[c.Name]}

	// Unless a column has exactly this name, it may be LEFT=RIGHT for a boolean, or a list of columns for a text.
	if f.Column(columns[0]) == nil {
		if left, right, ok := strings.Cut(columns[0], "="); ok && field.As == AsBool {
			field.As = AsEqual
			columns = []string{left, right}
		} else if field.As == AsText {
			columns = strings.FieldsFunc(columns[0], func(r rune) bool { return r == ',' })
		}
	}

	for i, name := range columns {
		column := f.Column(name)
		if column == nil {
			name = strings.TrimSpace(name)
			column = f.Column(name)
		}
		if column == nil {
			return field, invalid.Errorf(flag, "%s has no column %q", f.Name, name).
				WithRemedy("%s", spec.Suggest(name, f.names()))
		}

		if i == 0 {
			field.Column = column.Name
		} else {
			field.Joined = append(field.Joined, column.Name)
		}
	}

	return field, nil
}

// Fields maps a table's columns to the fields of an outcome. Unrecognised columns and missing required columns yield a
// *loop.Error that names the flags to use.
func (o *OutcomeNames) Fields(f *TableFile) ([]OutputField, error) {
	// First the columns that the user mapped.
	fields := slices.Clone(o.Counts)
	isMapped := map[string]bool{} // table columns that the user mapped
	for _, field := range fields {
		isMapped[field.Column] = true
	}
	for _, c := range o.columns() {
		isConstant := isCaptureField(c.Name) && f.Column(o.Named[c.Name]) == nil
		if o.Named[c.Name] != "" && !isConstant {
			field, err := o.mappedField(f, &c)
			if err != nil {
				return nil, err
			}
			fields = append(fields, field)
			for _, name := range append([]string{field.Column}, field.Joined...) {
				isMapped[name] = true
			}
		}
	}

	// Then match every column by its name. One that matches nothing is unknown, which is an error, or ignored.
	var unknown []*FileColumn
	var ignored []string
	for i := range f.Columns {
		c := &f.Columns[i]
		field, matched := o.matchByName(c)
		if matched && o.isAnswer(field) {
			// A label, prediction or reward is not sent if it is not scalar, is mapped to another field, or is ignored.
			isKept := o.KeepClasses && (field.Name == labelField || field.Name == predictionField)
			matched = c.Kind != KindOther && !isMapped[c.Name] && (isKept || !o.ignoresAnswers(f))
		}

		if matched && isCaptureField(field.Name) && !o.Space.HasColumn(field.Name) {
			matched = o.sendsCapture(f, c, field.Name, isMapped[c.Name])
		}

		// A list of tags may provide the values of several boolean factors.
		tags := f.tagFields(c, o.Space)
		if len(tags) > 0 && !matched && !o.Scored {
			fields = append(fields, tags...)
			continue
		}

		isOverridden := matched && (field.Parent == "" || field.Name == labelField) && o.Named[field.Name] != ""

		// The first case that applies decides. KindOther is a column of lists or objects.
		switch {
		case !matched && c.Kind == KindOther && !isMapped[c.Name]:
			if !o.IgnoreUnmatched && !o.Scored {
				f.notef("%s: the column holds lists or objects and is left out.", c.Name)
			}
		case o.Scored && (!matched || field.Parent != ""):
			continue // sample scores have neither factors nor other columns
		case isOverridden:
			continue // the user has mapped a column to this field; of the factors, only label can be mapped
		case matched:
			isSame := func(other OutputField) bool { return other.Name == field.Name && other.Parent == field.Parent }
			if other, found := lists.First(fields, isSame); found {
				return nil, invalid.Errorf(f.Name, "columns %q and %q both map to %s",
					other.Column, field.Column, field.Name).
					WithRemedy("leave one out with --ignore")
			}
			fields = append(fields, field)
		case !isMapped[c.Name] && !o.IgnoreUnmatched:
			unknown = append(unknown, c)
		case !isMapped[c.Name]:
			ignored = append(ignored, c.Name)
		}
	}

	o.noteMisspelled(f, ignored, fields)
	o.readPredictionAsLevel(fields)
	return o.completeFields(f, fields, unknown)
}

// isCaptureField reports whether a field is captured_at or captured_by. For these, [OutcomeNames].Named may hold a
// value for all rows instead of a column. The caller posts that value.
func isCaptureField(name string) bool { return name == "captured_at" || name == "captured_by" }

// sendsCapture reports whether a column that is named like a capture field is taken for it. Without the day and
// the source, a later example would correct an earlier one of its name. A training's results have no use for either.
func (o *OutcomeNames) sendsCapture(f *TableFile, c *FileColumn, field string, isMapped bool) bool {
	flag := strings.ReplaceAll(field, "_", "-")
	isIgnored := o.IgnoreUnmatched && o.KeepClasses && o.Named[field] == ""
	if value := o.Named[field]; value != "" && f.Column(value) == nil && !isMapped {
		f.notef("%s: the column is ignored, because --%s gives all rows the value %q.", c.Name, flag, value)
	}
	return !isIgnored && !isMapped && c.Kind != KindOther
}

// completeFields reports unknown columns, and checks that the fields that this kind of row requires are there. It
// returns the fields, with one added for the examples' names if necessary.
func (o *OutcomeNames) completeFields(
	f *TableFile, fields []OutputField, unknown []*FileColumn,
) ([]OutputField, error) {
	// has reports whether any of the names is a top-level field.
	has := func(names ...string) bool {
		return slices.ContainsFunc(fields, func(field OutputField) bool {
			return field.Parent == "" && slices.Contains(names, field.Name)
		})
	}

	// An outcome needs a result, which one of these fields gives.
	resultFields := o.resultFields(has)

	// Samples with a score but no result are probably sample scores, pushed without --score.
	score := f.Column(scoreField)
	if score != nil && slices.Contains(unknown, score) && !o.Observed && has(sampleField) && !has(resultFields...) {
		return nil, invalid.Errorf(f.Name, "no column says whether the model was right").
			WithRemedy("if the rows are sample scores, push them with --score score; otherwise name that column with --correct")
	}

	if len(unknown) > 0 {
		isSatisfied := func(column string) bool {
			switch column {
			case exampleField:
				return has(exampleField, sampleField)
			case correctField:
				return has(resultFields...)
			default:
				return has(column)
			}
		}
		return nil, o.unrecognisedError(f, unknown, isSatisfied)
	}

	if o.Scored {
		if !has(sampleField) {
			return nil, invalid.Errorf(f.Name, "no column has the digests of the scored samples").
				WithRemedy("name it with --sample; the columns are %s", joinNames(f.names()))
		}
		return fields, nil
	}

	if o.Observed {
		if !slices.ContainsFunc(fields, func(field OutputField) bool { return field.Parent == scenarioField }) &&
			!has(factorField) {
			return nil, invalid.Errorf(f.Name, "no column is named after a factor of space %q", o.Space.Name).
				WithRemedy("rename the columns, or have columns factor, level and count; the columns are %s",
					joinNames(f.names()))
		}
		return fields, nil
	}

	if !has(resultFields...) {
		ofMetric := ""
		if metric, found := lists.First(o.Metrics, func(m space.Metric) bool { return has(m.Name) }); found {
			ofMetric = fmt.Sprintf(`; to judge by %s, give its task the line "verdict: %[1]s" in the space, `+
				`or give the metric a threshold with "fail:"`, metric.Name)
		}
		return nil, invalid.Errorf(f.Name, "no column says whether the model was right").
			WithRemedy("name one that says yes or no with --correct, or two that are compared with --label and --prediction%s; the columns are %s",
				ofMetric, joinNames(f.names()))
	}

	// Name the examples by their row numbers if no column names them, unless each row is about a whole evaluation set.
	task := space.VerdictTask(o.Space)
	isOfWholeSet := task != nil && task.Verdict.WholeSet && has(task.Verdict.Metric)
	if !has(exampleField, sampleField) && !isOfWholeSet && o.Counts == nil {
		fields = append([]OutputField{{Name: exampleField, As: AsRow}}, fields...)
	}
	return fields, nil
}

// resultFields returns the fields of which an outcome needs one: a verdict field; the prediction, if there is a label
// to compare it with; a reward; the loss, if the table marks unseen training samples; or the metric by which the
// space's task judges a model. has reports whether the table has a field.
func (o *OutcomeNames) resultFields(has func(...string) bool) []string {
	fields := o.verdictFields()
	hasLabel := has(labelField) || o.Space.HasColumn(labelField) || o.FindsLabels
	if hasLabel && !o.Space.HasColumn(predictionField) {
		fields = append(fields, predictionField)
	}

	fields = append(fields, "reward")
	if has("unseen") {
		fields = append(fields, "loss")
	}
	if task := space.VerdictTask(o.Space); task != nil {
		fields = append(fields, task.Verdict.Metric)
	}
	return fields
}

// verdictFields returns the fields that state whether the model was right: correct, and the metrics that have a failure
// threshold.
func (o *OutcomeNames) verdictFields() []string {
	fields := []string{correctField}
	for _, m := range o.Metrics {
		if m.Fail != nil {
			fields = append(fields, m.Name)
		}
	}
	return fields
}

// isAnswer reports whether a field is the built-in label, prediction, reward or reward_spread.
func (o *OutcomeNames) isAnswer(m OutputField) bool {
	return slices.Contains([]string{labelField, predictionField, "reward", "reward_spread"}, m.Name) &&
		!o.Space.HasColumn(m.Name)
}

// readPredictionAsLevel converts the prediction like the factor label, if any, so that equal cells stay equal.
func (o *OutcomeNames) readPredictionAsLevel(fields []OutputField) {
	factor := spec.FactorOf(o.Space, labelField)
	i := slices.IndexFunc(fields, func(m OutputField) bool { return m.Name == predictionField && o.isAnswer(m) })
	if factor != nil && i >= 0 {
		fields[i].setFactor(factor)
		fields[i].Name = predictionField // setFactor has given it the factor's name
	}
}

// ignoresAnswers reports whether --ignore '*' covers the columns label and prediction. It does unless they are needed
// or asked for: scripts rely on it to keep such columns, which may hold any text, off the server. They are needed if no
// other column gives a verdict.
func (o *OutcomeNames) ignoresAnswers(f *TableFile) bool {
	if !o.IgnoreUnmatched || o.Named[labelField] != "" || o.Named[predictionField] != "" {
		return false
	}

	isVerdict := func(column string) bool { return spec.Alike(column, o.verdictFields()) >= 0 }
	return o.Named[correctField] != "" || slices.ContainsFunc(f.names(), isVerdict)
}

func (f *TableFile) names() []string {
	return lists.Map(f.Columns, func(c FileColumn) string { return c.Name })
}

// matchByName matches a column to a factor, a built-in column or a metric by its name, and reports whether it found
// one. The match ignores case, accents and punctuation.
func (o *OutcomeNames) matchByName(c *FileColumn) (OutputField, bool) {
	field := OutputField{Name: c.Name, Column: c.Name, As: AsNumber}
	name, inScenario := strings.CutPrefix(c.Name, scenarioField+".")
	if factor := spec.FactorOf(o.Space, name); factor != nil {
		field.Parent = scenarioField
		field.setFactor(factor)
		return field, true
	}

	if inScenario {
		return field, false
	}

	knownNames := o.knownNames()
	postableColumns := o.postableColumns()
	i := spec.Alike(c.Name, knownNames)
	if i < 0 {
		return field, false
	}

	field.Name = knownNames[i]
	if i < len(postableColumns) { // the later names are those of metrics, which are numbers
		field.As = conversionOf(&postableColumns[i])
	}
	return field, true
}

// WriteOutcomes writes the rows as NDJSON, in the format in which outcomes or observations are posted, and
// returns their fields.
func (f *TableFile) WriteOutcomes(ctx context.Context, path string, o OutcomeNames) ([]OutputField, error) {
	fields, err := o.Fields(f)
	if err != nil {
		return nil, err
	}
	if err := f.Write(ctx, path, fields); err != nil {
		return nil, err
	}
	if o.Observed || o.Scored {
		return fields, nil
	}
	if slices.ContainsFunc(fields, func(m OutputField) bool { return m.As == AsRow }) {
		f.notef("No column names the examples: they are called %s and so on; --example names one.", f.rowName(1))
		return fields, nil
	}
	return fields, f.noteRepeated(ctx, fields)
}
