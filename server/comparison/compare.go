package comparison

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"gonum.org/v1/gonum/stat"
	"gonum.org/v1/gonum/stat/distuv"

	"hone/internal/humanize"
	"hone/loop"
	"hone/loop/statistics"
)

// Request selects a comparison.
type Request struct {
	Source
	// Sides holds the control's models, and those that are compared with them.
	Sides [2][]Model
	// BySeed is true if the sides are equally long, and the models at one index share a training seed.
	BySeed bool
	// EvalSet is NAME or NAME@VERSION, or "" to choose a set.
	EvalSet string
	// Task selects one task. If it is nil, the outcomes of all tasks count together.
	Task *string
	// Involved lists further campaigns whose decisions may have shaped the models.
	Involved []string
	// Slices are also counted separately.
	Slices []loop.Slice
	// Unpaired counts each model on its own examples of the set, which must be drawn from the target.
	Unpaired bool
	// MinGroups is the number of paired groups that a set needs; at least 2.
	MinGroups int
}

func (r *Request) models() []Model { return slices.Concat(r.Sides[0], r.Sides[1]) }

// Result is a comparison. Accuracies and their differences are fractions.
type Result struct {
	// Gain is Accuracy minus Control, and Interval is its 95% confidence interval.
	Gain     float64    `json:"gain"`
	Interval [2]float64 `json:"interval"`
	EvalSet  string     `json:"eval_set"`
	HeldOut  bool       `json:"held_out"`
	Accuracy float64    `json:"accuracy"`
	Control  float64    `json:"control_accuracy"`
	Examples int64      `json:"examples"`
	// Seeds is the number of training runs per side. If it is 1, the interval does not cover training seeds.
	Seeds    int      `json:"seeds"`
	Warnings []string `json:"warnings"`

	Set Set `json:"-"`
	// Sides holds the models, as in [Request].
	Sides [2][]Model `json:"-"`
	// Overall holds the sums that Gain is computed from. Counts has those of the whole space, and then of each slice.
	Overall *Sums    `json:"-"`
	Counts  []Counts `json:"-"`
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
	minGroups := float64(max(2, r.MinGroups))
	var skipped []string
	for _, set := range sets {
		counts, err := r.count(ctx, &set)
		if err != nil {
			return Result{}, fmt.Errorf("count the outcomes on %s: %w", describe(set.Name), err)
		}
		// Prefer the examples drawn from the target, which estimate accuracy in deployment. With too few, use all examples.
		out := Result{Set: set, Sides: r.Sides, Counts: counts, Overall: &counts[0].Target, Warnings: []string{}}
		if out.Overall.Groups[0] < minGroups && !r.Unpaired {
			out.Overall = &counts[0].All
		}
		// A set is usable if each side has enough groups, and every model has at least one counted outcome.
		if d := out.Overall; min(d.Groups[0], d.Groups[1]) >= minGroups && !slices.ContainsFunc(slices.Concat(d.Runs[0], d.Runs[1]), func(c statistics.Count) bool { return c.N == 0 }) {
			r.summarise(&out)
			r.warn(&out)
			return out, nil
		}
		skipped = append(skipped, describe(set.Name))
	}
	return Result{}, &loop.Error{Field: "eval_set", Remedy: sameSetRemedy,
		Problem: fmt.Sprintf("%s and %s share fewer than %.0f independent examples of %s", r.Sides[1][0], r.Sides[0][0], minGroups, strings.Join(skipped, " or "))}
}

// check rejects a request with an empty side, a repeated model, or models that define a failure differently.
func (r *Request) check() error {
	models := r.models()
	if len(r.Sides[0]) == 0 || len(r.Sides[1]) == 0 {
		return &loop.Error{Field: "control", Problem: "a comparison needs a model on each side"}
	}
	for i, m := range models {
		if slices.ContainsFunc(models[:i], func(other Model) bool { return other.String() == m.String() }) {
			return &loop.Error{Field: "control", Problem: fmt.Sprintf("%s is the newest model of more than one of the campaigns", m), Remedy: "give each campaign its own model line in learn_from"}
		}
		if m.Metric != models[0].Metric {
			return &loop.Error{Field: "control", Problem: fmt.Sprintf("%s and %s define a failure by different metrics", m.Campaign, models[0].Campaign), Remedy: "name the same metric in learn_from"}
		}
	}
	return nil
}

// summarise fills in the figures of a result from its sums, in which K of a side's N outcomes are failures.
func (r *Request) summarise(out *Result) {
	d := &out.Overall.Difference
	out.EvalSet, out.HeldOut, out.Examples = out.Set.Name, out.Set.Used == "", int64(out.Overall.examples)
	out.Control, out.Accuracy, out.Seeds = 1-d.K[0]/d.N[0], 1-d.K[1]/d.N[1], min(len(r.Sides[0]), len(r.Sides[1]))
	out.Gain, out.Interval = gain(*d, r.BySeed)
}

