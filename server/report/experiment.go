package report

import (
	"bytes"
	"cmp"
	_ "embed"
	"fmt"
	"html/template"
	"math"
	"net/url"
	"slices"
	"strings"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/arms"
	"hone/loop/space"
	"hone/server/report/describe"
	"hone/server/report/htmltable"
)

var (
	//go:embed experiment.html.tmpl
	experimentTemplate string
	//go:embed gallery.html.tmpl
	galleryTemplate string
	//go:embed experiment.css
	experimentStyle string
	//go:embed gallery.css
	galleryStyle string
)

// GalleryScript adds next and previous to the enlarged samples of [Experiment.HTML], which also works without it.
//
//go:embed gallery.js
var GalleryScript string

// ExperimentStyle has the styles of [Experiment.HTML]. It takes its colours from the surrounding page.
var ExperimentStyle = experimentStyle + galleryStyle

var experimentLayout = template.Must(template.New("experiment").Funcs(htmltable.Functions).Funcs(template.FuncMap{
	"share":   func(share float64) string { return fmt.Sprintf("%.1f %%", 100*share) },
	"plural":  pluralOf,
	"percent": func(share float64) string { return fmt.Sprintf("%.0f %%", 100*share) },
	"width":   func(share float64) string { return fmt.Sprintf("%.1f%%", 100*share) },
	"ratio":   func(a, b float64) float64 { return a / b },
}).Parse(galleryTemplate + experimentTemplate))

// Experiment describes a run of a project for a reader who does not know Hone. Its report and its page in the web UI
// show the same [Experiment.HTML].
type Experiment struct {
	Name string
	*api.Verdict
	Summary     *api.ExperimentSummary
	Differences []difference
	// Galleries has real images, if the project or the space has any, and samples of both arms.
	Galleries []gallery
	// Objects is nil unless the arm has labelled photographs.
	Objects *Objects
	Moved   []*movedFactor
	// Camera describes the arm's camera, unless the control has the same.
	Camera []cameraEffect
	// Advice is that of the first seed's last round, or nil. Protections say which factors its tilt left alone.
	Advice      *describe.Document
	Protections []string
	// Classes has the figures of each class on the verdict's set. Weak describes the first seed, and may be nil.
	Classes ClassTable
	Weak    *weakClasses
	// History has the project's runs, the newest first, if there are several.
	History []Run
	// Linked is set if the page may link to others of the web UI.
	Linked bool
	// ByLikeness is set if Hone steers the samples towards photographs.
	ByLikeness bool
	// ExportCommand exports the samples of the arm that did better. hone run sets it to one with the project's format.
	ExportCommand string
	// AboutRun is set by hone run. The report has it after [Experiment.HTML].
	AboutRun *describe.Document

	space *loop.Space
}

// IsHone reports whether the arm is the one that Hone steers in every project.
func (e *Experiment) IsHone() bool { return e.Arm == arms.Hone }

// UsesSamples reports whether the arm trains on any samples.
func (e *Experiment) UsesSamples() bool { return e.Arm != arms.LabelsAlone }

// WorthOfSamples says what the samples add to real labels, or is "" if no arm has measured that.
func (e *Experiment) WorthOfSamples() string {
	alone, found := lists.First(e.Summary.Results, func(a api.ArmSummary) bool { return a.Arm == arms.LabelsAlone })
	if !found {
		return ""
	}
	return verdicts.WorthOfSamples(alone.Conclusion)
}

// Title names the arm.
func (e *Experiment) Title() string { return verdicts.ArmTitle(e.Arm) }

// ControlTitle names the control in a column's heading.
func (e *Experiment) ControlTitle() string {
	if e.Before != nil {
		return "Before"
	}
	return "Control"
}

// LacksBefore reports whether the experiment is that of a project without the key before.
func (e *Experiment) LacksBefore() bool {
	return e.Summary.Project != "" && e.Before == nil && e.UsesSamples()
}

// Arms returns the verdicts on all arms.
func (e *Experiment) Arms() []Run { return runsOf(*e.Summary) }

// Cost covers all arms and seeds.
func (e *Experiment) Cost() string {
	cost := &e.Summary.Cost
	text := humanize.Count(e.Summary.Samples, "sample")
	if cost.GPUSeconds > 0 { // samples that an earlier run generated take no time
		text += ", generated in " + humanize.Seconds(cost.GPUSeconds) + " (summed over all slots)"
	}
	if cost.Money != nil && *cost.Money > 0 {
		text += " for " + cost.Text()
	}
	return text + ", and " + humanize.Count(e.Summary.Trainings, "training")
}

// HTML renders the description, without a title. All input from users is escaped.
func (e *Experiment) HTML() (template.HTML, error) {
	var out bytes.Buffer
	err := experimentLayout.Execute(&out, e)
	return template.HTML(out.String()), err
}

// Format returns the precision of the verdict's metric.
func (e *Experiment) Format() precision { return precisionOf(e.Metric, e.Control, e.Accuracy) }

