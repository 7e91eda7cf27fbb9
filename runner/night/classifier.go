package night

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"

	"hone/dataset/files/predictions"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
	"hone/runner/night/plan"
	"hone/runner/night/steps"
	"hone/runner/project"
)

// This file reads a classifier's table, in the same way for the photographs and for the fixed set.

// readTable reads a model's table by its own classes, and keeps what the table has shown. labels has the true class of each
// file of {images}, or "".
func (e *evaluator) readTable(ctx context.Context, model steps.Model, path string, labels map[string]string) (*predictions.Table, error) {
	classes, err := e.classesOf(model)
	if err != nil {
		return nil, err
	}
	asTrained := e.asTrained(model)
	classifier := predictions.Classifier{
		Source:  predictions.Source{Find: predictions.ByName(lists.SortedKeys(labels)), Rename: e.ws.Script.Rename},
		Folders: lists.SortedValues(model.Classes),
		Stated:  classes.stated,
		Empty:   classes.Empty,
		Others:  e.fixed.examples.ClassNames(),
		LabelOf: func(image string) string { return asTrained(labels[image]) },
		Known:   classes.known,
		Further: furtherColumns(e.ws.Project),
	}
	table, err := classifier.Read(ctx, path)
	if err != nil {
		return nil, e.tableError(path, err)
	}

	if table.LacksScores && e.ws.Nightly.Photographs != "" {
		e.ws.WarnOnce("no scores", "predict: Hone asks for random photographs, because the predictions have no scores. "+
			"Add a column for each class's probability, or the column margin or confidence.")
	}
	if table.Unclear != nil {
		table.Unclear = e.tableError(path, table.Unclear)
		return table, nil //nolint:nilerr // an unclear table still has its margins
	}
	return table, e.keepFindings(model, classes, table.Findings, table.Note)
}

// classifyPhotographs takes only the margins unless the task is scored.
func (e *evaluator) classifyPhotographs(ctx context.Context, model steps.Model, path string, photographs plan.Log) (predicted, error) {
	images := map[string]string{}
	for _, p := range photographs {
		images[filepath.Base(p.Path)] = ""
	}
	table, err := e.readTable(ctx, model, path, images)
	switch {
	case err != nil:
		return nil, e.doWithout(ctx, err)
	case !e.task.isScored:
	case table.Unclear != nil && e.isCheck:
		return nil, table.Unclear
	case table.Unclear != nil:
		e.ws.WarnOnce("no classes", fmt.Sprintf("%v. Until then, the answers measure no model.", table.Unclear))
	case len(table.ByImage) < len(images):
		e.ws.WarnOnce("omitted photographs", fmt.Sprintf("predict: its table lacks %d of %s. Each counts as a failure.",
			len(images)-len(table.ByImage), humanize.Count(len(images), "photograph")))
	}

	byPhotograph := predicted{}
	for _, p := range photographs {
		found := table.ByImage[filepath.Base(p.Path)]
		prediction := plan.Prediction{Class: found.Class, Margin: found.Margin}
		if e.task.isScored && table.Unclear == nil {
			prediction.Model = model.Night.Model.Name
		}
		byPhotograph[p] = prediction
	}
	return byPhotograph, nil
}

func (e *evaluator) classifyFixedSet(ctx context.Context, model steps.Model, path string, on fixedImages) (string, error) {
	table, err := e.readTable(ctx, model, path, on.Classes)
	if err != nil {
		return "", err
	}
	if table.Unclear != nil {
		return "", table.Unclear
	}

	spell := e.asInFixedSet()
	for image, prediction := range table.ByImage {
		prediction.Class = spell(prediction.Class)
		table.ByImage[image] = prediction
	}
	classes := filepath.Join(e.predictionsDir(), "hone-classes.csv")
	return classes, table.WriteCSV(classes)
}

// furtherColumns names the columns that an outcome may have beside its classes.
func furtherColumns(p *project.Project) []string {
	metrics := lists.Map(p.ReportedMetrics(), func(m space.Metric) string { return m.Name })
	factors := lists.Filter(space.FactorNames(&p.Space), func(name string) bool { return name != p.ClassFactor() })
	return slices.Concat(metrics, factors, []string{loop.MetricLoss})
}
