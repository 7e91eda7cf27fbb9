package plan

import (
	"math"
	"slices"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// An alert on the photographs within sameChangeNights of another is about the same change. An alert that ends within
// usualAfterNights says that the photographs have changed back; later, they have merely become usual.
const (
	sameChangeNights = 4
	usualAfterNights = 14
)

// NeedsImport reports whether a night has yet to import its photographs. A repeated night keeps its first import, and
// leaves the files that have arrived since to the next night. hasImported is the record of this copy of the project,
// which also knows of an attempt that was killed before it could tell the server.
func NeedsImport(night *api.Night, hasImported bool) bool {
	hasBegunRound := night.Photographs != nil && night.Round != "" // later photographs could not steer it
	return !hasImported && !HasPhotographs(night) && !hasBegunRound
}

// HasPhotographs reports whether a night has new photographs.
func HasPhotographs(night *api.Night) bool {
	return night.Photographs != nil && night.Photographs.Dataset != ""
}

// PhotographsOf returns the record of a night's photographs. latest is the newest version of the camera's dataset, or
// zero. That version is the night's, unless another night has it.
func (h *History) PhotographsOf(night *api.Night, latest *api.Dataset) *api.NightPhotographs {
	if HasPhotographs(night) {
		return night.Photographs
	}
	version := humanize.Versioned(latest.Name, latest.Version)
	if latest.Version == 0 || h.nightWithPhotographs(version) != nil {
		return &api.NightPhotographs{}
	}
	return &api.NightPhotographs{Dataset: version, Imported: latest.Samples}
}

// nightWithPhotographs returns the night that has imported a dataset version, or nil.
func (h *History) nightWithPhotographs(dataset string) *api.Night {
	night, _ := lists.First(h.Standing.Nights, func(n *api.Night) bool {
		return n.Photographs != nil && n.Photographs.Dataset == dataset
	})
	return night
}

// HaveChanged reports whether a night's photographs are unlike the earlier ones. alerts has the IDs of the server's
// open alerts on the photographs.
func (h *History) HaveChanged(night *api.Night, alerts []string) bool {
	nightsSince := math.MaxInt
	if change := h.Standing.LastChange(); change != nil {
		nightsSince = night.Number - change.Number
	}

	known := h.Terms.PhotographAlerts
	isNew := slices.ContainsFunc(alerts, func(id string) bool { return !slices.Contains(known, id) })
	hasReturned := len(alerts) == 0 && len(known) > 0 && nightsSince < usualAfterNights
	return night.Photographs.Changed || hasReturned || (isNew && nightsSince > sameChangeNights)
}
