package promotion

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"hone/api"
	"hone/internal/humanize"
)

// This file has what a person is told of a loop.

const (
	// An alert is raised after maxRefusals refused models in a row, or maxNightsWithoutPhotographs.
	maxRefusals                 = 4
	maxNightsWithoutPhotographs = 3
	// maxNightsWithoutLabelStudio raises an alert long before the unsent questions expire.
	maxNightsWithoutLabelStudio = 2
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
	if len(s.Refused) >= maxRefusals && !s.IsOnProbation() {
		refused := last(s.Refused)
		add("refusals", "hone model compare "+s.Production().Model.Name+" "+refused.Model.Name,
			"The loop %s has refused %d models in a row, the last because %s. Repair the training, or accept the loss "+
				"with hone model promote %s.", name, len(s.Refused), refused.Reason, refused.Day)
	}
	if n := s.waiting; n != nil && s.Hold == nil {
		reason := strings.Replace(n.Reason, isHeld, ", and production was held on its night", 1)
		add("waiting", "hone model promote "+n.Day+" --reason TEXT", "Model %s waits for a person: %s.", n.Model.Name, reason)
	}
	if s.IsOnProbation() {
		add("restored", "hone model release", "The loop %s has restored %s, because %s. Check the training. No model is promoted "+
			"until new answers show that one is sound, or you release production.", name, s.Hold.Model, s.Hold.Reason)
	}
	if earlier, now := s.fall(); now != nil {
		add("accuracy", "hone status", "In the loop %s, the models in production had %s. Before that, they had %s.",
			name, DescribeFigure(now), DescribeFigure(earlier))
	}
	if e := s.FailedDeployment; e != nil {
		add("undelivered", "hone night", "Model %s is not deployed: %s. The next command tries again.", e.Model,
			cmp.Or(e.Reason, "the command on_promotion has failed"))
	}
	hasFailed := func(p *api.NightPhotographs) bool { return p.LabelStudioFailed }
	if nights := s.latestNightsThat(hasFailed); nights >= maxNightsWithoutLabelStudio {
		add("label-studio", "hone night --check", "The loop %s has been unable to use Label Studio for %d nights. "+
			"It gets no answers, and deletes no erased task.", name, nights)
	}
	hasNone := func(p *api.NightPhotographs) bool { return p.Imported == 0 }
	if nights := s.latestNightsThat(hasNone); nights >= maxNightsWithoutPhotographs {
		add("photographs", "hone night --check", "The loop %s has had no new photographs for %d nights. Check the camera and its folder.",
			name, nights)
	}
	return append(problems, s.siteProblems(name)...)
}

// latestNightsThat counts the decided nights in a row, up to the last, whose photographs meet a condition.
func (s *Standing) latestNightsThat(condition func(*api.NightPhotographs) bool) (count int) {
	for _, n := range slices.Backward(s.Nights) {
		if !IsDecided(n) {
			continue
		}
		if n.Photographs == nil || !condition(n.Photographs) {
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
	if s.unknown != "" {
		out.Why = fmt.Sprintf("The model in %s stays in production. The loop's history lacks it.", humanize.Printable(s.unknown))
	}
	if production == nil || s.unknown != "" {
		return out
	}
	out.Production = production.Model
	out.Figure = s.figure()
	out.Why = s.describePromotion()
	if out.Last.State == api.NightRefused && out.Last != production {
		out.Why += fmt.Sprintf(" The model of %s was refused.", out.Last.Day)
	}
	out.Quality = s.describeQuality(out.Figure)
	out.Training = describeTraining(production)
	out.Teacher = s.describeTeacher()
	return out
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
	if s.promotion.IsAutomatic {
		return fmt.Sprintf("%s was %s because %s.", night.Model.Name, verb, s.promotion.Reason)
	}
	return fmt.Sprintf("%s was %s%s.", night.Model.Name, verb, describeAuthor(s.promotion))
}

func describeAuthor(e *api.LoopEntry) string {
	day, _, _ := strings.Cut(e.At, "T")
	return humanize.Optional(" by %s", e.Author) + humanize.Optional(" on %s", day) + humanize.Optional(" (%s)", e.Reason)
}

func describeTraining(n *api.Night) string {
	m := n.Model
	text := fmt.Sprintf("%s and %s, from %s.", humanize.Count(m.Samples, "sample"), humanize.Count(m.Labels, "real label"),
		humanize.List(humanize.Abbreviate(m.TrainedOn, maxNamedDatasets)))
	if m.Guesses > 0 {
		text += fmt.Sprintf(" It also had %s under guessed classes.", humanize.Count(m.Guesses, "unlabelled photograph"))
	}
	return text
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
	if n := s.Last(); n != nil && n.State == api.NightRunning {
		steps = append(steps, api.LoopStep{
			Summary: "If the night of " + n.Day + " was killed, continue it.",
			Command: "hone night --date " + n.Day,
		})
	}
	if s.Hold != nil && !s.IsOnProbation() { // the loop's own rollback has an alert
		verb := "held"
		if s.Hold.Action == api.LoopRollback {
			verb = "rolled back"
		}
		steps = append(steps, api.LoopStep{
			Summary: "Production was " + verb + describeAuthor(s.Hold) + ", so no model is promoted.",
			Command: "hone model release",
		})
	}
	if loss := s.lossDespiteGain(); loss != nil && len(s.Refused) < maxRefusals { // from then on, the alert says so
		steps = append(steps, api.LoopStep{
			Summary: fmt.Sprintf("The refused model has %s instead of %s overall, but %s. You may accept that loss.",
				Format("", loss.New), Format("", loss.Old), loss.WorstSlice),
			Command: "hone model promote " + s.Last().Day + " --reason TEXT",
		})
	}
	steps = append(steps, s.challengerAdvice()...)
	if n := s.Last(); s.LastChange() != nil && n.Photographs != nil && !n.Photographs.CanMeasure {
		steps = append(steps, api.LoopStep{Summary: "To measure the models on today's photographs, add the key predict to hone.yaml."})
	}
	return steps
}

// challengerAdvice names a refused model that leads production, so that a person knows what the refusal may cost.
func (s *Standing) challengerAdvice() (steps []api.LoopStep) {
	if len(s.Refused) == 0 {
		return nil
	}
	for _, c := range last(s.Refused).Challengers {
		if night := s.NightOf(c.Model); slices.Contains(s.Refused, night) && c.Lead != nil && c.Lead.Value > 0 {
			steps = append(steps, api.LoopStep{
				Summary: fmt.Sprintf("The refused model of %s %s.", night.Day, DescribeLead(c.Lead)),
				Command: "hone model promote " + night.Day + " --reason TEXT",
			})
		}
	}
	return steps
}

// lossDespiteGain returns the comparison for which the last model was refused, if its overall accuracy is higher there.
func (s *Standing) lossDespiteGain() *api.NightComparison {
	n := s.Last()
	if n == nil || n.State != api.NightRefused || n == s.Production() {
		return nil
	}
	loss := refusingLoss(n)
	if loss == nil || loss.Metric != "" || loss.New <= loss.Old || loss.WorstSlice == "" {
		return nil
	}
	return loss
}
