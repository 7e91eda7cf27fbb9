package alerts

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"hone/api"
	"hone/coordinator"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop/monitoring"
	"hone/loop/space"
	"hone/server/history"
	"hone/server/photographs"
)

// Loops returns the source of the rules that need only the state: api.RuleGenerator, api.RuleEnded and api.RuleOverdue.
func Loops() Source {
	list := func(s *state.State, now time.Time) (subjects []Subject) {
		add := func(name string, alerts []state.Alert) {
			subjects = append(subjects, Subject{Name: name, Revision: fmt.Sprint(alerts), Find: found(alerts)})
		}

		for _, c := range s.Campaigns() {
			_, isOfLoop := s.Loop(c.Campaign.Space) // such a campaign ends every night
			if len(c.Campaign.LearnFrom) > 0 && !s.IsArm(c.Campaign.Name) && !isOfLoop {
				add("campaign/"+c.Campaign.Name, slices.Concat(unreproduced(s, &c), ended(s, &c, now)))
			}
		}
		for _, line := range history.Lines(s) {
			add("model/"+line.Space.Name+"/"+line.Name, overdue(line, now))
		}
		return subjects
	}
	return Source{Name: "loop", Subjects: whenChanged(list)}
}

const (
	// The generator needs a change if it has not reproduced a failure in minUnreproduced of the last twinRounds.
	minUnreproduced = 3
	twinRounds      = 7
	// The alert ends once that verdict has been absent for quietRounds.
	quietRounds = 3
	// maxListed is the number of slices or versions that an alert names.
	maxListed = 3
)

// gap is a slice that fails on real examples and not on samples. twin is its latest test.
type gap struct {
	slice  map[string]string
	twin   space.Twin
	rounds map[int]bool
	latest int
}

// unreproduced reports the failures that a running campaign's generator has not reproduced for several rounds.
func unreproduced(s *state.State, c *state.Campaign) []state.Alert {
	if c.State != state.Running && c.State != state.Paused {
		return nil
	}

	// The search may name a slice in one round, and a part of it in the next. Both are one gap.
	var gaps []gap
	for number := c.Round; number > max(0, c.Round-twinRounds); number-- {
		round, _ := s.Round(c.Campaign.Name, number)
		version, _ := s.Space(c.Campaign.Space, round.Decided.Round.SpaceVersion)
		for _, twin := range round.Decided.Round.Twins {
			if twin.Verdict != space.TwinNotReproduced {
				continue
			}

			slice := version.Space.Names(twin.Slice)
			g := lists.Find(gaps, func(g *gap) bool { return lists.HasEntries(g.slice, slice) || lists.HasEntries(slice, g.slice) })
			if g == nil {
				gaps = append(gaps, gap{slice: slice, twin: twin, rounds: map[int]bool{}, latest: number})
				g = &gaps[len(gaps)-1]
			}
			g.rounds[number] = true
		}
	}

	gaps = lists.Filter(gaps, func(g gap) bool {
		return len(g.rounds) >= minUnreproduced && c.Round-g.latest < quietRounds
	})
	if len(gaps) == 0 {
		return nil
	}
	lists.SortByDescending(gaps, func(g gap) float64 { return g.twin.RealRows * g.twin.RealRate })

	worst := &gaps[0]
	others := humanize.Abbreviate(lists.Map(gaps[1:], func(g gap) string { return describe(g.slice) }), maxListed)
	a := campaignAlert(c, api.RuleGenerator)
	a.Slice = describe(worst.slice)
	a.Command = fmt.Sprintf("hone round explain %s %d", c.Campaign.Name, worst.latest)
	a.Summary = fmt.Sprintf(
		"The generator %s of campaign %s needs a change: with %s, the model fails on %s of the real "+
			"examples but on %s of the samples, and that gap has shown in %d recent rounds.%s More samples cannot repair "+
			"a failure that the generator does not reproduce, so that slice gets no extra ones. "+
			"Compare the failing real examples with the samples.",
		c.Campaign.Generator, c.Campaign.Name, a.Slice, percent(worst.twin.RealRate), percent(worst.twin.SyntheticRate),
		len(worst.rounds), humanize.Optional(" The same holds for %s.", humanize.List(others)))
	return []state.Alert{a}
}

func percent(x float64) string { return fmt.Sprintf("%.1f%%", 100*x) }

func campaignAlert(c *state.Campaign, rule string) state.Alert {
	return state.Alert{
		Key:       rule,
		Rule:      rule,
		Space:     c.Campaign.Space,
		Campaign:  c.Campaign.Name,
		ModelLine: c.Campaign.LearnFrom[0].ModelLine,
	}
}

