package describe

import (
	"math"
	"slices"
	"time"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// maxFollowedLevels bounds the rows of a followed target.
const maxFollowedLevels = 12

// FollowedTarget describes the target of a round that follows deployment. It returns nil for any other round.
func FollowedTarget(decision *api.Decision) *Document {
	followed := decision.Followed
	if followed == nil {
		return nil
	}

	moves := map[[2]string]api.TargetMove{}
	for _, move := range decision.Moved {
		moves[[2]string{move.Factor, move.Level}] = move
	}

	// Choose the levels that have changed most, and show them in the space's order.
	shown := lists.Indices(len(followed.Levels))
	lists.SortByDescending(shown, func(i int) float64 {
		l := followed.Levels[i]
		move := moves[[2]string{l.Factor, l.Level}]
		return max(math.Abs(l.Target-l.Declared), math.Abs(move.To-move.From))
	})
	shown = lists.Head(shown, maxFollowedLevels)
	slices.Sort(shown)

	d := New("target", "Target")
	d.Addf(Paragraph, "The target follows the observations of %s. Each day counts half as much as the next.",
		followedDays(followed))
	table := d.AddTable("", "level", "declared", "observed", "target", "moved from")
	for _, i := range shown {
		l := followed.Levels[i]
		from := ""
		if move, hasMoved := moves[[2]string{l.Factor, l.Level}]; hasMoved {
			from = humanize.Percent(move.From)
		}
		table.AddRow(l.Factor+"="+l.Level,
			humanize.Percent(l.Declared), humanize.Percent(l.Observed), humanize.Percent(l.Target), from)
	}

	if len(shown) < len(followed.Levels) {
		d.Addf(Note, "These %d of %d levels have changed most.", len(shown), len(followed.Levels))
	}
	return d
}

// followedDays names the first and the last day of the observations.
func followedDays(followed *api.FollowedTarget) string {
	from, _ := time.Parse(time.RFC3339, followed.From)
	until, _ := time.Parse(time.RFC3339, followed.Until)
	first := from.Format(time.DateOnly)
	last := until.Add(-time.Microsecond).Format(time.DateOnly) // the end is exclusive
	if last <= first {
		return first
	}
	return first + " to " + last
}
