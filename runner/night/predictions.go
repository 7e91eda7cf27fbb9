package night

import (
	"cmp"
	"context"
	"maps"
	"path/filepath"
	"slices"

	"hone/dataio/predictions"
	"hone/dataio/realdata"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
	"hone/runner/night/files"
	"hone/runner/night/steps"
	"hone/runner/project"
)

// This file reads the table of the command predict, in the same way for the photographs and for the fixed set.

// isClassifier reports whether the model gives each image a class.
func (s *session) isClassifier() bool { return s.ws.Script.Format == "imagefolder" }

// readTable reads a model's table. images has the true class of each file of {images}, or "".
func (e *evaluator) readTable(
	ctx context.Context, model steps.Model, path string, images map[string]string,
) (*predictions.Table, error) {
	source := predictions.Source{Find: predictions.ByName(lists.SortedKeys(images)), Rename: e.ws.Script.Rename}
	var table *predictions.Table
	var err error
	if e.isDetector() {
		table, err = source.ReadDetector(ctx, path)
	} else {
		table, err = e.readClassifier(ctx, model, path, source, images)
	}

	if err == nil && table.LacksScores && e.ws.Nightly.Photographs != "" {
		e.ws.WarnOnce("no scores", "predict: Hone asks for random photographs, because the predictions have no scores. "+
			"Add a column for each class's probability, or the column margin or confidence.")
	}
	return table, err
}

// readClassifier reads a table by the model's own classes, and keeps what the table has shown.
func (e *evaluator) readClassifier(
	ctx context.Context, model steps.Model, path string, source predictions.Source, labels map[string]string,
) (*predictions.Table, error) {
	classes, err := e.results.Classes(model.Night.Day)
	if err != nil {
		return nil, err
	}
	command := project.DigestOfValues(e.ws.Sources.PredictDigest(), e.ws.Script.Rename)
	classifier := predictions.Classifier{
		Source:  source,
		Folders: lists.SortedValues(model.Classes),
		Stated:  classes.Stated,
		Empty:   classes.Empty,
		Others:  e.fixed.classes(),
		LabelOf: func(image string) string { return labels[image] },
		Known:   predictions.Findings(e.results.Findings(classes, command)),
		Further: furtherColumns(e.ws.Project),
	}
	// The key classes may have been added since the training. If it has other classes, it describes a later model.
	mayBeOwn := classes.Trained == nil || maps.Equal(lists.Set(e.ws.Script.Classes), lists.Set(classifier.Folders))
	if classes.Stated == nil && mayBeOwn {
		classifier.Stated = e.ws.Script.Classes
	}

	table, err := classifier.Read(ctx, path)
	if err != nil || table.Unclear != nil {
		return table, err
	}
	if table.Note != "" && e.isCheck && classes.Predict == "" {
		e.notef("predict: %s", humanize.Printable(table.Note))
	}
	classes.Findings = files.Findings(table.Findings)
	classes.Predict = command
	return table, e.results.SaveClasses(model.Night.Day, classes)
}

// classes returns the classes of the examples.
func (f *fixedSet) classes() []string {
	if f.examples == nil {
		return nil
	}
	isClass := lists.Set(lists.Map(f.examples.Examples, func(e realdata.Example) string { return e.Class }))
	delete(isClass, "")
	return lists.SortedKeys(isClass)
}

// furtherColumns names the columns that an outcome may have beside its classes.
func furtherColumns(p *project.Project) []string {
	metrics := lists.Map(p.ReportedMetrics(), func(m space.Metric) string { return m.Name })
	factors := lists.Filter(space.FactorNames(&p.Space), func(name string) bool { return name != p.ClassFactor() })
	return slices.Concat(metrics, factors, []string{loop.MetricLoss})
}

// tableError explains the result of readTable, if that has no classes.
func (e *evaluator) tableError(path string, table *predictions.Table, err error) error {
	if table != nil {
		err = cmp.Or(err, table.Unclear)
	}
	name := humanize.Printable(filepath.Base(path))
	if path == e.predictionsDir() {
		name = "{results}"
	}
	return e.ws.KeyErrorf("predict: %s: %w", name, err)
}

// writeClasses reads a classifier's table of the fixed set, and returns the path of a table with each image's class.
func (e *evaluator) writeClasses(ctx context.Context, model steps.Model, path string, labels map[string]string) (string, error) {
	table, err := e.readTable(ctx, model, path, labels)
	if err != nil || table.Unclear != nil {
		return "", e.tableError(path, table, err)
	}
	classes := filepath.Join(e.predictionsDir(), "hone-classes.csv")
	return classes, table.WriteCSV(classes)
}
