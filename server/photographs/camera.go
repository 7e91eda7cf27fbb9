package photographs

import (
	"slices"
	"strings"

	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
)

// A tilt moves the camera's factors only within their ranges. The photographs have left those ranges if the samples do
// not reach them, although the tilt has had time to follow. That the tilted values pile up at an end says little: some
// nearly always do, because they make up for content that the generator lacks.

// followingRounds is the number of comparisons within which the tilt reaches photographs that lie inside the ranges.
const followingRounds = 4

// outsideCamera reports the respects in which the samples have not reached the photographs, in a round with the given
// budget and in the comparisons before it.
func outsideCamera(s *state.State, current *loop.Space, budget *space.Budget) Problem {
	c, exists := s.CampaignSpec(budget.Campaign)
	latest, hasCompared := wholeImages(budget)
	if !exists || !hasCompared || !space.HasCamera(current) {
		return Problem{}
	}

	// A round without usable photographs is no comparison, and another version of the space may have another camera.
	unreached := latest.Unreached
	comparisons := 1
	for number := budget.Number - 1; comparisons < followingRounds && len(unreached) > 0; number-- {
		round, exists := s.Round(c.Name, number)
		if !exists || round.Decided.Round.SpaceVersion != current.Version {
			return Problem{}
		}
		if earlier, hasCompared := wholeImages(round.Decided.Budget); hasCompared {
			wasUnreached := func(word string) bool { return slices.Contains(earlier.Unreached, word) }
			unreached = lists.Filter(unreached, wasUnreached)
			comparisons++
		}
	}
	if len(unreached) == 0 {
		return Problem{}
	}

	p := Problem{
		Kind: humanize.Versioned("camera", current.Version),
		Summary: "follows photographs that have left the camera's ranges: they are " + strings.Join(unreached, " and ") +
			" than nearly all samples. ",
	}

	// Only a camera that Hone has fitted can be fitted again.
	base := space.CameraBase(current)
	_, isOfLoop := s.Loop(current.Name)
	switch {
	case isOfLoop:
		p.Summary += "The next night fits the camera again"
		p.Command = "hone night"
		return p
	case base == "" && space.HasFittedCamera(current):
		p.Summary += "A project has fitted that camera. To have it fitted again whenever this happens, " +
			"add the key nightly to the project, and let its loop replace this campaign"
		p.Command = "hone night"
		return p
	case base == "":
		p.Summary += "Widen the ranges in the space's file, and store it"
		p.Command = "hone space put FILE"
		return p
	}

	words := []string{"--space", base, "--generator", c.Generator, "--like", latest.Dataset, "--camera", "-n", "200"}
	if c.QuotaBy != "" {
		words = append(words, "--quota-by", c.QuotaBy)
	}
	p.Summary += "Fit the camera again, with any --camera-set of the first fit, and the campaign adopts it"
	p.Command = "hone make " + strings.Join(lists.Map(words, humanize.ShellQuote), " ")
	return p
}

// wholeImages returns the record of the whole images that have steered a round, if any have.
func wholeImages(b *space.Budget) (space.RecentPhotographs, bool) {
	return lists.First(b.Photographs, func(p space.RecentPhotographs) bool { return !p.Objects && len(p.Used) > 0 })
}
