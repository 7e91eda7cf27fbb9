package promotion

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// This file has what a person is told of a loop.

const (
	// An alert is raised after maxRefusals refused models in a row, or maxNightsWithoutPhotographs.
	maxRefusals                 = 4
	maxNightsWithoutPhotographs = 3
	// maxNamedDatasets is the number of a model's datasets that a summary names.
	maxNamedDatasets = 4
)

// Problem is a reason for an alert.
type Problem struct {
	// Key stays the same for as long as the problem lasts.
	Key              string
	Summary, Command string
}

// Problems returns what needs a person. name is the loop's.
func (s *Standing) Problems(name string) (problems []Problem) {
	add := func(key, command, format string, args ...any) {
		problems = append(problems, Problem{key, fmt.Sprintf(format, args...), command})
	}

	if n := s.Last(); n != nil && n.State == api.NightFailed {
		add("failed", "hone night --date "+n.Day,
			"The night of %s has failed in the loop %s: %s. Production keeps its model. The night's log is in hone-results/%s/logs.",
			n.Day, name, n.Reason, name)
	}
	if s.refusals >= maxRefusals {
		refused := last(lists.Filter(s.Nights, func(n *api.Night) bool { return n.State == api.NightRefused }))
		add("refusals", "hone model compare "+s.Production().Model.Name+" "+refused.Model.Name,
			"The loop %s has refused %d models in a row, the last because %s. Repair the training, or accept the loss "+
				"with hone model promote %s.", name, s.refusals, refused.Reason, refused.Day)
	}
	if n := s.waiting; n != nil && s.Hold == nil {
		add("waiting", "hone model promote "+n.Day+" --reason TEXT", "Model %s waits for a person: %s.", n.Model.Name, n.Reason)
	}
	if e := s.FailedDeployment; e != nil {
		add("undelivered", "hone night", "Model %s is not deployed: %s. The next command tries again.", e.Model,
			cmp.Or(e.Reason, "the command on_promotion has failed"))
	}
	if nights := s.nightsWithoutPhotographs(); nights >= maxNightsWithoutPhotographs {
		add("photographs", "hone night --check", "The loop %s has had no new photographs for %d nights. Check the camera and its folder.",
			name, nights)
	}
	return problems
}

func (s *Standing) nightsWithoutPhotographs() (count int) {
	for _, n := range slices.Backward(s.Nights) {
		if !IsDecided(n) {
			continue
		}
		if n.Photographs == nil || n.Photographs.Imported > 0 {
			break
		}
		count++
	}
	return count
}

// Summary describes the loop. Its steps are those that have no alert.
func (s *Standing) Summary(name string) api.LoopSummary {
	out := api.LoopSummary{Name: name, Last: s.Last(), Why: "No model has been promoted yet.", Steps: s.advice()}
	if out.Last != nil {
		out.Cost = describeCost(out.Last)
	}

	production := s.Production()
	if production == nil {
		return out
	}
	out.Production = production.Model
	out.Figure = s.figure(production)
	out.Why = s.describePromotion()
	if out.Last.State == api.NightRefused && out.Last != production {
		out.Why += fmt.Sprintf(" The model of %s was refused.", out.Last.Day)
	}
	out.Quality = s.describeQuality(out.Figure)
	out.Training = describeTraining(production)
	return out
}

// figure returns a model's newest figure on enough random labels since the photographs changed, or else that on the
// fixed set.
func (s *Standing) figure(of *api.Night) *api.ModelFigure {
	change := s.LastChange()
	for _, n := range slices.Backward(s.Nights) {
		if found := randomFigure(n, of.Model.Name); found != nil {
			return found
		}
		if n == change || n == of {
			break
		}
	}
	return s.FixedFigure(of)
}

func (s *Standing) describePromotion() string {
	night := s.Production()
	if s.promotion.Night != nil {
		return fmt.Sprintf("%s was promoted because %s.", night.Model.Name, night.Reason)
	}

	verb := "promoted"
	if s.promotion.Action == api.LoopRollback {
		verb = "restored"
	}
	return fmt.Sprintf("%s was %s%s.", night.Model.Name, verb, describeAuthor(s.promotion))
}

