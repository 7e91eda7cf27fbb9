package leader

import (
	"time"

	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/loop"
)

// AwaitedTrials is what keeps a campaign's latest round open, although it may have a finished model (C8).
type AwaitedTrials struct {
	// Trainings are the versions that run, or that are interrupted and may resume.
	Trainings []AwaitedTraining
	// Jobs counts the jobs that are inside the round.
	Jobs int
	// Missing has, by model line, the number of expected trials that have not begun.
	Missing map[string]int
	// Unchosen are the lines whose model a job or a person must choose.
	Unchosen []string
	// Until is the first time at which a silent training or job stops counting. It is zero if none is awaited.
	Until time.Time
}

// AwaitedTraining is an unfinished trial.
type AwaitedTraining struct {
	Model string
	State loop.TrainingState
	// Until ends the wait for it, unless it is heard again.
	Until time.Time
}

// Any reports whether the round must stay open.
func (a *AwaitedTrials) Any() bool {
	return len(a.Trainings)+a.Jobs+len(a.Missing)+len(a.Unchosen) > 0
}

func (a *AwaitedTrials) waitUntil(end time.Time) {
	if a.Until.IsZero() || end.Before(a.Until) {
		a.Until = end
	}
}

// TrialsAwaitedBy returns what keeps a campaign's latest round open. A line whose model was chosen awaits nothing.
func TrialsAwaitedBy(s *state.State, campaign *state.Campaign, models *Models, now time.Time) AwaitedTrials {
	awaited := AwaitedTrials{Missing: map[string]int{}}
	c := campaign.Campaign
	if c.Advance == loop.AdvancePublished {
		return awaited
	}

	isOpen := map[string]bool{}
	for _, from := range c.LearnFrom {
		trials := s.Trials(c.Name, from.ModelLine, campaign.Round)
		isChosen := lists.Find(trials, func(v *state.ModelVersion) bool { return v.IsChosen }) != nil
		if !isChosen && !isOpen[from.ModelLine] {
			isOpen[from.ModelLine] = true
			awaited.addLine(&from, trials, models, now)
		}
	}

	for _, visit := range s.Visits(c.Name) {
		if len(isOpen) > 0 && visit.Round == campaign.Round && now.Before(visit.EndsAt()) {
			awaited.Jobs++
			awaited.waitUntil(visit.EndsAt())
		}
	}
	return awaited
}

func (a *AwaitedTrials) addLine(from *loop.LearnFrom, trials []state.ModelVersion, models *Models, now time.Time) {
	begun := 0
	for _, v := range trials {
		if until := v.AwaitedUntil(); now.Before(until) {
			a.Trainings = append(a.Trainings, AwaitedTraining{from.ModelLine + "@" + v.Version, v.TrainingState(now), until})
			a.waitUntil(until)
		}

		// An open version that no training has reported may be a push that is not complete.
		if (v.Sealed && models.has(from.ModelLine, v.Version)) || (!v.Sealed && v.Training != nil) {
			begun++
		}
	}

	if begun < from.Trials {
		a.Missing[from.ModelLine] = from.Trials - begun
	}
	if from.Choose == loop.ChooseManual {
		a.Unchosen = append(a.Unchosen, from.ModelLine)
	}
}

// Rank decides between a version and a rival, given their comparison in that order. Neither outranks the other unless
// they share half of their examples, or the campaign expects trials and they share any. Equal means go by name, because
// the order of the seals must not matter.
func Rank(version string, rival *state.Rival, c loop.Comparison) (_ state.Ranking, isRanked bool) {
	areComparable := c.Shared > 0 && (2*c.Shared >= c.Most || rival.From.ExpectsTrials())
	isBetter := c.Means[0] > c.Means[1] || (c.Means[0] == c.Means[1] && version < rival.Version)
	if isBetter && !rival.IsChosen && !rival.IsUsed {
		return state.Ranking{Campaign: rival.Campaign, Winner: version, Loser: rival.Version}, areComparable
	}
	return state.Ranking{Campaign: rival.Campaign, Winner: rival.Version, Loser: version}, areComparable || rival.IsChosen
}
