package history

import (
	"encoding/json"
	"time"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/lists"
)

// LoopEntries decodes the history of a nightly loop.
func LoopEntries(l *state.Loop) []api.LoopEntry {
	return lists.Map(l.Entries, func(stored state.LoopEntry) (e api.LoopEntry) {
		_ = json.Unmarshal([]byte(stored.Body), &e) // the route has encoded it
		e.At = time.UnixMicro(stored.At).UTC().Format(time.RFC3339)
		e.Steer = api.Steer{Author: stored.Author, Reason: stored.Reason}
		return e
	})
}
