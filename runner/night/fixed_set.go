package night

import (
	"fmt"
	"path/filepath"
	"slices"

	"hone/dataset/files/export"
	"hone/dataset/files/groundtruth"
	"hone/dataset/files/realdata"
	"hone/internal/lists"
	"hone/runner/project"
	"hone/runner/workspace"
)

// This file decides how the models are measured on the fixed set. A trainer's own results may be those of another
// model than it saves, such as the last epoch beside the best one (C51).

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
func readFixedSet(ws *workspace.Workspace) (fixed fixedSet, err error) {
	const unchecked = "Hone has not tested its file: "

	fixed.name = ws.VerdictSet()
	source := ws.Script.GroundTruthOf(fixed.name)
	switch {
	case ws.Predict == "":
		fixed.doubt = unchecked + "add the key predict to hone.yaml"
		return fixed, nil
	case !project.Exists(source):
		fixed.doubt = fmt.Sprintf("%sname the test set's labelled data in hone.yaml, as in ground_truth: {%s: real/test}",
			unchecked, fixed.name)
		return fixed, nil
	}

	read := groundtruth.Read
	if ws.Script.GroundTruth[fixed.name] == "" || ws.Script.Format == "jsonl" {
		read = export.ReadValidation
	}
	fixed.examples, err = read(source, ws.Reading(fixed.name))
	if err != nil {
		return fixed, fmt.Errorf("%s: %w", source, err)
	}
	if ws.Script.Format == "files" && fixed.examples.Examples == nil {
		_ = fixed.examples.ReadMasks() // it tells the images from their masks; without masks, all are images
	}

	if !validatesOn(ws.Project, source, fixed.examples) || !ws.Sources.ChoosesCheckpoint() {
		return fixed, nil
	}
	needsValidation := func(set string) bool { return set != fixed.name && ws.Script.GroundTruthOf(set) == source }
	fixed.holdsOut = export.CanHoldOut(fixed.examples, ws.Script.Format) &&
		!slices.ContainsFunc(lists.SortedKeys(ws.Script.Sets()), needsValidation)
	if !fixed.holdsOut {
		fixed.doubt = fmt.Sprintf("the trainer may have chosen it on the fixed set: name other data under validation, "+
			"and add ground_truth: {%s: %s} to hone.yaml", fixed.name, source)
	}
	return fixed, nil
}

// validatesOn reports whether {data}/val has the examples of a set, which was read from source.
func validatesOn(p *project.Project, source string, set *realdata.Set) bool {
	if p.Script.Validation == "" || filepath.Clean(source) != filepath.Clean(p.Script.Validation) {
		return false
	}
	validation, err := realdata.Open(source, p.Reading(""))
	return err != nil || set.Split == "" || validation.Split == set.Split
}
