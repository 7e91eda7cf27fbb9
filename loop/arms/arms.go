// Package arms names the arms of experiments, and their campaigns.
package arms

import (
	"fmt"
	"strings"

	"hone/loop/sample"
)

// An experiment's control is the arm Control, unless it is [Before]. In a project's experiments, Hone is the first of the
// others.
const (
	Control = "control"
	Hone    = "hone"
)

// Before is the control of a project that names the data that its team had before. Those are an imported dataset, so
// the arm's campaign only counts the rounds: it has one sample in each, which nothing trains on. A further arm may have
// the same name, without that meaning.
const Before = "before"

// LabelsAlone is a project's arm that trains on the labelled real examples, without samples. Every arm needs a campaign,
// so it has one of a single sample, which nothing trains on.
const LabelsAlone = "labels-alone"

// ValidName reports whether an arm may have a name. EXPERIMENT.eval would be the name of an evaluation set.
func ValidName(name string) bool {
	return sample.ValidName(name) && !strings.Contains(name, ".") && name != "eval"
}

// SeedName returns what the names of one seed's campaigns begin with. Seeds are counted from 0.
func SeedName(experiment string, seed int) string {
	if seed == 0 {
		return experiment
	}
	return fmt.Sprintf("%s-seed%d", experiment, seed+1)
}

// Campaign returns the name of an arm's campaign for a seed.
func Campaign(experiment, arm string, seed int) string { return SeedName(experiment, seed) + "." + arm }

const datasetSuffix = ".trained"

// Dataset names the data on which an arm trains in place of its campaign's: those of [Before], or a mixture with them.
func Dataset(campaign string) string { return campaign + datasetSuffix }

// IsDataset reports whether a name has the form of those of [Dataset].
func IsDataset(name string) bool { return strings.HasSuffix(name, datasetSuffix) }
