package alerts

import (
	"fmt"
	"slices"
	"strings"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop/monitoring"
	"hone/loop/sample"
	"hone/loop/space"
	"hone/server/history"
)

// steering is what a campaign is doing about a line's failures. It is zero if none that learns from the line has a
// round.
type steering struct {
	campaign string
	state    state.CampaignState
	round    int
	// boosts are the round's components for failing slices, and unreproduced the slices that its twin test has
	// excluded.
	boosts       []boost
	unreproduced []map[string]string
}

type boost struct {
	slice   map[string]string
	samples uint64
}

// steeringOf describes the latest round of the campaign that learns from a line: a running one, if there is one.
func steeringOf(s *state.State, line *history.Line) (out steering) {
	learners := lists.Filter(line.Campaigns, func(c state.Campaign) bool {
		return history.LearnsFrom(&c, line.Name) && c.Round > 0
	})
	if len(learners) == 0 {
		return out
	}
	lists.SortByDescending(learners, func(c state.Campaign) int64 { return c.At })
	c := learners[max(0, slices.IndexFunc(learners, func(c state.Campaign) bool { return c.State == state.Running }))]

	out = steering{campaign: c.Campaign.Name, state: c.State, round: c.Round}
	stored, _ := s.Round(c.Campaign.Name, c.Round)
	round := &stored.Decided.Round
	version, _ := s.Space(c.Campaign.Space, round.SpaceVersion)
	for _, component := range round.Components {
		isForFailures := component.Reason != nil && component.Reason.Protected == 0 && !component.Reason.Asked
		if component.Domain != sample.Train || !isForFailures || component.Quota == 0 || len(component.Slice) == 0 {
			continue
		}

		// A campaign with quota_by has a component for each class of a slice.
		slice := version.Space.Names(component.Slice)
		if b := lists.Find(out.boosts, func(b *boost) bool { return describe(b.slice) == describe(slice) }); b != nil {
			b.samples += component.Quota
		} else {
			out.boosts = append(out.boosts, boost{slice, component.Quota})
		}
	}
	lists.SortByDescending(out.boosts, func(b boost) uint64 { return b.samples })

	for _, twin := range round.Twins {
		if twin.Verdict == space.TwinNotReproduced {
			out.unreproduced = append(out.unreproduced, version.Space.Names(twin.Slice))
		}
	}
	return out
}

func describe(slice map[string]string) string { return strings.Join(api.Where(slice), " ∧ ") }

// response says what the campaign does about an alert. It begins with a space, or is empty.
func (s *steering) response(a *monitoring.ModelAlert) string {
	switch {
	case s.campaign == "":
		return ""
	case s.state == state.Paused:
		return fmt.Sprintf(" Campaign %s is paused, so no samples follow.", s.campaign)
	case s.state != state.Running:
		return fmt.Sprintf(" Campaign %s has ended, so no samples follow.", s.campaign)
	}

	// The slice that stands out comes first. Every slice is within that of all examples.
	focus := map[string]string{}
	for _, level := range a.Examples.Slice {
		focus[level.Factor] = level.Name
	}
	concerned := []map[string]string{focus}
	if a.Slice == "" {
		concerned = append(concerned, nil)
	}
	for _, wanted := range concerned {
		text := ""
		if b := lists.Find(s.boosts, func(b *boost) bool { return lists.HasEntries(b.slice, wanted) }); b != nil {
			text = fmt.Sprintf(" Round %d of campaign %s has %s of %s.",
				s.round, s.campaign, humanize.Count(b.samples, "extra sample"), describe(b.slice))
		}
		if slice, ok := lists.First(s.unreproduced, func(u map[string]string) bool { return lists.HasEntries(u, wanted) }); ok {
			text += fmt.Sprintf(
				" Campaign %s adds no samples of %s, because the generator does not reproduce that failure.",
				s.campaign, describe(slice))
		}
		if text != "" {
			return text
		}
	}
	return fmt.Sprintf(" Round %d of campaign %s has no extra samples for it.", s.round, s.campaign)
}