const (
	// A campaign counts as unattended if it had no last round, or ran for unattendedAfter.
	unattendedAfter = 48 * time.Hour
	// A model that is sealed retrainedAfter the first model of the last round is no trial of the same sweep.
	retrainedAfter = 12 * time.Hour
	// These say how long an ended campaign is listed after its last round or model.
	listAttendedFor   = 24 * time.Hour
	listUnattendedFor = 7 * 24 * time.Hour
)

// ended reports a loop whose end its users may not expect, unless another campaign has taken over.
func ended(s *state.State, c *state.Campaign, now time.Time) []state.Alert {
	last, hasRounds := s.Round(c.Campaign.Name, c.Round)
	if c.State != state.Done || !hasRounds || c.Campaign.Samples == 0 {
		return nil
	}

	name := c.Campaign.LearnFrom[0].ModelLine
	line, _ := s.ModelLine(name)
	later := lists.Filter(line.Sealed, func(v state.ModelVersion) bool { return v.At > last.At })
	latest := last.At
	if len(later) > 0 {
		latest = later[len(later)-1].At
	}

	listFor := listEndedFor(c, last.At, later)
	if listFor == 0 || now.Sub(time.UnixMicro(latest)) > listFor {
		return nil
	}

	hasSuccessor := slices.ContainsFunc(s.Campaigns(), func(other state.Campaign) bool {
		isActive := other.State == state.Running || other.State == state.Paused
		hasSameModel := other.Campaign.Space == c.Campaign.Space && history.LearnsFrom(&other, name)
		return hasSameModel && (isActive || other.At > c.At)
	})
	if hasSuccessor {
		return nil
	}

	a := campaignAlert(c, api.RuleEnded)
	a.Key += fmt.Sprint("/", c.Round)
	a.Summary, a.Command = coordinator.EndNotice(c)
	return []state.Alert{a}
}

// listEndedFor returns how long an ended campaign is listed. It returns 0 for one that has ended as planned. later are
// the models that were sealed after its last round.
func listEndedFor(c *state.Campaign, lastRoundAt int64, later []state.ModelVersion) time.Duration {
	switch {
	case c.WantedPerRound > 0 || lastRoundAt-c.At > unattendedAfter.Microseconds():
		return listUnattendedFor
	case c.Round > 1 && trainingContinues(c.Campaign.Name, later):
		return listAttendedFor
	}
	return 0
}

// trainingContinues reports whether the models after a campaign's last round are more than that round's model, or the
// trials of one sweep.
func trainingContinues(campaign string, later []state.ModelVersion) bool {
	if len(later) < 2 {
		return false
	}
	successive := lists.Count(later, func(v state.ModelVersion) bool { return v.OutrankedBy[campaign] == "" })
	return successive > 1 || later[len(later)-1].At-later[0].At > retrainedAfter.Microseconds()
}

// minSeals is the number of sealed versions that show how often a line is trained.
const minSeals = 3

// overdue reports a line whose versions have stopped. A line without a running campaign must have been trained for
// days.
func overdue(l *history.Line, now time.Time) []state.Alert {
	campaign := lists.Find(l.Campaigns, func(c *state.Campaign) bool {
		return c.State == state.Running && history.LearnsFrom(c, l.Name)
	})
	seals := lists.Map(l.Versions, func(v history.Version) int64 { return v.At })
	slices.Reverse(seals)

	a := state.Alert{
		Key:       api.RuleOverdue,
		Rule:      api.RuleOverdue,
		Space:     l.Space.Name,
		ModelLine: l.Name,
		Command:   "hone model list",
	}
	var consequence string
	switch {
	case campaign != nil && (len(seals) >= minSeals || len(l.Unsealed) > 1):
		a.Campaign = campaign.Campaign.Name
		a.Command = "hone campaign show " + a.Campaign
		consequence = fmt.Sprintf(" Campaign %s generates no further round until one is.", a.Campaign)
		if len(seals) == 0 || seals[0] < campaign.At {
			seals = append([]int64{campaign.At}, seals...)
		}
	case len(l.Campaigns) > 0 || len(seals) < minSeals:
		return nil
	case seals[0]-seals[len(seals)-1] < unattendedAfter.Microseconds(),
		now.Sub(time.UnixMicro(seals[0])) > monitoring.MaxSilence:
		return nil
	}
	if !photographs.IsOverdue(seals, now) {
		return nil
	}

	a.Summary = fmt.Sprintf("No version of model %s has been sealed since %s, which is much longer than usual.%s %s",
		l.Name, time.UnixMicro(seals[0]).UTC().Format(time.DateOnly), consequence,
		cmp.Or(l.UnsealedNote(), "No newer version has results, so the job may not be running."))
	return []state.Alert{a}
}
