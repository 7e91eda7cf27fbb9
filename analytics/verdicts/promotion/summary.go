package promotion

import (
	"fmt"
	"slices"
	"strings"

	"hone/api"
	"hone/internal/humanize"
)

// This file has what a person is told of a loop.

// maxNamedDatasets is the number of a model's datasets that a summary names.
const maxNamedDatasets = 4

// Summary describes the loop. Its steps are those that have no alert.
func (s *Standing) Summary(name string) api.LoopSummary {
	out := api.LoopSummary{Name: name, Last: s.Last(), Why: s.describeProduction(), Steps: s.advice()}
	if out.Last != nil {
		out.Decision = s.describeLastNight()
		out.Cost = describeCost(out.Last)
	}

	out.AwaitsDeployment = s.AwaitsDeployment
	if night := s.Undeployed(); night != nil {
		out.Undeployed = night.Model
	}
	production := s.Deployed()
	if production == nil {
		return out
	}

	out.Production = production.Model
	out.Figure = s.figure()
	out.Quality = s.describeQuality(out.Figure)
	out.Training = describeTraining(production)
	out.Teacher = s.describeTeacher()
	return out
}

// describeProduction says which model is in production, and why.
func (s *Standing) describeProduction() string {
	switch {
	case s.unknown != "":
		return fmt.Sprintf("The model in %s stays in production. The loop's history lacks it.", humanize.Printable(s.unknown))
	case s.Champion() == nil:
		return "No model has been promoted yet."
	case s.Undeployed() == nil:
		return s.describePromotion()
	}

	text := "No model of this loop is deployed."
	if night := s.Deployed(); night != nil {
		text = night.Model.Name + " stays in production."
	}
	if s.FailedDeployment != nil {
		return text + " " + s.describePromotion() + " Its deployment has failed."
	}
	return text + " " + s.describePromotion() + " No command has finished its deployment."
}

// describePromotion says why a model is the champion.
func (s *Standing) describePromotion() string {
	night := s.Champion()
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
	return humanize.Optional(" by %s", e.Author) + humanize.Optional(" on %s", dayOf(e)) + humanize.Optional(" (%s)", e.Reason)
}

// dayOf returns the day of a night or an action. It is "" for an action that the server has yet to store.
func dayOf(e *api.LoopEntry) string {
	if e.Night != nil {
		return e.Night.Day
	}
	day, _, _ := strings.Cut(e.At, "T")
	return day
}

func (s *Standing) describeLastNight() string {
	n := s.Last()
	switch n.State {
	case api.NightRunning:
		return fmt.Sprintf("The night of %s is running, or was killed.", n.Day)
	case api.NightFailed:
		return fmt.Sprintf("The night of %s has failed: %s.%s", n.Day, n.Reason, s.describeEarlierFailures())
	case api.NightPromoted:
		if n == s.Champion() { // the summary has the reason already
			return fmt.Sprintf("The model of %s was promoted.", n.Day)
		}
	}
	_, story := s.Fate(n)
	return "The model of " + n.Day + " " + story
}

// describeEarlierFailures returns a sentence, after a space, if the last night has not been the first to fail.
func (s *Standing) describeEarlierFailures() string {
	count := 0
	for count < len(s.Nights) && s.Nights[len(s.Nights)-1-count].State == api.NightFailed {
		count++
	}
	if count < 2 {
		return ""
	}
	return fmt.Sprintf(" That makes %d failed nights in a row.", count)
}

// The states of a model that are not also those of a night.
const (
	InProduction = "in production"
	Undeployed   = "not deployed yet"
	Replaced     = "replaced"
	RolledBack   = "rolled back"
	PassedOver   = "passed over"
)

// Fate returns the state of a decided night's model today. story explains it, and completes a sentence whose subject is the
// model.
func (s *Standing) Fate(n *api.Night) (state, story string) {
	story = s.DescribeDecision(n)
	if n == s.Champion() && s.unknown == "" && s.promotion.Night == nil {
		story += " " + s.describePromotion()
	}

	switch {
	case n == s.Undeployed():
		return Undeployed, story
	case n == s.Deployed() && s.Undeployed() != nil:
		return InProduction, story + " It stays in production until " + s.Champion().Model.Name + " is deployed."
	case n == s.Deployed():
		return InProduction, story
	case slices.Contains(s.Promoted, n):
		return Replaced, story + " Another model has replaced it in production."
	case slices.Contains(s.Promotions, n):
		return RolledBack, story + " A rollback has taken it out of production."
	}

	if s.IsDiscarded(n) {
		story += " Its night was run again, which has discarded the model."
	}
	if n.State == api.NightWaiting && n != s.waiting {
		return PassedOver, story
	}
	return n.State, story
}

