package promotion

import (
	"fmt"
	"strings"
	"time"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// This file says how good production and the teacher are.

// If the teacher still has largeLead after taughtModels models have trained on its guesses, the team's backbone limits the
// model, and not the number of labels.
const (
	largeLead    = 0.1
	taughtModels = 7
)

// DaysBefore returns the date some days before another.
func DaysBefore(day string, days int) string {
	date, _ := time.Parse(time.DateOnly, day) // the command and the server have checked it
	return date.AddDate(0, 0, -days).Format(time.DateOnly)
}

// datedFigures returns a night's figures on recent photographs: that of all recent days, and then that of the days since
// the photographs changed. Either may be missing.
func datedFigures(n *api.Night) []api.ModelFigure {
	return lists.Filter(n.Figures, func(f api.ModelFigure) bool { return f.FirstDay != "" })
}

// CurrentFigure returns production's figure on the photographs since they last changed, as a night has measured it. Without
// a recent change, or with too few answers since, it is the [RecentFigure]. It may be nil.
func CurrentFigure(n *api.Night) *api.ModelFigure {
	if figures := datedFigures(n); len(figures) > 1 {
		return &figures[1]
	}
	return RecentFigure(n)
}

// figure returns the last night's [CurrentFigure], or else that of production's model on the fixed set.
func (s *Standing) figure() *api.ModelFigure {
	if figures := datedFigures(s.LastDecided()); len(figures) > 0 {
		return &figures[len(figures)-1]
	}
	return s.FixedFigure(s.Deployed())
}

// RecentChange returns the day on which a night last noticed a change of the photographs, if the last night's figure on all
// recent days includes earlier ones. Otherwise it returns "". isMeasured is set if the days since have a figure of their own.
func (s *Standing) RecentChange() (day string, isMeasured bool) {
	change := s.LastChange()
	if change == nil || s.LastDecided() == nil {
		return "", false
	}
	figures := datedFigures(s.LastDecided())
	if len(figures) == 0 || change.Day <= figures[0].FirstDay {
		return "", false
	}
	return change.Day, len(figures) > 1 && figures[1].FirstDay >= change.Day
}

// fall returns production's newest figure and one of the days before, if the newest is lower and their intervals do not
// overlap.
func (s *Standing) fall() (earlier, now *api.ModelFigure) {
	if s.Champion() == nil || len(datedFigures(s.LastDecided())) == 0 {
		return nil, nil
	}
	figures := datedFigures(s.LastDecided())
	now = &figures[len(figures)-1]

	before := last(lists.Filter(s.Nights, func(n *api.Night) bool {
		own := datedFigures(n)
		return len(own) > 0 && own[0].LastDay < now.FirstDay
	}))
	if before == nil {
		return nil, nil
	}
	earlier = &datedFigures(before)[0]
	if earlier.Interval == nil || now.Interval == nil || now.Interval[1] >= earlier.Interval[0] {
		return nil, nil
	}
	return earlier, now
}

// DescribeFigure returns a figure with its interval and its examples.
func DescribeFigure(f *api.ModelFigure) string {
	text := Format(f.Metric, f.Value) + " accuracy"
	if f.Metric != "" {
		text = f.Metric + " " + Format(f.Metric, f.Value)
	}
	interval := ""
	if f.Interval != nil && f.Interval[0] < f.Interval[1] { // an audit may have covered all photographs
		interval = fmt.Sprintf(" (%s to %s)", Format(f.Metric, f.Interval[0]), Format(f.Metric, f.Interval[1]))
	}
	days := f.FirstDay
	if f.LastDay != f.FirstDay {
		days += " to " + f.LastDay
	}

	switch {
	case f.Random && f.Metric != "":
		text += fmt.Sprintf(" on %s of %s%s", humanize.Count(f.Examples, "random photograph"), days,
			strings.Replace(interval, "(", "(95% interval: ", 1))
	case f.Random:
		text += fmt.Sprintf("%s on the photographs of %s, from %s", interval, days, humanize.Count(f.Examples, "weighted answer"))
	case f.Examples > 0:
		text += interval + " on the " + humanize.Count(f.Examples, "example") + " of the fixed set " + f.EvalSet
	default:
		text += interval + " on the fixed set " + f.EvalSet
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
	night := s.LastDecided()
	if !f.Random {
		text = f.Model + " has " + text
		if change := s.LastChange(); change != nil {
			text += fmt.Sprintf(" The photographs have changed (noticed on %s), so that set may no longer resemble them.", change.Day)
		}
		if why := whyNoFigure(night); why != "" {
			text += fmt.Sprintf(" Recent photographs give no figure, because on the night of %s %s.", night.Day, why)
		}
		return text
	}

	text = "models in production had " + text + describeAnswers(f)
	day, isMeasured := s.RecentChange()
	switch {
	case isMeasured:
		text = fmt.Sprintf("Since the photographs changed (noticed on %s), the %s With the earlier days, they had %s.",
			day, text, DescribeFigure(RecentFigure(night)))
	case day != "":
		text = fmt.Sprintf("The %s The photographs have changed (noticed on %s), and have too few answers since.", text, day)
	default:
		text = "The " + text
	}
	return text + fmt.Sprintf(" Answers given after the night of %s count from the next night on.", night.Day)
}

func describeAnswers(f *api.ModelFigure) string {
	switch {
	case f.None > 0:
		return fmt.Sprintf(" %s of them show none of the classes, and count as failures.", Format("", f.None))
	case f.Corrected > 0:
		return fmt.Sprintf(" %d of the answers began as predicted boxes, so the figure may be too high.", f.Corrected)
	}
	return ""
}

// whyNoFigure returns "" for a night that could not have had a figure on recent photographs.
func whyNoFigure(n *api.Night) string {
	p := n.Photographs
	switch {
	case p == nil || p.NeededAnswers == 0:
		return ""
	case p.LastAnswered == "":
		return "none had an answer"
	case p.LastAnswered < DaysBefore(n.Day, MaxAnswerAge):
		return "the newest answer was for a photograph of " + p.LastAnswered
	case p.Answers < p.NeededAnswers:
		return fmt.Sprintf("they had %d of the %d answers that it needs", p.Answers, p.NeededAnswers)
	case n.Teacher == nil: // a detector has none
		return "no answer had an object"
	}
	return "only doubtful ones had answers"
}

// DescribeLead completes a sentence whose subject is a model.
func DescribeLead(l *api.Lead) string {
	verb := "leads"
	points := []float64{100 * l.Value, 100 * l.Interval[0], 100 * l.Interval[1]}
	if l.Value < 0 {
		verb = "trails"
		points = []float64{-points[0], -points[2], -points[1]}
	}
	return fmt.Sprintf("%s production by %.1f points (%.1f to %.1f), on %s",
		verb, points[0], points[1], points[2], humanize.Count(l.Answers, "answer"))
}

func (s *Standing) describeTeacher() string {
	t := s.LastDecided().Teacher
	switch {
	case t == nil:
		return ""
	case t.Encoder == "":
		return "There is none. To learn from the unlabelled photographs, add encoder: facebook/dinov2-small under nightly."
	}

	text := fmt.Sprintf("Its guesses (%s) are off, until it is clearly better than production.", t.Encoder)
	if t.IsOn {
		text = fmt.Sprintf("Its guesses (%s) are on.", t.Encoder)
	}
	if t.Lead == nil {
		return text
	}
	text += fmt.Sprintf(" It %s.", DescribeLead(t.Lead))
	taught := lists.Count(s.Promoted, func(n *api.Night) bool { return n.Model.Guesses > 0 })
	if t.Lead.Value >= largeLead && t.Lead.Interval[0] > 0 && taught >= taughtModels {
		text += " Such a lead suggests that your model's backbone is the limit."
	}
	return text
}
