package plan

import (
	"cmp"
	"encoding/json"
	"slices"

	"hone/analytics/verdicts/promotion"
	"hone/api"
)

// Author is the name under which a night changes its campaigns and production.
const Author = "hone night"

// History is a loop's record, as the server has it. It is immutable.
type History struct {
	// Name is that of the loop, its space and its model line.
	Name string
	// Revision is 0 before the first night.
	Revision int
	Entries  []api.LoopEntry
	Terms    Terms
	// Standing is the state after the entries.
	Standing *promotion.Standing
}

// NewHistory decodes a loop's record, which is zero if the loop has had no night.
func NewHistory(name string, record *api.Loop) (*History, error) {
	h := &History{Name: name, Revision: record.Revision, Entries: record.Entries}
	h.Standing = promotion.Replay(h.Entries)
	return h, json.Unmarshal([]byte(cmp.Or(record.Terms, "{}")), &h.Terms)
}

// With returns the history after a further entry. A night replaces its earlier entry.
func (h *History) With(entry api.LoopEntry, terms Terms) *History {
	if entry.Night != nil {
		entry.Night = copyOf(entry.Night) // the caller goes on changing its own
	}
	isReplaced := func(e api.LoopEntry) bool {
		return e.Night != nil && entry.Night != nil && e.Night.Version() == entry.Night.Version()
	}

	next := &History{Name: h.Name, Revision: h.Revision + 1, Terms: terms}
	next.Entries = append(slices.DeleteFunc(slices.Clone(h.Entries), isReplaced), entry)
	next.Standing = promotion.Replay(next.Entries)
	return next
}

func copyOf(night *api.Night) *api.Night {
	copied := *night
	if night.Photographs != nil {
		copied.Photographs = new(*night.Photographs)
	}
	return &copied
}

// IsDecided reports whether a day's night has decided on its model.
func (h *History) IsDecided(day string) bool {
	night := h.Standing.NightOn(day)
	return night != nil && promotion.IsDecided(night)
}

// ModelName returns the name of a night's model.
func (h *History) ModelName(night *api.Night) string { return h.Name + "@" + night.Version() }

// Begin returns the running night of a day. A repeated night keeps its photographs, its round and its model, but it
// measures the models again. A decided night is run again, and loses its model too. edit names a file that has changed since
// the previous night, or is "".
func (h *History) Begin(day, edit string) *api.Night {
	night := &api.Night{Day: day, Number: len(h.Standing.Nights) + 1}
	if earlier := h.Standing.NightOn(day); earlier != nil {
		night = copyOf(earlier)
	}
	if h.IsDecided(day) {
		night.Replays++
		night.Model = nil
		night.Edit = ""
	}

	night.Edit = cmp.Or(night.Edit, edit)
	Reopen(night)
	return night
}

// Reopen discards a night's decision and its evidence.
func Reopen(night *api.Night) {
	night.State = api.NightRunning
	night.Reason = ""
	night.Figures = nil
	night.Comparisons = nil
	night.Challengers = nil
}