func describeAuthor(e *api.LoopEntry) string {
	day, _, _ := strings.Cut(e.At, "T")
	return humanize.Optional(" by %s", e.Author) + humanize.Optional(" on %s", day) + humanize.Optional(" (%s)", e.Reason)
}

// DescribeFigure returns a figure with its interval and its examples.
func DescribeFigure(f *api.ModelFigure) string {
	text := Format(f.Metric, f.Value) + " accuracy"
	if f.Metric != "" {
		text = f.Metric + " " + Format(f.Metric, f.Value)
	}
	if f.Interval != nil {
		text += fmt.Sprintf(" (%s to %s)", Format(f.Metric, f.Interval[0]), Format(f.Metric, f.Interval[1]))
	}

	switch {
	case f.Random:
		text += " on " + humanize.Count(f.Examples, "random recent photograph")
	case f.Examples > 0:
		text += " on the " + humanize.Count(f.Examples, "example") + " of the fixed set"
	default:
		text += " on the fixed set"
	}
	if !f.Random && !f.Measured {
		text += ", as the trainer reports"
	}
	return text
}

func (s *Standing) describeQuality(f *api.ModelFigure) string {
	if f == nil {
		return "It has no figure on a held-out set."
	}
	text := DescribeFigure(f) + "."
	if change := s.LastChange(); change != nil && !f.Random {
		text += fmt.Sprintf(" The photographs changed around %s, so that set may no longer resemble them.", change.Day)
	}
	return text
}

func describeTraining(n *api.Night) string {
	m := n.Model
	return fmt.Sprintf("%s and %s, from %s.", humanize.Count(m.Samples, "sample"), humanize.Count(m.Labels, "real label"),
		humanize.List(humanize.Abbreviate(m.TrainedOn, maxNamedDatasets)))
}

func describeCost(n *api.Night) string {
	if n.State == api.NightRunning {
		return fmt.Sprintf("The night of %s is running, or was killed.", n.Day)
	}

	money := ""
	if n.Cost.Money != nil {
		money = " for " + n.Cost.Text()
	}
	training := ""
	if n.Model != nil {
		training = ", and a training of " + humanize.Seconds(n.TrainingSeconds)
	}
	return fmt.Sprintf("The night of %s took %s: %s in %s%s%s.", n.Day, humanize.Seconds(n.Seconds),
		humanize.Count(n.Generated, "sample"), humanize.Seconds(n.Cost.GPUSeconds), money, training)
}

func (s *Standing) advice() []api.LoopStep {
	steps := []api.LoopStep{}
	if s.Hold != nil {
		verb := "held"
		if s.Hold.Action == api.LoopRollback {
			verb = "rolled back"
		}
		steps = append(steps, api.LoopStep{
			Summary: "Production was " + verb + describeAuthor(s.Hold) + ", so no model is promoted.",
			Command: "hone model release",
		})
	}
	if loss := s.lossDespiteGain(); loss != nil && s.refusals < maxRefusals { // from then on, the alert says so
		steps = append(steps, api.LoopStep{
			Summary: fmt.Sprintf("The refused model has %s instead of %s overall, but %s. You may accept that loss.",
				Format("", loss.New), Format("", loss.Old), loss.WorstSlice),
			Command: "hone model promote " + s.Last().Day + " --reason TEXT",
		})
	}
	if n := s.Last(); s.LastChange() != nil && n.Photographs != nil && !n.Photographs.CanMeasure {
		steps = append(steps, api.LoopStep{Summary: "To measure the models on today's photographs, add the key predict to hone.yaml."})
	}
	return steps
}

// lossDespiteGain returns the comparison for which the last model was refused, if its overall accuracy is higher there.
func (s *Standing) lossDespiteGain() *api.NightComparison {
	n := s.Last()
	if n == nil || n.State != api.NightRefused || n == s.Production() {
		return nil
	}
	loss := lists.Find(n.Comparisons, func(c *api.NightComparison) bool { return len(c.Worse) > 0 })
	if loss == nil || loss.Metric != "" || loss.New <= loss.Old || loss.WorstSlice == "" {
		return nil
	}
	return loss
}