// DescribeDecision says what a night has decided, and why. It completes a sentence whose subject is the night's model.
func (s *Standing) DescribeDecision(n *api.Night) string {
	verbs := map[string]string{api.NightPromoted: "was promoted", api.NightRefused: "was refused", api.NightWaiting: "was left to a person"}
	return fmt.Sprintf("%s, because %s.", verbs[n.State], s.reasonOf(n))
}

// reasonOf returns a night's reason. A hold is in the past tense once it no longer keeps the night's model waiting.
func (s *Standing) reasonOf(n *api.Night) string {
	if n == s.waiting && s.Hold != nil {
		return n.Reason
	}
	return strings.Replace(n.Reason, isHeld, ", and production was held on its night", 1)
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

// DescribeLabels returns a sentence on a loop's questions, or "" if it has asked none.
func DescribeLabels(l api.LoopLabels) string {
	if l.Asked == 0 {
		return ""
	}
	return fmt.Sprintf("%s answered, of %s asked for so far.", humanize.Thousands(int64(l.Answered)), humanize.Count(l.Asked, "label"))
}

func describeCost(n *api.Night) string {
	if n.State == api.NightRunning {
		return ""
	}

	text := fmt.Sprintf("The night of %s took %s", n.Day, humanize.Seconds(n.Seconds))
	if n.Model != nil {
		text += ", with a training of " + humanize.Seconds(n.TrainingSeconds)
	}
	text += fmt.Sprintf(". It generated %s in %s, summed over all generator slots",
		humanize.Count(n.Generated, "sample"), humanize.Seconds(n.Cost.GPUSeconds))
	if n.Cost.Money != nil {
		text += ", for " + n.Cost.Text()
	}
	return text + "."
}

func (s *Standing) advice() []api.LoopStep {
	steps := []api.LoopStep{}
	if n := s.Last(); n != nil && n.State == api.NightRunning {
		steps = append(steps, api.LoopStep{
			Summary: "If the night of " + n.Day + " was killed, continue it.",
			Command: "hone night --date " + n.Day,
		})
	}
	if s.IsPending && s.unknown == "" { // a failed deployment has an alert
		steps = append(steps, api.LoopStep{
			Summary: s.Champion().Model.Name + " awaits its deployment. " +
				"The next night deploys it, and so does this command in the project's folder.",
			Command: "hone model deploy",
		})
	}
	if s.Hold != nil && !s.IsOnProbation() { // the loop's own rollback has an alert
		steps = append(steps, api.LoopStep{Summary: s.describeHold() + ", so no model is promoted.", Command: "hone model release"})
	}
	if loss := s.lossDespiteGain(); loss != nil && len(s.Refused) < maxRefusals { // from then on, the alert says so
		steps = append(steps, api.LoopStep{
			Summary: fmt.Sprintf("The refused model has %s instead of %s overall, but %s. You may accept that loss.",
				Format("", loss.New), Format("", loss.Old), loss.WorstSlice),
			Command: "hone model promote " + s.Last().Day + " --reason TEXT",
		})
	}
	steps = append(steps, s.challengerAdvice()...)
	if n := s.LastDecided(); n != nil && s.LastChange() != nil && n.Photographs != nil && !n.Photographs.CanMeasure {
		steps = append(steps, api.LoopStep{Summary: "To measure the models on today's photographs, add the key predict to hone.yaml."})
	}
	return steps
}

// describeHold says why production is held. A rollback's reason no longer applies once another model has been chosen.
func (s *Standing) describeHold() string {
	switch {
	case s.Hold.Action != api.LoopRollback:
		return "Production was held" + describeAuthor(s.Hold)
	case s.Hold == s.promotion:
		return "Production was rolled back" + describeAuthor(s.Hold)
	}
	return "Production is still held after a rollback" + humanize.Optional(" on %s", dayOf(s.Hold))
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
	if n == nil || n.State != api.NightRefused || n == s.Champion() {
		return nil
	}
	loss := RefusingLoss(n)
	if loss == nil || loss.Metric != "" || loss.New <= loss.Old || loss.WorstSlice == "" {
		return nil
	}
	return loss
}
