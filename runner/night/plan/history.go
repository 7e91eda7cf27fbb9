package plan

import (
	"cmp"
	"encoding/json"
	"slices"
	"time"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/verdicts/promotion"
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

// With returns the history after a further entry. A night replaces the entry of the same day.
func (h *History) With(entry api.LoopEntry, terms Terms) *History {
	if entry.Night != nil {
		entry.Night = copyOf(entry.Night) // the caller goes on changing its own
	}
	isReplaced := func(e api.LoopEntry) bool {
		return e.Night != nil && entry.Night != nil && e.Night.Day == entry.Night.Day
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

// NightOn returns the night of a day, or nil.
func (h *History) NightOn(day string) *api.Night {
	night, _ := lists.First(h.Standing.Nights, func(n *api.Night) bool { return n.Day == day })
	return night
}

// IsDecided reports whether a day's night has decided on its model.
func (h *History) IsDecided(day string) bool {
	night := h.NightOn(day)
	return night != nil && promotion.IsDecided(night)
}

// ModelName returns the name of the model of a day's night.
func (h *History) ModelName(day string) string { return h.Name + "@" + day }

// abandonedAfter is the time after which another copy of the project may take over a night that has not ended.
const abandonedAfter = 12 * time.Hour

// CheckTurn returns a conflict if a copy of the project, identified by runner, must not play a day's night now.
func (h *History) CheckTurn(day, runner string, now time.Time) error {
	last := h.Standing.Last()
	if last == nil {
		return nil
	}
	if last.Day > day {
		return loop.Conflict("--date", "the loop %s has reached the night of %s, and plays its nights in order", h.Name, last.Day)
	}

	entry, _ := lists.First(h.Entries, func(e api.LoopEntry) bool { return e.Night == last })
	since, _ := time.Parse(time.RFC3339, entry.At) // the server has written it
	if last.State == api.NightRunning && h.Terms.Runner != runner && now.Sub(since) < abandonedAfter {
		return loop.Conflict("", "another copy of the project is playing the night of %s. If it was killed, repeat the "+
			"command there, or here after %s", last.Day, humanize.UTC(since.Add(abandonedAfter).Format(time.RFC3339)))
	}
	return nil
}

// Begin returns the running night of a day. A repeated night keeps its photographs, its round and its model, but it
// measures the models again. edit names a file that has changed since the previous night, or is "".
func (h *History) Begin(day, edit string) *api.Night {
	night := &api.Night{Day: day, Number: len(h.Standing.Nights) + 1}
	if earlier := h.NightOn(day); earlier != nil {
		night = copyOf(earlier)
	}

	night.State = api.NightRunning
	night.Reason = ""
	night.Edit = cmp.Or(night.Edit, edit)
	night.Figures = nil
	night.Comparisons = nil
	night.Challengers = nil
	return night
}
