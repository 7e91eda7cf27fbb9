package verdicts

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"hone/api"
	"hone/internal/humanize"
	"hone/loop"
	"hone/loop/space"
)

// FormatValue formats a value of a [Result].Metric.
func FormatValue(metric string, x float64) string {
	if isShare(metric) {
		return fmt.Sprintf("%.1f %%", 100*x)
	}
	return fmt.Sprintf("%.4g", x)
}

// FormatGain formats a difference of such values, that of shares in percentage points.
func FormatGain(metric string, x float64) string {
	if isShare(metric) {
		return fmt.Sprintf("%+.1f", math.Round(1000*x)/10+0) // adding 0 turns -0 into 0
	}
	return fmt.Sprintf("%+.3g", x)
}

// RunRows returns a table of the runs, with the columns campaign, value, control and gain. One run needs no table.
func RunRows(metric string, runs []api.PairedRun) (rows [][]string) {
	if len(runs) < 2 {
		return nil
	}
	for _, run := range runs {
		value := FormatValue(metric, run.Value)
		control := FormatValue(metric, run.Control)
		rows = append(rows, []string{run.Campaign, value, control, FormatGain(metric, run.Gain)})
	}
	return rows
}

// Figures states both sides' values and the gain, given the names of the sides.
func (r *Result) Figures(name, control string) string {
	text := fmt.Sprintf("%s %s, %s %s",
		name, FormatValue(r.Metric, r.Accuracy), control, FormatValue(r.Metric, r.Control))
	if r.Metric != accuracyMetric {
		text += " in " + r.Metric
	}
	if r.Direction == space.Lower {
		text += " (lower is better)"
	}

	if isShare(r.Metric) {
		text += ": " + FormatGain(r.Metric, r.Gain) + " points"
	} else {
		text += ": a gain of " + FormatGain(r.Metric, r.Gain)
	}
	if r.hasInterval {
		text += fmt.Sprintf(" (95 %% interval %s to %s)",
			FormatGain(r.Metric, r.Interval[0]), FormatGain(r.Metric, r.Interval[1]))
	}

	text += " on "
	if r.Examples > 0 {
		text += humanize.Thousands(r.Examples) + " "
	}
	switch {
	case !r.HeldOut:
		return text + "examples that are not held out"
	case r.Set.Steers:
		return text + "new examples of a set that steers"
	}
	return text + "held-out examples"
}

// wideInterval begins the remark of a sentence whose interval lacks planned seeds.
const wideInterval = "the interval is wide because it has only"

// Sentence states the figures and the conclusion, and says if missing seeds have widened the interval.
func (r *Result) Sentence(name, control string) string {
	text := fmt.Sprintf("%s. Verdict after %s: %s",
		r.Figures(name, control), humanize.Count(r.Seeds, "seed"), r.Conclusion)
	if r.hasInterval && r.looks.isInterim(r.Seeds) {
		text += fmt.Sprintf(" (%s %d of the %d planned seeds)", wideInterval, r.Seeds, r.looks.last())
	}
	return text
}

// LacksSeeds reports whether missing seeds have widened a verdict's interval. The API says so only in the sentence.
func LacksSeeds(v *api.Verdict) bool { return strings.Contains(v.Sentence, wideInterval) }

