package photographs

import (
	"fmt"
	"slices"
	"time"

	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop/space"
)

// Problem is a fault of a campaign's photographs that needs a person.
type Problem struct {
	// Kind stays the same for as long as the problem lasts, so that it is announced once.
	Kind string
	// Summary completes the sentence "Campaign NAME".
	Summary, Command string
}

const (
	// Photographs are overdue once both minOverdue has passed, and overdueGaps times the longest of the recent gaps
	// between imports.
	minOverdue  = 36 * time.Hour
	overdueGaps = 1.5
	recentGaps  = 8
	// After this many rounds without usable photographs, the last comparison is out of date.
	maxComparisonAge = 30
)

// Problems lists what is wrong with the photographs that a running campaign follows.
func Problems(s *state.State, c *state.Campaign, now time.Time) (problems []Problem) {
	round, started := s.Round(c.Campaign.Name, c.Round)
	isLastRound := c.Round >= c.Campaign.Rounds
	if !started || isLastRound || s.IsArm(c.Campaign.Name) || !leader.FollowsPhotographs(c.Campaign) {
		return nil
	}

	// Labelled objects often arrive rarely, so the whole images count if the campaign follows both.
	sources := leader.PhotographSources(s, c, &round)
	followed := lists.Filter(sources, func(p leader.PhotographSource) bool { return !p.IsPinned })
	dataset := followed[len(followed)-1].Dataset

	for _, p := range []Problem{
		overdue(dataset, leader.FollowedVersions(s, c, dataset), now),
		unusable(dataset, round.Decided.Budget.Photographs),
		outsideCamera(s, s.CampaignSpace(c).Space, lastComparison(s, c)),
	} {
		if p.Summary != "" {
			problems = append(problems, p)
		}
	}
	return problems
}

// lastComparison returns the budget of the latest round that whole images have steered in the campaign's present space,
// or else an empty one.
func lastComparison(s *state.State, c *state.Campaign) *space.Budget {
	for number := c.Round; number > max(0, c.Round-maxComparisonAge); number-- {
		round, _ := s.Round(c.Campaign.Name, number)
		if round.Decided.Round.SpaceVersion != c.SpaceVersion {
			break
		}
		if _, hasCompared := wholeImages(round.Decided.Budget); hasCompared {
			return round.Decided.Budget
		}
	}
	return new(space.Budget)
}

// overdue reports a dataset whose imports have stopped. versions has the newest first.
func overdue(dataset string, versions []state.DatasetVersion, now time.Time) Problem {
	p := Problem{Kind: "overdue", Command: "hone import FOLDER --name " + dataset}
	if len(versions) == 0 {
		p.Summary = fmt.Sprintf("follows dataset %s, which has no usable version left, so its tilt stays as it is",
			dataset)
		return p
	}

	if IsOverdue(lists.Map(versions, func(v state.DatasetVersion) int64 { return v.At }), now) {
		p.Summary = fmt.Sprintf("has had no new photographs in dataset %s since %s, so its tilt stays as it is",
			dataset, time.UnixMicro(versions[0].At).UTC().Format(time.DateOnly))
	}
	return p
}

// IsOverdue reports whether the next of some regular events is much later than usual. times has the newest first, in
// Unix microseconds, and must not be empty.
func IsOverdue(times []int64, now time.Time) bool {
	allowed := minOverdue
	for i := 1; i < len(times) && i <= recentGaps; i++ {
		gap := time.Duration(times[i-1]-times[i]) * time.Microsecond
		allowed = max(allowed, time.Duration(overdueGaps*float64(gap)))
	}
	return now.Sub(time.UnixMicro(times[0])) > allowed
}

// unusable reports a round for which photographs arrived, but none could steer.
func unusable(dataset string, records []space.RecentPhotographs) Problem {
	hasSteered := slices.ContainsFunc(records, func(p space.RecentPhotographs) bool {
		return p.Dataset == dataset && len(p.Used) > 0
	})

	// The record of the whole images is the last one.
	for _, p := range slices.Backward(records) {
		if p.Dataset != dataset || hasSteered || len(p.Skipped) == 0 {
			continue
		}

		version := humanize.Versioned(dataset, p.Skipped[0].Version)
		return Problem{
			Kind:    "unusable",
			Summary: fmt.Sprintf("keeps its tilt and ignores %s, because %s", version, p.Skipped[0].Reason),
			Command: "hone dataset show " + dataset,
		}
	}
	return Problem{}
}
