package report

import (
	"bytes"
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"html/template"
	"net/url"
	"slices"
	"strings"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
	"hone/server/comparison"
	"hone/server/htmltable"
)

var (
	//go:embed experiment.html.tmpl
	experimentTemplate string
	// ExperimentStyle has the styles of [Experiment.HTML]. It takes its colours from the surrounding page.
	//go:embed experiment.css
	ExperimentStyle string
)

var experimentLayout = template.Must(template.New("experiment").Funcs(htmltable.Functions).Funcs(template.FuncMap{
	"value":   comparison.FormatValue,
	"gain":    comparison.FormatGain,
	"rows":    comparison.RunRows,
	"plural":  pluralOf,
	"percent": func(share float64) string { return fmt.Sprintf("%.0f %%", 100*share) },
	"width":   func(share float64) string { return fmt.Sprintf("%.1f%%", 100*share) },
}).Parse(experimentTemplate))

// Experiment describes a run of a project for a reader who does not know Hone. Its report and its page in the web UI
// show the same [Experiment.HTML].
type Experiment struct {
	Name string
	*comparison.Result
	// Cost covers both arms and all compared seeds.
	Cost string
	// Strips has real images, if the space has any, and samples of both arms.
	Strips []sliceGallery
	// Camera lists the parameters of the camera that only Hone's samples have.
	Camera []string
	// History has the project's runs, the newest first, if there are several.
	History []Run
	// Linked is set if the page may link to others of the web UI.
	Linked bool
	// ByLikeness is set if Hone steers the samples towards photographs.
	ByLikeness bool
	// ExportCommand exports the samples of the arm that did better. hone run sets it to one with the project's format.
	ExportCommand string

	space *loop.Space
}

// Run is a row in a list of experiments.
type Run struct {
	Name string
	// Status is the verdict's conclusion, or "unfinished". Result is nil in the latter case.
	Status string
	Result *comparison.Result
}

// maxRuns limits a list of experiments, each of which takes a comparison.
const maxRuns = 10

// Runs compares the arms of the last experiments whose names pass a test. It lists them in reverse order.
func Runs(ctx context.Context, client *api.Client, include func(name string) bool) (runs []Run, _ error) {
	campaigns, err := client.Campaigns(ctx)
	if err != nil {
		return nil, err
	}

	for _, e := range slices.Backward(comparison.Experiments(campaigns)) {
		if !include(e.Name) || len(runs) == maxRuns {
			continue
		}

		result, err := e.Compare(ctx, client)
		if _, fatal := comparison.Obstacle(err); failsReport(fatal) {
			return nil, fatal
		}

		if err != nil || e.IsInterim(&result) {
			runs = append(runs, Run{Name: e.Name, Status: "unfinished"})
		} else {
			runs = append(runs, Run{Name: e.Name, Status: result.Conclusion, Result: &result})
		}
	}
	return runs, nil
}

// DescribeExperiment gathers what an experiment's page shows beside its verdict, which must be explained already.
func DescribeExperiment(ctx context.Context, client *api.Client, verdict *comparison.Result) (*Experiment, error) {
	e := &Experiment{Name: verdict.Experiment(), Result: verdict}
	first := comparison.SeedPair(e.Name, 0)
	steered, err := openArm(ctx, client, first.Campaign)
	if err != nil {
		return nil, err
	}

	e.ByLikeness = steered.config.TiltBy == loop.LikenessGate
	e.ExportCommand = "hone dataset export " + verdict.Preferred() + " --to samples"

	// The verdict has the order of the space's latest version, which may have other levels.
	e.space = steered.space
	for _, shift := range e.Shifts {
		if f := e.space.Factor(shift.Factor); f >= 0 {
			lists.SortBy(shift.Levels, func(l comparison.LevelShares) int { return e.space.Factors[f].Level(l.Level) })
		}
	}
	for _, f := range e.space.Factors {
		if f.Camera != "" {
			e.Camera = append(e.Camera, f.Camera)
		}
	}

	q := &querier{client: client, runSQL: client.OwnSQL, arm: steered}
	e.Strips, err = q.strips(ctx,
		stripSource{title: "Unsteered samples (the control)", campaign: first.Control},
		stripSource{title: "Samples that Hone steered", campaign: first.Campaign})
	if err != nil {
		return nil, err
	}

	runs, err := Runs(ctx, client, func(name string) bool { return comparison.ProjectOf(name) == comparison.ProjectOf(e.Name) })
	if len(runs) > 1 {
		e.History = runs
	}
	return e, cmp.Or(err, e.addCost(ctx, q))
}

func (e *Experiment) addCost(ctx context.Context, q *querier) error {
	var names []string
	var samples uint64
	var seconds, money float64
	for _, model := range slices.Concat(e.Sides[0], e.Sides[1]) {
		c, err := q.client.Campaign(ctx, model.Campaign)
		if err != nil {
			return err
		}

		names = append(names, c.Name)
		samples += c.Committed
		seconds += c.Spent
		if c.Cost != nil && c.Cost.Money != nil {
			money += *c.Cost.Money
		}
	}

	trainings, err := queryRows[int](ctx, q, queries.Text("trainings", names))
	if err != nil {
		return err
	}
	e.Cost = humanize.Count(samples, "sample")
	if seconds > 0 { // samples that an earlier run generated take no time
		e.Cost += ", generated in " + humanize.Seconds(seconds) + " (summed over all slots)"
	}
	if money > 0 {
		e.Cost += " for " + q.arm.config.Price.Amount(money)
	}
	e.Cost += ", and " + humanize.Count(trainings[0], "training")
	return nil
}

