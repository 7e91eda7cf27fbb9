package checks

import (
	"context"
	"path/filepath"
	"regexp"
	"slices"

	"hone/internal/filetree"
	"hone/internal/lists"
	"hone/runner/project"
)

// This file finds the evaluation data that only the training job names, and the sets that they may be for.

var (
	validationName = regexp.MustCompile(`(?i)(^|[^a-z])val(id|idation)?([^a-z]|$)`)
	trainingName   = regexp.MustCompile(`(?i)(^|[^a-z])train(ing)?([^a-z]|$)`)
)

// NamedTests returns the evaluation data that a training job names, and that the project does not declare: the paths
// with a name such as test, also directly below a named folder. If a project has no other evaluation data, any named
// path may be its test, unless it is known to be for training or steering.
func NamedTests(p *project.Project, trainingPaths []string) []string {
	isUndeclaredData := func(path string) bool {
		isDeclared := func(declared string) bool { return filetree.IsWithin(path, filepath.Clean(declared)) }
		isData := filetree.IsDir(path) || tableFile.MatchString(path)
		return isData && !slices.ContainsFunc(p.Script.EvaluationData(), isDeclared)
	}

	var tests, others []string
	for _, path := range lists.Filter(trainingPaths, isUndeclaredData) {
		splits := evaluationSplits(path)
		tests = append(tests, lists.Filter(splits, isUndeclaredData)...)
		if splits == nil && filetree.IsDir(path) && !trainingName.MatchString(path) && !hasOtherUse(p, path) {
			others = append(others, path)
		}
	}
	if tests == nil && p.Script.EvaluationData() == nil {
		return others
	}
	return lists.SortedKeys(lists.Set(tests))
}

// NamedTestsOf returns those of the [NamedTests] whose names say that they are for evaluation, and fit a set's name
// if any do.
func NamedTestsOf(p *project.Project, trainingPaths []string, set string) []string {
	tests := lists.Filter(NamedTests(p, trainingPaths), evaluationFolder.MatchString)
	if fitting := lists.Filter(tests, func(path string) bool { return fitsSet(path, set) }); fitting != nil {
		return fitting
	}
	return tests
}

// fitsSet reports whether a path and a set are both named for validation, or both are not.
func fitsSet(path, set string) bool {
	return validationName.MatchString(path) == validationName.MatchString(set)
}

// evaluationSplits returns a path if it has a name such as test, and otherwise its entries that have one.
func evaluationSplits(path string) (splits []string) {
	if evaluationFolder.MatchString(path) {
		return []string{path}
	}
	for _, entry := range filetree.Entries(path) {
		if name := entry.Name(); evaluationFolder.MatchString(name) && (entry.IsDir() || splitFile.MatchString(name)) {
			splits = append(splits, filepath.Join(path, name))
		}
	}
	return splits
}

// hasOtherUse reports whether a folder has Hone's own files, or real data that the project trains or steers with.
func hasOtherUse(p *project.Project, path string) bool {
	used := []string{p.Like, p.Before, project.StateDir, project.ResultsDir("")}
	if p.Script.Labels != nil {
		used = append(used, p.Script.Labels.Folder)
	}
	return slices.ContainsFunc(used, func(dir string) bool {
		dir = filepath.Clean(dir)
		return dir != "." && (filetree.IsWithin(path, dir) || filetree.IsWithin(dir, path))
	})
}

// LoadNamed reads the [NamedTests] among the paths that trainingPaths returns. Only the first call has an effect, and
// it must precede the first training.
func (t *Tests) LoadNamed(ctx context.Context, trainingPaths func() []string) {
	t.namedOnce.Do(func() {
		for _, path := range NamedTests(t.project, trainingPaths()) {
			// Any folder may have tables or texts, such as configuration, that are no examples.
			set := t.readSet(ctx, path)
			if !evaluationFolder.MatchString(path) {
				set.rows = nil
			}
			if len(set.media)+len(set.rows) > 0 {
				t.named = append(t.named, set)
			}
		}
	})
}

// CopiedSets returns the project's evaluation sets that may have examples in a campaign's last checked {data}.
func (t *Tests) CopiedSets(campaign string) []string {
	stored, _ := t.copied.Load(campaign)
	copied, _ := stored.([]string)
	return lists.Filter(lists.SortedKeys(t.project.Script.Sets()), func(set string) bool {
		return slices.ContainsFunc(copied, func(path string) bool { return t.mayBeDataOf(path, set) })
	})
}

func (t *Tests) isNamed(path string) bool {
	return slices.ContainsFunc(t.named, func(set *testSet) bool { return set.path == path })
}

// mayBeDataOf reports whether the results on an evaluation set may come from the data under a path. Without a ground
// truth, only names can rule that out: real/val is not for the set held-out if the training also names real/test.
func (t *Tests) mayBeDataOf(path, set string) bool {
	script := &t.project.Script
	if own := script.OwnGroundTruth(set); own != "" {
		return own == path
	}
	if !t.isNamed(path) && script.GroundTruthOf(set) != path {
		return false
	}
	hasBetter := slices.ContainsFunc(t.named, func(other *testSet) bool { return fitsSet(other.path, set) })
	return fitsSet(path, set) || !hasBetter
}