// ChangeFormat returns the precision of the tables of what got better and worse.
func (e *Experiment) ChangeFormat() precision {
	if e.ChangeMetric == e.Metric {
		return e.Format()
	}
	larger := func(c api.SliceChange) float64 { return max(math.Abs(c.Control), math.Abs(c.Value)) }
	return precisionOf(e.ChangeMetric, lists.Map(e.Changes, larger)...)
}

// GainName names [Experiment.GainText], with its unit.
func (e *Experiment) GainName() string {
	switch {
	case e.Direction == space.Lower && e.Gain < 0:
		return "Increase in " + e.Metric
	case e.Direction == space.Lower:
		return "Decrease in " + e.Metric
	case e.Format().IsShare:
		return "Gain in " + e.Metric + ", points"
	}
	return "Gain in " + e.Metric
}

// GainText formats the gain. If lower values are better, [Experiment.GainName] replaces its sign.
func (e *Experiment) GainText() string {
	text := e.Format().Gain(e.Gain)
	if e.Direction == space.Lower {
		return strings.TrimLeft(text, "+-")
	}
	return text
}

// FirstRun returns the project's earliest run with a verdict on the same figure, unless that is this one.
func (e *Experiment) FirstRun() *Run {
	for _, run := range slices.Backward(e.History) {
		if run.Experiment.Experiment == e.Name {
			break
		}
		isSameFigure := run.Experiment.Criterion == e.Metric && run.EvalSet == e.EvalSet
		hasSameControl := run.Experiment.Training.Before == e.Summary.Training.Before
		if run.Arm == e.Arm && run.Conclusion != "" && isSameFigure && hasSameControl {
			return &run
		}
	}
	return nil
}

// LevelName writes a bin, such as [0,5), as a range.
func (e *Experiment) LevelName(factor, level string) string {
	f := e.space.Factor(factor)
	if f < 0 || e.space.Factors[f].Kind != space.Numeric || !strings.HasPrefix(level, "[") || e.space.Factors[f].Level(level) < 0 {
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
	api.SliceChange
	Name string
	// URL shows the examples on which the first seed's two models differ.
	URL string
}

// ChangeTables returns the changes by their heading.
func (e *Experiment) ChangeTables() map[string][]changeRow {
	rowOf := func(c api.SliceChange) changeRow {
		factor, level, _ := strings.Cut(c.Slice, "=")
		query := url.Values{"set": {cmp.Or(e.EvalSet, loop.NoEvalSet)}, "vs": {e.Runs[0].ControlModel}}
		if e.space.Factor(factor) < 0 {
			query.Set("label", level)
		} else {
			query.Set("where", c.Slice)
		}
		target := "/models/" + url.PathEscape(e.Runs[0].Model) + "?" + query.Encode()
		return changeRow{SliceChange: c, Name: factor + ": " + e.LevelName(factor, level), URL: target}
	}

	worse, better := verdicts.SplitChanges(e.Changes)
	return map[string][]changeRow{"Better": lists.Map(better, rowOf), "Worse": lists.Map(worse, rowOf)}
}

// step is what to do next, with its command, if it has one.
type step struct{ Text, Command string }

// Next returns the one step that the verdict suggests.
func (e *Experiment) Next() step {
	isUnchanged := len(e.Shifts)+len(e.Camera) == 0 && e.Before == nil
	switch {
	case e.Conclusion == verdicts.Better:
		return step{"Train your model on the steered samples. This command exports them; --format chooses the layout.", e.ExportCommand}
	case e.Conclusion == verdicts.Worse && e.Before != nil:
		return step{Text: "Keep the data that you had before. Before you steer again, check that the space includes " +
			"your own settings, and that the photographs or scores that steered are typical of the test examples."}
	case e.Conclusion == verdicts.Worse:
		return step{"Train your model on the unsteered samples, which this command exports. Before you steer again, " +
			"check that the photographs or scores that steered are typical of the test examples.", e.ExportCommand}
	case e.Summary.Project == "":
		return step{Text: "To repeat a comparison over several seeds, run it as a project, with the key arms in hone.yaml."}
	case !e.HeldOut, e.Outlook == verdicts.NothingLearned:
		return step{Text: e.Outlook}
	case e.Summary.State == api.ExperimentInterrupted && e.Seeds < e.Summary.Seeds:
		return step{"Resume the run. The finished seeds are reused.", fmt.Sprint("hone run --seeds ", e.Summary.Seeds)}
	case isUnchanged && e.ByLikeness:
		return step{Text: "Hone found no setting that brings the samples closer to the photographs. " +
			"To gain more, let the generator vary something new, or add photographs of other conditions."}
	case isUnchanged && len(e.Galleries) > 0 && e.Galleries[0].Items[0].Image == nil:
		return step{Text: "Both models got nearly the same samples. To steer, report validation results by class."}
	case isUnchanged:
		return step{Text: "Both models got nearly the same samples. To steer, report validation results by class, " +
			"or add a folder of real photographs to hone.yaml:", Command: "like: FOLDER"}
	case e.MoreSeeds > 0:
		return step{Text: fmt.Sprintf("Repeat the comparison with %s. The finished ones are reused.",
			humanize.Count(e.MoreSeeds, "more seed")), Command: fmt.Sprintf("hone run --seeds %d", e.Seeds+e.MoreSeeds)}
	}
	return step{Text: e.Outlook}
}
