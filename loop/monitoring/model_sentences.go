package monitoring

import (
	"fmt"
	"math"
	"slices"

	"hone/internal/humanize"
	"hone/internal/lists"
)

// This file has the texts of the alerts on a model. Each sentence but the first begins with a space.

// maxQuoted bounds a text that a user wrote, so that an alert fits into a chat message.
const maxQuoted = 120

func quoted(text string) string { return humanize.Truncate(text, maxQuoted, "…") }

func failuresOf(c Count) string {
	return fmt.Sprintf("%s (%.0f of %.0f)", Measure{}.format(c.Mean()), c.Loss, c.Rows)
}

func withSlice(s Slice) string { return humanize.Optional(" with %s", quoted(s.String())) }

// from compares a worse value with the usual one.
func (m Measure) from(usual Count) string {
	if m.IsHigherBetter {
		return "down from " + m.format(usual.Mean())
	}
	return "up from " + m.format(usual.Mean())
}

// figure names what a metric's series shows.
func (m Measure) figure() string {
	if m.IsTotal {
		return m.Metric
	}
	return "mean " + m.Metric
}

func (m *Model) riseSentence(s *Series, r *rise, isOfFresh bool) string {
	a := &r.account
	examples := s.Title() + withSlice(a.slice)
	if isOfFresh {
		examples = "newly added " + examples
	}

	earlier := s.from(a.usual)
	if a.isNew {
		earlier = "which is new; the other examples had " + s.format(a.usual.Mean())
	}

	// The figures of a long episode are those of its last nights only.
	opening := fmt.Sprintf("Since %s, model %s", s.nightName(r.onset), m.Name)
	if a.nights[0] > r.onset {
		opening += " has had worse results, and lately"
	}

	if s.isRate() {
		return fmt.Sprintf("%s fails on %s of the %s, %s.", opening, failuresOf(a.now), examples, earlier)
	}
	return fmt.Sprintf("%s has %s as its %s on the %s, %s.",
		opening, s.format(a.now.Mean()), s.figure(), examples, earlier)
}

func sliceSentence(s *Series, e *excess) string {
	result := "it fails on " + s.format(e.now.Mean())
	if !s.isRate() {
		result = fmt.Sprintf("the %s is %s", s.figure(), s.format(e.now.Mean()))
	}
	if e.isNew {
		return fmt.Sprintf(" With %s, which is new, %s.", quoted(e.slice.String()), result)
	}
	return fmt.Sprintf(" With %s %s, %s.", quoted(e.slice.String()), result, s.from(e.usual))
}

// locationSentences describes the slices that stand out in a rise.
func locationSentences(s *Series, a *account) (text string) {
	for i := range a.worst {
		text += sliceSentence(s, &a.worst[i])
	}
	if a.isRelapse {
		text += fmt.Sprintf(" The slice %s had recovered from an earlier alert.", quoted(a.focus().String()))
	}
	return text
}

func mixtureSentence(m Measure, harder *shareChange, expected float64) string {
	var share Measure
	return fmt.Sprintf(" The mixture of examples has become harder, which alone would give %s: "+
		"the share of %s has grown from %s to %s.",
		m.format(expected), quoted(harder.level.String()), share.format(harder.usual), share.format(harder.now))
}

// causeSentences states the causes of a rise that the data support. It also reports whether training may be a cause.
func causeSentences(s *Series, r *rise, isOfFresh bool) (text string, mayBeTraining bool) {
	a := &r.account
	if a.harder != nil {
		text = mixtureSentence(s.Measure, a.harder, a.expected)
	}
	switch {
	case a.isOnlyMixture && s.isRate():
		return text + " That explains the fall in accuracy.", false
	case a.isOnlyMixture:
		return text + " That explains the change.", false
	case a.isNew || (len(a.worst) > 0 && a.worst[0].isNew):
		return text, true
	}

	ofVersions, mayBeTraining := versionSentence(s, r, isOfFresh)
	return text + ofVersions, mayBeTraining
}

