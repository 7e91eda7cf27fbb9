package alerts

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"hone/api"
	"hone/internal/humanize"
	"hone/loop/monitoring"
	"hone/server/history"
)

// This file has the sentences on the causes of a finding. Each begins with a space, or is empty.

const (
	// maxQuoted bounds a text that a user wrote, so that an alert fits into a chat message.
	maxQuoted = 120
	// A mixture is named as a cause if it explains at least this part of the further failures.
	minMixturePart = .2
	// A change is named if it first affected one of this many rounds up to the onset, or a later one.
	roundsBeforeOnset = 2
)

func percent(x float64) string { return fmt.Sprintf("%.1f%%", 100*x) }

func sliceOf(level monitoring.Level) map[string]string {
	if level == (monitoring.Level{}) {
		return nil
	}
	return map[string]string{level.Factor: level.Name}
}

func describe(slice map[string]string) string { return strings.Join(api.Where(slice), " ∧ ") }

// whereItFails describes the level that stands out in a rise, and says whether the slice has relapsed.
func whereItFails(r *monitoring.Rise) (text string) {
	switch w := r.Worst; {
	case w != nil && r.IsNew:
		text = fmt.Sprintf(" With %s, which is new, it fails on %s.", describe(sliceOf(w.Level)), percent(w.Rate()))
	case w != nil:
		text = fmt.Sprintf(" With %s it fails on %s, up from %s.",
			describe(sliceOf(w.Level)), percent(w.Rate()), percent(w.Usual/w.Rows))
	}
	if r.WasRepaired {
		text += " That slice had been repaired before."
	}
	return text
}

// mixtureCause says how much of an excess is due to harder examples.
func mixtureCause(e monitoring.Excess) string {
	if e.Failures <= e.Usual || e.Expected-e.Usual < minMixturePart*(e.Failures-e.Usual) {
		return " The shares of the hard levels do not explain it."
	}
	return fmt.Sprintf(" The mixture of conditions has become harder, which alone would give %s.",
		percent(e.Expected/e.Rows))
}

// versionCause says whether the versions of a rise were worse than their predecessors on the same examples.
func (m *model) versionCause(s *history.Series, r *monitoring.Rise, pairs []monitoring.Pair) string {
	first := s.Nights[r.Onset].Version
	last := s.Nights[r.Found].Version
	if r.Onset > 0 && s.Nights[r.Onset-1].Version == last {
		return " The model has not changed, so the examples have."
	}

	// Retraining alone changes the failures by less than this ratio.
	const noise = 1.1
	ratio := 1.0
	for version := first; version <= last; version++ {
		p := pairs[version]
		switch {
		case p.IsWorse():
			return fmt.Sprintf(" Version %s also failed more than its predecessor on the same examples.",
				m.Versions[version].Name)
		case p.Examples == 0:
			return " No earlier version was evaluated on these examples, " +
				"so either the model or the examples have changed."
		}
		ratio *= (p.After + 1) / (p.Before + 1)
	}
	if ratio < noise && r.Level == (monitoring.Level{}) {
		return " Earlier versions fail as often on the same examples, so the examples have changed."
	}
	return ""
}

// changeBefore names the last change of a campaign that may have affected the versions of a finding.
func (m *model) changeBefore(s *history.Series, f *finding, changes []api.HistoryChange) string {
	onset := &m.Versions[s.Nights[f.Onset].Version]
	found := &m.Versions[s.Nights[f.Found].Version]
	before := &m.Versions[s.Nights[max(0, f.Onset-roundsBeforeOnset-1)].Version]
	if previous := m.Predecessor(s.Nights[f.Onset].Version); previous >= 0 && onset.Campaign != "" {
		if earlier := m.Versions[previous].Campaign; earlier != "" && earlier != onset.Campaign {
			return fmt.Sprintf(" Just before, its training data changed from campaign %s to %s.",
				earlier, onset.Campaign)
		}
	}

	if from, to := s.ReplacedSet(f.Onset); from != "" {
		return fmt.Sprintf(" Just before, the evaluation set changed from %s to %s.", from, to)
	}

	isJustBefore := func(c *api.HistoryChange) bool {
		if found.Campaign != "" {
			return c.Campaign == found.Campaign && c.Round > onset.Round-roundsBeforeOnset && c.Round <= found.Round
		}
		at, _ := time.Parse(time.RFC3339, c.At)
		return at.UnixMicro() >= before.At && at.UnixMicro() <= found.At
	}

	// A target that follows deployment changes often, so any other change comes first.
	text := ""
	for _, c := range slices.Backward(changes) {
		if !isJustBefore(&c) || (text != "" && c.Kind == "target") {
			continue
		}
		detail := humanize.Truncate(cmp.Or(c.Difference, c.After), maxQuoted, "…")
		text = fmt.Sprintf(" Just before, the %s changed in round %d%s.",
			c.Kind, c.Round, humanize.Optional(" (%s)", detail))
		if c.Kind != "target" {
			break
		}
	}

	if text == "" && m.Space.Version > 1 && m.SpaceAt >= before.At && m.SpaceAt <= s.Nights[f.Found].At {
		return fmt.Sprintf(" Just before, space %s got version %d.", m.Space.Name, m.Space.Version)
	}
	return text
}
