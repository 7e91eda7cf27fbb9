package verdicts

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/arms"
	"hone/loop/space"
	"hone/loop/statistics"
)

// Request selects a comparison of two sides. A side is a list of model versions, one per training run; side 0 is the
// control. An example is paired if both sides have an outcome on it: all their models or, with BySeed, the two of a
// seed. The examples of a group are not independent, and so count as one for the interval.
type Request struct {
	Source
	// Sides holds the control's models, and those that are compared with them.
	Sides [2][]Model
	// BySeed is true if the sides are equally long, and the models at one index share a training seed.
	BySeed bool
	// EvalSet is NAME or NAME@VERSION, or "" to choose a set.
	EvalSet string
	// OnlyReal leaves out the outcomes on synthetic examples. See [Request.PreferReal].
	OnlyReal bool
	// Task selects one task. If it is nil, the outcomes of all tasks count together.
	Task *string
	// Criterion, if set, replaces accuracy. It needs BySeed and Task: see [Request.UseCriterion].
	Criterion *space.Criterion
	// Involved lists further campaigns whose decisions may have shaped the models.
	Involved []string
	// Slices are also counted separately.
	Slices []loop.Slice
	// Unpaired counts each model on its own examples of the set, which must be drawn from the target.
	Unpaired bool
	// Arms is the number of arms that are compared with this control, or 0 for one. They share the significance level.
	Arms int
	// HasBefore is set if the control is [arms.Before], whose data have neither rounds nor scenarios.
	HasBefore bool
	// MinGroups is the number of paired groups that a set needs; at least 2.
	MinGroups int
	// gateTable, if set, has the outcomes with their corrections. A verdict reads none, because it must never change.
	gateTable string
	// unsealed names the models of which the gate reads only the dated outcomes.
	unsealed []string
}

func (r *Request) models() []Model { return slices.Concat(r.Sides[0], r.Sides[1]) }

// Result is a comparison. Accuracies and their differences are fractions.
type Result struct {
	// Conclusion is Better or Worse if Interval excludes 0, and otherwise Undecided. For campaigns, it also needs a
	// held-out set.
	Conclusion string
	// Gain is the difference between Accuracy and Control, and is positive if side 1 is the better one. Interval is its
	// 95% confidence interval. With too few runs to measure their variation, it spans all possible values.
	Gain     float64
	Interval [2]float64
	EvalSet  string
	HeldOut  bool
	// Metric describes the compared figure, and Accuracy and Control are its values for side 1 and side 0. Despite
	// its name, Accuracy may be a loss or another criterion.
	Metric    string
	Direction space.Direction
	Accuracy  float64
	Control   float64
	// Examples is 0 for a metric of a whole set.
	Examples int64
	// Seeds is the number of training runs per side. Runs has their figures, if they are paired by seed.
	Seeds int
	Runs  []api.PairedRun
	// MoreSeeds estimates how many further seeds decide an undecided comparison. It is 0 if no feasible number does.
	MoreSeeds int
	// Findings say what to look at; see [Result.Explain].
	Findings []string
	Warnings []string
	// Changes and Shifts have the figures of the findings. ChangeMetric describes the values of the former, and is empty if
	// no class or level could be measured.
	Changes      []api.SliceChange
	ChangeMetric string
	Shifts       []api.FactorShift

	// request is what [Result.Explain] needs. Only [Request.Campaigns] sets it.
	request *Request
	// hasInterval says that there are enough runs for an interval. exampleMargin is the half-width that the sampling of
	// examples alone would give it.
	hasInterval   bool
	exampleMargin float64
	// looks are the planned looks at the result. wholeSet is set for a metric of the whole set: see
	// [Result.summariseWholeSet].
	looks    looks
	wholeSet bool
	// arms is [Request].Arms.
	arms int
	// unpaired counts the examples that one side lacks. offTarget says that some counted examples were not drawn from
	// the target.
	unpaired  int64
	offTarget bool
	// missing counts, for a criterion, the examples or classes that each side lacks. dependsOnMissing says that
	// missing outcomes leave the result undecided.
	missing          [2]int64
	dependsOnMissing bool
	// rivalTests names the tests of which any may be the one that counts, if there are several.
	rivalTests []string

	Set Set
	// Sides holds the models, as in [Request].
	Sides [2][]Model
	// Overall holds the sums that Gain is computed from. Counts has those of the whole space, and then of each slice.
	// A comparison by a criterion, which is a figure other than accuracy, has neither.
	Overall *Sums
	Counts  []Counts
}