// gain returns the second side's accuracy minus the first's, with its 95% confidence interval. With bySeed, the variance
// between training runs is that of the seeds' own differences, by Student's t with one degree of freedom fewer than
// there are seeds. It is added to the variance of the examples, as in [statistics.Difference.Interval].
func gain(d statistics.Difference, bySeed bool) (expected float64, interval [2]float64) {
	var gains []float64
	if bySeed {
		for i, control := range d.Runs[0] {
			gains = append(gains, control.K/control.N-d.Runs[1][i].K/d.Runs[1][i].N)
		}
		// Without its runs, d.Interval covers only the examples, so the variance between runs is not counted twice.
		d.Runs = [2][]statistics.Count{}
	}
	// d is a difference of failure rates, so the gain in accuracy is its negative.
	lower, loss, upper := d.Interval(.05)
	halfWidth := max(upper-loss, loss-lower) // one end may be clipped
	if n := float64(len(gains)); n > 1 {
		halfWidth = math.Hypot(halfWidth, distuv.StudentsT{Sigma: 1, Nu: n - 1}.Quantile(.975)*stat.StdDev(gains, nil)/math.Sqrt(n))
	}
	// Unlike -loss, 0 - loss is never -0.
	return 0 - loss, [2]float64{max(-1, -loss-halfWidth), min(1, -loss+halfWidth)}
}

// warn lists what weakens a result.
func (r *Request) warn(out *Result) {
	add := func(format string, args ...any) { out.Warnings = append(out.Warnings, fmt.Sprintf(format, args...)) }
	if !out.HeldOut {
		add(notHeldOut, out.Set.Used)
	}
	if n := int64(out.Overall.unpaired); n > 0 {
		add("The models were evaluated on partly different examples: the comparison omits the %s that one side lacks.", humanize.Thousands(n))
	}
	if out.Overall != &out.Counts[0].Target && out.Overall.examples > out.Counts[0].Target.examples {
		add("The examples were not all drawn from the target distribution, so the accuracies do not estimate those in deployment.")
	}
	for i, m := range r.Sides[1] {
		if control := r.Sides[0][i%len(r.Sides[0])]; r.BySeed && m.Round != control.Round {
			add("The models are from different rounds: %s from round %d, and %s from round %d.", m, m.Round, control, control.Round)
		}
	}
}

const notHeldOut = "The evaluation set is not held out: %s, so results on it may be too good. Post outcomes on a second set, and name only the first as eval_set in learn_from."

// Caveats names a set on which accuracy is shown without a comparison, and warns if it is not held out.
func (s *Set) Caveats() []string {
	if s.Used == "" {
		return []string{"Accuracy is measured on " + describe(s.Name) + ", which is held out."}
	}
	return []string{"Accuracy is measured on " + describe(s.Name) + ".", fmt.Sprintf(notHeldOut, s.Used)}
}

// Obstacle returns the sentence that says why models cannot be compared. If err has another cause, it returns err.
func Obstacle(err error) (string, error) {
	if e, ok := errors.AsType[*loop.Error](err); ok && e.Remedy != "" {
		return fmt.Sprintf("No comparison: %s (%s).", e.Problem, e.Remedy), nil
	}
	return "", err
}

// Sentence states the result, given the names of the two sides.
func (r *Result) Sentence(name, control string) string {
	examples := "held-out examples"
	if !r.HeldOut {
		examples = "examples that are not held out"
	}
	return fmt.Sprintf("%s %.1f %%, %s %.1f %%: %+.1f points (95 %% interval %.1f to %.1f) on %s %s",
		name, 100*r.Accuracy, control, 100*r.Control, points(r.Gain), points(r.Interval[0]), points(r.Interval[1]), humanize.Thousands(r.Examples), examples)
}

// points rounds a difference to a tenth of a percentage point, and never to -0.
func points(x float64) float64 { return math.Round(1000*x)/10 + 0 }

// Scope names the evaluation set, and says what the interval covers.
func (r *Result) Scope() string {
	setText := "the evaluation set " + describe(r.EvalSet)
	switch {
	case r.Set.Own:
		setText += " and the same scenarios in the control's own set"
	case r.EvalSet == loop.NoEvalSet:
		setText = "the outcomes that name no evaluation set"
	}
	covers := "the sampling of examples, but not training seeds"
	if r.Seeds > 1 {
		covers = fmt.Sprintf("the sampling of examples and the variation between %d training seeds", r.Seeds)
	}
	return fmt.Sprintf("Paired by example on %s; the interval covers %s.", setText, covers)
}
