package program

import (
	"fmt"
	"slices"

	"hone/loop"
	loopsample "hone/loop/sample"
)

// Check is a score that Hone calibrates: it derives the score's threshold from the samples of the gate's reference
// dataset. Its fields mean the same as those of gate.Check.
type Check struct {
	Name    string   `json:"name"`
	Problem string   `json:"problem"`
	Floor   *float64 `json:"floor"`
	Flag    string   `json:"flag"`
}

// Checks returns the checks that the program declares, and its fit share: the fraction of the reference dataset that
// the program reads to fit itself. Hone calibrates the checks on the other samples.
func (g *Gate) Checks() (checks []Check, fitShare float64) {
	return g.pool.description.Checks, g.pool.description.FitShare
}

// validateChecks validates the checks of a description.
func (d *description) validateChecks() error {
	violation := func(expected, got string) error {
		return RuleDescription.violated(expected, got).
			withRemedy(`write "scores":["far"],"checks":[{"name":"far"}],"parameters":[{"name":"reference","type":"dataset"}]`)
	}

	isShare := d.FitShare >= 0 && d.FitShare < 1
	if !isShare || (d.FitShare > 0 && len(d.Checks) == 0) {
		return violation("a fit_share from 0 to below 1, and only with checks", fmt.Sprint(d.FitShare))
	}
	if len(d.Checks) == 0 {
		return nil
	}

	names := make([]string, len(d.Checks))
	for i, c := range d.Checks {
		names[i] = c.Name
		if c.Name == "review" || slices.Contains(names[:i], c.Name) {
			return violation(`distinct names in checks, other than "review"`, quoted(c.Name))
		}
		if c.Flag != "" && (!loopsample.ValidName(c.Flag) || slices.Contains(d.Scores, c.Flag)) {
			return violation("a flag that is a name, and not that of a score", quoted(c.Flag))
		}
	}

	slices.Sort(names)
	if !slices.Equal(names, slices.Sorted(slices.Values(d.Scores))) {
		return violation("one check for each score", fmt.Sprintf("checks %v for scores %v", names, d.Scores))
	}

	isReference := func(p loop.GateParameter) bool { return p.Name == "reference" && p.Type == loop.ParameterDataset }
	if !slices.ContainsFunc(d.Parameters, isReference) {
		return violation("a dataset parameter named reference, which calibrates the checks", "none")
	}

	for _, p := range d.Parameters {
		if p.Name == "by" || p.Name == "thresholds" {
			return violation("no parameter by or thresholds, which Hone adds to a gate with checks", quoted(p.Name))
		}
	}
	return nil
}

// getsFitShare reports whether the program gets only a part of a parameter's dataset.
func (g *Gate) getsFitShare(parameter string) bool {
	return len(g.pool.description.Checks) > 0 && parameter == "reference"
}