// Compare compares the sides on the best evaluation set that has enough paired examples.
func (r *Request) Compare(ctx context.Context) (Result, error) {
	if err := r.check(); err != nil {
		return Result{}, err
	}
	sets, err := r.sets(ctx)
	if err != nil {
		return Result{}, err
	}
	return r.compare(ctx, sets)
}

// compare returns the result on the first of the sets that has enough paired groups.
func (r *Request) compare(ctx context.Context, sets []Set) (Result, error) {
	compareOn := r.compareAccuracy
	if r.Criterion != nil {
		compareOn = r.compareCriterion
	}

	var skipped []string
	for _, set := range sets {
		out := Result{
			Set:      set,
			Sides:    r.Sides,
			EvalSet:  set.Name,
			HeldOut:  set.Used == "", // Used says why a set is not held out
			Seeds:    min(len(r.Sides[0]), len(r.Sides[1])),
			Warnings: []string{},
			arms:     r.Arms,
		}
		out.Metric, out.Direction = r.describeFigure()

		usable, err := compareOn(ctx, &out)
		if err != nil {
			return Result{}, fmt.Errorf("count the outcomes on %s: %w", describe(set.Name), err)
		}
		if usable {
			out.rivalTests = rivalTests(set, sets)
			out.allowForMissing()
			r.warn(&out)
			return out, nil
		}
		skipped = append(skipped, describe(set.Name))
	}
	return Result{}, invalid.Errorf("eval_set", "%s and %s share fewer than %d independent examples of %s",
		r.Sides[1][0], r.Sides[0][0], r.minGroups(), strings.Join(skipped, " or ")).
		WithRemedy("%s", sameSetRemedy)
}

// testPrefix begins the names under which a callback posts several tests, if the script has not chosen one.
const testPrefix = "held-out-"

// rivalTests returns the names of all such tests if the chosen set is one of several, and otherwise nil.
func rivalTests(chosen Set, sets []Set) []string {
	isTest := func(set Set) bool { return set.Used == "" && strings.HasPrefix(set.Name, testPrefix) }
	isChosenTest := func(set Set) bool { return set.Name == strings.TrimSuffix(testPrefix, "-") }
	tests := lists.Filter(sets, isTest)
	if !isTest(chosen) || len(tests) < 2 || slices.ContainsFunc(sets, isChosenTest) {
		return nil
	}
	return lists.Map(tests, func(set Set) string { return set.Name })
}

// check rejects a request with an empty side, a repeated model, or models that define a failure differently.
func (r *Request) check() error {
	models := r.models()
	if len(r.Sides[0]) == 0 || len(r.Sides[1]) == 0 {
		return invalid.Errorf("control", "a comparison needs a model on each side")
	}

	for i, m := range models {
		if slices.ContainsFunc(models[:i], func(other Model) bool { return other.String() == m.String() }) {
			return invalid.Errorf("control", "%s is the newest model of more than one of the campaigns", m).
				WithRemedy("give each campaign its own model line in learn_from")
		}
		if m.Metric != models[0].Metric {
			return invalid.Errorf("control", "%s and %s define a failure by different metrics", m.Campaign,
				models[0].Campaign).WithRemedy("name the same metric in learn_from")
		}
	}
	return nil
}

func (r *Request) minGroups() int { return max(2, r.MinGroups) }

// compareAccuracy fills in the figures of a result. Its set is usable if each side has enough groups, and every model
// has a counted outcome.
func (r *Request) compareAccuracy(ctx context.Context, out *Result) (usable bool, err error) {
	out.Counts, err = r.countInBatches(ctx, &out.Set)
	if err != nil {
		return false, err
	}

	// Prefer the examples drawn from the target, which estimate accuracy in deployment. With too few, use all examples.
	// Paired sides have the same groups, so testing side 0 is enough.
	minGroups := float64(r.minGroups())
	whole := &out.Counts[0]
	sums := &whole.Target
	if sums.Groups[0] < minGroups && !r.Unpaired {
		sums = &whole.All
	}

	isEmpty := func(c statistics.Count) bool { return c.N == 0 }
	runs := slices.Concat(sums.Runs[0], sums.Runs[1]) // one count of outcomes per model
	lacksModel := len(runs) < len(r.models()) || slices.ContainsFunc(runs, isEmpty)
	if min(sums.Groups[0], sums.Groups[1]) < minGroups || lacksModel {
		return false, nil
	}

	out.Overall = sums
	out.Examples = int64(sums.Examples)
	out.unpaired = int64(sums.Unpaired)
	out.offTarget = sums.Examples > whole.Target.Examples
	out.summariseAccuracy(sums.Difference, r.BySeed)
	return true, nil
}