// Scope names the evaluation set, and says what the interval covers, or why there is none.
func (r *Result) Scope() string {
	set := "the evaluation set " + describe(r.EvalSet)
	switch {
	case r.Set.Own: // each model was evaluated on the set that its own campaign generated
		set += " and the same scenarios in the control's own set"
	case r.EvalSet == loop.NoEvalSet:
		set = "the outcomes that name no evaluation set"
	}
	text := "Paired by example on " + set + ". "
	examples := "and the sampling of examples"
	if r.wholeSet { // there are no examples to pair
		text = "Measured on " + set + ". "
		examples = "and an assumed error from the choice of that set's examples, which only their outcomes could measure"
	} else if r.Set.HasCounts {
		text = "Counted on " + set + ". Counts do not say which examples both models got right, " +
			"so they give a wider interval than a row for each example. "
	}
	if strings.Contains(r.Metric, ofTheWorst) && !r.wholeSet {
		text += "The lowest of many measured values is too low by chance, so each model's worst is corrected for that. "
	}

	if r.dependsOnMissing && !r.hasInterval {
		return text + "Outcomes are missing, so there is no interval."
	}
	if r.Overall != nil && r.lacksOutcomes() {
		examples += ", and allows for the missing outcomes"
	}
	if r.arms > 1 {
		examples += fmt.Sprintf(". It is widened, so that the intervals of the %d arms hold together", r.arms)
	}
	if r.hasInterval {
		return text + fmt.Sprintf("The interval covers the variation between %d training seeds, %s.", r.Seeds, examples)
	}
	if r.comparesVersions() {
		return text + "The figures describe these two versions, and not what another training run would give."
	}
	return text + fmt.Sprintf("Training runs vary, so %s per arm cannot separate the difference from chance: "+
		"that takes at least %d seeds.", humanize.Count(r.Seeds, "run"), minSeeds)
}

// comparesVersions reports whether the sides are two versions of one model line.
func (r *Result) comparesVersions() bool {
	if len(r.Sides[0]) != 1 || len(r.Sides[1]) != 1 {
		return false
	}
	return r.Sides[0][0].Line == r.Sides[1][0].Line && r.Sides[0][0].Version != r.Sides[1][0].Version
}

// NothingLearned is the outlook if all models have scored 0.
const NothingLearned = "Every model scored 0, so more seeds will not decide. Check that the samples' labels are right " +
	"and have the test set's classes. Then train for longer, or from pretrained weights."

// Outlook says what would decide an undecided result in a project. For a decided one it is "".
func (r *Result) Outlook() string {
	if r.Conclusion != Undecided || len(r.Runs) == 0 {
		return ""
	}

	command := fmt.Sprintf("hone run --seeds %d", r.Seeds+r.MoreSeeds)
	more := humanize.Count(r.MoreSeeds, "more seed")
	hasScore := slices.ContainsFunc(r.Runs, func(run api.PairedRun) bool { return run.Value != 0 || run.Control != 0 })
	switch {
	case !hasScore && r.Direction != space.Lower:
		return NothingLearned
	case !r.HeldOut:
		return "Only held-out examples give a verdict, so more seeds will not decide. " +
			"Report a further evaluation set, of examples that neither train nor steer."
	case r.rivalTests != nil:
		return fmt.Sprintf("The models have several tests (%s). For the verdict on one, run hone experiment show with "+
			"--eval-set %s.", humanize.List(r.rivalTests), r.rivalTests[0])
	case r.dependsOnMissing && r.wholeSet:
		return classRemedy
	case r.dependsOnMissing:
		return missingRemedy
	case !r.hasInterval:
		return fmt.Sprintf("In a project, %s trains %s, and reuses the finished runs.", command, more)
	case r.looks.isInterim(r.Seeds):
		return fmt.Sprintf("The interval is wide, because the planned seeds are not all finished: %s.", command)
	case r.MoreSeeds > 0:
		return fmt.Sprintf("If the gain and its variation stay as they are, about %s will decide: %s.", more, command)
	case r.wholeSet || r.Set.HasCounts:
		return "More seeds are unlikely to decide: for a difference this small, " +
			"have the training report each example, such as in a table with the columns file and prediction."
	case math.Abs(r.Gain) < r.exampleMargin: // the sampling of examples alone makes the interval include 0
		return "More seeds are unlikely to decide: a difference this small needs more evaluation examples."
	}
	return fmt.Sprintf("The difference is so small beside its variation that even %d seeds are unlikely to decide.",
		MaxSeeds)
}
