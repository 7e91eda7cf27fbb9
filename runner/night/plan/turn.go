package plan

import (
	"slices"
	"time"

	"hone/api"
	"hone/internal/lists"
	"hone/loop"
)

// This file decides whether a copy of the project may run a night. A person overrules each refusal, except that of the
// nights' order, by taking the loop over.

// Turn is a request to run a night.
type Turn struct {
	Day string
	// Again runs a night that has decided on its model. TakeOver accepts a loop whose history and files disagree.
	Again, TakeOver bool
}

// Results is what the folder hone-results says about a history.
type Results struct {
	// HasModels is set if the folder has models of a loop of this name, and HasLastModel if it has the history's last one.
	HasModels, HasLastModel bool
	// Unknown is the path of the model in the folder production if the history lacks that model, and otherwise "".
	Unknown string
	// IsAccepted is set once a person has taken the loop over despite that model.
	IsAccepted bool
}

// CheckResults returns a conflict unless the history and the folder hone-results belong to the same loop.
func (h *History) CheckResults(r *Results, runner string) error {
	const remedies = "Restore the folder .hone, pass the loop's server as --server, or restore the name in campaign.yaml. " +
		"To go on without that history: hone night --take-over. Production then keeps its model until you promote another"

	switch {
	case h.Standing.LastDecided() != nil && runner != h.Terms.Runner && !r.HasLastModel:
		return loop.Conflict("", "the server has the loop %s of another project, or of another copy of this one: hone-results lacks "+
			"its last model. Copy that folder here, or give this project another name in campaign.yaml. "+
			"If the folder is lost: hone night --take-over", h.Name)
	case r.IsAccepted:
	case r.Unknown != "":
		return loop.Conflict("", "production has the model %s, which the history of the loop %s on this server lacks. %s",
			r.Unknown, h.Name, remedies)
	case h.Revision == 0 && r.HasModels:
		return loop.Conflict("", "hone-results has models of the loop %s, whose history this server lacks. %s", h.Name, remedies)
	}
	return nil
}

// abandonedAfter is the time after which another copy of the project may take over a night that has not ended.
const abandonedAfter = 12 * time.Hour

// CheckTurn returns a conflict if a copy of the project, identified by runner, must not run a night now.
func (h *History) CheckTurn(turn Turn, runner string, now time.Time) error {
	last := h.Standing.Last()
	if last == nil {
		return nil
	}
	if h.IsDecided(turn.Day) {
		return h.Standing.CheckReplay(h.Standing.NightOn(turn.Day))
	}

	// A night after today was run with a wrong clock. If all nights are later, tonight's clock is the wrong one.
	today := max(turn.Day, now.Format(time.DateOnly))
	later := lists.Filter(h.Standing.Nights, func(n *api.Night) bool { return n.Day > turn.Day })
	for _, night := range slices.Backward(later) {
		if night.Day <= today {
			return loop.Conflict("--date", "the loop %s has reached the night of %s, and runs its nights in order", h.Name, night.Day)
		}
	}
	if turn.TakeOver {
		return nil
	}
	if len(later) > 1 && len(later) == len(h.Standing.Nights) {
		return loop.Conflict("", "today is %s by this machine's clock, but the loop %s began on %s. Correct the clock. "+
			"If it is right: hone night --take-over", today, h.Name, later[0].Day)
	}

	entry, _ := lists.First(h.Entries, func(e api.LoopEntry) bool { return e.Night == last })
	since, _ := time.Parse(time.RFC3339, entry.At) // the server has written it
	if last.State == api.NightRunning && h.Terms.Runner != runner && now.Sub(since) < abandonedAfter {
		return loop.Conflict("", "another copy of the project is running the night of %s. If it was killed, repeat the "+
			"command there, or here with --take-over", last.Day)
	}
	return nil
}
