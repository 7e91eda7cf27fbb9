package project

import (
	"fmt"
	"path/filepath"
	"strings"

	"hone/dataset/files/summary"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop/space"
)

// This file has what a project says about its training script's results.

// heldOutSet is the evaluation set of a script that names none.
const heldOutSet = "held-out"

// Sets maps each evaluation set to a pattern for its file in {results}, or for the script's printed output.
func (s *Script) Sets() map[string]string {
	if len(s.Outcomes) == 0 {
		return map[string]string{heldOutSet: "outcomes.*"}
	}
	return s.Outcomes
}

// validationSet returns the evaluation set whose name says that it is for validation, or "".
func (s *Script) validationSet() string {
	set, _ := lists.First([]string{"validation", "val", "valid"}, func(name string) bool { return s.Outcomes[name] != "" })
	return set
}

// GroundTruthOf returns the labelled data of an evaluation set, or "". The default is the key validation, unless another
// set is named after it. An empty entry under ground_truth says that the set has none.
func (s *Script) GroundTruthOf(set string) string {
	validation := s.validationSet()
	_, isStated := s.GroundTruth[set]
	isDefault := !isStated && (validation == "" || validation == set)
	if isDefault && Exists(s.Validation) {
		return s.Validation
	}
	return s.GroundTruth[set]
}

// OwnGroundTruth is like GroundTruthOf, but returns "" unless the project shows that the data are this set's.
func (s *Script) OwnGroundTruth(set string) string {
	if set == s.validationSet() && set != "" {
		return s.GroundTruthOf(set)
	}
	return s.GroundTruth[set]
}

// EvaluationData lists the paths under the keys validation and ground_truth.
func (s *Script) EvaluationData() []string {
	paths := append([]string{s.Validation}, lists.SortedValues(s.GroundTruth)...)
	return lists.Filter(paths, func(path string) bool { return path != "" })
}

// labelledData lists the evaluation data, and the folder of the key labels.
func (s *Script) labelledData() []string {
	if s.Labels == nil {
		return s.EvaluationData()
	}
	return append(s.EvaluationData(), s.Labels.Folder)
}

// ReportedMetrics returns the metrics of the task that the training script reports.
func (p *Project) ReportedMetrics() []space.Metric {
	if task := space.VerdictTask(&p.Space); task != nil {
		return task.Metrics
	}
	return p.Space.Metrics()
}

// checkResults validates the keys outcomes, ground_truth and classes, so that no training is wasted on a typing error.
func (p *Project) checkResults() error {
	s := &p.Script
	reader := summary.NewReader(&p.Space, p.ReportedMetrics(), Assignments(s.Rename))
	for _, source := range lists.Filter(lists.SortedValues(s.Outcomes), summary.IsPattern) {
		if file, hasFolder := strings.CutPrefix(source, "{results}/"); hasFolder {
			return fmt.Errorf("outcomes: files are relative to {results}: write only %s", file)
		}
		if err := reader.CheckPattern(source); err != nil {
			return fmt.Errorf("outcomes: the printed line %w", err)
		}
	}

	for _, set := range lists.SortedKeys(s.GroundTruth) {
		if s.Sets()[set] == "" {
			return fmt.Errorf("ground_truth: %q is none of the evaluation sets, which are %s",
				set, humanize.List(lists.SortedKeys(s.Sets())))
		}
		if s.GroundTruth[set] != "" && !Exists(s.GroundTruth[set]) && p.Setup == "" { // a setup may yet create it
			return fmt.Errorf("ground_truth: %s does not exist", s.GroundTruth[set])
		}
	}

	if len(lists.Set(s.Classes)) < len(s.Classes) {
		return fmt.Errorf("classes: %s has a class twice", humanize.List(s.Classes))
	}
	return nil
}

// ResultsDir returns the folder for a campaign's files, relative to the working directory.
func ResultsDir(campaign string) string { return filepath.Join("hone-results", campaign) }
