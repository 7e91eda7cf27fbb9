package night

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"

	"hone/api"
	"hone/dataio/export"
	"hone/dataio/groundtruth"
	"hone/dataio/realdata"
	"hone/internal/filetree"
	"hone/internal/lists"
	"hone/runner/night/files"
	"hone/runner/project"
)

// This file applies a model's file to the fixed set. A trainer's own results may be those of another model than it
// saves, such as the last epoch beside the best one (C51).

// fixedSet is the project's set for verdicts, as a night uses it.
type fixedSet struct {
	// name is its key under outcomes.
	name string
	// examples is nil unless the command predict measures the models on them.
	examples *realdata.Set
	// holdsOut is set if the trainer gets samples to validate on, in place of these examples.
	holdsOut bool
	// doubt says why its figures cannot promote a model, or is "".
	doubt string
}

// readFixedSet decides how tonight's models are measured.
func (r *nightRun) readFixedSet() (fixed fixedSet, err error) {
	const unchecked = "Hone has not tested its file: "

	fixed.name = r.ws.VerdictSet()
	source := r.ws.Script.GroundTruthOf(fixed.name)
	switch {
	case r.ws.Predict == "":
		fixed.doubt = unchecked + "add the key predict to hone.yaml"
		return fixed, nil
	case !project.Exists(source):
		fixed.doubt = fmt.Sprintf("%sname the test set's labelled data in hone.yaml, as in ground_truth: {%s: real/test}",
			unchecked, fixed.name)
		return fixed, nil
	}

	read := groundtruth.Read
	if r.ws.Script.GroundTruth[fixed.name] == "" || r.ws.Script.Format == "jsonl" {
		read = export.ReadValidation
	}
	fixed.examples, err = read(source, r.ws.Reading(fixed.name))
	if err != nil {
		return fixed, fmt.Errorf("%s: %w", source, err)
	}
	if r.ws.Script.Format == "files" && fixed.examples.Examples == nil {
		_ = fixed.examples.ReadMasks() // it tells the images from their masks; without masks, all are images
	}

	if !r.validatesOn(source, fixed.examples) || !r.ws.Sources.ChoosesCheckpoint() {
		return fixed, nil
	}
	needsValidation := func(set string) bool { return set != fixed.name && r.ws.Script.GroundTruthOf(set) == source }
	fixed.holdsOut = export.CanHoldOut(fixed.examples, r.ws.Script.Format) &&
		!slices.ContainsFunc(lists.SortedKeys(r.ws.Script.Sets()), needsValidation)
	if !fixed.holdsOut {
		fixed.doubt = fmt.Sprintf("the trainer may have chosen it on the fixed set: name other data under validation, "+
			"and add ground_truth: {%s: %s} to hone.yaml", fixed.name, source)
	}
	return fixed, nil
}

// validatesOn reports whether {data}/val has the examples of a set, which was read from source.
func (r *nightRun) validatesOn(source string, set *realdata.Set) bool {
	if r.ws.Script.Validation == "" || filepath.Clean(source) != filepath.Clean(r.ws.Script.Validation) {
		return false
	}
	validation, err := realdata.Open(source, r.ws.Reading(""))
	return err != nil || set.Split == "" || validation.Split == set.Split
}

// measureOnFixedSet posts the results of a night's model on the fixed set, and returns their number.
func (r *nightRun) measureOnFixedSet(ctx context.Context, night *api.Night) (examples int64, _ error) {
	on := r.ws.Trainer.ProjectSet(ctx, r.fixed.name, r.terms.TestVersion)
	dir := filepath.Join(r.stateDir, "fixed-set")
	defer filetree.RemoveAll(dir) //nolint:errcheck // the next call removes what is left
	images, err := files.LinkTests(r.fixed.examples, on.GroundTruth, dir)
	if err != nil {
		return 0, err
	}
	predictions, err := r.predict(ctx, night, images.Path)
	if err != nil {
		return 0, err
	}

	on.Classes = r.local.Classes
	on.Has = images.Has
	on.Original = images.Original
	return r.postPredictions(ctx, night.Model.Name, predictions, on)
}

// measurementOf identifies a night's model together with tonight's command predict.
func (r *nightRun) measurementOf(night *api.Night) string {
	return project.DigestOfValues(night.Model.Name, r.ws.Sources.PredictDigest())
}

// remeasureProduction measures the model in production on the fixed set, unless the same command predict has done so
// on this edition. It reports whether the model has new results.
func (r *nightRun) remeasureProduction(ctx context.Context, edition string) (bool, error) {
	production := r.standing.Production()
	if production == nil || r.fixed.examples == nil {
		return false, nil
	}
	known := r.standing.FixedFigure(production)
	if known != nil && known.EvalSet == edition && r.terms.Measurement == r.measurementOf(production) {
		return false, nil
	}

	_, err := r.measureOnFixedSet(ctx, production)
	r.isProductionMeasured = err == nil
	if err != nil && ctx.Err() == nil { // its earlier results count, and without any a person decides
		r.ws.Warnf("The model in production is not measured on the fixed set: %v.", err)
	}
	return err == nil, ctx.Err()
}