// HTML renders the description, without a title. All input from users is escaped.
func (e *Experiment) HTML() (template.HTML, error) {
	var out bytes.Buffer
	err := experimentLayout.Execute(&out, e)
	return template.HTML(out.String()), err
}

// RunsHTML renders a list of experiments, each linked to its page in the web UI.
func RunsHTML(runs []Run) (template.HTML, error) {
	var out bytes.Buffer
	err := experimentLayout.ExecuteTemplate(&out, "runs", &Experiment{History: runs, Linked: true})
	return template.HTML(out.String()), err
}

// Answer says whether steering has helped.
func (e *Experiment) Answer() string {
	switch e.Conclusion {
	case comparison.Better:
		return "Steering the generator made the model better."
	case comparison.Worse:
		return "Steering the generator made the model worse."
	}
	return "It is undecided whether steering the generator helps."
}

// GainName names the gain, with its unit.
func (e *Experiment) GainName() string {
	switch {
	case e.Direction == loop.Lower:
		return "Decrease in " + e.Metric
	case strings.HasSuffix(comparison.FormatValue(e.Metric, 0), "%"):
		return "Gain in " + e.Metric + ", points"
	}
	return "Gain in " + e.Metric
}

// FirstRun returns the project's earliest run with a verdict on the same figure, unless that is this one.
func (e *Experiment) FirstRun() *Run {
	for _, run := range slices.Backward(e.History) {
		if run.Name == e.Name {
			break
		}
		if run.Result != nil && run.Result.Metric == e.Metric && run.Result.EvalSet == e.EvalSet {
			return &run
		}
	}
	return nil
}

// gainChart has the positions of gains on an axis, from 0 to 1. Low and High are the ends of the interval, if any.
type gainChart struct {
	Zero, Mean, Low, High float64
	Seeds                 []float64
}

// Chart places the seeds' gains and the interval.
func (e *Experiment) Chart() gainChart {
	gains := lists.Map(e.Runs, func(run api.PairedRun) float64 { return run.Gain })
	interval := [2]float64{e.Gain, e.Gain}
	if e.HasInterval() {
		interval = e.Interval
	}

	// The axis leaves room on both sides of 0, for its labels.
	const margin = 0.3
	all := append([]float64{0, interval[0], interval[1]}, gains...)
	span := cmp.Or(slices.Max(all)-slices.Min(all), 1)
	low := min(slices.Min(all)-span/8, -margin*span*1.5)
	high := max(slices.Max(all)+span/8, margin*span*1.5)
	at := func(gain float64) float64 { return (gain - low) / (high - low) }
	return gainChart{Zero: at(0), Mean: at(e.Gain), Low: at(interval[0]), High: at(interval[1]), Seeds: lists.Map(gains, at)}
}

// LevelName writes a bin, such as [0,5), as a range.
func (e *Experiment) LevelName(factor, level string) string {
	f := e.space.Factor(factor)
	if f < 0 || e.space.Factors[f].Kind != loop.Numeric || !strings.HasPrefix(level, "[") || e.space.Factors[f].Level(level) < 0 {
		return level
	}

	declared := &e.space.Factors[f]
	bin := declared.Levels[declared.Level(level)]
	high := space.Inclusive(declared, bin.High)
	if bin.Low == high {
		return humanize.Edge(high)
	}
	return humanize.Edge(bin.Low) + " to " + humanize.Edge(high)
}

// changeRow is a row of the tables of what got better and worse.
type changeRow struct {
	comparison.Change
	Name string
	// URL shows the examples on which the first seed's two models differ.
	URL string
}

// ChangeTables returns the changes by their heading.
func (e *Experiment) ChangeTables() map[string][]changeRow {
	rowOf := func(c comparison.Change) changeRow {
		factor, level, _ := strings.Cut(c.Slice, "=")
		query := url.Values{"set": {cmp.Or(e.EvalSet, loop.NoEvalSet)}, "vs": {e.Sides[0][0].String()}}
		if e.space.Factor(factor) < 0 {
			query.Set("label", level)
		} else {
			query.Set("where", c.Slice)
		}
		target := "/models/" + url.PathEscape(e.Sides[1][0].String()) + "?" + query.Encode()
		return changeRow{Change: c, Name: factor + ": " + e.LevelName(factor, level), URL: target}
	}

	worse, better := e.Changed()
	return map[string][]changeRow{"Better": lists.Map(better, rowOf), "Worse": lists.Map(worse, rowOf)}
}

// step is what to do next, with its command, if it has one.
type step struct{ Text, Command string }

// Next returns the one step that the verdict suggests.
func (e *Experiment) Next() step {
	isUnchanged := len(e.Shifts)+len(e.Camera) == 0
	switch {
	case e.Conclusion == comparison.Better:
		return step{"Train your model on the steered samples. This command exports them; --format chooses the layout.", e.ExportCommand}
	case e.Conclusion == comparison.Worse:
		return step{"Train your model on the unsteered samples, which this command exports. Before you steer again, " +
			"check that the photographs or scores that steered are typical of the test examples.", e.ExportCommand}
	case isUnchanged && e.ByLikeness:
		return step{Text: "Hone found no setting that brings the samples closer to the photographs. " +
			"To gain more, let the generator vary something new, or add photographs of other conditions."}
	case isUnchanged:
		return step{Text: "Both models got nearly the same samples. To steer, add a folder of real photographs to hone.yaml:",
			Command: "like: FOLDER"}
	case e.MoreSeeds > 0:
		return step{Text: fmt.Sprintf("Repeat the comparison with %s. The finished ones are reused.",
			humanize.Count(e.MoreSeeds, "more seed")), Command: fmt.Sprintf("hone run --seeds %d", e.Seeds+e.MoreSeeds)}
	}
	return step{Text: e.Outlook()}
}
