package night

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"

	"hone/dataset/files/predictions"
	"hone/internal/filetree"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/runner/night/files"
	"hone/runner/night/steps"
	"hone/runner/project"
)

// This file has what the readers of classes and of boxes share: what is known of a model's classes, and the errors.

// modelClasses is what a reader needs to know of a model.
type modelClasses struct {
	files.Classes
	// stated is the key classes, if that describes the model.
	stated []string
	known  predictions.Findings
}

// commandDigest identifies the command predict, with the names of its columns.
func (e *evaluator) commandDigest() string {
	return project.DigestOfValues(e.ws.Sources.PredictDigest(), e.ws.Script.Rename)
}

func (e *evaluator) classesOf(model steps.Model) (*modelClasses, error) {
	stored, err := e.results.Classes(model.Night.Day)
	if err != nil {
		return nil, err
	}
	classes := &modelClasses{Classes: stored, stated: stored.Stated}
	classes.known = predictions.Findings(e.results.Findings(stored, e.commandDigest()))

	// The key classes may have been added since the training. If it has other classes, it describes a later model.
	mayBeOwn := stored.Trained == nil || maps.Equal(lists.Set(e.ws.Script.Classes), lists.Set(lists.SortedValues(model.Classes)))
	if stored.Stated == nil && mayBeOwn {
		classes.stated = e.ws.Script.Classes
	}
	return classes, nil
}

// keepFindings stores what a model's output has shown. note says how its classes are numbered.
func (e *evaluator) keepFindings(model steps.Model, classes *modelClasses, findings predictions.Findings, note string) error {
	if note != "" && e.isCheck && classes.Predict == "" {
		e.notef("predict: %s", humanize.Printable(note))
	}
	classes.Findings = files.Findings(findings)
	classes.Predict = e.commandDigest()
	return e.results.SaveClasses(model.Night.Day, classes.Classes)
}

// tableError names the output of predict in an error.
func (e *evaluator) tableError(path string, err error) error {
	name := humanize.Printable(filepath.Base(path))
	if path == e.predictionsDir() {
		name = "{results}"
	} else if filetree.IsDir(path) {
		name = "{results}/" + name
	}
	return e.ws.KeyErrorf("predict: %s: %w", name, err)
}

// doWithout takes the error for an unusable output on the photographs. It returns that error only in a check, because a
// night can do without those predictions.
func (e *evaluator) doWithout(ctx context.Context, err error) error {
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case e.isCheck && e.task.isScored:
		return err
	}
	e.ws.WarnOnce("unread predictions", fmt.Sprintf("%v. So the labels are random, and measure no model.", err))
	return nil
}
