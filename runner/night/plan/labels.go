package plan

import (
	"cmp"
	"crypto/sha256"
	"math"
	"slices"
	"strings"

	"hone/analytics/verdicts/promotion"
	"hone/api"
	"hone/internal/lists"
	"hone/loop/space"
)

// This file decides how many labels a night asks for, and for which photographs.

const (
	// A burst is due on the first burstNights nights at most.
	burstNights = 4
	// The stratum Doubtful has doubtfulPerLabel photographs for each that is drawn from it.
	doubtfulPerLabel = 3
	// One label in labelsPerOther is for the stratum Other.
	labelsPerOther = 6
)

// Stratum is a part of a day's photographs, within which each is equally likely to be drawn for labelling. It is zero for
// a photograph that could not be drawn.
type Stratum int

// The strata.
const (
	Doubtful Stratum = 1 + iota
	Other
)

// LabelsToAsk returns the number of tonight's labels. Labels help most at the launch and after a change of the
// photographs, so a night then borrows some. The following nights repay them by asking for half as many.
func (h *History) LabelsToAsk(s *Settings, tonight *api.Night, log Log) int {
	change := h.lastChange(tonight)
	debt := 0
	nightsSinceChange := 0
	hasBorrowed := false
	for _, night := range h.Standing.Nights {
		if night.Day == tonight.Day || night.Photographs == nil {
			continue
		}
		asked := night.Photographs.AskedLabels
		if !promotion.IsDecided(night) { // it may have been killed before it could record its request
			asked = max(asked, lists.Count(log.Of(night.Day), func(p *Photograph) bool { return p.IsAsked }))
		}
		budget := cmp.Or(night.Photographs.Budget, asked) // the stored nights of 0.7 have no budget
		debt = max(0, debt+asked-budget)

		if asked > 0 && (change == nil || night.Day >= change.Day) {
			nightsSinceChange++
			hasBorrowed = hasBorrowed || asked > budget
		}
	}

	count := s.Ask
	if tonight.State != api.NightRefused { // only answers can show that a refusal is wrong
		count -= min(debt, (s.Ask+1)/2)
	}
	if !hasBorrowed && nightsSinceChange < burstNights {
		count = max(count, s.Task.burst(s.Ask)-debt)
	}
	return count
}

// lastChange returns the last night on which the photographs have changed, which may be tonight, or nil.
func (h *History) lastChange(tonight *api.Night) *api.Night {
	if tonight.Photographs != nil && tonight.Photographs.Changed {
		return tonight
	}
	return h.Standing.LastChange()
}

// Unasked returns those of some photographs whose images have no answer and no open request, each image once.
func (l Log) Unasked(some Log, labelled []*Photograph) Log {
	isTaken := lists.Set(lists.Map(labelled, func(p *Photograph) string { return p.Content }))
	for _, p := range l {
		isTaken[p.Content] = isTaken[p.Content] || p.IsAsked
	}
	return lists.Filter(some, func(p *Photograph) bool {
		isNew := !isTaken[p.Content] && !p.IsUnreadable
		isTaken[p.Content] = true
		return isNew
	})
}

// ByDoubt sorts photographs by a classifier's margins, the lowest first. Those that it takes for an urgent class come before
// all others. It returns the number that have a margin or are urgent.
func ByDoubt(photographs Log, predictionOf func(*Photograph) Prediction, urgent []string) (ranked int) {
	isUrgent := func(p *Photograph) bool {
		return slices.ContainsFunc(urgent, func(class string) bool { return isSameClass(class, predictionOf(p).Class) })
	}
	lists.SortBy(photographs, func(p *Photograph) float64 {
		if margin := predictionOf(p).Margin; margin != nil {
			return *margin
		}
		return math.Inf(1)
	})
	first := lists.Filter(photographs, isUrgent)
	copy(photographs, append(first, slices.DeleteFunc(slices.Clone(photographs), isUrgent)...))
	return lists.Count(photographs, func(p *Photograph) bool { return predictionOf(p).Margin != nil || isUrgent(p) })
}

// Draw divides tonight's candidates into the strata, and draws count of them. The first ranked candidates are in the
// order of their doubt.
func Draw(tonight *api.Night, candidates Log, ranked, count int) Log {
	count = min(count, len(candidates))
	fromDoubtful := min(count-labelsForOther(tonight, count), ranked)
	doubtful := min(doubtfulPerLabel*fromDoubtful, max(fromDoubtful, len(candidates)/doubtfulPerLabel), ranked)
	doubtful = min(doubtful, len(candidates)-(count-fromDoubtful))

	for i, p := range candidates {
		p.Stratum = Other
		if i < doubtful {
			p.Stratum = Doubtful
		}
	}
	fromOther := lists.Head(Shuffled(candidates[doubtful:], "draw"), count-fromDoubtful)
	return slices.Concat(Shuffled(candidates[:doubtful], "draw")[:fromDoubtful], fromOther)
}

// labelsForOther returns how many of a night's labels are for the stratum Other. They narrow the figure's interval, but
// teach a model less. With guesses, a model hardly misses a second doubtful label, and without them it does.
func labelsForOther(tonight *api.Night, count int) int {
	if count == 1 {
		return tonight.Number % 2
	}
	fewest := 1
	if tonight.Model.Guesses > 0 {
		fewest = 2
	}
	return max(0, (count+labelsPerOther/2)/labelsPerOther, min(fewest, count-1))
}

// Shuffled returns photographs in a random order, which is the same for a repeated night. The orders for different
// purposes are independent.
func Shuffled(photographs Log, purpose string) Log {
	photographs = slices.Clone(photographs)
	keys := make(map[*Photograph]string, len(photographs))
	for _, p := range photographs {
		key := sha256.Sum256(append([]byte(purpose+p.Example), p.Digest[:]...))
		keys[p] = string(key[:])
	}
	lists.SortBy(photographs, func(p *Photograph) string { return keys[p] })
	return photographs
}

// Auditable returns the photographs from which an audit takes the first ones, in a random order. They are those of the
// figure's days since the photographs last changed.
func (h *History) Auditable(log Log, labelled []*Photograph) Log {
	recent := log
	if change := h.Standing.LastChange(); change != nil {
		recent = log.Since(change.Day)
	}
	recent = lists.Filter(recent, func(p *Photograph) bool { return p.Stratum != 0 })
	return Shuffled(log.Unasked(recent, labelled), "audit")
}

// LostClasses returns the classes in which alone tonight's refused model is worse, and the one that it has lost. Without
// labels for them, one model that was lucky or mistaken in a class can keep all better ones out of production.
func LostClasses(s *Settings, tonight *api.Night, e *Evidence) (lost []string) {
	if e.vanishedClass != "" {
		lost = append(lost, e.vanishedClass)
	}
	for _, comparison := range tonight.Comparisons {
		if comparison.IsTolerated {
			continue
		}
		if slices.Contains(comparison.Worse, promotion.Everything) {
			return nil
		}
		for _, slice := range comparison.Worse {
			if class := s.classOfSlice(slice); class != "" {
				lost = append(lost, class)
			}
		}
	}
	return lost
}

// classOfSlice returns the class that a slice of the server's gate has, or "" if the slice is no class.
func (s *Settings) classOfSlice(slice string) string {
	factor, class, _ := strings.Cut(slice, "=")
	if factor != space.CriterionLabel && factor != s.ClassFactor {
		return ""
	}
	return s.Spell(class)
}
