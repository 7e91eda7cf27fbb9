package campaigncmd

import (
	"fmt"
	"io"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// writeAttribution names the signals that steer a round, with their samples and shares, and those for which its notes
// say why they do not. Both explain and simulate print it.
func writeAttribution(w io.Writer, indent string, a api.Attribution) {
	signals := lists.Map(lists.Filter(a.Causes, api.Cause.IsSignal), func(c api.Cause) string {
		if c.Tilt {
			return c.Name + " (the tilt)"
		}
		return c.Name + " (" + humanize.Count(c.Samples, "sample") + ")"
	})
	if len(signals) > 0 {
		cmdutil.Paragraphf(w, indent, "Steered by %s.", humanize.List(signals))
	}
	if len(a.Obstructed) > 0 {
		cmdutil.Paragraphf(w, indent, "Not steered by %s: the notes say why.", humanize.List(a.Obstructed))
	}

	shares := lists.Map(a.Causes, func(c api.Cause) string {
		return fmt.Sprintf("%s %s", c.Name, shareOf(c.Samples, a.Samples))
	})
	if len(shares) > 0 {
		cmdutil.Paragraphf(w, indent, "Shares of the training samples: %s.", humanize.List(shares))
	}
}

func shareOf(part, whole uint64) string {
	return humanize.Percent(float64(part) / float64(max(1, whole)))
}

// steeredShare returns the share of a round that is not drawn from an untilted base.
func steeredShare(a api.Attribution) string {
	base, _ := lists.First(a.Causes, func(c api.Cause) bool { return c.Name == api.CauseBase })
	return shareOf(a.Samples-base.Samples, a.Samples)
}

// causeRows returns a row of a simulation's totals for each cause of samples under either policy, over all rounds.
func causeRows(s *api.Simulation) [][]string {
	var names []string
	from := map[string]uint64{}
	to := map[string]uint64{}
	add := func(samples map[string]uint64, a api.Attribution) {
		for _, c := range a.Causes {
			names = lists.AppendUnique(names, c.Name)
			samples[c.Name] += c.Samples
		}
	}
	for _, r := range s.Rounds {
		add(from, r.Attribution.From)
		add(to, r.Attribution.To)
	}

	lists.SortBy(names, api.CausePosition)
	cell := func(samples uint64, total float64) string {
		return fmt.Sprintf("%s (%s)", humanize.Thousands(samples), shareOf(samples, uint64(total)))
	}
	return lists.Map(names, func(name string) []string {
		return []string{
			"  for " + name,
			cell(from[name], s.Total.Samples.From),
			cell(to[name], s.Total.Samples.To),
			formatChange(api.Move{From: float64(from[name]), To: float64(to[name])}),
		}
	})
}
