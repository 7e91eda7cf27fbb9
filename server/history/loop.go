package history

import (
	"encoding/json"
	"slices"
	"strings"
	"time"

	"hone/analytics/verdicts/promotion"
	"hone/api"
	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/internal/lru"
)

// decodedEntries has entries by their bodies. Each change of a loop reads its whole history, which grows every night.
var decodedEntries = lru.Cache[string, api.LoopEntry]{MaxBytes: 32 << 20}

// LoopEntries decodes the history of a nightly loop. The entries' nights are shared, and must not be modified.
func LoopEntries(l *state.Loop) []api.LoopEntry {
	return lists.Map(l.Entries, func(stored state.LoopEntry) api.LoopEntry {
		e, isDecoded := decodedEntries.Get(stored.Body)
		if !isDecoded {
			_ = json.Unmarshal([]byte(stored.Body), &e) // the route has encoded it
			decodedEntries.Put(stored.Body, e, 3*len(stored.Body))
		}
		e.At = time.UnixMicro(stored.At).UTC().Format(time.RFC3339)
		e.Steer = api.Steer{Author: stored.Author, Reason: stored.Reason}
		return e
	})
}

// TrainedOn returns the model versions that are recorded as trained on one of the datasets, with those that a nightly loop may
// have derived from them. namedAfter has those without a record whose name suggests it, as detector@loop.3 does for loop@3.
func TrainedOn(s *state.State, datasets []string) (recorded, namedAfter []string) {
	isListed := lists.Set(datasets)
	for _, line := range s.ModelLines() {
		for _, v := range slices.Concat(line.Sealed, line.Open) {
			name := line.Line + "@" + v.Version
			switch {
			case slices.ContainsFunc(v.TrainedOn, func(d state.DatasetName) bool { return isListed[d.String()] }):
				recorded = append(recorded, name)
			case len(v.TrainedOn) == 0 && isListed[strings.Replace(v.Version, ".", "@", 1)]:
				namedAfter = append(namedAfter, name)
			}
		}
	}

	for _, l := range s.Loops() {
		recorded = promotion.Replay(LoopEntries(&l)).WithIndirect(recorded, datasets)
	}
	return recorded, namedAfter
}
