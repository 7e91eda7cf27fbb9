package plan

import (
	"slices"
	"strconv"
	"strings"

	"hone/api"
	"hone/api/queuename"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
	"hone/verdicts/promotion"
)

const (
	// Each night asks for nightlyRandomLabels, and a change of the photographs for auditLabels.
	nightlyRandomLabels = 2
	auditLabels         = 100
	// The models are measured on the newest maxRandomLabels.
	maxRandomLabels = 200
)

// Photograph is one of the camera's photographs, which may have a label.
type Photograph struct {
	// Digest is that of its sample, which includes the label. Example is the sample's name in its dataset.
	Digest  loop.Digest
	Example string
	// Day is that of the night which has imported it.
	Day string
	// IsRandom is set if the server has drawn it for labelling. It then measures the models, and none trains on it.
	IsRandom bool
}

// Labelled returns the photographs of the two datasets of answers: those that the nights have chosen, and those that
// the server has drawn. An answer for a photograph that no night has imported counts as tonight's.
func (h *History) Labelled(tonight *api.Night, chosen, drawn []api.Row) []Photograph {
	days := map[string]string{} // by dataset version
	for _, night := range lists.Filter(h.Standing.Nights, HasPhotographs) {
		days[night.Photographs.Dataset] = night.Day
	}

	var all []Photograph
	for i, row := range slices.Concat(chosen, drawn) {
		source, _ := queuename.Parse(row.Example)
		day, isKnown := days[humanize.Versioned(source.Dataset, source.Version)]
		if !isKnown {
			day = tonight.Day
		}
		all = append(all, Photograph{Digest: row.Digest, Example: row.Example, Day: day, IsRandom: i >= len(chosen)})
	}
	return all
}

// TrainingLabels returns the labelled photographs on which tonight's model is trained.
func TrainingLabels(labelled []Photograph) []Photograph {
	return lists.Filter(labelled, func(p Photograph) bool { return !p.IsRandom })
}

// MeasuringLabels returns the labelled photographs on which the models are measured tonight: the newest random ones
// since the photographs last changed.
func (h *History) MeasuringLabels(tonight *api.Night, labelled []Photograph) []Photograph {
	change := h.lastChange(tonight)
	if change == tonight {
		return nil
	}

	recent := lists.Filter(labelled, func(p Photograph) bool {
		return p.IsRandom && (change == nil || p.Day >= change.Day)
	})
	lists.SortByDescending(recent, func(p Photograph) string { return p.Day })
	return lists.Head(recent, maxRandomLabels)
}

// lastChange returns the last night on which the photographs have changed, which may be tonight, or nil.
func (h *History) lastChange(tonight *api.Night) *api.Night {
	if tonight.Photographs.Changed {
		return tonight
	}
	return h.Standing.LastChange()
}

// LabelsToAsk returns how many of tonight's available photographs the night chooses for labelling, and how many the
// server draws at random.
func (h *History) LabelsToAsk(s *Settings, tonight *api.Night, available int) (chosen, random int) {
	if s.Ask == 0 || available == 0 {
		return 0, 0
	}
	chosen = s.Ask

	// Labels help most after a change, so the random ones leave some photographs to train on.
	due := min(h.dueRandomLabels(s, tonight), available-chosen)
	return chosen, min(max(nightlyRandomLabels, due), available)
}

// dueRandomLabels returns how many of the auditLabels for the last change no earlier night has asked for. Without
// predict, no random label measures a model, so none is due.
func (h *History) dueRandomLabels(s *Settings, tonight *api.Night) int {
	change := h.lastChange(tonight)
	if change == nil || !s.HasPredict {
		return 0
	}

	due := auditLabels
	for _, night := range h.Standing.Nights {
		if night.Day < change.Day || night.Day == tonight.Day || night.Photographs == nil {
			continue
		}
		drawn := night.Photographs.RandomLabels
		if drawn == 0 { // the records of 0.7 count only all labels together
			drawn = max(0, night.Photographs.AskedLabels-s.Ask)
		}
		due -= drawn
	}
	return max(0, due)
}

// Chooser returns the night of the model whose uncertainty chooses the photographs to label. That is tonight's model,
// unless it is refused.
func (h *History) Chooser(tonight *api.Night) *api.Night {
	if tonight.State == api.NightRefused {
		return h.Standing.Production()
	}
	return tonight
}

// LostClasses returns the classes in which alone tonight's model is worse, by their names and by their numbers in the
// chooser's classes. Without labels for them, one model that was lucky in a class can keep all better ones out of
// production.
func LostClasses(s *Settings, tonight *api.Night, classes map[int]string) (lost []string) {
	for _, comparison := range tonight.Comparisons {
		if slices.Contains(comparison.Worse, promotion.Everything) {
			return nil
		}
		for _, slice := range comparison.Worse {
			factor, class, _ := strings.Cut(slice, "=")
			if factor == space.CriterionLabel || factor == s.ClassFactor {
				lost = append(lost, class)
			}
		}
	}

	isLost := lists.Set(lost)
	for _, number := range lists.SortedKeys(classes) {
		if isLost[classes[number]] {
			lost = append(lost, strconv.Itoa(number))
		}
	}
	return lost
}