// versionSentence says whether the model or the examples have changed, as far as the data tell.
func versionSentence(s *Series, r *rise, isOfFresh bool) (text string, mayBeTraining bool) {
	// The onset is an estimate, so a new version just before it may be the cause too.
	nights := s.Nights[max(0, r.onset-relatedNights) : r.found+1]
	if !slices.ContainsFunc(nights, func(n Night) bool { return n.Version != nights[0].Version }) {
		return " The model has not changed, so the examples or their labels have.", false
	}
	if !s.isRate() {
		return "", true
	}

	var paired Pair
	var excess float64
	isEveryExamplePaired := !isOfFresh
	for night := r.onset; night <= r.found; night++ {
		n := &s.Nights[night]
		st := s.stepTo(n.Version)
		if st == nil || s.continuesVersion(night) {
			isEveryExamplePaired = false
			continue
		}
		if st.isWorse(s.Measure) {
			return fmt.Sprintf(" Version %s also fails more than version %s on the same examples.",
				st.newer.Name, st.older.Name), true
		}

		paired = paired.Plus(st.Pair)
		excess = max(excess, st.Rows*(n.Mean()-r.account.usual.Mean()))
		isEveryExamplePaired = isEveryExamplePaired && st.Rows >= n.Rows && n.Repeated == 0 && !s.IsDated
	}

	mostDueToModel := paired.After - paired.Before + 2*math.Sqrt(paired.Squares)
	switch {
	case paired.Examples == 0 && !s.IsDated && !s.continuesVersion(r.onset):
		return " No earlier version was evaluated on these examples, " +
			"so either the model or the examples have changed.", true
	case isEveryExamplePaired && len(r.account.slice) == 0 && mostDueToModel < excess/2:
		return " Earlier versions fail about as often on the same examples, so the examples have changed.", false
	}
	return "", true
}

// undatedSentence warns that a night's place in its series is assumed.
func undatedSentence(s *Series, night int) string {
	if s.IsDated || !s.continuesVersion(night) {
		return ""
	}
	return " These results count in the order of their posts; to state their day and their camera or site, " +
		"post captured_at and captured_by."
}

func (m *Model) regressionSentence(s *Series, st *step) string {
	result := fmt.Sprintf("it has %.0f failures instead of %.0f", st.After, st.Before)
	if !s.isRate() {
		result = fmt.Sprintf("its %s is %s instead of %s",
			s.figure(), s.format(st.After/st.Rows), s.format(st.Before/st.Rows))
	}
	return fmt.Sprintf("Version %s of model %s is worse than version %s: %s on the same %.0f %s.",
		st.newer.Name, m.Name, st.older.Name, result, st.Examples, s.Title())
}

func (m *Model) breachSentences(s *Series, limit *Limit, onset int, shown []point) string {
	now := total(shown).Count
	text := fmt.Sprintf("Model %s fails on %s of the %s%s, which is above the limit of %s%s.",
		m.Name, failuresOf(now), s.Title(), withSlice(limit.Slice),
		s.format(limit.AtMost), humanize.Optional(" (%s)", quoted(limit.Reason)))

	earlier := lastOf(lists.Indices(onset), maxWindow)
	var usual Count
	for _, night := range earlier {
		usual = usual.Plus(s.Nights[night].count(limit.Slice, nil))
	}
	model := fitMixture(s.Measure, s.Nights, earlier, limit.Slice)
	expected := model.expectedMean(usual, nightsOf(shown))
	if harder := model.harderLevel(earlier, nightsOf(shown)); harder != nil && isMixtureACause(usual, now, expected) {
		text += mixtureSentence(s.Measure, harder, expected)
	}
	return text
}

// historyCommand returns the command that shows a slice of a series.
func (m *Model) historyCommand(s *Series, slice Slice) string {
	command := "hone model history " + m.Name
	add := func(flag, value string) {
		if value != "" {
			command += " --" + flag + " " + humanize.ShellQuote(value)
		}
	}

	// A command that names no source chooses among the series of all.
	others := Outlines(m.Series)
	if s.Source == "" {
		others = m.outlines()
	}
	if slices.ContainsFunc(others, func(other Outline) bool { return other.Name != s.Name }) {
		add("eval-set", s.Name)
	}
	if slices.ContainsFunc(others, func(other Outline) bool { return other.Task != s.Task }) {
		add("task", s.Task)
	}
	add("captured-by", s.Source)
	add("metric", s.Metric)
	for _, level := range slice {
		add("where", level.String())
	}
	return command
}

// compareCommand returns the command that compares a version with its predecessor.
func (m *Model) compareCommand(st *step) string {
	name := func(v Version) string { return humanize.ShellQuote(m.Name + "@" + v.Name) }
	return "hone model compare " + name(st.older) + " " + name(st.newer)
}
