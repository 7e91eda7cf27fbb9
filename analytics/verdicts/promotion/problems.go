package promotion

import (
	"cmp"
	"fmt"
	"slices"

	"hone/api"
)

const (
	// An alert is raised after maxRefusals refused models in a row, or maxNightsWithoutPhotographs.
	maxRefusals                 = 4
	maxNightsWithoutPhotographs = 3
	// maxNightsWithoutLabelStudio raises an alert long before the unsent questions expire.
	maxNightsWithoutLabelStudio = 2
)

// Problem is a reason for an alert.
type Problem struct {
	// Key stays the same for as long as the problem lasts.
	Key              string
	Summary, Command string

	// fallen is the figure of a problem with the accuracy.
	fallen *api.ModelFigure
}

// IsCoveredBy reports whether a person who has accepted some earlier problems has accepted this one too. A further failed
// night or refused model is news. A fall of the accuracy is news once its interval lies below the accepted one.
func (p Problem) IsCoveredBy(accepted []Problem) bool {
	return slices.ContainsFunc(accepted, func(earlier Problem) bool {
		if p.fallen != nil && earlier.fallen != nil {
			return p.fallen.Interval[1] >= earlier.fallen.Interval[0]
		}
		return p.Summary == earlier.Summary
	})
}

// Problems returns what needs a person. name is the loop's.
func (s *Standing) Problems(name string) (problems []Problem) {
	add := func(key, command, format string, args ...any) {
		problems = append(problems, Problem{Key: key, Summary: fmt.Sprintf(format, args...), Command: command})
	}

	if n := s.Last(); n != nil && n.State == api.NightFailed {
		add("failed", "hone night --date "+n.Day,
			"The night of %s has failed in the loop %s: %s.%s Production keeps its model. "+
				"The night's log is in hone-results/%s/logs.", n.Day, name, n.Reason, s.describeEarlierFailures(), name)
	}
	if len(s.Refused) >= maxRefusals && !s.IsOnProbation() {
		refused := last(s.Refused)
		add("refusals", "hone model compare "+s.Champion().Model.Name+" "+refused.Model.Name,
			"The loop %s has refused %d models in a row, the last because %s. Repair the training, or accept the loss "+
				"with hone model promote %s.", name, len(s.Refused), refused.Reason, refused.Day)
	}
	if n := s.waiting; n != nil && s.Hold == nil {
		add("waiting", "hone model promote "+n.Day+" --reason TEXT", "Model %s waits for a person: %s.", n.Model.Name, s.reasonOf(n))
	}
	if s.IsOnProbation() {
		add("restored", "hone model release", "The loop %s has restored %s, because %s. Check the training. No model is promoted "+
			"until new answers show that one is sound, or you release production.", name, s.Hold.Model, s.Hold.Reason)
	}
	if earlier, now := s.fall(); now != nil {
		add("accuracy", "hone status", "In the loop %s, the models in production had %s. Before that, they had %s.",
			name, DescribeFigure(now), DescribeFigure(earlier))
		problems[len(problems)-1].fallen = now
	}
	if e := s.FailedDeployment; e != nil {
		format := "Model %s is not deployed: %s. The next command tries again."
		if s.Undeployed() == nil {
			format = "Model %s is in production, but %s. The next command tries again."
		}
		add("undelivered", "hone model deploy", format, e.Model, cmp.Or(e.Reason, "the command on_promotion has failed"))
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