// summariseAccuracy computes a result's figures from sums in which K of a side's N outcomes are failures.
func (r *Result) summariseAccuracy(sums statistics.Difference, bySeed bool) {
	// Without seeds to pair the runs by, each side's outcomes are pooled.
	if !bySeed {
		r.Control = 1 - sums.K[0]/sums.N[0]
		r.Accuracy = 1 - sums.K[1]/sums.N[1]
		r.Gain = r.Accuracy - r.Control
		r.hasInterval = len(sums.Runs[0])+len(sums.Runs[1]) > 2 // some side has two runs, whose variation shows
		r.conclude(halfWidth(sums))
		return
	}

	for seed, control := range sums.Runs[0] {
		run := sums.Runs[1][seed]
		r.addRun([2]float64{1 - control.K/control.N, 1 - run.K/run.N})
	}
	sums.Runs = [2][]statistics.Count{} // summariseRuns adds their variation itself
	r.summariseRuns(halfWidth(sums))
}

// halfWidth returns the margin of a difference. It covers the sampling of examples and, if sums has runs, their
// variation.
func halfWidth(sums statistics.Difference) float64 {
	lower, expected, upper := sums.Interval(alpha)
	return max(upper-expected, expected-lower) // one end may be clipped
}

// warn lists what weakens a result.
func (r *Request) warn(out *Result) {
	add := func(format string, args ...any) { out.Warnings = append(out.Warnings, fmt.Sprintf(format, args...)) }
	if !out.HeldOut {
		add(notHeldOut, out.Set.Used)
	}
	if out.Set.HasCounts && out.lacksOutcomes() {
		add("The models' counts have different totals, so one side lacks outcomes.")
	} else if n := out.unpaired; n > 0 {
		add(partlyDifferent, humanize.Thousands(n))
	}
	if out.dependsOnMissing {
		add(missingWarning)
	}
	if out.offTarget {
		add(notFromTarget)
	}

	for i, m := range r.Sides[1] {
		control := r.Sides[0][i%len(r.Sides[0])] // without BySeed, the control's side may be shorter
		usesSamples := !strings.HasSuffix(m.Line, "."+arms.LabelsAlone)
		if r.BySeed && usesSamples && !r.HasBefore && m.Line != control.Line && m.Round != control.Round {
			add("The models are from different rounds: %s from round %d, and %s from round %d.",
				m, m.Round, control, control.Round)
		}
	}
}

const (
	partlyDifferent = "The models were evaluated on partly different examples: the comparison omits the %s that one side lacks."
	notFromTarget   = "The examples were not all drawn from the target distribution, so the figures do not estimate those in deployment."
)

const notHeldOut = "The evaluation set is not held out: %s, so results on it may be too good. " +
	"Test on examples that neither train nor steer, in a set that learn_from does not name."

// Caveats names a set on which accuracy is shown without a comparison, and warns if it is not held out.
func (s *Set) Caveats() []string {
	measured := "Accuracy is measured on " + s.describeExamples()
	switch {
	case s.Used != "":
		return []string{measured + ".", fmt.Sprintf(notHeldOut, s.Used)}
	case s.Steers:
		return []string{measured + ", which also steers a campaign."}
	}
	return []string{measured + ", which is held out."}
}

// Obstacle separates the errors that only say why models cannot be compared from the fatal ones:
//
//	err                               sentence            error
//	nil                               ""                  nil
//	a validation error with a remedy  "No comparison..."  nil
//	any other                         ""                  err
func Obstacle(err error) (string, error) {
	if e, ok := invalid.As(err); ok && e.Remedy != "" {
		return fmt.Sprintf("No comparison: %s (%s).", e.Problem, e.Remedy), nil
	}
	return "", err
}
