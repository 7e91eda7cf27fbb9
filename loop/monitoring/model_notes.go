package monitoring

import (
	"fmt"
	"slices"
	"strings"

	"hone/internal/humanize"
	"hone/internal/lists"
)

// With fewer than shortHistory nights, the usual swings are mostly assumed. With fewer than fewOutcomes, the usual loss
// is uncertain.
const (
	shortHistory = 7
	fewOutcomes  = 100
)

// Notes says what the rules cannot judge in a series. s is nil if the line has no accuracy.
func (m *Model) Notes(s *Series) (notes []string) {
	if s == nil && len(m.Series) > 0 {
		return []string{"Model " + m.Name + " has no accuracy on real examples, so only its metrics are watched."}
	}
	if s == nil {
		return []string{fmt.Sprintf("Model %s has no results on real examples that are sealed or have captured_at, "+
			"so Hone cannot tell whether the model gets worse.", m.Name)}
	}

	add := func(format string, values ...any) { notes = append(notes, fmt.Sprintf(format, values...)) }
	distinct := int(lists.SumOf(s.Nights, func(n Night) float64 { return n.Rows - n.Repeated }))
	switch {
	case len(s.Nights) == 1:
		add("Model %s has one evaluation on %s, and none to compare it with.", m.Name, s.Title())
	case distinct < fewOutcomes && !s.IsTotal:
		add("Model %s has results on only %d %s, so only a large loss is found.", m.Name, distinct, s.Title())
	case len(s.Nights) < shortHistory:
		add("Model %s has %d evaluations on %s, so only a large loss is found.", m.Name, len(s.Nights), s.Title())
	}

	last := s.last()
	if len(s.laterVersions) > 0 {
		add("The latest results on %s are those of %s@%s, which is %s old.",
			s.Title(), m.Name, last.Version.Name, humanize.Count(len(s.laterVersions), "version"))
	}
	if s.IsDated && last.PostedAt-last.At > MaxSilence.Microseconds() {
		add("The latest examples were captured on %s, too long before their post to raise an alert.", dateOf(last.At))
	}
	if twin := lists.Find(m.outlines(), s.mayBeSameSource); twin != nil {
		add("The sources %q and %q are watched separately. If they are one camera or site, post the same captured_by for both.",
			s.Source, twin.Source)
	}
	if m.needsDates() {
		add("Some late results have no date, so they count in the order of their posts, and their sets' names decide "+
			"which are compared. To watch each camera or site day by day, post captured_at and captured_by: %s.",
			"hone outcomes push --captured-at DATE --captured-by NAME")
	}
	if !s.isRate() {
		return notes
	}

	if n := len(s.steps); n > 1 && s.steps[n-1].Examples == 0 {
		add("Versions %s and %s of %s share no real examples in one version of a set, so a worse model cannot be told from "+
			"harder examples.", s.steps[n-2].newer.Name, s.steps[n-1].newer.Name, m.Name)
	}
	if len(m.Limits) == 0 {
		add("Space %s has no failure_limits, so a slow decline may raise no alert.", m.Space)
	}
	return notes
}

// mayBeSameSource reports whether another dated series has this one's source in another spelling, or either has none.
func (s *Outline) mayBeSameSource(other *Outline) bool {
	isAlike := strings.EqualFold(s.Source, other.Source) || s.Source == "" || other.Source == ""
	return s.IsDated && other.IsDated && s.Source != other.Source && isAlike
}

// needsDates reports whether the newest version keeps getting results without dates, as a deployed model does.
func (m *Model) needsDates() bool {
	if slices.ContainsFunc(m.outlines(), func(s Outline) bool { return s.IsDated }) {
		return false
	}

	latePosts := map[int64]bool{}
	for i := range m.Series {
		s := &m.Series[i]
		for _, n := range lastOf(s.Nights, 2) {
			if len(s.laterVersions) == 0 && n.Version == s.last().Version && n.PostedAt > n.Version.At {
				latePosts[n.PostedAt] = true
			}
		}
	}
	return len(latePosts) > 1
}
