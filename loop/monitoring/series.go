package monitoring

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"time"

	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
)

// DatedSeries is the name of a series whose nights are the days on which its examples were captured.
const DatedSeries = "(dated)"

// Stream identifies the outcomes that may share a series.
type Stream struct {
	Task string
	// Source is the camera or site that captured the examples, if the outcomes state one.
	Source  string
	IsDated bool
	Measure
}

func (s Stream) key() string {
	return fmt.Sprintf("%q %q %v %v", s.Task, s.Source, s.IsDated, s.Measure)
}

// Outline names a series.
type Outline struct {
	Stream
	// Name is DatedSeries, or the sets' name with * for what differs.
	Name string

	// patterns has those of all its sets.
	patterns []string
	// weight ranks the series of a line.
	weight float64
}

// Outlines returns the outline of each series.
func Outlines(all []Series) []Outline {
	return lists.Map(all, func(s Series) Outline { return s.Outline })
}

// Rank sorts outlines. Dated ones come first, and then those with most outcomes in the latest versions.
func Rank(all []Outline) {
	slices.SortStableFunc(all, func(a, b Outline) int { return compareRanks(&a, &b) })
}

func compareRanks(a, b *Outline) int {
	switch {
	case a.IsDated == b.IsDated:
		return cmp.Compare(b.weight, a.weight)
	case a.IsDated:
		return -1
	}
	return 1
}

// Series has a line's results in one stream: all dated results, or the undated ones on related evaluation sets.
type Series struct {
	Outline
	Nights []Night

	// pattern is that of its first set, and so identifies it.
	pattern string
	// steps compare its versions with their predecessors, in order.
	steps []step
	// laterVersions were sealed after the version of its last undated night.
	laterVersions []Version
	// hasGrown is set once a version of its set has had both new examples and those of the previous version.
	hasGrown bool
}

// step compares a version with its predecessor on the examples of a series. older is zero if they share none.
type step struct {
	older, newer Version
	Pair
	// at is the time of the newer version's first night, or of the version itself if the series is dated.
	at       int64
	evalSets []string
}

// Has reports whether a name is that of the series, or of a set that would belong to it.
func (s *Outline) Has(evalSet string) bool { return evalSet == s.Name || s.hasPatternOf(evalSet) }

func (s *Outline) hasPatternOf(evalSet string) bool {
	return slices.Contains(s.patterns, patternOf(evalSet))
}

// Title names the series' examples in a sentence.
func (s *Outline) Title() string {
	title := "real examples" + humanize.Optional(" from %s", quoted(s.Source))
	if !s.IsDated && s.Name != loop.NoEvalSet && s.Name != "*" {
		title += " in the set " + s.Name
	}
	return title + humanize.Optional(" (task %s)", s.Task)
}

// sourceMark precedes the source in a key. A source may have slashes, so it is in hexadecimal.
const sourceMark = "@source:"

// examplesKey is the part of an alert's key that names the series. The series of all measures share it.
func (s *Series) examplesKey() string {
	return s.Task + "/" + s.pattern + SourceKey(s.Source)
}

// SourceKey returns the part of an alert's key that names a camera or site.
func SourceKey(source string) string {
	return humanize.Optional(sourceMark+"%s", hex.EncodeToString([]byte(source)))
}

// SourceOf returns the camera or site in an alert's key, or "".
func SourceOf(key string) string {
	_, rest, _ := strings.Cut(key, sourceMark)
	encoded, _, _ := strings.Cut(rest, "/")
	source, _ := hex.DecodeString(encoded)
	return string(source)
}

func (s *Series) last() *Night { return &s.Nights[len(s.Nights)-1] }

func (s *Series) stepTo(v Version) *step {
	return lists.Find(s.steps, func(st *step) bool { return st.newer.Name == v.Name })
}

// hasRepeats reports whether any example is part of several nights.
func (s *Series) hasRepeats() bool {
	return slices.ContainsFunc(s.Nights, func(n Night) bool { return n.Repeated > 0 })
}

// freshNights returns the nights without the examples of earlier nights.
func (s *Series) freshNights() []Night {
	return lists.Map(s.Nights, func(n Night) Night {
		if n.Repeated > 0 {
			n.Results = n.Fresh
		}
		return n
	})
}

// continuesVersion reports whether a night has the version of the night before.
func (s *Series) continuesVersion(night int) bool {
	return night > 0 && s.Nights[night-1].Version == s.Nights[night].Version
}

// nightName names a night by whatever tells it from the night before.
func (s *Series) nightName(night int) string {
	n := &s.Nights[night]
	switch {
	case s.IsDated:
		return dateOf(n.At)
	case !s.continuesVersion(night):
		return "version " + n.Version.Name
	case n.EvalSets[0] != "" && !slices.Contains(s.Nights[night-1].EvalSets, n.EvalSets[0]):
		return "the set " + n.EvalSets[0]
	}
	return "the results of " + dateOf(n.PostedAt)
}

func dateOf(micros int64) string { return time.UnixMicro(micros).UTC().Format(time.DateOnly) }

// replacedSet returns the names of two sets, if the second takes the place of a lasting one on that night.
func (s *Series) replacedSet(night int) (from, to string) {
	name := func(night int) string { return nameOf(s.Nights[night].EvalSets[0]) }
	if night < 2 || name(night-2) != name(night-1) || name(night-1) == name(night) {
		return "", ""
	}
	return name(night - 1), name(night)
}

// periods splits a dated series where older results were imported afterwards, and end long before the later ones
// begin. Such results say little about today's usual loss, and importing them must not raise an alert.
func (s *Series) periods() (all []*Series) {
	first := 0
	for end := 1; end <= len(s.Nights); end++ {
		if end < len(s.Nights) {
			hasGap := s.Nights[end].At-s.Nights[end-1].At > MaxSilence.Microseconds()
			if !s.IsDated || !hasGap || s.Nights[end-1].PostedAt <= s.Nights[end].PostedAt {
				continue
			}
		}

		period := *s
		period.Nights = s.Nights[first:end]
		all = append(all, &period)
		first = end
	}
	return all
}
